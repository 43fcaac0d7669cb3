/**
 * The permissions of AMQP as access rules. RabbitMQ's `configure` is `create` and `delete`; `write` and `read` keep
 * their names.
 */
import type { Operation, Permission } from "../../../base/access/access.ts";
import { ruleNameOf, ruleNameOfVhost } from "../../../base/access/scoped-rule-names.ts";
import type { AmqpName } from "./topology.ts";

/** The name of the default exchange in rules, as in RabbitMQ. */
export const DEFAULT_EXCHANGE_NAME = "amq.default";

/**
 * `describe` opens a connection, `alter` changes policies, and `create` and `delete` concern the virtual host itself.
 */
export const onVhost = (operation: Operation, vhost: string): Permission => ({
  operation,
  resource: "vhost",
  name: ruleNameOfVhost(vhost),
});

/** RabbitMQ's tag `impersonator`: the property `user-id` of a message may name another user. */
export const toImpersonate = (vhost: string): Permission => onVhost("impersonate", vhost);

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
