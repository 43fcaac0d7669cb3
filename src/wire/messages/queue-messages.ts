/** The enums of queue.proto. */

/** The position of each name is its number in the protocol. */
export const OUTCOMES = ["done", "fail", "retry", "deadLetter", "release", "progress"] as const;
export const JOB_STATE_NAMES = ["waiting", "delayed", "running", "retrying", "dead", "blocked", "finished"] as const;
export const JOB_EVENT_KINDS = [
  undefined,
  "waiting",
  "started",
  "progress",
  "done",
  "failed",
  "lost",
  "dead",
  "expired",
  "cancelled",
  "duplicate",
] as const;
