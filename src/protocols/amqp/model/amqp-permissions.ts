/**
 * The permissions of AMQP as access rules. RabbitMQ's `configure` is `create` and `delete`; `write` and `read` keep their names. A rule names an exchange or a
 * queue as `VHOST:NAME`, such as `/:orders` or `shop:*`.
 */
import type { Operation, Permission } from "../../../base/access/access.js";
import type { AmqpName } from "./topology.js";

/** The name of the default exchange in rules, as in RabbitMQ. */
export const DEFAULT_EXCHANGE_NAME = "amq.default";

/** A `*` would make a name a prefix, and rules cannot contain control characters or the escaped bytes of short-text.ts. */
const ESCAPED_IN_NAMES = /[%*\p{Cc}\p{Cs}]/gu;
/** Without a colon in the virtual host, the first colon always ends it. */
const ESCAPED_IN_VHOSTS = /[%*:\p{Cc}\p{Cs}]/gu;

const percent = (character: string): string => {
  const code = character.charCodeAt(0);
  return code < 0x100 ? encodeURIComponent(character).replace("*", "%2A") : `%${(code & 0xff).toString(16).toUpperCase()}`;
};

export const ruleNameOfVhost = (vhost: string): string => vhost.replace(ESCAPED_IN_VHOSTS, percent);

/** The result for a prefix of a name is a prefix of the result for the name. */
export const ruleNameOf = ({ vhost, name }: AmqpName): string => `${ruleNameOfVhost(vhost)}:${name.replace(ESCAPED_IN_NAMES, percent)}`;

/** `describe` opens a connection, `alter` changes policies, and `create` and `delete` concern the virtual host itself. */
export const onVhost = (operation: Operation, vhost: string): Permission => ({ operation, resource: "vhost", name: ruleNameOfVhost(vhost) });

/** `write` publishes to the exchange or binds it to a source. `read` binds a destination to it. */
export const onExchange = (operation: Operation, { vhost, name }: AmqpName): Permission => ({
  operation,
  resource: "exchange",
  name: ruleNameOf({ vhost, name: name === "" ? DEFAULT_EXCHANGE_NAME : name }),
});

/** The permission for all names that brokers make, because the name of a new queue is not known yet. */
export const onServerNamedQueues = (operation: Operation, vhost: string): Permission => ({
  operation,
  resource: "queue",
  name: `${ruleNameOf({ vhost, name: "amq.gen-" })}*`,
});

/** `write` binds the queue. `read` consumes, gets and purges. */
export const onQueue = (operation: Operation, at: AmqpName): Permission => ({ operation, resource: "queue", name: ruleNameOf(at) });
