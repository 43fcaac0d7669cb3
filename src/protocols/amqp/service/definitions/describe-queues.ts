import { type CallContext, countdown } from "../../../../base/call-context.ts";
import type { NodeId } from "../../../../base/ids.ts";
import { filterInTurns, mapInTurns, sortInTurns } from "../../../../base/scheduler/long-lists.ts";
import { mapSome } from "../../../../server/routing/map-some.ts";
import { type AmqpQueueDescription, type AmqpQueueStatus, compareNames } from "../../model/descriptions.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import type { AmqpQueue, QueueCounts } from "../amqp-queue.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { listObjects } from "./list-objects.ts";

/** The totals since the declaration of a stored queue. Undefined for other queues, and while they are unknown. */
interface LifetimeCounts {
  readonly received?: number | undefined;
  readonly acknowledged?: number | undefined;
}

export type CountedQueue = AmqpQueueDescription & LifetimeCounts;

interface GroupNumbers extends LifetimeCounts {
  readonly info: { readonly id: number };
  readonly unreportedPartitions: number;
  readonly waiting: number;
  readonly delayed: number;
  readonly running: number;
  readonly retrying: number;
  readonly workers: number;
  readonly donePerSecond: number | undefined;
  readonly failedPerSecond: number | undefined;
}

interface TopicNumbers {
  readonly leaders: ReadonlySet<NodeId>;
  readonly traffic: { readonly recordsIn: number; readonly recordsOut: number } | undefined;
}

interface ClusterNumbers {
  readonly snapshot: { readonly queues: readonly GroupNumbers[]; readonly topics: ReadonlyMap<string, TopicNumbers> };
}

/** The part of the broker's `Statistics` that has the numbers of stored queues. All requests share its snapshot. */
export interface QueueStatistics {
  cluster(): Promise<ClusterNumbers>;
  /** Returns the previous snapshot without waiting. */
  latest?(): ClusterNumbers | undefined;
}

export interface QueueSelection {
  /** Default: all virtual hosts. */
  readonly vhost?: string | undefined;
  readonly matches?: (name: string) => boolean;
}

/** The wait for new numbers. A slow broker must not hold up the list, because Flower gives up after two seconds. */
const NUMBERS_WAIT_MS = 1_000;
const VHOSTS_AT_A_TIME = 8;

/** An autoscaler asks for its queues one by one, so the requests share the index of a snapshot. */
const indexes = new WeakMap<ClusterNumbers["snapshot"], ReadonlyMap<number, GroupNumbers>>();

/**
 * Returns the queues that the caller may describe, sorted by virtual host and name. It sends no request for a single
 * queue.
 *
 * @param statistics undefined to leave all numbers unknown
 * @throws QuireError VHOST_NOT_FOUND
 */
export async function describeQueues(
  routing: AmqpRouting,
  statistics: QueueStatistics | undefined,
  { vhost, matches = () => true }: QueueSelection,
  context: CallContext,
): Promise<CountedQueue[]> {
  const lane = routing.scheduler.of(context);
  const all = await listObjects(routing, "queue", vhost, context);
  const queues = await filterInTurns(lane, all, ({ spec }) => matches(spec.name));
  const { describe } = await queueDescriber(routing, statistics, queues, context);
  const described = await mapInTurns(lane, queues, describe);
  return await sortInTurns(lane, described, compareNames);
}

interface QueueDescriber {
  describe(queue: AmqpQueue): CountedQueue;
  /** Returns the ready messages without the cost of a description. 0 if they are unknown. */
  readyOf(queue: AmqpQueue): number;
}

interface QueueNumbers extends Pick<QueueDescriber, "readyOf"> {
  statusOf(queue: AmqpQueue): Partial<AmqpQueueStatus> & LifetimeCounts;
}

/** Reads the numbers of these queues. Each is described on demand, so a page costs no descriptions of other queues. */
export async function queueDescriber(
  routing: AmqpRouting,
  statistics: QueueStatistics | undefined,
  queues: readonly AmqpQueue[],
  context: CallContext,
): Promise<QueueDescriber> {
  const numbers =
    statistics === undefined || queues.length === 0
      ? undefined
      : await readNumbers(routing, statistics, queues, context);
  return {
    describe: (queue) => describe(routing, queue, numbers?.statusOf(queue) ?? {}),
    readyOf: (queue) => numbers?.readyOf(queue) ?? 0,
  };
}

