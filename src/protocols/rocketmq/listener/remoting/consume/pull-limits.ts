import { KIB, MIB } from "../../../../../base/limits.ts";

export const pullLimits = {
  /** The messages and bytes of one answer, which is encoded in one step. Its first message may be larger. */
  messages: 256,
  bytes: MIB,
  /** RocketMQ's own limit, for clients that name none. */
  defaultBytes: 256 * KIB,
  /** Clients give up on a pull after 30 s. */
  waitMsMax: 20_000,
  /** The least time for which a pull waits for records that are known to exist. */
  readMs: 2_000,
  /** An answer below this size waits this long for further records that are known to exist. */
  fillBytes: 16 * KIB,
  fillMs: 50,
  /** A pull that finds only filtered records ends after this time, so that its group's offset passes them. */
  progressMs: 1_000,
  /** The pause between two checks of whether a queue still waits for the ancestors of its partition. */
  ancestorsMs: 250,
  /** Clients commit every 5 s, and send their offsets every 5 s. */
  firstOffsetMs: 15_000,
  /** A consumer that may lose a queue counts as its reader for this long after a pull. */
  positionMs: 60_000,
  /** A consumer that asks for the starts of two queues within this time begins them together. */
  sameStartMs: 1_000,
  /** The age at which a cursor looks up the first offset of its queue again. */
  earliestMs: 10_000,
  /** An unused cursor ends after one to two of these periods. */
  idleMs: 30_000,
  /** What a cursor reads at once. It reads less when memory is short. */
  portionBytesMax: MIB,
  portionBytesMin: 16 * KIB,
  /** The cursors, and the records that they hold between two pulls. Running pulls may hold as many bytes again. */
  connection: { cursors: 10_000, bytes: 32 * MIB },
  broker: { cursors: 50_000, bytes: 128 * MIB },
  /** Above this number in the cluster, a retry topic needs a rule that allows its creation. */
  impliedRetryTopics: 1_000,
} as const;
