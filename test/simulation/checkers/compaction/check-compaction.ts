/** Compares what clients saw of a compacted topic with everything that was appended to it. */
import { type Problem, Violation } from "../violation.ts";
import {
  isTombstone,
  type KeyedHistory,
  type KeyedRead,
  type KeyedRecord,
  type KeyedView,
  keyOf,
  type SeenRecord,
} from "./keyed-history.ts";

/** By key, the offsets of its committed records. */
type KeyOffsets = ReadonlyMap<string, readonly number[]>;

interface Log {
  readonly records: readonly KeyedRecord[];
  readonly offsets: KeyOffsets;
}

const EMPTY: Log = { records: [], offsets: new Map() };

/** Returns the first violation. */
export function checkCompaction(history: KeyedHistory): Violation | undefined {
  const logs = new Map(
    [...history.logs].map(([partition, records]): [number, Log] => [
      partition,
      { records, offsets: offsetsByKey(records) },
    ]),
  );
  for (const { partition, ...record } of history.acknowledged) {
    const problem = recordProblem(logs.get(partition) ?? EMPTY, record, false);
    if (problem !== undefined)
      return new Violation({ ...problem, subject: `an acknowledgement in partition ${partition}`, evidence: [] });
  }
  for (const read of history.reads) {
    const log = logs.get(read.partition) ?? EMPTY;
    const problem = readProblem(log, read, history.times);
    if (problem !== undefined)
      return new Violation({
        ...problem,
        subject: `${read.reader} in partition ${read.partition} at ${read.at} ms`,
        evidence: [],
      });
  }
  const keys = new Set([...logs.values()].flatMap(({ offsets }) => [...offsets.keys()]));
  for (const view of history.views) {
    for (const key of new Set([...keys, ...view.entries.keys()])) {
      const problem = viewProblem(logs, view, key, history.times !== undefined);
      if (problem !== undefined)
        return new Violation({ ...problem, subject: `${view.reader} at ${view.at} ms`, evidence: writesOf(logs, key) });
    }
  }
  return undefined;
}

/** Returns the offsets of the committed records that a later one has replaced, and that were not trimmed. */
export function replacedOffsets(records: readonly KeyedRecord[]): number[] {
  return [...offsetsByKey(records).values()]
    .flatMap((offsets) => offsets.slice(0, -1))
    .filter((offset) => records[offset]?.trimmedAt === Number.POSITIVE_INFINITY);
}

function offsetsByKey(records: readonly KeyedRecord[]): KeyOffsets {
  const offsets = new Map<string, number[]>();
  for (const [offset, { value, fate }] of records.entries()) {
    if (fate !== "committed") continue;
    const known = offsets.getOrInsert(keyOf(value), []);
    known.push(offset);
  }
  return offsets;
}

/** The marker of an acknowledged transaction may be missing, if its partition has halted. */
function recordProblem({ records }: Log, { offset, entry }: SeenRecord, isRead: boolean): Problem | undefined {
  const record = records[offset];
  if (record?.value !== entry)
    return { invariant: "offsets never change", expected: `${record?.value} at offset ${offset}`, actual: entry };
  if (record.fate === "committed" || (record.fate === "open" && !isRead)) return undefined;
  return {
    invariant: "clients see only committed records",
    expected: `not ${entry} at offset ${offset}`,
    actual: `its transaction is ${record.fate}`,
  };
}

function readProblem(
  log: Log,
  { from, to, records, at }: KeyedRead,
  times: KeyedHistory["times"],
): Problem | undefined {
  let next = from;
  for (const record of [...records, undefined]) {
    const offset = record?.offset ?? to;
    if (offset < next)
      return {
        invariant: "records arrive in order and once",
        expected: `offset ${next} or later`,
        actual: `offset ${offset}`,
      };
    for (; next < offset; next++) {
      const problem = removalProblem(log, next, at, times);
      if (problem !== undefined) return problem;
    }
    const problem = record && recordProblem(log, record, true);
    if (problem !== undefined) return problem;
    next += 1;
  }
  return undefined;
}

