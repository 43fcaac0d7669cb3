/** Tells a consumer the settings of its queue groups. */

import { QuireError } from "../../../../base/errors.ts";
import { QUEUE_NUMBERS } from "../../../../base/queues/queue-setting-rows.ts";
import type { QueueSettings } from "../../../../base/queues/queue-settings.ts";
import { mapSome } from "../../../../server/routing/map-some.ts";
import { findQueue } from "../../../../server/routing/queues/queue-groups.ts";
import type { RocketmqCall, RocketmqEdge } from "../edge.ts";
import { type Init, Language, type Proto, protoTimeOf, type RetryPolicy, type Settings } from "../messages.ts";
import { groupOf, topicOf } from "../names.ts";
import { Code, Refusal } from "../status.ts";
import { consumeLimits, GROUP_DEFAULTS } from "./consume-limits.ts";
import { toConsume } from "./subscription.ts";

type Retries = Pick<QueueSettings, "failuresMax" | "retryDelayMsMin" | "retryDelayMsMax">;

const DEFAULT_RETRIES: Retries = { retryDelayMsMin: QUEUE_NUMBERS.retryDelayMsMin.value, ...GROUP_DEFAULTS };
const SUBSCRIPTIONS_MAX = 1_000;
/** Clients repeat the last delay of a list. So many doublings reach the longest invisible time. */
const DELAYS_MAX = 27;

/** Returns the pause after a failed attempt, counted from 1. */
export const retryDelayMs = ({ retryDelayMsMin, retryDelayMsMax }: Retries, attempt: number): number =>
  Math.min(retryDelayMsMin * 2 ** (attempt - 1), retryDelayMsMax, consumeLimits.invisibleMsMax);

/**
 * A client has one mode for all its topics, so it is FIFO only if all its groups are ordered. The brokers keep the
 * order and count the attempts of each group in either mode.
 */
export async function consumerSettings(
  edge: RocketmqEdge,
  subscription: Proto<"Subscription">,
  { userAgent }: Settings,
  call: RocketmqCall,
): Promise<Init<Settings>> {
  const { length } = subscription.subscriptions;
  if (length > SUBSCRIPTIONS_MAX)
    throw new Refusal(
      Code.BAD_REQUEST,
      `the consumer has ${length} subscriptions; use at most ${SUBSCRIPTIONS_MAX} in one client`,
    );
  const name = groupOf(subscription.group);
  const topics = subscription.subscriptions.map(({ topic }) => topicOf(topic));
  await call.require(topics.flatMap((topic) => toConsume(topic, name)));
  const groups = await mapSome(topics, 16, (topic) =>
    findQueue(edge.routing, topic, name, call).then(({ settings }) => settings, unlessRefused),
  );
  const fifo = length > 0 && groups.every((settings) => settings?.orderByKey);
  const [retries = DEFAULT_RETRIES] = groups
    .map((settings) => settings ?? DEFAULT_RETRIES)
    .sort((a, b) => a.retryDelayMsMin - b.retryDelayMsMin);
  return {
    backoffPolicy: backoffOf(retries, userAgent?.language === Language.NODE_JS),
    subscription: {
      ...subscription,
      fifo,
      // A FIFO client handles the messages of one receive in sequence, so larger batches would idle its threads.
      receiveBatchSize: fifo ? consumeLimits.pushBatchSize : consumeLimits.pushBatchSizeMax,
      longPollingTimeout: protoTimeOf(consumeLimits.pushWaitMs),
    },
  };
}

/** The first receive creates a missing group. A client can also start while there is no controller to ask. */
function unlessRefused(thrown: unknown): undefined {
  if (!(thrown instanceof QuireError) || thrown.reason === "INTERNAL") throw thrown;
  return undefined;
}

/** The Node client ignores a list of delays, and the Python client an exponential back-off. */
function backoffOf(retries: Retries, isExponential: boolean): Init<RetryPolicy> {
  const { failuresMax: maxAttempts } = retries;
  const next = Array.from({ length: Math.min(maxAttempts, DELAYS_MAX) }, (_, at) =>
    protoTimeOf(retryDelayMs(retries, at + 1)),
  );
  return isExponential
    ? { maxAttempts, exponentialBackoff: { initial: next[0], max: next.at(-1), multiplier: 2 } }
    : { maxAttempts, customizedBackoff: { next } };
}
