import { SeededRandom } from "../../core/consensus/seeded-random.ts";
import type { FinalRead, History, Poll, ReadRecord, Seek, Send, Trim } from "./client-history.ts";

export interface HistorySketch {
  readonly seed: number;
  /** The number of sends. Some fail, and some have an unknown outcome. */
  readonly records: number;
  readonly clients: number;
  readonly readers: number;
}

const PARTITION = "orders/0";

/** Returns a random history without anomalies, for the tests of the checker. */
export function correctHistory({ seed, records, clients, readers }: HistorySketch): History {
  const random = new SeededRandom(seed);
  const log: ReadRecord[] = [];
  const sends: Send[] = [];
  for (let now = 0; now < records; now++) {
    const value = `v${now}`;
    const digest = random.below(1 << 30);
    const sent = {
      client: `c${random.below(clients)}`,
      partition: PARTITION,
      value,
      digest,
      invoked: now - random.below(5),
      completed: now + random.below(5),
      acks: "quorum" as const,
    };
    const luck = random.below(10);
    // The first send is always acknowledged, so that a test has a record to remove.
    const isWritten = now === 0 || luck > 1;
    const offset = log.length;
    if (isWritten) log.push({ offset, value, digest });
    if (luck === 0 && !isWritten) sends.push({ ...sent, outcome: { kind: "failed" } });
    else if (luck <= 2 && now > 0) sends.push({ ...sent, outcome: { kind: "unknown" } });
    else sends.push({ ...sent, outcome: { kind: "acknowledged", offset, term: 1 + Math.floor(now / 20) } });
  }
  const trims: Trim[] = random.oneIn(2)
    ? [{ partition: PARTITION, before: random.below(Math.ceil(log.length / 2)), committed: 0 }]
    : [];
  const logStart = trims[0]?.before ?? 0;
  const finalReads: FinalRead[] = [{ partition: PARTITION, logStart, records: log.slice(logStart) }];
  const reads = Array.from({ length: readers }, (_, reader) => readsOf(`r${reader}`, log, logStart, random)).flat();
  return { sends, reads, finalReads, trims, deleted: [] };
}

/** Returns polls of a few records each, and some seeks. */
function readsOf(reader: string, log: readonly ReadRecord[], logStart: number, random: SeededRandom): (Seek | Poll)[] {
  const reads: (Seek | Poll)[] = [];
  let next = random.below(log.length);
  for (let at = next; next < log.length; at++) {
    if (random.oneIn(10)) {
      const to = random.oneIn(3) ? "earliest" : logStart + random.below(log.length - logStart + 1);
      reads.push({ kind: "seek", reader, partition: PARTITION, to });
      // Half of the seeks back are followed by one to the former position, so that the reader reaches the end.
      next = Math.max(to === "earliest" ? logStart : to, random.oneIn(2) ? next : 0);
      if (to !== next) reads.push({ kind: "seek", reader, partition: PARTITION, to: next });
    }
    const records = log.slice(next, next + 1 + random.below(8));
    if (records.length > 0) reads.push({ kind: "poll", reader, partition: PARTITION, completed: at, records });
    next += records.length;
  }
  return reads;
}
