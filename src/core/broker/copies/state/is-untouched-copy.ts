import type { Replica } from "../../../replica/replica-ports.ts";
import { findState } from "../../partition/partition-state.ts";
import { CopyState } from "./copy-state.ts";

/** Whether a partition is the copy of another, and no producer has written to it. */
export function isUntouchedCopy(replica: Replica): boolean {
  const state = findState(replica, CopyState);
  return state !== undefined && state.origins.length > 0 && state.copiedEnd === replica.highWatermark;
}
