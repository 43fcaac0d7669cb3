import type { BrokerView } from "../../src/client/admin/merge-views.ts";
import type { BrokerDescription, ClusterDescription } from "../../src/client/index.ts";

interface ViewOptions extends Partial<ClusterDescription> {
  readonly size?: number;
  readonly ids?: { readonly leaderless: readonly number[]; readonly highest: number };
}

/** Returns the view of a broker that reaches the brokers `reached`. Each other one has two incomplete replicas. */
export function viewOf(
  nodeId: number,
  reached: readonly number[],
  { size = 3, ids = { leaderless: [], highest: 6 }, ...cluster }: ViewOptions = {},
): BrokerView {
  const brokers = Array.from({ length: size }, (_, at): BrokerDescription => {
    const alive = at + 1 === nodeId || reached.includes(at + 1);
    return {
      nodeId: at + 1,
      address: `b${at + 1}:1`,
      peerAddress: `b${at + 1}:2`,
      rack: "",
      alive,
      state: "active",
      incarnation: "i",
      replicas: 2,
      leaders: 0,
      featureLevel: 11,
      incompleteReplicas: alive ? 0 : 2,
      conditions: alive ? [] : ["down"],
    };
  });
  const incompleteReplicas = 2 * brokers.filter(({ alive }) => !alive).length;
  return {
    nodeId,
    oneWayNodeIds: [],
    leaderlessIds: ids.leaderless,
    highestId: ids.highest,
    cluster: {
      clusterId: "c",
      controllerNodeId: 1,
      brokers,
      topics: 1,
      partitions: 6,
      leaderlessPartitions: ids.leaderless.length,
      underReplicatedPartitions: incompleteReplicas,
      incompleteReplicas,
      incomplete: [],
      movingPartitions: 0,
      featureLevel: 11,
      ...cluster,
    },
  };
}
