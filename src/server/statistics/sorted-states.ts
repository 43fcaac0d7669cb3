import { firstIndexWhere } from "../../base/algorithms/first-index-where.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced, visitEach } from "../../base/scheduler/sliced.ts";
import { sortSliced } from "../../base/scheduler/sort-sliced.ts";
import { sortName } from "../../base/topics/display-name.ts";
import type { DisplayNames } from "./display-names.ts";
import { type GroupProgress, progressOf } from "./group-progress.ts";
import type { QueueProgress } from "./queue-progress.ts";
import type { Snapshot, TopicState } from "./snapshot.ts";
import { bytesOfTraffic } from "./traffic.ts";

export type TopicOrder = "name" | "traffic" | "size" | "health";
export type GroupOrder = "name" | "lagTime" | "lagRecords";
export type QueueOrder = "name" | "oldestWaiting" | "waiting" | "dead";

const trafficOf = ({ traffic }: TopicState): number => (traffic === undefined ? 0 : bytesOfTraffic(traffic));
const troubleOf = ({ leaderless, blocked, underReplicated }: TopicState): number =>
  1e6 * (leaderless + blocked) + underReplicated;

const topicOrders: Readonly<Record<Exclude<TopicOrder, "name">, (a: TopicState, b: TopicState) => number>> = {
  traffic: (a, b) => trafficOf(b) - trafficOf(a),
  size: (a, b) => b.reportedBytes - a.reportedBytes,
  health: (a, b) => troubleOf(b) - troubleOf(a) || trafficOf(b) - trafficOf(a),
};
/** Unknown values count as the largest, because the groups may need attention. */
const groupOrders: Readonly<Record<Exclude<GroupOrder, "name">, (a: GroupProgress, b: GroupProgress) => number>> = {
  lagTime: (a, b) => descending(a.lagMs, b.lagMs) || descending(a.lagRecords, b.lagRecords),
  lagRecords: (a, b) => descending(a.lagRecords, b.lagRecords),
};

const queueOrders: Readonly<Record<Exclude<QueueOrder, "name">, (a: QueueProgress, b: QueueProgress) => number>> = {
  // In whole seconds, because groups whose jobs wait for a few milliseconds would change places with every snapshot.
  oldestWaiting: (a, b) => Math.floor(b.oldestWaitingMs / 1_000) - Math.floor(a.oldestWaitingMs / 1_000),
  waiting: (a, b) => b.waiting - a.waiting,
  dead: (a, b) => b.dead - a.dead,
};

function descending(a = Number.MAX_VALUE, b = Number.MAX_VALUE): number {
  return b - a;
}

const ascending = (a: string, b: string): number => (a < b ? -1 : Number(a > b));

function* sortByName<Item>(items: readonly Item[], nameOf: (item: Item) => string): Sliced<Item[]> {
  const named: { readonly item: Item; readonly name: string }[] = [];
  yield* visitEach(items, (item) => named.push({ item, name: nameOf(item) }));
  return (yield* sortSliced(named, (a, b) => ascending(a.name, b.name))).map(({ item }) => item);
}

function once<Value>(known: Map<string, Value>, key: string, compute: () => Value): Value {
  return known.getOrInsertComputed(key, compute);
}

type Names = Pick<DisplayNames, "ofTopic" | "ofQueue">;

/**
 * The topics and groups of one snapshot in all requested orders. Each order is computed once and shared by all
 * requests.
 */
export class SortedStates {
  readonly #snapshot: Snapshot;
  readonly #lane: Lane;
  readonly #names: Names;
  readonly #topics = new Map<string, Promise<readonly TopicState[]>>();
  readonly #groups = new Map<string, readonly GroupProgress[]>();
  readonly #queues = new Map<string, Promise<readonly QueueProgress[]>>();

  constructor(snapshot: Snapshot, lane: Lane, names: Names) {
    this.#lane = lane;
    this.#snapshot = snapshot;
    this.#names = names;
  }

  /** Sorting is stable, so equal topics stay in the order of their names. */
  topics(order: TopicOrder, byDisplayName = false): Promise<readonly TopicState[]> {
    return once(this.#topics, `${order} ${byDisplayName}`, async () => {
      if (order !== "name")
        return await runSliced(this.#lane, sortSliced(await this.topics("name", byDisplayName), topicOrders[order]));
      const all = [...this.#snapshot.topics.values()];
      const nameOf = ({ topic }: TopicState) => sortName({ topic: topic.name, display: this.#names.ofTopic(topic) });
      return byDisplayName ? await runSliced(this.#lane, sortByName(all, nameOf)) : all;
    });
  }

  groups(order: GroupOrder): readonly GroupProgress[] {
    let sorted = this.#groups.get(order);
    if (sorted === undefined) {
      sorted = [...this.#snapshot.groups.values()].map((group) => progressOf(group, this.#snapshot));
      if (order !== "name") sorted = sorted.toSorted(groupOrders[order]);
      this.#groups.set(order, sorted);
    }
    return sorted;
  }

  queues(order: QueueOrder, byDisplayName = false): Promise<readonly QueueProgress[]> {
    return once(this.#queues, `${order} ${byDisplayName}`, async () => {
      if (order !== "name")
        return await runSliced(this.#lane, sortSliced(await this.queues("name", byDisplayName), queueOrders[order]));
      const { queues } = this.#snapshot;
      return byDisplayName ? await runSliced(this.#lane, sortByName(queues, this.#nameOfQueue)) : queues;
    });
  }

  readonly #nameOfQueue = ({ info }: QueueProgress): string =>
    sortName({ topic: info.topic, group: info.name, display: this.#names.ofQueue(info) });

  /** Returns the queue groups of a topic, without looking at those of other topics. */
  queuesOf(topic: string, order: QueueOrder, byDisplayName = false): readonly QueueProgress[] {
    const { queues } = this.#snapshot;
    const own = queues.slice(
      firstIndexWhere(queues, ({ info }) => info.topic >= topic),
      firstIndexWhere(queues, ({ info }) => info.topic > topic),
    );
    if (byDisplayName) own.sort((a, b) => ascending(this.#nameOfQueue(a), this.#nameOfQueue(b)));
    return order === "name" ? own : own.sort(queueOrders[order]);
  }

  /** Returns the groups that have offsets in a topic, with their progress in this topic alone. */
  groupsOf(topic: string, order: GroupOrder): readonly GroupProgress[] {
    const readers = [...this.#snapshot.groups.values()].filter(({ reports }) =>
      reports.some((report) => report.topic === topic),
    );
    const progress = readers.map((group) => progressOf(group, this.#snapshot, topic));
    return order === "name" ? progress : progress.sort(groupOrders[order]);
  }
}
