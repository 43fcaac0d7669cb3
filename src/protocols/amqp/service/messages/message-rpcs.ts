/** The RPCs of AmqpService that publish, get and move messages. */

import { integer, oneOf, refuseField, required } from "../../../../api/validate.ts";
import { QuireError, toQuireError } from "../../../../base/errors.ts";
import { shown } from "../../../../base/shown.ts";
import { checkReady } from "../../../../server/routing/topics.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import type * as messages from "../../../../wire/generated/messages.ts";
import type { Init } from "../../../../wire/messages/messages.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { onVhost } from "../../model/amqp-permissions.ts";
import { preconditionFailed } from "../../model/amqp-refusals.ts";
import { GET_MODES } from "../../model/get-modes.ts";
import { shortText } from "../../model/json-fields.ts";
import type { MessageProperties } from "../../model/message.ts";
import { messageBytes } from "../../model/message-bytes.ts";
import { parseObject } from "../../model/object-messages.ts";
import { jsonOfProperties, PROPERTY_NAMES, propertiesOfJson } from "../../model/properties-json.ts";
import type { AmqpName } from "../../model/topology.ts";
import type { Delivery } from "../amqp-queue.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { publishMessage } from "../publish.ts";
import { getMessages } from "./get-messages.ts";
import { moveMessages, prepareMove } from "./move-messages.ts";

/** The name of a caller without a login, as over AMQP. */
const ANONYMOUS = "guest";
/** The exchange, the routing key and the numbers of a message in a response. */
const ENVELOPE_BYTES = 600;

export async function publishAmqpMessage(
  routing: AmqpRouting,
  request: messages.PublishAmqpMessageRequest,
  call: SessionCall,
): Promise<messages.PublishAmqpMessageResponse> {
  const { exchange, routingKey, propertiesJson, body } = required(request.message, "message");
  const message = {
    exchange: shortText("message.exchange", exchange),
    routingKey: shortText("message.routing_key", routingKey),
    properties: parseProperties(propertiesJson),
    // A queue in memory would otherwise keep the whole request.
    body: Buffer.from(body),
  };
  const publisher = { vhost: shortText("vhost", request.vhost), user: call.caller.principal ?? ANONYMOUS, call };
  await enter(routing, publisher.vhost, call);
  return { routed: await publishMessage(routing, message, publisher).catch(forbidRetry) };
}

export async function getAmqpMessages(
  routing: AmqpRouting,
  request: messages.GetAmqpMessagesRequest,
  call: SessionCall,
): Promise<Init<messages.GetAmqpMessagesResponse>> {
  const count = countOf(request);
  const mode = oneOf(GET_MODES, request.mode || "peek", "mode");
  const at = nameOf(request);
  await enter(routing, at.vhost, call);
  const queue = await routing.amqp.topology.useQueue(at, "read", { call, connection: undefined });
  const disposition = mode === "peek" ? "release" : mode;
  const got = getMessages(queue, call, { count, disposition, bytesMax: amqpLimits.shownMessageBytes, show });
  return { messages: await (mode === "peek" ? got : got.catch(forbidRetry)) };
}

export async function moveAmqpMessages(
  routing: AmqpRouting,
  request: messages.MoveAmqpMessagesRequest,
  call: SessionCall,
): Promise<Init<messages.MoveAmqpMessagesResponse>> {
  const count = countOf(request);
  const at = nameOf(request);
  const destination = shortText("destination", request.destination);
  await enter(routing, at.vhost, call);
  const move = await prepareMove(routing, at, destination, call);
  return await moveMessages(move, count).catch(forbidRetry);
}

/** Needs the same permission as an AMQP connection to the virtual host. */
async function enter({ view }: AmqpRouting, vhost: string, call: SessionCall): Promise<void> {
  await call.require([onVhost("describe", vhost)]);
  checkReady(view);
}

const nameOf = ({ vhost, name }: AmqpName): AmqpName => ({
  vhost: shortText("vhost", vhost),
  name: shortText("name", name),
});

const countOf = ({ count }: { readonly count: number }): number =>
  integer(count, "count", 1, amqpLimits.managementGetMessages);

function parseProperties(text: string): MessageProperties {
  const field = "message.properties_json";
  const bytes = Buffer.byteLength(text);
  if (bytes > amqpLimits.propertiesJsonBytes)
    refuseField(field, `has ${bytes} bytes`, `the limit is ${amqpLimits.propertiesJsonBytes}`);
  const json = parseObject(text, field);
  const unknown = Object.keys(json).find((name) => !PROPERTY_NAMES.includes(name));
  if (unknown !== undefined)
    refuseField(field, `has the property ${shown(unknown)}`, `use a header, or one of ${PROPERTY_NAMES.join(", ")}`);
  return propertiesOfJson(json);
}

function show({ message, redelivered }: Delivery, remaining: number) {
  const { exchange, routingKey, properties, body } = message;
  const json = jsonOfProperties(properties);
  const whole = JSON.stringify(json);
  const fits = Buffer.byteLength(whole) <= amqpLimits.shownMessageBytes;
  const propertiesJson = fits ? whole : JSON.stringify({ ...json, headers: undefined });
  return {
    shown: {
      message: { exchange, routingKey, propertiesJson, body: body.subarray(0, amqpLimits.shownMessageBytes) },
      bodyBytes: body.length,
      redelivered,
      remaining,
    },
    bytes: ENVELOPE_BYTES + Math.max(messageBytes(message), body.length + Buffer.byteLength(propertiesJson)),
  };
}

/** Replaces an error after which clients would retry, because the request may have had a part of its effect. */
function forbidRetry(thrown: unknown): never {
  const { reason, retry, message } = toQuireError(thrown);
  if (retry === "never") throw thrown;
  if (reason === "QUEUE_FULL") throw preconditionFailed(`${message}; any other queues on the route have the message`);
  throw new QuireError("WRITE_OUTCOME_UNKNOWN", `${message}; check the queues before you repeat the request`, {
    cause: thrown,
  });
}
