import type { Anomaly, AnomalyName, History, ReadRecord, Send } from "./client-history.ts";
import { byPartition, type PartitionHistory, VersionOrder } from "./partition-history.ts";
import { readAnomalies } from "./read-anomalies.ts";
import { sendAnomalies } from "./send-anomalies.ts";
import { Violation } from "./violation.ts";

export interface Verdict {
  /** The first few anomalies of each kind in each partition. */
  readonly violations: readonly Violation[];
  readonly counts: ReadonlyMap<AnomalyName, number>;
  /** The number of acknowledgements with `acks=quorum`. */
  readonly acknowledged: number;
  /** The number of records that readers got, including the final reads. */
  readonly read: number;
}

/** The number of reported anomalies of one kind in one partition. All are counted. */
const REPORTED_MAX = 3;

/**
 * Finds the anomalies in the history of a run. Values are unique and sends return offsets, so one pass over each
 * partition finds what would need a search in general (after jepsen.tests.kafka and Kingsbury's report on Redpanda
 * 21.10). Quire's offsets have no gaps, so a missing one is an anomaly even if its record is unknown.
 *
 * @throws Error if a partition has neither a final read nor was deleted, because then the history proves nothing
 */
export function checkHistory(history: History): Verdict {
  const violations: Violation[] = [];
  const counts = new Map<AnomalyName, number>();
  const senders = new Map(history.sends.map((send) => [send.value, send]));
  if (senders.size !== history.sends.length) throw new Error("the values of a history must be unique");
  let acknowledged = 0;
  let read = 0;
  for (const partition of byPartition(history).values()) {
    if (partition.finalRead === undefined && !partition.isDeleted)
      throw new Error(`${partition.name} has no final read and was not deleted`);
    acknowledged += partition.sends.filter(
      ({ acks, outcome }) => acks === "quorum" && outcome.kind === "acknowledged",
    ).length;
    for (const _ of partition.recordsRead()) read += 1;
    const reported = new Map<AnomalyName, number>();
    for (const anomaly of anomaliesOf(partition, senders)) {
      counts.set(anomaly.name, (counts.get(anomaly.name) ?? 0) + 1);
      const before = reported.get(anomaly.name) ?? 0;
      reported.set(anomaly.name, before + 1);
      if (before < REPORTED_MAX) violations.push(violationOf(anomaly, partition));
    }
  }
  return { violations, counts, acknowledged, read };
}

function* anomaliesOf(partition: PartitionHistory, senders: ReadonlyMap<string, Send>): Iterable<Anomaly> {
  const order = new VersionOrder(partition);
  yield* sendAnomalies(partition, order);
  yield* readAnomalies(partition, order, senders);
}

function violationOf(anomaly: Anomaly, partition: PartitionHistory): Violation {
  const { name, expected, actual } = anomaly;
  return new Violation({
    invariant: name,
    subject: partition.name,
    expected,
    actual,
    evidence: evidenceFor(anomaly, partition),
  });
}

/** Describes all operations with the values or offsets of an anomaly. */
function evidenceFor({ values, offsets }: Anomaly, partition: PartitionHistory): string[] {
  const isNamed = ({ value, offset }: Pick<ReadRecord, "value" | "offset">): boolean =>
    values.includes(value) || offsets.includes(offset);
  const lines: string[] = [];
  for (const send of partition.sends) {
    const offset = send.outcome.kind === "acknowledged" ? send.outcome.offset : -1;
    if (isNamed({ value: send.value, offset })) lines.push(describeSend(send));
  }
  for (const read of partition.reads) {
    if (read.kind === "poll" && read.records.some(isNamed))
      lines.push(`${read.completed} ${read.reader} polled ${describeRecords(read.records, isNamed)}`);
  }
  const { finalRead } = partition;
  if (finalRead !== undefined)
    lines.push(`final read from ${finalRead.logStart}: ${describeRecords(finalRead.records, isNamed)}`);
  for (const trim of partition.trims.slice(-3))
    lines.push(`${trim.committed} trim before ${trim.before} was committed`);
  return lines;
}

function describeSend({ client, value, invoked, completed, acks, mayRepeat, outcome }: Send): string {
  const result =
    outcome.kind === "acknowledged" ? `acknowledged at offset ${outcome.offset} in term ${outcome.term}` : outcome.kind;
  return `${invoked} to ${completed} ${client} sent "${value}" (acks=${acks}${mayRepeat === true ? ", may repeat" : ""}): ${result}`;
}

/** Describes the range of the records, and the first selected record with its neighbours. */
function describeRecords(records: readonly ReadRecord[], isNamed: (record: ReadRecord) => boolean): string {
  const [first, last] = [records[0], records.at(-1)];
  if (first === undefined || last === undefined) return "no record";
  const at = records.findIndex(isNamed);
  const shown = at < 0 ? [] : records.slice(Math.max(0, at - 2), at + 3);
  const list = shown.map(({ offset, value }) => `${offset}="${value}"`).join(" ");
  return `${first.offset} to ${last.offset}${list === "" ? "" : `, with ${list}`}`;
}
