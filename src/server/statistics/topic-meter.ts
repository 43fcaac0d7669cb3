import type { NodeId, ReplicaSetId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import { type Sliced, scan } from "../../base/scheduler/sliced.ts";
import { isInternalTopic } from "../../base/topics/coordinator-topic.ts";
import { sumTiers } from "../../base/topics/tier-sums.ts";
import { standsIn } from "../../core/cluster/shown-leader.ts";
import type { ClusterView, PartitionInfo, TopicInfo } from "../../core/cluster/view.ts";
import type { TopicReport } from "../../core/links/broker-report.ts";
import type { Replica, WatchedReplicas } from "../../core/replica/replica-ports.ts";
import type { IncompleteReplicas } from "./incomplete-replicas.ts";
import { Rotation } from "./rotation.ts";
import type { RowFeed } from "./row-feed.ts";
import type { TierMeter } from "./tier-meter.ts";
import { TrafficSum } from "./traffic.ts";
import type { TrafficRates } from "./traffic-rates.ts";

/** A changed topic is measured again after this time, because its followers and the deletion of its files lag. */
const SETTLE_MS = 5_000;

export interface TopicMeterOptions {
  readonly view: ClusterView;
  readonly replicas: WatchedReplicas;
  readonly rates: TrafficRates;
  readonly incomplete: IncompleteReplicas;
  readonly rows: RowFeed;
  readonly clock: Clock;
}

/** The replicas of one broker. */
export interface MeasuredTopics {
  /** Without the internal topics, which no command accepts, and which metrics and advice therefore must not name. */
  readonly topics: readonly TopicReport[];
  /** The sums, with the internal topics. */
  readonly sums: { readonly replicas: number; readonly leaders: number; readonly logBytes: number };
  /** For each other broker, the number of led partitions in which it lacks records or is down. */
  readonly lacking: ReadonlyMap<NodeId, number>;
}

type Row = TrafficSum & { -readonly [Key in keyof TopicReport]: TopicReport[Key] };

const isSameRow = (a: Row, b: Row): boolean =>
  a.tier === b.tier && (Object.keys(a) as (keyof Row)[]).every((key) => a[key] === b[key]);

interface MeasuredTopic {
  row: Row;
  replicas: number;
  lacking: Map<NodeId, number> | undefined;
  /** Whether the row can change without an event. */
  isRestless: boolean;
}

/** Measures the topics of which this broker has replicas. An idle topic keeps its last row. */
export class TopicMeter {
  readonly #options: TopicMeterOptions;
  readonly #measured = new Map<string, MeasuredTopic>();
  readonly #rotation: Rotation<Replica>;
  #changedReplicas = new Set<ReplicaSetId>();
  /** The topics for the next measurement, each with the time until which it stays due. */
  readonly #due = new Map<string, number>();
  #isAllDue = true;
  #connected = "";

  constructor(options: TopicMeterOptions) {
    const { view, replicas, clock } = options;
    this.#options = options;
    this.#rotation = new Rotation(clock, () => replicas.all());
    replicas.parked?.watch((id) => void this.#changedReplicas.add(id));
    const changed = ({ replicaSetId }: Replica): void => void this.#changedReplicas.add(replicaSetId);
    replicas.watchAll({
      changed,
      removed: (replica) => {
        if (view.partitionOf(replica.replicaSetId) !== undefined) changed(replica);
        else this.#changedReplicas.delete(replica.replicaSetId);
      },
    });
    view.watch(({ all, topics, leaders }) => {
      // A parked replica does not change when this broker begins or ends to stand in for it.
      for (const id of leaders) if (replicas.parked?.get(id) !== undefined) this.#changedReplicas.add(id);
      for (const name of topics) if (this.#measured.has(name) && !this.#due.has(name)) this.#due.set(name, 0);
      const connected = String(
        view
          .brokers()
          .filter(({ nodeId }) => view.isAlive(nodeId))
          .map(({ nodeId }) => nodeId),
      );
      this.#isAllDue ||= all || connected !== this.#connected;
      this.#connected = connected;
    });
  }

  *measure(tiers: TierMeter): Sliced<MeasuredTopics> {
    const { view, rows, clock } = this.#options;
    // A report that waits for its turns must not count as the second measurement of the changes that it has found.
    const beganMs = clock.monotonicMs();
    yield* this.#findDue();
    for (const [name, untilMs] of this.#due) {
      const topic = view.topic(name);
      const measured = topic && (yield* this.#measureTopic(topic, tiers));
      // The topic may have changed while its partitions were measured.
      const isSettled = beganMs >= untilMs && view.topic(name) === topic;
      if (isSettled && measured?.isRestless !== true) this.#due.delete(name);
      if (measured === undefined || measured.replicas === 0) {
        this.#measured.delete(name);
        rows.delete(name);
      } else {
        const former = this.#measured.get(name)?.row;
        // A row that stays the same object neither travels nor changes a snapshot.
        if (former !== undefined && isSameRow(former, measured.row)) measured.row = former;
        else if (!isInternalTopic(name)) rows.set(measured.row);
        this.#measured.set(name, measured);
      }
      yield;
    }
    return yield* this.#sum();
  }

  *#findDue(): Sliced<void> {
    const { view, replicas, rates, clock } = this.#options;
    const add = (name: string | undefined, untilMs: number): void => {
      if (name !== undefined) this.#due.set(name, Math.max(untilMs, this.#due.get(name) ?? 0));
    };
    const topicOf = (id: ReplicaSetId): string | undefined => view.partitionOf(id)?.topic.name;
    const settledMs = clock.monotonicMs() + SETTLE_MS;
    const changed = this.#changedReplicas;
    this.#changedReplicas = new Set();
    if (this.#isAllDue) {
      this.#isAllDue = false;
      yield* scan(replicas.all(), ({ replicaSetId }) => changed.add(replicaSetId));
      yield* scan(replicas.parked?.all() ?? [], ({ replicaSetId }) => add(topicOf(replicaSetId), 0));
      yield* scan(this.#measured.keys(), (name) => add(name, 0));
    }
    yield* scan(changed, (id) => add(topicOf(id), settledMs));
    yield* scan(rates.active, (id) => add(topicOf(id), 0));
    yield* scan(this.#rotation.next(), ({ replicaSetId }) => add(topicOf(replicaSetId), 0));
  }

  *#measureTopic(topic: TopicInfo, tiers: TierMeter): Sliced<MeasuredTopic> {
    const { view, replicas, rates, incomplete } = this.#options;
    const row: Row = Object.assign(new TrafficSum(), {
      topic: topic.name,
      leaders: 0,
      ledBytes: 0,
      logBytes: 0,
      incomplete: 0,
    });
    const measured: MeasuredTopic = { row, replicas: 0, lacking: undefined, isRestless: false };
    for (const partition of topic.assignments) {
      yield;
      const replica = replicas.get(partition.replicaSetId);
      if (replica === undefined) {
        this.#addParked(partition, measured);
        continue;
      }
      measured.replicas += 1;
      const { bytes } = replica.log;
      row.logBytes += bytes;
      // A follower may still have traffic of the last seconds, in which it led the partition.
      row.add(rates.of(partition.replicaSetId));
      if (!replica.serving) continue;
      row.leaders += 1;
      row.ledBytes += bytes;
      const tier = tiers.measure(replica, topic, partition.partition);
      if (tier) row.tier = sumTiers([row, { tier }]) ?? null;
      const nodeIds = incomplete.of(replica, partition);
      measured.isRestless ||= nodeIds.length > 0 || topic.settings.tiered !== undefined;
      // The snapshot adds the partitions with a broker that is down.
      if (nodeIds.length > 0 && partition.replicas.every(({ nodeId }) => view.isAlive(nodeId))) row.incomplete += 1;
      this.#addLacking(partition, nodeIds, measured);
    }
    measured.isRestless ||= row.recordsIn + row.recordsOut > 0;
    return measured;
  }

  #addParked(partition: PartitionInfo, measured: MeasuredTopic): void {
    const { view, replicas } = this.#options;
    const logBytes = replicas.parked?.get(partition.replicaSetId)?.parking.logBytes;
    if (logBytes === undefined) return;
    measured.replicas += 1;
    measured.row.logBytes += logBytes;
    if (!standsIn(view, partition.replicaSetId)) return;
    measured.row.leaders += 1;
    measured.row.ledBytes += logBytes;
    this.#addLacking(partition, [], measured);
  }

  #addLacking({ replicas }: PartitionInfo, incomplete: readonly NodeId[], measured: MeasuredTopic): void {
    for (const { nodeId } of replicas) {
      if (!incomplete.includes(nodeId) && this.#options.view.isAlive(nodeId)) continue;
      measured.lacking ??= new Map();
      measured.lacking.set(nodeId, (measured.lacking.get(nodeId) ?? 0) + 1);
    }
  }

  *#sum(): Sliced<MeasuredTopics> {
    const topics: TopicReport[] = [];
    const sums = { replicas: 0, leaders: 0, logBytes: 0 };
    const all = new Map<NodeId, number>();
    yield* scan(this.#measured.values(), ({ row, replicas, lacking }) => {
      if (!isInternalTopic(row.topic)) topics.push(row);
      sums.replicas += replicas;
      sums.leaders += row.leaders;
      sums.logBytes += row.logBytes;
      lacking?.forEach((count, nodeId) => void all.set(nodeId, (all.get(nodeId) ?? 0) + count));
    });
    return { topics, sums, lacking: all };
  }
}
