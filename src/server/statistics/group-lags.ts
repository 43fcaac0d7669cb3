import { type Offset, offset } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import { filterSliced, runSliced, type Sliced, scan } from "../../base/scheduler/sliced.ts";
import { ancestorsOf } from "../../base/topics/growth.ts";
import { isLeftWaiting } from "../../base/topics/partition-wait.ts";
import type { GroupOffset } from "../../core/broker/group-offsets/group-offset-table.ts";
import { GroupOffsetWriter } from "../../core/broker/group-offsets/group-offset-writer.ts";
import { isDeletedGroup } from "../../core/broker/group-offsets/group-owners.ts";
import type { ModuleLeaderships } from "../../core/broker/partition/module-leaderships.ts";
import { summaryOf } from "../../core/broker/partition/parked-summary.ts";
import {
  abortedOffsets,
  compactedOffset,
  countAbsent,
  earliestOffset,
  readableOffset,
} from "../../core/broker/readable-range.ts";
import type { GroupInfo, GroupsView } from "../../core/cluster/group-info.ts";
import { standsIn } from "../../core/cluster/shown-leader.ts";
import type { ClusterView, PartitionInfo, TopicInfo } from "../../core/cluster/view.ts";
import type { GroupReport } from "../../core/links/broker-report.ts";
import type { ParkedReplica, ParkedRows, Replica } from "../../core/replica/replica-ports.ts";
import { limitGroupReports } from "./limit-group-reports.ts";
import { NextRecords } from "./next-records.ts";

export interface GroupLagsOptions {
  readonly replicas: () => Iterable<Replica>;
  readonly parked?: Pick<ParkedRows, "all">;
  readonly view: Pick<ClusterView, "self" | "partitionOf" | "standIn">;
  readonly groups: GroupsView;
  readonly leaderships: ModuleLeaderships;
  readonly clock: Clock;
  readonly lane: Lane;
}

/** The lag of a consumer group in one partition. */
export interface PartitionLag {
  readonly group: string;
  readonly topic: string;
  readonly partition: number;
  readonly lagRecords: number;
  /** The age of the oldest unprocessed record. Undefined if it is unknown. */
  readonly lagMs: number | undefined;
}

export interface MeasuredLags {
  readonly groups: readonly GroupReport[];
  /** `groups`, limited in size for other brokers. */
  readonly reported: readonly GroupReport[];
  /** The lag in each partition: at most `PARTITION_LAGS_MAX` items, or none if there would be more. */
  readonly partitions: readonly PartitionLag[];
}

export const PARTITION_LAGS_MAX = 1_000;
/**
 * A group that has waited longer than this at the same record makes no progress. Consumers that process records commit
 * at least every few seconds.
 */
export const STALLED_MS = 10_000;
/**
 * The maximum number of times that are read from the logs for one measurement, and the time after which no further read
 * begins. A slow disk must not delay the report, because the broker would seem to hang. The other groups keep the time
 * of a record that they have processed since.
 */
const READS_MAX = 500;
const READ_MS_MAX = 250;
const READS_AT_A_TIME = 8;

type MutableLag = { -readonly [Key in keyof PartitionLag]: PartitionLag[Key] };
type Row = { -readonly [Key in keyof GroupReport]: GroupReport[Key] } & { isAgeKnown: boolean; isRead: boolean };

/** A consumer group with unprocessed records in a partition. */
interface Behind {
  readonly row: Row;
  readonly lag: MutableLag;
  readonly writer: GroupOffsetWriter;
  readonly records: NextRecords;
  /** The offset at which the group continues. If it lies in a gap of compaction, a read moves it to the next record. */
  next: Offset;
  readonly end: Offset;
  /** The last time at which the group moved on, in milliseconds since 1970. */
  readonly movedMs: number;
  /** Whether the partition is a child that waits, so that the group cannot be stalled in it. */
  readonly isWaiting: boolean;
  /**
   * The time at which the leader accepted the record at `next`. Unlike its timestamp, this time does not depend on the
   * producer.
   */
  acceptedMs: number | undefined;
  /** The time of a record that the group has processed since, if `acceptedMs` is unknown. */
  readonly formerMs: number | undefined;
}

/** The state of one measurement. */
class Measurement {
  readonly rows = new Map<string, Map<string, Row>>();
  readonly partitions: PartitionLag[] = [];
  readonly behind: Behind[] = [];

  rowOf(topic: string, group: string): Row {
    const rows = this.rows.getOrInsertComputed(topic, () => new Map());
    return rows.getOrInsertComputed(group, () => ({
      group,
      topic,
      lagRecords: 0,
      lagMs: 0,
      recordsPerSecond: 0,
      stalledPartition: undefined,
      stalledOffset: 0,
      stalledSinceMs: 0,
      isAgeKnown: true,
      isRead: false,
    }));
  }
}

