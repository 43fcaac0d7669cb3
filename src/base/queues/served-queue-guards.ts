/**
 * The general calls that would break a served queue through its topic or its group. They are refused for every user.
 */

import { QuireError } from "../errors.ts";
import { isSameFilter, normalFilter } from "../filters/filter.ts";
import { lastOperand, looksLikeOption, optionWords, shellWord } from "../text/shell-word.ts";
import { abandonsSooner } from "./abandonment-rules.ts";
import type { QueueSettings } from "./queue-settings.ts";
import { describeQueue, type ScopedName, type ServedQueue } from "./served-queue.ts";

interface TopicShape {
  readonly partitions?: number | undefined;
  readonly settings?: { readonly cleanup?: string | undefined; readonly flush?: string | undefined } | undefined;
}

const ADOPT = "for that, create an ordinary topic, and declare a queue with the argument x-quire-topic";

const refusal = (message: string, { vhost, name }: ScopedName): QuireError =>
  new QuireError("PRECONDITION_FAILED", message, { details: { vhost, name } });

export function servedQueueCommand(verb: "delete" | "purge", { vhost, name }: ScopedName): string {
  const options = vhost === "/" ? [] : [optionWords("vhost", vhost)];
  const words = looksLikeOption(name) ? [...options, lastOperand(name)] : [shellWord(name), ...options];
  return `quire amqp queue ${verb} ${words.join(" ")}`;
}

/** @param part such as `topic orders` */
export const servesQueue = (part: string, queue: ScopedName): string =>
  `${part} serves the AMQP ${describeQueue(queue)}`;

export const partInUse = (part: string, queue: ScopedName): QuireError =>
  refusal(
    `${servesQueue(part, queue)}, whose messages and bindings would be lost; ` +
      `delete that queue with: ${servedQueueCommand("delete", queue)}`,
    queue,
  );

/**
 * Only changes count, so that a topic with such a setting from an earlier release can still be updated.
 *
 * @throws QuireError PRECONDITION_FAILED
 */
export function checkOwnedTopicChange(
  owner: ScopedName | undefined,
  topic: TopicShape & { readonly name: string },
  change: TopicShape,
): void {
  const promise = brokenPromise(topic, change);
  if (owner !== undefined && promise !== undefined)
    throw refusal(`${servesQueue(`topic ${topic.name}`, owner)}, ${promise}; ${ADOPT}`, owner);
}

function brokenPromise(
  before: TopicShape,
  { partitions = 0, settings: { cleanup = "delete", flush } = {} }: TopicShape,
): string | undefined {
  if (partitions > (before.partitions ?? 1))
    return `whose order and limits do not hold across ${partitions} partitions`;
  if (cleanup !== "delete" && cleanup !== before.settings?.cleanup)
    return `whose messages lack the keys that the cleanup ${cleanup} needs`;
  if (flush === "interval" && flush !== before.settings?.flush)
    return "whose confirmed messages could be lost with the flush interval";
  return undefined;
}

/** Returns the setting by which a change lets a group drop more jobs. */
export function droppingSetting(before: QueueSettings, change: Partial<QueueSettings>): string | undefined {
  const filter = normalFilter(change.filter);
  if (filter !== undefined && !isSameFilter(filter, before.filter)) return "a filter";
  return abandonsSooner(before, change) ? "abandonAfterMs" : undefined;
}

/**
 * Refuses settings that would lose the messages of a served queue. An adopted topic keeps the records that its queue
 * skips, so its group may have these settings.
 *
 * @throws QuireError PRECONDITION_FAILED
 */
export function checkOwnedGroupChange(
  { amqp, settings }: { readonly amqp?: ServedQueue; readonly settings: QueueSettings },
  change: Partial<QueueSettings>,
): void {
  const setting = droppingSetting(settings, change);
  if (amqp?.ownsTopic !== true || setting === undefined) return;
  const remedy = "select messages with bindings, or let them expire with: quire amqp policy set";
  throw refusal(
    `${servesQueue("the queue group", amqp)}, which would lose confirmed messages with ${setting}; ${remedy}`,
    amqp,
  );
}
