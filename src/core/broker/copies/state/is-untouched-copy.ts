import type { Replica } from "../../../replica/replica-ports.js";
import { findState } from "../../partition/partition-state.js";
import { CopyState } from "./copy-state.js";

/** Whether a partition is the copy of another, and no producer has written to it. */
export function isUntouchedCopy(replica: Replica): boolean {
  const state = findState(replica, CopyState);
  return state !== undefined && state.origins.length > 0 && state.copiedEnd === replica.highWatermark;
}