/**
 * Measures how far consumer groups are behind in the partitions that this broker leads. Groups that keep up need no
 * reads, because the state of a partition contains their committed offsets.
 */
export class GroupLags {
  readonly #options: GroupLagsOptions;
  readonly #records = new WeakMap<GroupOffsetWriter, NextRecords>();
  /** The number of times that were read. It selects the groups that are next. */
  #reads = 0;

  constructor(options: GroupLagsOptions) {
    this.#options = options;
  }

  async measure(): Promise<MeasuredLags> {
    const { clock, lane } = this.#options;
    const measurement = new Measurement();
    await runSliced(lane, this.#compareOffsets(measurement));
    await this.#readTimes(measurement.behind);
    await runSliced(lane, addAges(measurement.behind, clock.wallMs()));
    const parked = this.#options.parked?.all() ?? [];
    await runSliced(
      lane,
      scan(parked, (row) => this.#addParked(row, measurement)),
    );
    const { rows, partitions } = measurement;
    const { groups, read } = await runSliced(lane, reportsOf(rows));
    const reported = await runSliced(lane, limitGroupReports(groups, read));
    return { groups, reported, partitions: partitions.length > PARTITION_LAGS_MAX ? [] : partitions };
  }

  #addParked(parked: ParkedReplica, into: Measurement): void {
    const { view, groups, clock } = this.#options;
    const { replicaSetId: id, parking } = parked;
    const at = parking.summary?.includes('"lags":[{') && standsIn(view, id) ? view.partitionOf(id) : undefined;
    if (at === undefined) return;
    for (const { group, generation, lagRecords, isAssumed, ...place } of summaryOf(parked)?.lags ?? []) {
      if (isAssumed || isDeletedGroup(groups, group, generation)) continue;
      const row = into.rowOf(at.topic.name, group);
      row.isRead ||= groups.group(group)?.owners.has(id) === true;
      row.lagRecords += lagRecords;
      const lag: MutableLag = { group, topic: at.topic.name, partition: at.partition.partition, lagRecords, lagMs: 0 };
      if (into.partitions.length <= PARTITION_LAGS_MAX) into.partitions.push(lag);
      if (lagRecords === 0) continue;
      addAge(
        { ...place, row, lag, acceptedMs: place.acceptedMs, formerMs: undefined, isWaiting: false },
        clock.wallMs(),
      );
    }
  }

  *#compareOffsets(into: Measurement): Sliced<void> {
    const { view, groups, leaderships } = this.#options;
    const isUsed = (replica: Replica): boolean => leaderships.ifUsed(replica, GroupOffsetWriter) !== undefined;
    for (const replica of yield* filterSliced(this.#options.replicas(), isUsed)) {
      const writer = leaderships.ifUsed(replica, GroupOffsetWriter);
      const at = writer && view.partitionOf(replica.replicaSetId);
      if (at === undefined || writer === undefined) continue;
      const topic = at.topic.name;
      const { partition } = at.partition;
      const nowMs = this.#options.clock.wallMs();
      const records = this.#recordsOf(writer);
      for (const [group, committed] of writer.table.entries()) {
        if (isDeletedGroup(groups, group, committed.generation)) records.forget(group);
        else {
          const row = into.rowOf(topic, group);
          row.isRead ||= groups.group(group)?.owners.has(replica.replicaSetId) === true;
          const lag: MutableLag = { group, topic, partition, lagRecords: 0, lagMs: 0 };
          const isWaiting =
            at.topic.growths !== undefined &&
            waits(groups.group(group), at.topic, partition, (committed.offset ?? 0) <= earliestOffset(replica));
          compare(committed, { replica, writer, records, row, lag, nowMs, isWaiting }, into.behind);
          if (into.partitions.length <= PARTITION_LAGS_MAX) into.partitions.push(lag);
        }
      }
      records.measured(readableOffset(replica), nowMs, (group) => writer.table.get(group) !== undefined);
      yield;
    }
  }

  /** Reads the unknown times, a few at a time. */
  async #readTimes(behind: readonly Behind[]): Promise<void> {
    const { clock } = this.#options;
    const untilMs = clock.monotonicMs() + READ_MS_MAX;
    const toRead = this.#inTurn(behind.filter(({ acceptedMs }) => acceptedMs === undefined)).values();
    const readers = Array.from({ length: READS_AT_A_TIME }, async () => {
      for (const one of toRead) {
        if (clock.monotonicMs() >= untilMs) return;
        this.#reads += 1;
        // The log may have dropped the record meanwhile, or may have failed. The next measurement tries again.
        const time = await one.writer.times.at(one.next, one.end).catch(() => undefined);
        if (time === undefined) continue;
        one.next = time.offset;
        one.acceptedMs = time.acceptedMs;
        one.records.keep(one.row.group, one.next, time.acceptedMs);
      }
    });
    await Promise.all(readers);
  }

