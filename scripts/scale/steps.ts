/** What happens to a large cluster, in order. Half of its partitions are bound AMQP queues, and half are in topics. */
import { type NodeId, nodeId, type ReplicaSetId } from "../../src/base/ids.ts";
import { runSliced } from "../../src/base/scheduler/sliced.ts";
import { systemRandom } from "../../src/base/system-ports.ts";
import { planBalance } from "../../src/core/cluster/balance/plan-balance.ts";
import { candidatesFor, place } from "../../src/core/cluster/controller/placement.ts";
import { type ScaledBroker, SETTINGS } from "./scaled-broker.ts";

export interface Step {
  readonly name: string;
  /** Runs before the measurement. */
  prepare?(): void;
  run(): unknown;
}

const PARTITIONS_PER_TOPIC = 10;
const FAILING = nodeId(5);

export function stepsOf(broker: ScaledBroker, partitions: number, snapshotTaken: (bytes: number) => void): Step[] {
  const { view, machine, controller, scheduler } = broker;
  const client = scheduler.client("scale", "1");
  const repeat = async (count: number, act: (at: number) => Promise<unknown>): Promise<void> => {
    for (let at = 0; at < count; at++) await client.turn().then(() => act(at));
  };
  const topics = partitions / 2 / PARTITIONS_PER_TOPIC - 1;
  let leaders = new Map<NodeId, ReplicaSetId[]>();
  const chooseLeaders = (ids: Iterable<ReplicaSetId>, position: number): void => {
    leaders = leadersOf(broker, ids, position);
  };
  const announce = (term: number) =>
    client.each(leaders.keys(), (leader) => broker.elect(leader, leaders.get(leader) ?? [], term));
  const allSets = () => view.topics().flatMap(({ assignments }) => assignments.map(({ replicaSetId }) => replicaSetId));
  let snapshot: Buffer = Buffer.alloc(0);
  return [
    { name: "declare and bind the queues", run: () => repeat(partitions / 2, (at) => declareQueue(broker, at)) },
    {
      name: "create the topics",
      run: () => repeat(topics, (at) => controller.createTopic({ name: `t${at}`, partitions: PARTITIONS_PER_TOPIC })),
    },
    {
      name: "learn all leaders",
      prepare: () => chooseLeaders(allSets(), 0),
      run: () => repeat(leaders.size, async (at) => broker.elect(nodeId(at + 1), leaders.get(nodeId(at + 1)) ?? [], 1)),
    },
    {
      name: "create and delete 1,000 more",
      run: () =>
        repeat(1_000, () => controller.createTopic({ name: "brief" }).then(() => controller.deleteTopic("brief"))),
    },
    {
      name: "a broker fails",
      prepare: () => chooseLeaders(view.ledBy(FAILING), 1),
      run: () => {
        view.onPeerDown(FAILING);
        return announce(2);
      },
    },
    {
      name: "it returns, and leads again",
      prepare: () => chooseLeaders(view.misplaced(), 0),
      run: () => {
        broker.connect(FAILING);
        return announce(3);
      },
    },
    {
      name: "write a snapshot",
      async run() {
        snapshot = await machine.snapshotLater()();
        snapshotTaken(snapshot.length);
      },
    },
    { name: "restore a snapshot", run: () => machine.prepareRestore(snapshot).then(() => machine.restore(snapshot)) },
    { name: "plan a rebalance", run: () => planRebalance(broker) },
    {
      name: "plan the removal of a broker",
      run: () => controller.setBrokerState(FAILING, "leaving").then(() => controller.evacuate(undefined)),
    },
    { name: "a later round of that removal", run: () => controller.evacuate(undefined) },
    {
      name: "delete everything",
      run: () => {
        const all = view.topics();
        return repeat(all.length, (at) => controller.deleteTopic(all[at]?.name ?? ""));
      },
    },
  ];
}

/** Groups replica sets by the broker of their replica at a position. */
function leadersOf({ view }: ScaledBroker, ids: Iterable<ReplicaSetId>, position: number): Map<NodeId, ReplicaSetId[]> {
  return Map.groupBy(ids, (id) => view.partitionOf(id)?.partition.replicas[position]?.nodeId as NodeId);
}

/** Spells the commands out, because only `src/installed` imports protocols. */
async function declareQueue({ view, controller }: ScaledBroker, at: number): Promise<void> {
  const change = (command: object) => controller.changeSection(Object as never, () => command as never);
  const [vhost, name] = ["/", `queue-${at}`];
  await change({
    kind: "declare-amqp-queue",
    queue: { vhost, name, durable: true, exclusive: false, autoDelete: false, arguments: "" },
    topic: {
      mayNameTopic: true,
      topicId: systemRandom.uuid(),
      createdMs: 0,
      spec: { partitions: 1, replicas: 3, writeQuorum: 2, readQuorum: 2, settings: SETTINGS },
      placements: place({ partitions: 1, replicas: 3, candidates: candidatesFor(3, view), rotation: at }),
    },
  });
  const binding = { vhost, source: "amq.direct", destinationType: "queue", destination: name, routingKey: name };
  await change({ kind: "bind", binding: { ...binding, arguments: "" } });
}

async function planRebalance({ view, scheduler }: ScaledBroker): Promise<void> {
  const lane = scheduler.background("housekeeping");
  const brokers = view.brokers().map((broker) => ({ ...broker, isAvailable: true, roomBytes: 2 ** 40 }));
  const partitions: Parameters<typeof planBalance>[0]["partitions"][number][] = [];
  await lane.each(view.topics(), ({ name: topic, assignments }) => {
    for (const { partition, replicas } of assignments)
      partitions.push({ topic, partition, bytes: 1, replicas: replicas.map(({ nodeId }) => nodeId), isFixed: false });
  });
  await runSliced(lane, planBalance({ brokers, partitions }, { kind: "rebalance" }));
}
