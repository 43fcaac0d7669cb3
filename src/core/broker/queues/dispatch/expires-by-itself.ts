import { RESTORE_ORIGIN_PREFIX } from "../../../../base/records/copied-batch.ts";
import type { Replica } from "../../../replica/replica-ports.ts";
import { CopyState } from "../../copies/state/copy-state.ts";
import { isUntouchedCopy } from "../../copies/state/is-untouched-copy.ts";
import { findState } from "../../partition/partition-state.ts";

/**
 * Whether the jobs of a group expire although no worker asks for them. In a copy, their dead letters could collide with
 * those that are copied from its source. A mirror may bring more at any time, but a restore resumes its groups only
 * after it has written all records.
 */
export function expiresByItself(replica: Replica, { paused }: { readonly paused: boolean }): boolean {
  if (!isUntouchedCopy(replica)) return true;
  return !paused && findState(replica, CopyState)?.origins[0]?.startsWith(RESTORE_ORIGIN_PREFIX) === true;
}
