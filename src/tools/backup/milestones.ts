/**
 * Notes in the restored topics which parts of a restore are complete. A repetition leaves them out, and so undoes
 * nothing that was changed since.
 */
import { QuireError } from "../../base/errors.ts";
import type { Quire } from "../../client/index.ts";
import { forEachLimited } from "./for-each-limited.ts";

/** The first partition of each topic stores these texts among its origins. */
export const Milestone = {
  groups: "groups-restored",
  access: "access-restored",
  mqtt: "mqtt-restored",
  attachedJobs: "attached-jobs-restored",
} as const;

const CALLS_AT_ONCE = 16;

export function addMilestone(
  quire: Quire,
  topics: readonly { readonly name: string }[],
  milestone: string,
  signal: AbortSignal,
): Promise<void> {
  return forEachLimited(topics, CALLS_AT_ONCE, async ({ name: topic }) => {
    try {
      // Without origins, the write is accepted even after a schedule or a dead letter has added a record.
      const writer = await quire.copier().writer({ topic, partition: 0 }, [], { signal });
      await writer.addMilestone(milestone, { signal });
    } catch (thrown) {
      // A restored rule may deny the write to the user who restores. The restore is complete either way.
      if (!(milestone === Milestone.access && thrown instanceof QuireError && thrown.reason === "PERMISSION_DENIED"))
        throw thrown;
    }
  });
}
