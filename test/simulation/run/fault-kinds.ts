/** Faults that a cluster must survive without any loss, and operations of an administrator. */
const HARMLESS = [
  "kill",
  "death during a call",
  "kill of all",
  "power loss",
  "power loss of all",
  "pause",
  "pause and kill",
  "graceful restart",
  "partition",
  "one-way partition",
  "ring",
  "isolated broker",
  "lost responses",
  "extra latency",
  "slow link",
  "connection reset",
  "message faults",
  "clock rate",
  "clock jump",
  "slow disk",
  "full disk",
  "write error",
  "sync error",
  "read error",
  "client crash",
  "leadership transfer",
  "trim",
  "quorum change",
  "more partitions",
  "short-lived topic",
] as const;

/** Faults that destroy synced data. Each affected disk counts as lost. */
const DESTRUCTIVE = ["bit rot", "lost file", "unreadable file", "database damage", "wiped disk"] as const;

/** A disk reports a write that it did not make, or returns older data. Each affected disk counts as lost. */
export const DECEPTIVE = ["cut file", "stale sector", "lost write", "misdirected write", "old copy"] as const;

/** The order is part of what a seed means. */
export const FAULT_KINDS = [...HARMLESS, ...DESTRUCTIVE, ...DECEPTIVE] as const;

/** Damage that concerns all logs of a broker at once. */
export const FOLDER_DAMAGE = ["journal damage", "damage to both databases"] as const;
export const MACHINE_FAULTS = ["machine without power", "paused machine", "isolated machine"] as const;
export const RACK_FAULTS = ["rack without power", "paused rack", "isolated rack"] as const;

/** Also has the faults that a mixed run gets only with their features. */
export const ALL_FAULT_KINDS = [
  ...FAULT_KINDS,
  ...FOLDER_DAMAGE,
  ...MACHINE_FAULTS,
  ...RACK_FAULTS,
  "metadata damage",
] as const;
export type FaultKind = (typeof ALL_FAULT_KINDS)[number];

const isOneOf = (kinds: readonly FaultKind[], kind: FaultKind): boolean => kinds.includes(kind);

export const isDestructive = (kind: FaultKind): boolean => isOneOf(DESTRUCTIVE, kind);
export const isDeceptive = (kind: FaultKind): boolean => isOneOf(DECEPTIVE, kind);
