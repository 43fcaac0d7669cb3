import { QuireError } from "../../../base/errors.ts";
import { MIB } from "../../../base/limits.ts";
import type { Clock } from "../../../base/ports.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced } from "../../../base/scheduler/sliced.ts";
import { isLeftWaiting } from "../../../base/topics/partition-wait.ts";
import type { CommittedOffset } from "../../../core/broker/group-offsets/group-offsets-port.ts";
import type { ClusterView } from "../../../core/cluster/view.ts";
import type { GroupReport, KafkaGroupReport } from "../../../core/links/broker-report.ts";
import { PARTITION_LAGS_MAX, type PartitionLag, STALLED_MS } from "../../../server/statistics/group-lags.ts";
import {
  type InspectedGroup,
  inspectGroup,
  type OffsetProgress,
  ownersOf,
  partitionKey,
} from "../state/groups/inspect-group.ts";
import type { LocalKafkaGroups } from "../state/groups/local-kafka-groups.ts";

type Lag = Pick<CommittedOffset, "logStartOffset" | "readableOffset" | "abortedRecords" | "lagMs"> & {
  readonly nextOffset: number;
};

export interface KafkaGroupLagsOptions {
  readonly groups: Pick<LocalKafkaGroups, "coordinators">;
  readonly view: Pick<ClusterView, "partitionOf" | "topic">;
  /** Asks the leaders of the partitions, and returns one outcome for each offset. */
  readonly lagsAt: (
    offsets: readonly (OffsetProgress & { readonly group: string })[],
  ) => Promise<readonly (Lag | QuireError)[]>;
  readonly clock: Clock;
  readonly lane: Lane;
}

export interface MeasuredKafkaLags {
  /** The groups that are longest behind come first. */
  readonly groups: readonly KafkaGroupReport[];
  /** The lag in each partition, or none if there are too many. */
  readonly partitions: readonly PartitionLag[];
}

const NO_KAFKA_LAGS: MeasuredKafkaLags = { groups: [], partitions: [] };

/** The lag of further groups is unknown. */
const OFFSETS_MAX = 20_000;
/** Further groups are left out, so that the report fits into a message between brokers. */
const REPORT_BYTES_MAX = 1.5 * MIB;
/**
 * A report waits this long for a measurement, and otherwise contains the last one, because a slow leader must not make
 * this broker seem to hang.
 */
const WAIT_MS_MAX = 250;
/** A long measurement is repeated less often, so that measurements run for at most this share of the time. */
const SHARE_MAX = 0.2;
/**
 * Without this limit, a pause of the process during a measurement would stop measurements for several times as long.
 */
const INTERVAL_MS_MAX = 10_000;

/**
 * Measures the lag of the Kafka groups that this broker coordinates. Their offsets are here, but the ends of their
 * partitions are at the leaders.
 */
export class KafkaGroupLags {
  readonly #options: KafkaGroupLagsOptions;
  #latest = NO_KAFKA_LAGS;
  #nextMs = 0;

  constructor(options: KafkaGroupLagsOptions) {
    this.#options = options;
  }

  get latest(): MeasuredKafkaLags {
    return this.#latest;
  }

  async measure(): Promise<MeasuredKafkaLags> {
    const { clock, groups } = this.#options;
    if (groups.coordinators().length === 0) this.#latest = NO_KAFKA_LAGS;
    else if (clock.monotonicMs() >= this.#nextMs) {
      await new Promise<void>((resolve, reject) => {
        const timer = clock.after(WAIT_MS_MAX, resolve);
        this.#update()
          .then(resolve, reject)
          .finally(() => timer.cancel());
      });
    }
    return this.#latest;
  }

  async #update(): Promise<void> {
    const { clock, lane, lagsAt } = this.#options;
    const beganMs = clock.monotonicMs();
    this.#nextMs = Number.POSITIVE_INFINITY;
    try {
      const groups = await runSliced(lane, this.#inspect());
      const asked = groups
        .flatMap(({ groupId: group, offsets }) => offsets.map((offset) => ({ group, offset })))
        .slice(0, OFFSETS_MAX);
      const outcomes = await lagsAt(asked.map(({ group, offset }) => ({ ...offset, group })));
      this.#latest = await runSliced(
        lane,
        reportsOf(groups, new Map(asked.map(({ offset }, at) => [offset, outcomes[at]])), {
          view: this.#options.view,
          nowMs: clock.wallMs(),
        }),
      );
    } finally {
      this.#nextMs = beganMs + Math.min(INTERVAL_MS_MAX, (clock.monotonicMs() - beganMs) / SHARE_MAX);
    }
  }

  /** Groups with members come first, because their lag matters most. */
  *#inspect(): Sliced<InspectedGroup[]> {
    const { groups, view, clock } = this.#options;
    const inspected: InspectedGroup[] = [];
    for (const coordinator of groups.coordinators()) {
      for (const { groupId } of coordinator.list()) {
        const group = inspectGroup(coordinator, groupId, { view, nowMs: clock.monotonicMs() });
        if (group !== undefined) inspected.push(group);
        yield;
      }
    }
    return inspected.sort((a, b) => Math.sign(b.members.length) - Math.sign(a.members.length));
  }
}

