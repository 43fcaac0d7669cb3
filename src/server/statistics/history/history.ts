import type { Sliced } from "../../../base/scheduler/sliced.ts";
import type { HistoryQuery, SubjectValues } from "../../../core/links/broker-report.ts";
import { type GroupProgress, progressOf } from "../group-progress.ts";
import type { Snapshot } from "../snapshot.ts";
import { HistoryTable } from "./history-table.ts";
import { COARSE, FINE, type Resolution, stepsUntil } from "./subject-history.ts";
import { type GroupName, groupSubject, type Subject, subjectKinds } from "./subjects.ts";

/** How a subject has changed. */
export interface Series {
  readonly startMs: number;
  readonly stepMs: number;
  /** The values of each quantity. Empty if there is no history of the subject. */
  readonly series: readonly { readonly name: string; readonly values: readonly number[] }[];
}

/** 1,000 topics, 1,000 consumer groups and 1,000 queue groups use 26 MB, and each broker uses 23 kB. */
const createTables = () => ({
  cluster: new HistoryTable(subjectKinds.cluster),
  broker: new HistoryTable(subjectKinds.broker),
  topic: new HistoryTable(subjectKinds.topic),
  group: new HistoryTable(subjectKinds.group),
  queue: new HistoryTable(subjectKinds.queue),
});

/** A page of this size is read, encoded and decoded in about a millisecond each. */
const PAGE_VALUES_MAX = 32_768;
/** The time after the end of a step in which all brokers have recorded it, even if a broker does not answer. */
const RECORDED_MS = 3_000;
const GROWTH_STEPS = 60_000 / FINE.stepMs;

/** The histories of the cluster, its brokers, topics, consumer groups and queue groups. */
export class History {
  /** Whether this broker has not copied yet what the others recorded while it was down. */
  isBehind = false;
  #tables = createTables();
  #recorded = 0;

  /** Records the state of the cluster. @param step the number of a step of `FINE` */
  *record(step: number, snapshot: Snapshot): Sliced<void> {
    // A clock that was corrected by more than an hour would otherwise stop the history until it reaches the old time
    // again.
    if (step + FINE.steps <= this.#recorded) this.#tables = createTables();
    const { cluster, broker, topic, group, queue } = this.#tables;
    yield* cluster.record(step, [snapshot]);
    yield* broker.record(step, snapshot.brokers);
    yield* topic.record(step, snapshot.topics.values());
    yield* group.record(step, progressOfAll(snapshot));
    yield* queue.record(step, snapshot.queues);
    this.#recorded = step;
  }

  /** Returns the history of a subject up to the present. @param subject undefined if it does not exist */
  of(
    subject: Subject | undefined,
    { durationMs, nowMs }: { readonly durationMs: number; readonly nowMs: number },
  ): Series {
    const resolution = durationMs <= FINE.stepMs * FINE.steps ? FINE : COARSE;
    const { stepMs } = resolution;
    const end = stepsUntil(nowMs - RECORDED_MS, resolution);
    const count = Math.ceil(durationMs / stepMs);
    const startMs = (end - count) * stepMs;
    const values =
      subject &&
      this.#tables[subject.kind]
        .get(subject.key)
        ?.ring(resolution)
        .read(end - count, count);
    if (subject === undefined || values === undefined) return { startMs, stepMs, series: [] };
    return {
      startMs,
      stepMs,
      series: subjectKinds[subject.kind].quantities.map((name, at) => ({
        name,
        values: values.slice(at * count, (at + 1) * count),
      })),
    };
  }

  /**
   * Returns the records per second by which the lag of a group has grown in the last minute, or since the group is
   * known. Undefined if it is unknown.
   */
  lagGrowth(group: GroupName): number | undefined {
    const lags =
      this.#tables.group
        .get(groupSubject(group).key)
        ?.ring(FINE)
        .read(this.#recorded - GROWTH_STEPS, GROWTH_STEPS + 1) ?? [];
    const first = lags.findIndex((lag) => !Number.isNaN(lag));
    const growth =
      ((lags[GROWTH_STEPS] ?? Number.NaN) - (lags[first] ?? Number.NaN)) /
      ((GROWTH_STEPS - first) * (FINE.stepMs / 1_000));
    return Number.isNaN(growth) ? undefined : growth;
  }

  /** Returns a page for another broker. The page after the last one is empty. */
  page({ stepMs, first, count, skip }: HistoryQuery): readonly SubjectValues[] {
    const resolution = resolutionOf(stepMs);
    const page: SubjectValues[] = [];
    let room = PAGE_VALUES_MAX;
    let left = skip;
    for (const [kind, table] of Object.entries(this.#tables)) {
      for (const key of table.keys.slice(left)) {
        const values = table.get(key)?.ring(resolution).read(first, Math.min(count, resolution.steps)) ?? [];
        room -= values.length;
        if (room < 0 && page.length > 0) return page;
        page.push({ kind, key, values });
      }
      left = Math.max(0, left - table.keys.length);
    }
    return page;
  }

  /** Replaces unknown values with those of another broker. */
  fill({ stepMs, first, count }: HistoryQuery, page: readonly SubjectValues[]): void {
    const resolution = resolutionOf(stepMs);
    for (const { kind, key, values } of page) {
      if (!isKnown(kind)) continue;
      this.#tables[kind].open(key, this.#recorded)?.ring(resolution).fill(first, count, values);
    }
  }
}

const resolutionOf = (stepMs: number): Resolution => (stepMs === FINE.stepMs ? FINE : COARSE);
const isKnown = (kind: string): kind is Subject["kind"] => kind in subjectKinds;

function* progressOfAll(snapshot: Snapshot): Generator<GroupProgress> {
  for (const group of snapshot.groups.values()) yield progressOf(group, snapshot);
}
