/**
 * Hidden batches are jobs whose records compaction has replaced. Only the queue groups that have begun in a copy before
 * such a batch get its jobs.
 */

import { QuireError } from "../../base/errors.ts";
import type { CopiedPartition, CopiedRange } from "../../client/copy/copier.ts";
import type { CopyWriter } from "../../client/copy/copy-writer.ts";
import { configureQueue } from "./configure-queue.ts";
import { at, type MirrorContext } from "./mirror-context.ts";

interface Partitions extends Readonly<Record<"source" | "copy", CopiedPartition>> {
  readonly writer: CopyWriter;
}

/**
 * Makes the copy ready for the hidden batches of a range. `copyFinishedJobs` reports the jobs that a group does not
 * get.
 */
export async function prepareHiddenJobs(
  context: MirrorContext,
  partitions: Partitions,
  range: CopiedRange,
): Promise<void> {
  if (range.batches.some(({ hidden }) => hidden === true)) await beginGroups(context, partitions).catch(ignoreRefusal);
}

async function beginGroups(context: MirrorContext, { source, copy, writer }: Partitions): Promise<void> {
  const originals = (await at("source", context.source.queues(source.topic))).filter(({ group }) =>
    context.choice.hasGroup(group),
  );
  if (originals.length === 0) return;
  const existing = new Set(
    (await at("target", context.target.queues({ topic: copy.topic }))).map(({ group }) => group),
  );
  for (const original of originals)
    if (!existing.has(original.group))
      await configureQueue(context, copy.topic, original, undefined).catch(ignoreRefusal);
  // The position 0 changes nothing, but is answered only when the group has begun in the partition.
  await at("target", writer.setQueuePositions(originals.map(({ group }) => ({ group, offset: 0 }))));
}

/** A group that the target refuses must not stop the records. The next round reports it. */
function ignoreRefusal(thrown: unknown): void {
  if (!(thrown instanceof QuireError && thrown.retry === "never")) throw thrown;
}
