/**
 * The rack with which a mirror fetches from a Quire cluster. Kafka's records have no due time, so the broker answers
 * POLICY_VIOLATION in place of a batch with a job that is not due yet.
 */
export const DUE_ONLY_RACK = "quire:due-only";