  /** Returns the groups whose times are read: first those without any known time, and then the others in turn. */
  #inTurn(unknown: readonly Behind[]): readonly Behind[] {
    const others = unknown.filter(({ formerMs }) => formerMs !== undefined);
    const first = this.#reads % Math.max(1, others.length);
    return [
      ...unknown.filter(({ formerMs }) => formerMs === undefined),
      ...others.slice(first),
      ...others.slice(0, first),
    ].slice(0, READS_MAX);
  }

  #recordsOf(writer: GroupOffsetWriter): NextRecords {
    return this.#records.getOrInsertComputed(writer, () => new NextRecords());
  }
}

/** The owners of a protocol's group tell nothing. Such a group may wait in any child that it has not begun. */
function waits(group: GroupInfo | undefined, topic: TopicInfo, partition: number, isAtStart: boolean): boolean {
  if (group === undefined || group.members.size === 0) return false;
  if (group.protocol !== undefined) return isAtStart && ancestorsOf(topic, partition).length > 0;
  const { owners } = group;
  return isLeftWaiting(topic, partition, (each) => owners.has((topic.assignments[each] as PartitionInfo).replicaSetId));
}

interface Compared extends Pick<Behind, "writer" | "records" | "row" | "lag" | "isWaiting"> {
  readonly replica: Replica;
  readonly nowMs: number;
}

/**
 * Sets the lag of a group in one partition, and adds it to the group's row. If the group is behind, adds it to `behind`
 * too.
 */
function compare(
  committed: GroupOffset,
  { replica, writer, records, row, lag, nowMs, isWaiting }: Compared,
  behind: Behind[],
): void {
  const { group } = row;
  const aborted = abortedOffsets(replica);
  const next = offset(aborted.nextGap(Math.max(committed.offset ?? 0, earliestOffset(replica))));
  const end = readableOffset(replica);
  row.recordsPerSecond += writer.rateOf(group);
  const lagRecords = next < end ? end - next - countAbsent(replica, next, end) : 0;
  if (lagRecords === 0) {
    records.forget(group);
    return;
  }
  lag.lagRecords = lagRecords;
  row.lagRecords += lag.lagRecords;
  const movedMs = committed.offset === undefined ? records.begunMs(group, nowMs) : committed.committedMs;
  // Only the log knows which record of the compacted part is next, and each pass can change that.
  const isCompacted = next < compactedOffset(replica);
  const known = isCompacted ? writer.times.known(next) : undefined;
  const acceptedMs = isCompacted ? known?.acceptedMs : records.timeOf(group, next, { end, nowMs });
  const formerMs = acceptedMs === undefined ? records.formerTimeOf(group) : undefined;
  behind.push({
    row,
    lag,
    writer,
    records,
    next: known?.offset ?? next,
    end,
    movedMs,
    isWaiting,
    acceptedMs,
    formerMs,
  });
}

function* addAges(behind: readonly Behind[], nowMs: number): Sliced<void> {
  for (const one of behind) {
    addAge(one, nowMs);
    yield;
  }
}

/** Sets the age of a group's next record in one partition, also in the group's row. */
function addAge(behind: Omit<Behind, "writer" | "records" | "end">, nowMs: number): void {
  const { row, lag, next, movedMs, isWaiting, formerMs, acceptedMs = formerMs } = behind;
  if (acceptedMs === undefined) {
    row.isAgeKnown = false;
    lag.lagMs = undefined;
    return;
  }
  lag.lagMs = Math.max(0, nowMs - acceptedMs);
  row.lagMs = Math.max(row.lagMs ?? 0, lag.lagMs);
  if (isWaiting) return;
  const sinceMs = Math.max(movedMs, acceptedMs);
  if (nowMs - sinceMs < STALLED_MS || (row.stalledPartition !== undefined && row.stalledSinceMs <= sinceMs)) return;
  row.stalledPartition = lag.partition;
  row.stalledOffset = next;
  row.stalledSinceMs = sinceMs;
}

/** Returns all reports, and those of topics that a consumer of the group reads. */
function* reportsOf(
  rows: Measurement["rows"],
): Sliced<{ readonly groups: readonly GroupReport[]; readonly read: ReadonlySet<GroupReport> }> {
  const groups: GroupReport[] = [];
  const read = new Set<GroupReport>();
  for (const ofTopic of rows.values()) {
    for (const { isAgeKnown, isRead, lagMs, ...row } of ofTopic.values()) {
      const report = { ...row, lagMs: isAgeKnown ? lagMs : undefined };
      groups.push(report);
      if (isRead) read.add(report);
    }
    yield;
  }
  return { groups, read };
}
