/** Writes messages to the topic of a stored queue or a stream. */

import { QuireError, toQuireError } from "../../../base/errors.ts";
import { KIB, queueLimits } from "../../../base/limits.ts";
import { type JobOptions, NO_JOB_OPTIONS } from "../../../base/queues/job-options.ts";
import type { PlainRecord } from "../../../server/routing/plain-record.ts";
import { splitRecords } from "../../../server/routing/streams/write/split-records.ts";
import { write } from "../../../server/routing/streams/write.ts";
import { NO_QUOTA } from "../../../server/security/quotas/call-quota.ts";
import type { SessionCall } from "../../../server/security/session-call.ts";
import { recordOfMessage } from "../model/message-record.ts";
import { exactLevelOf, levelOf } from "../model/priority-level.ts";
import { bytesOf } from "../model/short-text.ts";
import type { StoredQueueInfo } from "../model/topology.ts";
import { amqpOf } from "../state/local-amqp.ts";
import { NO_REFUSALS, type Published, type Refusals } from "./amqp-queue.ts";
import type { AmqpRouting } from "./amqp-routing.ts";
import { countPublished } from "./count-published.ts";
import { hasLeftMqtt } from "./dead-letters/has-left-mqtt.ts";
import { sendDeadLetters } from "./dead-letters/send-dead-letters.ts";
import { topicCall } from "./own-call.ts";

/** The size up to which messages share a write. The writer joins writes again, so larger ones would gain little. */
const WRITE_BYTES = 256 * KIB;

/**
 * Implements `AmqpQueue.publish`. `queue` is undefined after its deletion.
 *
 * A message that the deletion overtakes counts as deleted with the queue, whatever its write ends with. That does not
 * hold if this broker was behind: the deletion may then have preceded the publish, and the message may belong in a
 * successor. Nor does it hold if `refusalAfterDeletion` returns an error.
 */
export async function publishToTopic(
  routing: AmqpRouting,
  queue: StoredQueueInfo | undefined,
  messages: readonly Published[],
  call: SessionCall,
  refusalAfterDeletion?: () => QuireError | undefined,
): Promise<Refusals> {
  if (queue === undefined) return refuseAll(messages.keys(), refusalAfterDeletion?.());
  // The caller has charged the quota.
  const writing = topicCall(call, queue, NO_QUOTA);
  const records = recordsFor(routing, queue, messages);
  const topic = routing.view.topic(queue.topic);
  // Dead letters are not checked earlier, and the leader refuses a write as a whole.
  const isOneByOne =
    routing.dataPlane.parts.subscribers?.reads(queue.topic) === true &&
    messages.some((each) => topicRefusal(routing, queue, each) !== undefined);
  const bytesMax = isOneByOne ? 0 : Math.min(WRITE_BYTES, topic?.settings.batchBytesMax ?? WRITE_BYTES);
  const refusals = new Map<number, QuireError>();
  const endsIfStranded = messages.every(({ isConfirmed }) => isConfirmed === true);
  const wasCurrent = routing.amqp.topology.isCurrent;
  await Promise.all(
    splitRecords(records, bytesMax).map(async ({ first, part }) => {
      try {
        for (const { positions, outcome } of await write(routing, queue.topic, part, writing, {
          topicId: topic?.topicId,
          mayOverflow: true,
          endsIfStranded,
          isCountedByCaller: true,
        })) {
          if (outcome instanceof QuireError) for (const position of positions) refusals.set(first + position, outcome);
        }
      } catch (thrown) {
        const error = toQuireError(thrown);
        for (const position of part.keys()) refusals.set(first + position, error);
      }
    }),
  );
  countPublished(call, queue, messages, refusals);
  if (refusals.size === 0) return NO_REFUSALS;
  if (wasCurrent && amqpOf(routing.view).queue(queue)?.id !== queue.id)
    return refuseAll(refusals.keys(), refusalAfterDeletion?.());
  if (queue.rules.overflow === "reject-publish-dlx") await deadLetterOverflow(routing, queue, messages, refusals);
  return refusals;
}

