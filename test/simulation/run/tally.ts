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
});

export function addTally(to: Tally, more: Tally): void {
  for (const key of Object.keys(more) as (keyof Tally)[])
    if (key !== "faults" && key !== "protocol" && key !== "jobs" && key !== "tiers") to[key] += more[key];
  for (const key of ["faults", "protocol", "jobs", "tiers"] as const)
    for (const [kind, count] of Object.entries(more[key])) to[key][kind] = (to[key][kind] ?? 0) + count;
}
