/** The enums of operations.proto. */

/** The names of `MovePhase`, in the order of their numbers, from 1. */
export const MOVE_PHASES = ["waiting", "copying", "switching"] as const;
