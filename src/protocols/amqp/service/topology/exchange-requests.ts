/**
 * The requests about exchanges and bindings. The checks have the order of RabbitMQ's, because the first refusal decides
 * the reply code.
 */

import { implied } from "../../../../base/access/access.ts";
import { onQueue } from "../../../../base/access/scoped-rule-names.ts";
import { QuireError } from "../../../../base/errors.ts";
import { onExchange } from "../../model/amqp-permissions.ts";
import { amqpQueueNotFound, describeObject, exchangeNotFound, preconditionFailed } from "../../model/amqp-refusals.ts";
import { checkBinding, checkExchangeSpec, checkSameExchange } from "../../model/exchange-rules.ts";
import { fieldOf, stringOf } from "../../model/field-table.ts";
import { pack } from "../../model/packed.ts";
import { ALTERNATE_EXCHANGE } from "../../model/policy-definition.ts";
import type { AmqpName, BindingSpec, ExchangeInfo, ExchangeSpec } from "../../model/topology.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import type { AmqpQueue } from "../amqp-queue.ts";
import { authorsFor, joinBindingAuthors, joinExchangeAuthors } from "../rights/declare-routes.ts";
import { onTopicOf, toAlternate, toBind } from "../rights/route-needs.ts";
import { type ExchangeBinding, REPLY_TO } from "../temporary/temporary-port.ts";
import type { TopologyCall } from "../topology-port.ts";
import type { KnownTopology } from "./known-topology.ts";
import {
  accessRefused,
  begin,
  change,
  checkNotReserved,
  checkOwner,
  checkShortText,
  checkVhost,
  lookUpQueue,
  RESERVED_PREFIX,
  toInspect,
} from "./requests.ts";

function checkNotDefault(name: string): void {
  if (name === "") throw accessRefused("operation not permitted on the default exchange");
}

export async function declareExchange(known: KnownTopology, spec: ExchangeSpec, by: TopologyCall): Promise<void> {
  checkNotDefault(spec.name);
  checkShortText("the name of the exchange", spec.name);
  await begin(known, [onExchange("create", spec)], by);
  checkVhost(known, spec);
  const current = known.exchange(spec);
  if (current !== undefined) {
    checkSameExchange(current, spec);
    await joinExchangeAuthors(known, spec, by);
    return await known.changes.awaitBrokers();
  }
  checkNotReserved("exchange", spec.name);
  checkExchangeSpec(spec);
  const alternate = stringOf(fieldOf(spec.arguments, ALTERNATE_EXCHANGE));
  if (alternate !== undefined) await by.call.require(toAlternate(spec, alternate));
  const authors = alternate === undefined ? undefined : authorsFor(known, by);
  await change(known, { kind: "declare-exchange", exchange: pack({ ...spec, authors }) }, by);
  await joinExchangeAuthors(known, spec, by);
}

export async function inspectExchange(known: KnownTopology, at: AmqpName, by: TopologyCall): Promise<ExchangeInfo> {
  checkNotDefault(at.name);
  await begin(known, [toInspect(known, onExchange("describe", at))], by);
  const exchange = known.exchange(at);
  if (exchange === undefined) throw exchangeNotFound(at);
  return exchange;
}

export async function deleteExchange(
  known: KnownTopology,
  at: AmqpName,
  { ifUnused }: { readonly ifUnused: boolean },
  by: TopologyCall,
): Promise<void> {
  const { vhost, name } = at;
  checkNotDefault(name);
  if (name.startsWith(RESERVED_PREFIX))
    throw accessRefused(`deletion of system ${describeObject("exchange", at)} not allowed`);
  await begin(known, [onExchange("delete", at)], by);
  const exchange = known.exchange(at);
  if (exchange === undefined) return await known.changes.awaitBrokers();
  if (ifUnused && known.router.hasBindings(exchange))
    throw preconditionFailed(`${describeObject("exchange", at)} in use`, at);
  await change(known, { kind: "delete-exchange", vhost, name, id: exchange.id, ifUnused }, by);
}

export async function bind(known: KnownTopology, binding: BindingSpec, by: TopologyCall): Promise<void> {
  const { vhost, source, destination, destinationType } = binding;
  const stored = amqpOf(known.routing.view);
  const { exchange, queue } = await endsOf(known, binding, by);
  const at = { vhost, name: destination };
  if (exchange === undefined) throw exchangeNotFound({ vhost, name: source });
  if (destinationType === "queue" && queue === undefined) throw amqpQueueNotFound(at);
  if (destinationType === "exchange" && known.exchange(at) === undefined) throw exchangeNotFound(at);
  checkBinding(exchange, binding);
  if (queue !== undefined) checkOwner(queue, by);
  const authors = authorsFor(known, by);
  if (queue?.kind === "temporary")
    return await known.temporary.bind(queue, { ...temporaryBinding(exchange, binding), authors }, by.call);
  // Publishers need no permission on the queue, so the binding would let them write into an adopted topic.
  await by.call.require(toBind(stored, binding));
  await (stored.binding(binding)
    ? known.changes.awaitBrokers()
    : change(known, { kind: "bind", binding: pack({ ...binding, authors }) }, by));
  await joinBindingAuthors(known, binding, by);
}

/** As in RabbitMQ, a missing binding, exchange or queue is not an error. */
export async function unbind(known: KnownTopology, binding: BindingSpec, by: TopologyCall): Promise<void> {
  const { exchange, queue } = await endsOf(known, binding, by);
  if (exchange !== undefined && queue?.kind === "temporary") {
    const isLocked = queue.ownerConnection !== undefined && queue.ownerConnection !== by.connection?.id;
    if (isLocked && !known.router.hasBinding(exchange, binding)) return;
    checkOwner(queue, by);
    return await known.temporary
      .unbind(queue, temporaryBinding(exchange, binding), by.call)
      .catch((thrown: unknown) => {
        if (!(thrown instanceof QuireError && thrown.reason === "QUEUE_NOT_FOUND")) throw thrown;
      });
  }
  const stored = amqpOf(known.routing.view);
  if (queue !== undefined) await by.call.require(onTopicOf(stored, "write", queue.spec).map(implied));
  await (stored.binding(binding)
    ? change(known, { kind: "unbind", binding: pack(binding) }, by)
    : known.changes.awaitBrokers());
}

interface Ends {
  readonly exchange: ExchangeInfo | undefined;
  readonly queue: AmqpQueue | undefined;
}

async function endsOf(
  known: KnownTopology,
  { vhost, source, destination, destinationType, routingKey }: BindingSpec,
  by: TopologyCall,
): Promise<Ends> {
  const [from, to] = [source, destination].map((name) => ({ vhost, name })) as [AmqpName, AmqpName];
  const isToQueue = destinationType === "queue";
  if (isToQueue && destination.startsWith(REPLY_TO))
    throw accessRefused("cannot bind or unbind to a volatile (direct reply-to) queue");
  if (!isToQueue) checkNotDefault(destination);
  checkNotDefault(source);
  checkShortText("the routing key", routingKey);
  await begin(known, [isToQueue ? onQueue("write", to) : onExchange("write", to), onExchange("read", from)], by);
  checkVhost(known, from);
  const queue = isToQueue ? await lookUpQueue(known, to, by.call) : undefined;
  const exchange = known.exchange(from);
  return { exchange, queue };
}

const temporaryBinding = (
  { id }: ExchangeInfo,
  { source, routingKey, arguments: table }: BindingSpec,
): ExchangeBinding => ({
  exchangeId: id,
  source,
  routingKey,
  arguments: table,
});
