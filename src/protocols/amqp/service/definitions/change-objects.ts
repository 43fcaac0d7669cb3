/**
 * An operator's changes of single objects. Unlike an AMQP client, an operator learns that the object to delete is
 * missing, because the name may be misspelt.
 */

import type { Authors } from "../../../../base/access/authors.ts";
import { unreachable } from "../../../../base/assert.ts";
import { QuireError } from "../../../../base/errors.ts";
import { filterInTurns } from "../../../../base/scheduler/long-lists.ts";
import { runSliced } from "../../../../base/scheduler/sliced.ts";
import { shown } from "../../../../base/shown.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import {
  amqpQueueNotFound,
  describeObject,
  exchangeNotFound,
  preconditionFailed,
  vhostNotFound,
} from "../../model/amqp-refusals.ts";
import { type AmqpObject, bindingName } from "../../model/descriptions.ts";
import { exchangeTypeOf } from "../../model/exchange-rules.ts";
import { isTemporary } from "../../model/queue-rules.ts";
import type { AmqpQueueSpec, BindingSpec, ExchangeSpec } from "../../model/topology.ts";
import type { ExistingTopic } from "../../state/amqp-info.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { checkShortText } from "../topology/requests.ts";
import type { QueueDeletion, TopologyCall } from "../topology-port.ts";
import { deleteVhostWithPermissions } from "./change-permissions.ts";

/** Checks what AMQP's frames guarantee for the requests of clients. @throws QuireError PRECONDITION_FAILED */
export function checkNames({ kind, spec }: AmqpObject): void {
  if (kind !== "vhost") checkShortText("the name of the vhost", spec.vhost, 1);
  if (kind !== "binding") {
    checkShortText(`the name of the ${kind}`, spec.name, 1);
    return;
  }
  for (const field of ["source", "destination", "routingKey"] as const)
    checkShortText(`the ${field === "routingKey" ? "routing key" : field}`, spec[field]);
  if (spec.destinationType === "queue" || spec.destinationType === "exchange") return;
  throw preconditionFailed(`the type of the destination is ${shown(spec.destinationType)}; use queue or exchange`);
}

/**
 * Declares one object of the definitions. The object may have further fields, which must not reach the metadata. @param
 * attach only for a queue
 */
export async function declareObject(
  routing: AmqpRouting,
  object: AmqpObject,
  call: SessionCall,
  attach?: ExistingTopic,
  authors?: Authors,
): Promise<void> {
  const { topology } = routing.amqp;
  const by = { call, connection: undefined, authors };
  checkNames(object);
  switch (object.kind) {
    case "vhost":
      return await topology.createVhost(object.spec.name, by, object.spec);
    case "policy":
      return await topology.setPolicy(object.spec, by);
    case "exchange":
      return await topology.declareExchange(exchangeSpecOf(object.spec), by);
    case "queue":
      return await declareQueue(routing, object.spec, by, attach);
    case "binding":
      return await topology.bind(object.spec, by);
    default:
      return unreachable(object);
  }
}

const exchangeSpecOf = ({
  vhost,
  name,
  type,
  durable,
  autoDelete,
  internal,
  arguments: table,
}: ExchangeSpec): ExchangeSpec => ({
  vhost,
  name,
  type: exchangeTypeOf(type),
  durable,
  autoDelete,
  internal,
  arguments: table,
});

async function declareQueue(
  { amqp: { topology } }: AmqpRouting,
  given: AmqpQueueSpec,
  by: TopologyCall,
  attach: ExistingTopic | undefined,
): Promise<void> {
  const { vhost, name, durable, exclusive, autoDelete } = given;
  const spec = { vhost, name, durable, exclusive, autoDelete, arguments: given.arguments };
  if (isTemporary(spec))
    throw preconditionFailed("only an AMQP client can declare a temporary queue, such as an exclusive one", spec);
  const { queue } = await (attach === undefined
    ? topology.declareQueue(spec, by)
    : topology.attachQueue(spec, attach, by));
  if (attach === undefined || queue.topic === attach.topic) return;
  throw preconditionFailed(
    `${describeObject("queue", spec)} exists with topic ${queue.topic}, so it cannot get ${attach.topic}; ` +
      "delete the queue first",
    spec,
  );
}

/**
 * Returns the number of ready messages that a queue had. The permission is checked first, so the answer does not reveal
 * whether an object exists.
 */
export async function deleteObject(
  routing: AmqpRouting,
  object: AmqpObject,
  conditions: QueueDeletion,
  call: SessionCall,
): Promise<number> {
  const { topology } = routing.amqp;
  const by = { call, connection: undefined };
  checkNames(object);
  await topology.catchUp(call);
  const remove = async (exists: boolean, change: () => Promise<unknown>, missing: QuireError): Promise<number> => {
    const messages = await change();
    if (exists) return Number(messages ?? 0);
    throw object.kind === "vhost" || topology.hasVhost(object.spec.vhost) ? missing : vhostNotFound(object.spec.vhost);
  };
  const { kind, spec } = object;
  switch (kind) {
    case "vhost":
      return await remove(
        topology.hasVhost(spec.name),
        () => deleteVhostWithPermissions({ routing, call }, spec.name),
        vhostNotFound(spec.name),
      );
    case "policy": {
      const missing = new QuireError("POLICY_NOT_FOUND", `no ${describeObject("policy", spec)}`, {
        details: { vhost: spec.vhost, name: spec.name },
      });
      return await remove(
        topology.policies(spec.vhost).some(({ name }) => name === spec.name),
        () => topology.deletePolicy(spec, by),
        missing,
      );
    }
    case "exchange":
      return await remove(
        topology.exchange(spec) !== undefined,
        () => topology.deleteExchange(spec, conditions, by),
        exchangeNotFound(spec),
      );
    case "queue":
      return await remove(
        topology.queue(spec) !== undefined,
        () => topology.deleteQueue(spec, conditions, by),
        amqpQueueNotFound(spec),
      );
    case "binding": {
      const lane = routing.scheduler.of(call);
      const name = bindingName(spec);
      const all = await runSliced(lane, topology.bindings(spec.vhost));
      const found = await filterInTurns(
        lane,
        all,
        (each) => each.destination === spec.destination && bindingName(each) === name,
      );
      const unbind = async (): Promise<void> => {
        for (const { arguments: table } of found.length > 0 ? found : [spec])
          await topology.unbind({ ...spec, arguments: table }, by);
      };
      return await remove(found.length > 0, unbind, bindingNotFound(spec));
    }
    default:
      return unreachable(kind);
  }
}

const bindingNotFound = (spec: BindingSpec): QuireError =>
  new QuireError(
    "BINDING_NOT_FOUND",
    `no binding of ${bindingName(spec)} in vhost '${spec.vhost}'; "quire amqp binding list" shows the existing ones`,
    {
      details: { vhost: spec.vhost },
    },
  );