/**
 * Checks a record that a reader has not got. Half of each time is a margin, because clocks differ and cluster time is
 * known only within bounds.
 */
function removalProblem(
  { records, offsets }: Log,
  offset: number,
  at: number,
  times: KeyedHistory["times"],
): Problem | undefined {
  const record = records[offset];
  if (record === undefined || record.fate === "aborted" || record.trimmedAt <= at) return undefined;
  const problem = (invariant: string, why: string): Problem => ({
    invariant,
    expected: `${record.value} at offset ${offset}`,
    actual: `it is missing, ${why}`,
  });
  if (record.markedAt > at) return problem("readers wait for open transactions", "and its transaction is open");
  const ageMs = Math.round(at - record.appendedAt);
  if (ageMs < (times?.compactionLagMs ?? 0) / 2)
    return problem("compaction keeps records for compactionLagMs", `and ${ageMs} ms old`);
  const isReplaced =
    offsets.get(keyOf(record.value))?.some((later) => later > offset && (records[later]?.markedAt ?? at) <= at) ===
    true;
  if (isReplaced) return undefined;
  if (!isTombstone(record.value))
    return problem("compaction keeps the latest record of each key", "and no later record of its key is committed");
  const visibleMs = Math.round(at - record.markedAt);
  return visibleMs < (times?.tombstoneRetentionMs ?? 0) / 2
    ? problem("tombstones stay for tombstoneRetentionMs", `${visibleMs} ms after its commit`)
    : undefined;
}

/**
 * A key that has changed its partition may have the value of any of them, and is absent only if it is absent from all.
 */
function viewProblem(
  logs: ReadonlyMap<number, Log>,
  view: KeyedView,
  key: string,
  isTimeCertain: boolean,
): Problem | undefined {
  const allowed = [...logs].map(([partition, log]) =>
    allowedEntries(log, key, view.includes[partition] ?? 0, view.at, isTimeCertain),
  );
  const entry = view.entries.get(key);
  if (
    entry === undefined
      ? allowed.every((entries) => entries.has(undefined))
      : allowed.some((entries) => entries.has(entry))
  )
    return undefined;
  const values = allowed.flatMap((entries) => [...entries].filter((each) => each !== undefined));
  return {
    invariant: "what a reader reconstructs equals the last writes",
    expected: `${values.join(" or ") || `no ${key}`}, with all records before the offsets ${view.includes.join(", ")}`,
    actual: entry ?? `no ${key}`,
  };
}

/** Returns the states of a key in a partition from `includes` on. Undefined stands for its absence. */
function allowedEntries(
  { records, offsets }: Log,
  key: string,
  includes: number,
  at: number,
  isTimeCertain: boolean,
): Set<string | undefined> {
  const visible = (offsets.get(key) ?? []).filter((offset) => (records[offset] as KeyedRecord).markedAt <= at);
  const first = visible.findLastIndex((offset) => offset < includes);
  const written = visible.map((offset) => records[offset] as KeyedRecord);
  const current = written.slice(Math.max(0, first));
  // With wrong clocks, a tombstone can expire before a table has a reason to look for it.
  const mayBeMissed = isTimeCertain ? -1 : written.findLastIndex(({ value }) => isTombstone(value));
  const entries = [...written.slice(0, Math.max(0, mayBeMissed)), ...current].map(({ value }) =>
    isTombstone(value) ? undefined : value,
  );
  return new Set(first < 0 || current.some(({ trimmedAt }) => trimmedAt <= at) ? [undefined, ...entries] : entries);
}

const writesOf = (logs: ReadonlyMap<number, Log>, key: string): string[] =>
  [...logs].flatMap(([partition, { records }]) =>
    records.flatMap(({ value, fate, markedAt }, offset) =>
      keyOf(value) === key ? [`${partition}/${offset}: ${value}, ${fate} at ${markedAt} ms`] : [],
    ),
  );
