import { type AmqpQueueDescription, type AmqpQueueStatus, compareNames } from "../../../base/amqp/descriptions.js";
import { type CallContext, countdown } from "../../../base/call-context.js";
import type { NodeId } from "../../../base/ids.js";
import type { Routing } from "../../routing.js";
import type { AmqpQueue, QueueCounts } from "../amqp-queue.js";
import { listObjects } from "./list-objects.js";

interface GroupNumbers {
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

const UNKNOWN: AmqpQueueStatus = {
  ...{ nodeId: undefined, ready: undefined, unacknowledged: undefined, delayed: undefined, consumers: undefined },
  ...{ publishedPerSecond: undefined, deliveredPerSecond: undefined, acknowledgedPerSecond: undefined },
};

/**
 * Returns the queues that the caller may describe, sorted by virtual host and name. It sends no request for a single queue.
 *
 * @param statistics undefined to leave all numbers unknown
 * @throws QuireError VHOST_NOT_FOUND
 */
export async function describeQueues(
  routing: Routing,
  statistics: QueueStatistics | undefined,
  { vhost, matches = () => true }: QueueSelection,
  context: CallContext,
): Promise<AmqpQueueDescription[]> {
  const queues = listObjects(routing, "queue", vhost, context).filter(({ spec }) => matches(spec.name));
  const statusOf = statistics === undefined || queues.length === 0 ? undefined : await readNumbers(routing, statistics, queues, context);
  return queues.map((queue) => ({ ...describe(routing, queue), ...UNKNOWN, ...statusOf?.(queue) })).sort(compareNames);
}

function describe({ view, queues }: Routing, { spec, kind, rules, topic }: AmqpQueue): Omit<AmqpQueueDescription, keyof AmqpQueueStatus> {
  const { vhost, name, durable, exclusive, autoDelete } = spec;
  const stored = kind === "temporary" ? undefined : view.amqp.queue(spec);
  return {
    ...{ vhost, name, durable, exclusive, autoDelete, arguments: spec.arguments, kind, type: rules.type, topic },
    group: stored?.group === undefined ? undefined : queues.view.group(stored.group)?.name,
    ownsTopic: stored?.ownsTopic ?? false,
    policy: stored === undefined ? view.amqp.policyFor(rules.type, spec)?.name : stored.policy,
  };
}

async function readNumbers(
  routing: Routing,
  statistics: QueueStatistics,
  queues: readonly AmqpQueue[],
  context: CallContext,
): Promise<(queue: AmqpQueue) => Partial<AmqpQueueStatus>> {
  const [numbers, temporary] = await Promise.all([clusterNumbers(routing, statistics), countTemporary(routing, queues, context)]);
  const groups = new Map(numbers?.snapshot.queues.map((group) => [group.info.id, group]));
  return (queue) => {
    if (queue.kind === "temporary") return { ...temporary.get(queue), nodeId: queue.ownerNodeId };
    const { leaders = new Set<NodeId>(), traffic } = numbers?.snapshot.topics.get(queue.topic ?? "") ?? {};
    const ofTopic = { nodeId: leaders.size === 1 ? [...leaders][0] : undefined, publishedPerSecond: traffic?.recordsIn };
    if (queue.kind === "stream") return { ...ofTopic, deliveredPerSecond: traffic?.recordsOut };
    const group = groups.get(routing.view.amqp.queue(queue.spec)?.group ?? 0);
    return group === undefined || group.unreportedPartitions > 0 ? ofTopic : { ...ofTopic, ...statusOfGroup(group) };
  };
}

const clusterNumbers = ({ clock }: Routing, statistics: QueueStatistics): Promise<ClusterNumbers | undefined> =>
  new Promise((resolve, reject) => {
    const timer = clock.after(NUMBERS_WAIT_MS, () => resolve(statistics.latest?.()));
    statistics
      .cluster()
      .then(resolve, reject)
      .finally(() => timer.cancel());
  });

const statusOfGroup = ({ waiting, retrying, running, delayed, workers, donePerSecond = 0, failedPerSecond = 0 }: GroupNumbers): Partial<AmqpQueueStatus> => ({
  ...{ ready: waiting + retrying, unacknowledged: running, delayed, consumers: workers },
  ...{ deliveredPerSecond: donePerSecond + failedPerSecond, acknowledgedPerSecond: donePerSecond },
});

async function countTemporary({ amqp, clock }: Routing, queues: readonly AmqpQueue[], context: CallContext): Promise<ReadonlyMap<AmqpQueue, QueueCounts>> {
  const vhosts = new Set(queues.flatMap(({ kind, spec }) => (kind === "temporary" ? spec.vhost : [])));
  const remainingMs = countdown(clock, Math.min(NUMBERS_WAIT_MS, context.remainingMs()));
  const counts = await Promise.all([...vhosts].map((vhost) => amqp.temporary.counts(vhost, { ...context, remainingMs })));
  return new Map(counts.flatMap((each) => [...each]));
}
