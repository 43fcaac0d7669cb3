/** The figures of a run, or the sums of several runs. */
export interface Tally {
  events: number;
  simulatedMs: number;
  acknowledged: number;
  read: number;
  /** The entries in which a leader has merged batches. */
  merged: number;
  /** The records that consumer groups have processed, and their applied commits. */
  handled: number;
  commits: number;
  /**
   * Of queue groups: all handler calls, those that were not the first for their job, and entries with carried records.
   */
  jobCalls: number;
  repeatedCalls: number;
  lostLeases: number;
  deadLetters: number;
  carried: number;
  /** The transactions of programs, and the records of transactions that markers have committed and aborted. */
  transactions: number;
  committedRecords: number;
  abortedRecords: number;
  /**
   * The replicas that were deleted after they had moved away or their move was cancelled, and the brokers that were
   * removed.
   */
  movedReplicas: number;
  removedBrokers: number;
  /** The brokers that were lost for good, and whose replicas and vote were all rebuilt. */
  rebuiltBrokers: number;
  /**
   * Of a compacted topic: all records, those that compaction has removed, and the comparisons of tables and readers
   * with the last writes.
   */
  keyedRecords: number;
  compactedRecords: number;
  views: number;
  elections: number;
  /** The runs in the mode `within` in which a partition halted because its logs were in doubt. */
  halted: number;
  faults: Record<string, number>;
  /** What the clients of a protocol have seen, such as confirms and redeliveries. */
  protocol: Record<string, number>;
  /** The same for a run with `--jobs`. */
  jobs: Record<string, number>;
  /** The requests and the faults of the object store. */
  tiers: Record<string, number>;
  /** The lines in the logs of the brokers, by their message. */
  logged: Record<string, number>;
  /** The mixed runs in which two features have both taken part. */
  pairs: Record<string, number>;
}

export const emptyTally = (): Tally => ({
  events: 0,
  simulatedMs: 0,
  acknowledged: 0,
  read: 0,
  merged: 0,
  handled: 0,
  commits: 0,
  jobCalls: 0,
  repeatedCalls: 0,
  lostLeases: 0,
  deadLetters: 0,
  carried: 0,
  transactions: 0,
  committedRecords: 0,
  abortedRecords: 0,
  movedReplicas: 0,
  removedBrokers: 0,
  rebuiltBrokers: 0,
  keyedRecords: 0,
  compactedRecords: 0,
  views: 0,
  elections: 0,
  halted: 0,
  faults: {},
  protocol: {},
  jobs: {},
  tiers: {},
  logged: {},
  pairs: {},
});

export function addTally(to: Tally, more: Tally): void {
  for (const [key, value] of Object.entries(more) as [keyof Tally, Tally[keyof Tally]][]) {
    const sum = to[key];
    if (typeof sum === "number") Object.assign(to, { [key]: sum + Number(value) });
    else for (const [kind, count] of Object.entries(value)) sum[kind] = (sum[kind] ?? 0) + count;
  }
}

/** Returns a figure by its name, wherever the tally has it. */
export function figureOf(tally: Tally, name: string): number {
  let sum = 0;
  for (const [key, value] of Object.entries(tally) as [keyof Tally, Tally[keyof Tally]][])
    if (typeof value !== "number") sum += value[name] ?? 0;
    else if (key === name) sum += value;
  return sum;
}