type Lags = ReadonlyMap<OffsetProgress, Lag | QuireError | undefined>;
type Row = { -readonly [Key in keyof GroupReport]: GroupReport[Key] };

type Moment = Pick<KafkaGroupLagsOptions, "view"> & { readonly nowMs: number };

function* reportsOf(groups: readonly InspectedGroup[], lags: Lags, moment: Moment): Sliced<MeasuredKafkaLags> {
  const partitions: PartitionLag[] = [];
  const reports: { readonly report: KafkaGroupReport; readonly bytes: number; readonly lagMs: number }[] = [];
  for (const group of groups) {
    const report = reportOf(group, lags, { ...moment, partitions });
    reports.push({
      report,
      bytes: Buffer.byteLength(JSON.stringify(report)),
      lagMs: report.topics.reduce((max, { lagMs = 0 }) => Math.max(max, lagMs), 0),
    });
    yield;
  }
  let room = REPORT_BYTES_MAX;
  const kept: KafkaGroupReport[] = [];
  for (const { report, bytes } of reports.sort((a, b) => b.lagMs - a.lagMs)) {
    if (bytes > room) continue;
    room -= bytes;
    kept.push(report);
  }
  return { groups: kept, partitions: partitions.length > PARTITION_LAGS_MAX ? [] : partitions };
}

/** Also adds the lag in each partition to `partitions`. */
function reportOf(
  inspected: InspectedGroup,
  lags: Lags,
  { view, nowMs, partitions }: Moment & { partitions: PartitionLag[] },
): KafkaGroupReport {
  const { groupId: group, members, offsets } = inspected;
  const rows = new Map<string, Row>();
  const owners = ownersOf(inspected);
  let isComplete = true;
  for (const progress of offsets) {
    const { topic, partition, recordsPerSecond } = progress;
    const row = rows.getOrInsertComputed(topic, () => ({
      group: "",
      topic,
      lagRecords: 0,
      lagMs: 0,
      recordsPerSecond: 0,
      stalledOffset: 0,
      stalledSinceMs: 0,
    }));
    row.recordsPerSecond += recordsPerSecond;
    const lag = lags.get(progress);
    const info = view.topic(topic);
    const isWaiting =
      info?.growths !== undefined &&
      isLeftWaiting(info, partition, (each) => owners.has(partitionKey({ topic, partition: each })));
    // A child that waits is not stalled.
    const moved = isWaiting ? { ...progress, movedMs: nowMs } : progress;
    if (lag === undefined || lag instanceof QuireError) isComplete = false;
    else partitions.push({ group, topic, partition, ...addLag(row, moved, lag, nowMs) });
  }
  const topics = [...rows.values()];
  const stalledOwners = topics.flatMap(({ topic, stalledPartition: partition }) => {
    const owner = partition === undefined ? undefined : owners.get(partitionKey({ topic, partition }));
    return owner === undefined || partition === undefined
      ? []
      : { topic, partition, memberId: owner.memberId, clientId: owner.clientId };
  });
  return { group, members: members.length, topics, isComplete, stalledOwners };
}

function addLag(
  row: Row,
  { partition, offset, movedMs }: OffsetProgress,
  lag: Lag,
  nowMs: number,
): Pick<PartitionLag, "lagRecords" | "lagMs"> {
  const lagRecords = Math.max(0, lag.readableOffset - Math.max(offset, lag.logStartOffset) - lag.abortedRecords);
  if (lagRecords === 0) return { lagRecords, lagMs: 0 };
  row.lagRecords += lagRecords;
  row.lagMs = Math.max(row.lagMs ?? 0, lag.lagMs);
  const sinceMs = Math.max(movedMs, nowMs - lag.lagMs);
  if (nowMs - sinceMs >= STALLED_MS && (row.stalledPartition === undefined || sinceMs < row.stalledSinceMs))
    Object.assign(row, { stalledPartition: partition, stalledOffset: lag.nextOffset, stalledSinceMs: sinceMs });
  return { lagRecords, lagMs: lag.lagMs };
}
