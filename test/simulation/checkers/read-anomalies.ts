import type { Anomaly, Poll, ReadRecord, Send } from "./client-history.ts";
import type { PartitionHistory, VersionOrder } from "./partition-history.ts";

/** Finds the anomalies of the records that readers got. */
export function* readAnomalies(
  partition: PartitionHistory,
  order: VersionOrder,
  senders: ReadonlyMap<string, Send>,
): Iterable<Anomaly> {
  for (const { offset, values } of order.conflicts) {
    yield {
      name: "inconsistent-offsets",
      expected: `one value at offset ${offset}`,
      actual: values.map((value) => `"${value}"`).join(" and "),
      values,
      offsets: [offset],
    };
  }
  yield* contentAnomalies(partition, senders);
  yield* pollAnomalies(partition);
  yield* finalReadAnomalies(partition);
}

/**
 * Each record must have been sent to this partition, must not have failed, and must be unchanged. Reports each value
 * once.
 */
function* contentAnomalies(partition: PartitionHistory, senders: ReadonlyMap<string, Send>): Iterable<Anomaly> {
  const reported = new Set<string>();
  for (const { record, by } of partition.recordsRead()) {
    const wrong = wrongContent(partition.name, record, senders.get(record.value));
    if (wrong === undefined || reported.has(record.value)) continue;
    reported.add(record.value);
    yield {
      ...wrong,
      actual: `${by} read "${record.value}" at offset ${record.offset}${wrong.actual}`,
      values: [record.value],
      offsets: [record.offset],
    };
  }
}

function wrongContent(
  partition: string,
  { digest }: Pick<ReadRecord, "digest">,
  send: Send | undefined,
): Pick<Anomaly, "name" | "expected" | "actual"> | undefined {
  if (send === undefined)
    return { name: "invented", expected: "only records that were sent", actual: ", which was never sent" };
  if (send.partition !== partition)
    return {
      name: "invented",
      expected: "only records that were sent to this partition",
      actual: `, which was sent to ${send.partition}`,
    };
  if (send.outcome.kind === "failed")
    return {
      name: "aborted-read",
      expected: "no record whose send failed",
      actual: `, which failed for ${send.client}`,
    };
  if (send.digest !== digest)
    return {
      name: "altered",
      expected: `the bytes that were sent, digest ${send.digest}`,
      actual: ` with digest ${digest}`,
    };
  return undefined;
}

/** The next offset of a reader; undefined while it is not known. */
interface Position {
  next: number | undefined;
}

/** Each reader must get all offsets in order from its start or last seek, except trimmed ones. */
function* pollAnomalies(partition: PartitionHistory): Iterable<Anomaly> {
  const positions = new Map<string, Position>();
  for (const read of partition.reads) {
    const position = positions.getOrInsertComputed(read.reader, () => ({ next: undefined }));
    if (read.kind === "poll") yield* onePoll(partition, read, position);
    else position.next = read.to === "latest" ? undefined : read.to === "earliest" ? 0 : read.to;
  }
}

function* onePoll(partition: PartitionHistory, poll: Poll, position: Position): Iterable<Anomaly> {
  const trimmedBefore = partition.trims.length === 0 ? 0 : partition.trimmedBefore(poll.completed);
  for (const [at, { offset, value }] of poll.records.entries()) {
    const { next } = position;
    position.next = offset + 1;
    if (next === undefined || offset === next) continue;
    const prefix = at === 0 ? "" : "int-";
    const actual = `${poll.reader} got offset ${offset}, "${value}"`;
    const about = { actual, values: [value], offsets: [next - 1, next] };
    if (offset < next)
      yield { name: `${prefix}nonmonotonic-poll`, expected: `offset ${next} or above at ${poll.completed}`, ...about };
    else if (offset > trimmedBefore && !(poll.skipsToEnd === true && next < trimmedBefore))
      yield {
        name: `${prefix}poll-skip`,
        expected: `offset ${Math.max(next, trimmedBefore)} at ${poll.completed}`,
        ...about,
      };
  }
}

function* finalReadAnomalies(partition: PartitionHistory): Iterable<Anomaly> {
  const { finalRead } = partition;
  if (finalRead === undefined) return;
  const { logStart, records } = finalRead;
  const trimmedBefore = partition.trimmedBefore(Number.POSITIVE_INFINITY);
  if (logStart > trimmedBefore) {
    yield {
      name: "untrimmed-start",
      expected: `a log that starts at ${trimmedBefore} or below`,
      actual: `it starts at ${logStart}`,
      values: [],
      offsets: [trimmedBefore],
    };
  }
  let next = logStart;
  for (const { offset, value } of records) {
    const about = { actual: `the final read continues with offset ${offset}`, values: [value], offsets: [next - 1] };
    if (offset > next) yield { name: "hole", expected: `offset ${next}`, ...about };
    else if (offset < next) yield { name: "int-nonmonotonic-poll", expected: `offset ${next} or above`, ...about };
    next = offset + 1;
  }
}
