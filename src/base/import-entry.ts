/**
 * The result of an import for one object.
 * - `created`: it was created, or would be in a dry run.
 * - `exists`: the cluster has it.
 * - `conflict`: the cluster has another object with this name, which stays unchanged.
 * - `skipped`: Quire has no equivalent.
 * - `failed`: the cluster refuses it.
 */
export const IMPORT_OUTCOMES = ["created", "exists", "conflict", "skipped", "failed"] as const;
export type ImportOutcome = (typeof IMPORT_OUTCOMES)[number];

export interface ImportEntry {
  /** Such as `queue`, `user` or `shovel`. */
  readonly kind: string;
  /** Empty for an object of the whole cluster. */
  readonly vhost: string;
  readonly name: string;
  readonly outcome: ImportOutcome;
  /** Why the object was not created, or which part of it does not carry over. Empty if there is nothing to say. */
  readonly reason: string;
}
