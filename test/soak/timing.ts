const MINUTE_MS = 60_000;

/** The times of a soak. Everything that a client leaves behind is gone long before the judgement begins. */
export const timing = {
  /** The time limit of one call of a client, which is then replaced. */
  callMs: 45_000,
  /** A flow that makes no progress for this time has failed. It is below the next two, which would excuse a loss. */
  stallMs: 2.5 * MINUTE_MS,
  /** For unused groups, producers, sessions, queues and retained messages. */
  expiryMs: 3 * MINUTE_MS,
  retentionMs: 4 * MINUTE_MS,
  segmentAgeMs: MINUTE_MS,
  /** The pause between two messages of a steady client, and the period of the visits of each flow. */
  sendMs: 600,
  visitMs: 15_000,
  sampleMs: 30_000,
  lineMs: MINUTE_MS,
  restartMs: 5 * MINUTE_MS,
} as const;