export const refuseAll = (positions: Iterable<number>, error: QuireError | undefined): Refusals =>
  error === undefined ? NO_REFUSALS : new Map(Array.from(positions, (position) => [position, error]));

/**
 * A message keeps its QUEUE_FULL only if its dead letter is confirmed, because the source of a dead letter then stops
 * sending it.
 */
async function deadLetterOverflow(
  routing: AmqpRouting,
  queue: StoredQueueInfo,
  messages: readonly Published[],
  refusals: Map<number, QuireError>,
): Promise<void> {
  const positions = [...messages.keys()].filter((position) => refusals.get(position)?.reason === "QUEUE_FULL");
  const letters = positions.map((position) => ({
    message: (messages[position] as Published).message,
    reason: "maxlen" as const,
  }));
  const current = amqpOf(routing.view).queue(queue) ?? queue;
  const failures = await sendDeadLetters(routing, current, current.rules, letters).catch(
    (thrown) => new Map(positions.map((_, at) => [at, toQuireError(thrown)])),
  );
  for (const [at, error] of failures) refusals.set(positions[at] as number, error);
}

export function recordsFor(
  routing: AmqpRouting,
  queue: StoredQueueInfo,
  messages: readonly Published[],
): PlainRecord[] {
  // In a topic of MQTT, the key is the name under which devices get the message.
  const isMapped = routing.dataPlane.parts.subscribers?.reads(queue.topic) === true;
  const isKeyed = isMapped || !queue.ownsTopic;
  return messages.map((published) => {
    const { value, headers } = published.record ?? recordOfMessage(published.message);
    const { routingKey } = published.message;
    // A stream ignores the options, but its topic may have queue groups too.
    const job = jobOf(routing, queue, published);
    const hasKey = isKeyed && routingKey !== "" && !(isMapped && hasLeftMqtt(routing, queue.vhost, published.message));
    return hasKey ? { key: bytesOf(routingKey), value, headers, job } : { value, headers, job };
  });
}

/** Implements `AmqpQueue.refusalOf`. */
export function topicRefusal(
  routing: AmqpRouting,
  queue: StoredQueueInfo,
  published: Published,
): QuireError | undefined {
  const { subscribers } = routing.dataPlane.parts;
  const job = subscribers?.reads(queue.topic) === true ? jobOf(routing, queue, published) : null;
  if (job === null || hasLeftMqtt(routing, queue.vhost, published.message)) return undefined;
  return subscribers?.orderRefusal(
    { topic: queue.topic, key: bytesOf(published.message.routingKey), nowMs: routing.time.now().latestMs },
    job,
  );
}

function jobOf(routing: AmqpRouting, queue: StoredQueueInfo, { message, delayMs }: Published): JobOptions | null {
  const { properties } = message;
  const level = properties.priority ? priorityOptions(routing, queue, properties.priority) : undefined;
  const ttlMs = Number.parseInt(properties.expiration ?? "", 10);
  if (ttlMs >= 0) return { ...NO_JOB_OPTIONS, ...level, delayMs, ttlMs: Math.min(ttlMs, queueLimits.ttlMs) };
  return !level?.priority && delayMs === 0 ? null : { ...NO_JOB_OPTIONS, ...level, delayMs };
}

function priorityOptions(
  { dataPlane }: AmqpRouting,
  { rules, topic }: StoredQueueInfo,
  priority: number,
): Pick<JobOptions, "priority" | "demotion"> {
  // A topic with MQTT subscribers refuses priorities, and the declaration of a quorum queue has not asked for them.
  const wouldRefuse = rules.type === "quorum" && dataPlane.parts.subscribers?.reads(topic) === true;
  return wouldRefuse ? { priority: levelOf(priority, rules.priorityMax) } : exactLevelOf(priority, rules);
}
