/** Texts about connections, which the page and `quire connection` share. */
import type { ConnectionDescription, ConnectionPage, ConnectionSubscription } from "../../../client/index.ts";

const KINDS: Readonly<Record<ConnectionSubscription["kind"], string>> = {
  topic: "topic",
  group: "group",
  kafkaGroup: "group",
  queue: "queue",
  keyedWrites: "writes",
};

/** A newer broker may send another kind. */
export const kindText = ({ kind, display }: ConnectionSubscription): string =>
  display?.vhost && kind !== "keyedWrites" ? display.kind : (KINDS[kind] ?? kind);

/** `orders`, `billing`, `orders/mailer` for a queue group, or `orders in shop` for a name in a virtual host. */
export function subscriptionName({ topic, group, display }: ConnectionSubscription): string {
  if (!display?.vhost) return [topic, group].filter((name) => name !== "").join("/");
  return display.vhost === "/" ? display.name : `${display.name} in ${display.vhost}`;
}

/** Groups come first, because they say more about a program than its topics. */
export const sortedSubscriptions = ({ subscriptions }: ConnectionDescription): ConnectionSubscription[] =>
  [...subscriptions].sort(
    (a, b) =>
      Number(a.kind === "topic") - Number(b.kind === "topic") ||
      subscriptionName(a).localeCompare(subscriptionName(b), "en"),
  );

/** Names the subscriptions that follow the first `shown`. Undefined if there are none. */
export function furtherText(
  { subscriptions, hasMoreSubscriptions }: ConnectionDescription,
  shown: number,
): string | undefined {
  const further = subscriptions.length - shown;
  if (further <= 0) return hasMoreSubscriptions ? "and more" : undefined;
  return `and ${hasMoreSubscriptions ? "over " : ""}${further} more`;
}

export const CLOSE_EFFECT =
  "Its requests in progress may fail. Most clients connect again at once; " +
  "to keep one out, revoke its credential or its permissions first.";

/** Returns a sentence if the list is incomplete. */
export function missingBrokerTexts(
  { unreportedBrokers }: Pick<ConnectionPage, "unreportedBrokers">,
  subject = "connections are",
): string[] {
  if (unreportedBrokers.length === 0) return [];
  return [
    unreportedBrokers.length === 1
      ? `Broker ${unreportedBrokers[0]} did not answer, so its ${subject} missing.`
      : `Brokers ${unreportedBrokers.join(", ")} did not answer, so their ${subject} missing.`,
  ];
}
