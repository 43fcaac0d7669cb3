import { queueLimits } from "../../../../base/limits.ts";

export const consumeLimits = {
  /** The most that a slow push consumer gets at a time, and that a FIFO one asks for. */
  pushBatchSize: 32,
  /** What other push consumers are told to ask for. `PushPace` decides how many they get. */
  pushBatchSizeMax: 512,
  pushWaitMs: 20_000,
  waitMsMax: 60_000,
  invisibleMsMin: 100,
  invisibleMsMax: queueLimits.leaseMsMax,
  /** The invisible time of a push consumer's messages. It outlasts one failed renewal. */
  renewedMs: 30_000,
  renewAfterMs: 10_000,
  /** Three hours, like RocketMQ. A handler that hangs keeps its message no longer. */
  heldMsMax: 10_800_000,
  /** The leases of push consumers that one broker renews. */
  heldLeases: 200_000,
  /** The time for a request to other brokers. */
  peerMs: 5_000,
} as const;

/**
 * The settings of a group that a consumer creates. A FIFO push consumer keeps a message between its attempts, so all of
 * them fit into `heldMsMax`.
 */
export const GROUP_DEFAULTS = { failuresMax: 17, retryDelayMsMax: 1_200_000 } as const;
