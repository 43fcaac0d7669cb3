import { MIB } from "../../../../base/limits.ts";

export const consumeLimits = {
  progressTimeoutMs: 300_000,
  progressTimeoutMsMin: 100,
  drainTimeoutMs: 30_000,
  timeoutMsMax: 86_400_000,
  /** The records that are sent to a client and not reported as processed. */
  records: 500,
  recordsMax: 100_000,
  bytes: 8 * MIB,
  bytesMax: 1024 * MIB,
  /** The length of each list of positions. It is above the partitions of a member, and fits the limit of requests. */
  positionsMax: 12_000,
  /** The shortest time between two rounds of commits, unless a partition or a client waits for one. */
  commitIntervalMs: 100,
  /** The deadline of one attempt to claim partitions or to commit offsets. */
  attemptMs: 5_000,
  /** The longest wait for the last commit in a partition. Without it, the next owner repeats records. */
  lastCommitMs: 10_000,
  /** The longest wait for the coordinator to confirm that a member has left. Its session expires otherwise. */
  leaveMs: 2_000,
  /** More than on a Join stream, so that nearly the whole session is left for the client to find another broker. */
  heartbeatsPerTimeout: 10,
  /**
   * After this part of the session timeout without a coordinator, a broker lets its client try another one. The minimum
   * is longer than a failover.
   */
  cutOffPart: 1 / 3,
  cutOffMsMin: 3_000,
  retryDelayMsMin: 20,
  retryDelayMsMax: 500,
} as const;