function describe(
  { view, queues }: AmqpRouting,
  { spec, kind, rules, topic }: AmqpQueue,
  status: Partial<AmqpQueueStatus> & LifetimeCounts,
): CountedQueue {
  const stored = kind === "temporary" ? undefined : amqpOf(view).queue(spec);
  return {
    vhost: spec.vhost,
    name: spec.name,
    durable: spec.durable,
    exclusive: spec.exclusive,
    autoDelete: spec.autoDelete,
    arguments: spec.arguments,
    kind,
    type: rules.type,
    topic,
    group: stored?.group === undefined ? undefined : queues.view.group(stored.group)?.name,
    ownsTopic: stored?.ownsTopic ?? false,
    policy: stored === undefined ? amqpOf(view).policyFor(rules.type, spec)?.name : stored.policy,
    nodeId: status.nodeId,
    ready: status.ready,
    unacknowledged: status.unacknowledged,
    delayed: status.delayed,
    consumers: status.consumers,
    publishedPerSecond: status.publishedPerSecond,
    deliveredPerSecond: status.deliveredPerSecond,
    acknowledgedPerSecond: status.acknowledgedPerSecond,
    received: status.received,
    acknowledged: status.acknowledged,
  };
}

async function readNumbers(
  routing: AmqpRouting,
  statistics: QueueStatistics,
  queues: readonly AmqpQueue[],
  context: CallContext,
): Promise<QueueNumbers> {
  const [numbers, temporary] = await Promise.all([
    clusterNumbers(routing, statistics),
    countTemporary(routing, queues, context),
  ]);
  const groups = numbers && groupsById(numbers);
  const stored = amqpOf(routing.view);
  const reportedGroup = ({ spec }: AmqpQueue): GroupNumbers | undefined => {
    const group = groups?.get(stored.queue(spec)?.group ?? 0);
    return group?.unreportedPartitions === 0 ? group : undefined;
  };
  const readyOf = (queue: AmqpQueue): number => {
    if (queue.kind === "temporary") return temporary.get(queue)?.ready ?? 0;
    const group = reportedGroup(queue);
    return group === undefined ? 0 : group.waiting + group.retrying;
  };
  const statusOf: QueueNumbers["statusOf"] = (queue) => {
    if (queue.kind === "temporary") return { nodeId: queue.ownerNodeId, ...temporary.get(queue) };
    const { leaders, traffic } = numbers?.snapshot.topics.get(queue.topic ?? "") ?? {};
    const nodeId = leaders?.size === 1 ? [...leaders][0] : undefined;
    const publishedPerSecond = traffic?.recordsIn;
    if (queue.kind === "stream") return { nodeId, publishedPerSecond, deliveredPerSecond: traffic?.recordsOut };
    const group = reportedGroup(queue);
    if (group === undefined) return { nodeId, publishedPerSecond };
    const {
      running: unacknowledged,
      delayed,
      workers: consumers,
      donePerSecond: acknowledgedPerSecond = 0,
      failedPerSecond = 0,
    } = group;
    const deliveredPerSecond = acknowledgedPerSecond + failedPerSecond;
    return {
      nodeId,
      ready: readyOf(queue),
      unacknowledged,
      delayed,
      consumers,
      publishedPerSecond,
      deliveredPerSecond,
      acknowledgedPerSecond,
      received: group.received,
      acknowledged: group.acknowledged,
    };
  };
  return { statusOf, readyOf };
}

function groupsById({ snapshot }: ClusterNumbers): ReadonlyMap<number, GroupNumbers> {
  return indexes.getOrInsertComputed(snapshot, () => new Map(snapshot.queues.map((group) => [group.info.id, group])));
}

const clusterNumbers = ({ clock }: AmqpRouting, statistics: QueueStatistics): Promise<ClusterNumbers | undefined> =>
  new Promise((resolve, reject) => {
    const timer = clock.after(NUMBERS_WAIT_MS, () => resolve(statistics.latest?.()));
    statistics
      .cluster()
      .then(resolve, reject)
      .finally(() => timer.cancel());
  });

async function countTemporary(
  { amqp, clock, scheduler }: AmqpRouting,
  queues: readonly AmqpQueue[],
  context: CallContext,
): Promise<ReadonlyMap<AmqpQueue, QueueCounts>> {
  const vhosts = new Set(queues.filter(({ kind }) => kind === "temporary").map(({ spec }) => spec.vhost));
  const remainingMs = countdown(clock, Math.min(NUMBERS_WAIT_MS, context.remainingMs()));
  // Each virtual host costs every owner a pass over its queues.
  const count = (vhost: string) => amqp.temporary.counts(vhost, { ...context, remainingMs });
  const counts = await mapSome([...vhosts], VHOSTS_AT_A_TIME, count, scheduler.of(context));
  return new Map(counts.flatMap((each) => [...each]));
}
