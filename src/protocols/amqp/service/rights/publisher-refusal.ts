import type { Permissions } from "../../../../base/access/access.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { AmqpMessage } from "../../model/message.ts";
import { routingKeysOf } from "../../model/routing-keys.ts";
import type { Route, TopologyView } from "../topology-port.ts";
import { toPass, toReach } from "./route-needs.ts";

/**
 * Refuses a message that a suspended route holds back. Without a confirm, the refusal would lose the message for its
 * other queues too. The error of the route is replaced, because it names another user's objects.
 *
 * The sender keeps a refused message, and not the broker. A copy in the target is what the rule forbids, and a copy
 * elsewhere would have readers to whom the rules of its queues do not apply.
 */
export function heldRefusal(
  { exchange }: AmqpMessage,
  { queues, held }: Route,
  isConfirmed: boolean,
): QuireError | undefined {
  if (held === undefined || (queues.length > 0 && !isConfirmed)) return undefined;
  return new QuireError(
    "PERMISSION_DENIED",
    `the route from exchange '${exchange}' is suspended, because its author lacks a permission; ` +
      '"quire cluster status" names it',
  );
}

/** Refuses a message that would enter an exchange, a queue or a topic that its publisher is denied. */
export function publisherRefusal(
  topology: TopologyView,
  message: AmqpMessage,
  route: Route,
  permissions: Permissions | undefined,
): QuireError | undefined {
  const { queues, exchanges = [] } = route;
  // Without a dead-letter routing key, the publisher also chooses the queues that the default exchange passes the
  // message on to.
  const relay = queues.find(({ rules }) => rules.deadLetterExchange === "" && rules.deadLetterRoutingKey === undefined);
  const later =
    relay === undefined
      ? []
      : routingKeysOf(message).flatMap((name) => topology.queue({ vhost: relay.spec.vhost, name }) ?? []);
  return permissions?.refusal([...[...exchanges].map(toPass), ...[...queues, ...later].flatMap(toReach)]);
}
