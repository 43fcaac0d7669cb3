/** The states in which operators can list the jobs of a queue group. */
export const JOB_STATES = ["waiting", "delayed", "running", "retrying", "dead"] as const;

/** A queue group is behind when a job has waited for this time. `deploy/alerts.yml` has the same limit. */
export const QUEUE_BEHIND_MS = 300_000;
