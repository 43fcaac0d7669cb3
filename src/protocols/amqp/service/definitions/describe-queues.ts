import { type CallContext, countdown } from "../../../../base/call-context.js";
import type { NodeId } from "../../../../base/ids.js";
import { filterInTurns, mapInTurns, sortInTurns } from "../../../../base/scheduler/long-lists.js";
import { mapSome } from "../../../../server/routing/map-some.js";
import { type AmqpQueueDescription, type AmqpQueueStatus, compareNames } from "../../model/descriptions.js";
import { amqpOf } from "../../state/local-amqp.js";
import type { AmqpQueue, QueueCounts } from "../amqp-queue.js";
import type { AmqpRouting } from "../amqp-routing.js";
import { listObjects } from "./list-objects.js";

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
  const described = await mapInTurns(lane, queues, await queueDescriber(routing, statistics, queues, context));
  return await sortInTurns(lane, described, compareNames);
}

/**
 * Reads the numbers of these queues, and returns a function that describes one of them. A page then costs no
 * descriptions of other queues.
 */
export async function queueDescriber(
  routing: AmqpRouting,
  statistics: QueueStatistics | undefined,
  queues: readonly AmqpQueue[],
  context: CallContext,
): Promise<(queue: AmqpQueue) => CountedQueue> {
  const statusOf =
    statistics === undefined || queues.length === 0
      ? undefined
      : await readNumbers(routing, statistics, queues, context);
  return (queue) => describe(routing, queue, statusOf?.(queue) ?? {});
}

/** Lists the fields one by one, because a literal that begins with a spread costs a hidden class for each queue. */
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
): Promise<(queue: AmqpQueue) => Partial<AmqpQueueStatus> & LifetimeCounts> {
  const [numbers, temporary] = await Promise.all([
    clusterNumbers(routing, statistics),
    countTemporary(routing, queues, context),
  ]);
  const groups = numbers && groupsById(numbers);
  return (queue) => {
    if (queue.kind === "temporary") return { nodeId: queue.ownerNodeId, ...temporary.get(queue) };
    const { leaders, traffic } = numbers?.snapshot.topics.get(queue.topic ?? "") ?? {};
    const nodeId = leaders?.size === 1 ? [...leaders][0] : undefined;
    const publishedPerSecond = traffic?.recordsIn;
    if (queue.kind === "stream") return { nodeId, publishedPerSecond, deliveredPerSecond: traffic?.recordsOut };
    const group = groups?.get(amqpOf(routing.view).queue(queue.spec)?.group ?? 0);
    if (group === undefined || group.unreportedPartitions > 0) return { nodeId, publishedPerSecond };
    const {
      waiting,
      retrying,
      running: unacknowledged,
      delayed,
      workers: consumers,
      donePerSecond: acknowledgedPerSecond = 0,
      failedPerSecond = 0,
    } = group;
    const deliveredPerSecond = acknowledgedPerSecond + failedPerSecond;
    return {
      nodeId,
      ready: waiting + retrying,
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
}

function groupsById({ snapshot }: ClusterNumbers): ReadonlyMap<number, GroupNumbers> {
  const index = indexes.get(snapshot) ?? new Map(snapshot.queues.map((group) => [group.info.id, group]));
  indexes.set(snapshot, index);
  return index;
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
