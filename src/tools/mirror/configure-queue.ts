import { isDeepStrictEqual } from "node:util";
import { QUEUE_NUMBERS } from "../../base/queues/queue-setting-rows.ts";
import type { QueueOptions, QueueSummary } from "../../client/index.ts";
import { rethrowWithOptionName, settingsOf } from "../../client/queue/work-options.ts";
import { at, type MirrorContext } from "./mirror-context.ts";

const optionsOf = (
  {
    order,
    afterDeadLetter,
    retries,
    deadLetterTopic,
    onExpiry,
    limits,
    tenantLimits,
    strict,
    filter,
    keepFinished,
  }: QueueSummary,
  prefix = "",
): QueueOptions => ({
  order,
  afterDeadLetter,
  // A group from an older release may have a lower number than a request may set.
  retries: { ...retries, lostLeases: Math.max(retries.lostLeases, QUEUE_NUMBERS.lostLeasesMax.min) },
  deadLetterTopic: prefix + deadLetterTopic,
  onExpiry,
  limits,
  tenantLimits: tenantLimits ?? { concurrency: 0, rate: 0 },
  strict,
  filter: filter ?? null,
  keepFinished: keepFinished ?? { ms: 0 },
});

/** Creates the copy of a queue group in a topic of the target, or updates its settings. */
export async function configureQueue(
  { target, choice, followsSettings }: MirrorContext,
  topic: string,
  original: QueueSummary,
  copy: QueueSummary | undefined,
): Promise<void> {
  const queue = target.topic(topic).queue(original.group);
  const options = optionsOf(original, choice.prefix);
  if (copy !== undefined && !followsSettings) return;
  const created = {
    topic,
    group: original.group,
    settings: settingsOf(options),
    ...(original.shareGroup && { shareGroup: original.shareGroup }),
  };
  if (copy === undefined)
    await at("target", (await target.backupCalls()).configureQueue(created).catch(rethrowWithOptionName));
  else if (!isDeepStrictEqual(options, optionsOf(copy))) await at("target", queue.update(options));
  if (original.paused !== (copy?.paused ?? false)) await at("target", original.paused ? queue.pause() : queue.resume());
}
