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

/** Returns a sentence for each reason why the list is incomplete. */
export function missingBrokerTexts(
  { unreportedBrokers, outdatedBrokers }: Pick<ConnectionPage, "unreportedBrokers" | "outdatedBrokers">,
  subject = "connections are",
): string[] {
  const sentence = (nodeIds: readonly number[], one: string, many: string): string[] => {
    if (nodeIds.length === 0) return [];
    return [
      nodeIds.length === 1
        ? `Broker ${nodeIds[0]} ${one}, so its ${subject} missing.`
        : `Brokers ${nodeIds.join(", ")} ${many}, so their ${subject} missing.`,
    ];
  };
  return [
    ...sentence(unreportedBrokers, "did not answer", "did not answer"),
    ...sentence(outdatedBrokers, "runs an older release", "run an older release"),
  ];
}
