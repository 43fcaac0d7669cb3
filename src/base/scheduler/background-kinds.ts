/** The kinds of background work. Operators see these names. */
export const BACKGROUND_KINDS = [
  "write-behind",
  "checkpoints",
  "deletion",
  "retention",
  "compaction",
  "uploads",
  "catch-up",
  "copies",
  "groups",
  "connections",
  "balancing",
  "queues",
  "verification",
  "parking",
  "statistics",
  "housekeeping",
] as const;

export type BackgroundKind = (typeof BACKGROUND_KINDS)[number];
