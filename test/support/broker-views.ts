import type { BrokerView } from "../../src/client/admin/merge-views.ts";
import type { BrokerDescription, ClusterDescription } from "../../src/client/index.ts";

/** Returns the view of a broker that reaches the brokers `reached`. Each other one has two incomplete replicas. */
export function viewOf(
  nodeId: number,
  reached: readonly number[],
  { size = 3, ids, ...cluster }: Partial<ClusterDescription> & Pick<BrokerView, "ids"> & { size?: number } = {},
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
    ...(ids && { ids }),
    cluster: {
      clusterId: "c",
      controllerNodeId: 1,
      brokers,
      topics: 1,
      partitions: 6,
      leaderlessPartitions: ids?.leaderless.length ?? 0,
      underReplicatedPartitions: incompleteReplicas,
      incompleteReplicas,
      incomplete: [],
      movingPartitions: 0,
      featureLevel: 11,
      ...cluster,
    },
  };
}
