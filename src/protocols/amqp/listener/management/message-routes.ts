/** Publishes and gets single messages, for scripts and for people who debug. */

import { isUtf8 } from "node:buffer";
import type { QuireError } from "../../../../base/errors.js";
import { amqpLimits } from "../../model/amqp-limits.js";
import type { MessageProperties } from "../../model/message.js";
import { messageBytes } from "../../model/message-bytes.js";
import { jsonOfTable, tableOfJson } from "../../model/table-json.js";
import type { Delivery } from "../../service/amqp-queue.js";
import { publishMessage } from "../../service/publish.js";
import { headerFrameBytes } from "../codec/content-header.js";
import { badRequest, ok } from "./http-problem.js";
import { oneOf, type Routes, shortText, wholeNumber } from "./route.js";
import { exchangeAt } from "./topology-routes.js";

const DISPOSITIONS = {
  ack_requeue_true: "requeue",
  ack_requeue_false: "ack",
  reject_requeue_true: "requeue",
  reject_requeue_false: "reject",
} as const;
const ACK_MODES = Object.keys(DISPOSITIONS) as (keyof typeof DISPOSITIONS)[];

const TEXT_PROPERTIES = [
  "contentType",
  "contentEncoding",
  "correlationId",
  "replyTo",
  "expiration",
  "messageId",
  "type",
  "userId",
  "appId",
  "clusterId",
] as const;

const snakeCase = (name: string): string => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

export const messageRoutes: Routes = {
  async "POST exchanges/:vhost/:name/publish"({ routing, at, body, user, call }) {
    const { payload } = body;
    if (typeof payload !== "string") throw badRequest("payload must be a text");
    const message = {
      exchange: exchangeAt(at).name,
      routingKey: shortText("routing_key", body["routing_key"]),
      properties: propertiesOf(objectOf("properties", body["properties"])),
      body: Buffer.from(
        payload,
        oneOf("payload_encoding", body["payload_encoding"], ["string", "base64"]) === "string" ? "utf8" : "base64",
      ),
    };
    return ok({ routed: await publishMessage(routing, message, { vhost: at.vhost, user, call }) });
  },

  /** Holds all messages until the last one is taken, because a requeued message would come again at once. */
  async "POST queues/:vhost/:name/get"(request) {
    const { routing, at, body, call } = request;
    const count = Math.min(
      wholeNumber("count", body["count"], 0, Number.MAX_SAFE_INTEGER),
      amqpLimits.managementGetMessages,
    );
    const disposition = DISPOSITIONS[oneOf("ackmode", body["ackmode"], ACK_MODES)];
    const isBase64 = oneOf("encoding", body["encoding"] ?? "auto", ["auto", "base64"]) === "base64";
    const truncate = wholeNumber("truncate", body["truncate"] ?? amqpLimits.bodyBytes, 0, Number.MAX_SAFE_INTEGER);
    const queue = await routing.amqp.topology.useQueue(at, "read", request);
    let lost: QuireError | undefined;
    const getter = queue.getter({ lost: (error) => (lost = error) }, call);
    const deliveries: Delivery[] = [];
    const messages: object[] = [];
    try {
      // Half of the time is left for the results.
      for (
        let bytes = 0;
        messages.length < count &&
        bytes < amqpLimits.managementBodyBytes &&
        call.remainingMs() > amqpLimits.requestMs / 2;
      ) {
        const got = await getter.get();
        if (got === undefined) break;
        const { message } = got.delivery;
        bytes += messageBytes(message);
        deliveries.push(got.delivery);
        messages.push({ message_count: got.remaining, ...deliveryJson(got.delivery, truncate, isBase64) });
      }
      call.signal.throwIfAborted();
      if (deliveries.length > 0) await getter.settle(deliveries, disposition);
    } finally {
      await getter.close();
    }
    if (lost !== undefined) throw lost;
    return ok(messages);
  },
};

function deliveryJson(
  { message: { exchange, routingKey, properties, body }, redelivered }: Delivery,
  truncate: number,
  isBase64: boolean,
) {
  const { headers, timestamp, ...plain } = properties;
  const payload = body.subarray(0, truncate);
  const isText = !isBase64 && isUtf8(payload);
  return {
    ...{ payload_bytes: body.length, redelivered, exchange, routing_key: routingKey },
    properties: {
      ...Object.fromEntries(Object.entries(plain).map(([name, value]) => [snakeCase(name), value])),
      ...(headers !== undefined && { headers: jsonOfTable(headers) }),
      ...(timestamp !== undefined && { timestamp: Number(timestamp) }),
    },
    ...{ payload: payload.toString(isText ? "utf8" : "base64"), payload_encoding: isText ? "string" : "base64" },
  };
}

/** Erlang writes an empty object as an empty list. */
function objectOf(field: string, value: unknown): Readonly<Record<string, unknown>> {
  if (value === undefined || value === null) return {};
  if (typeof value !== "object" || (Array.isArray(value) && value.length > 0))
    throw badRequest(`${field} must be an object`);
  return value as Record<string, unknown>;
}

/** Ignores unknown names, like RabbitMQ. */
function propertiesOf(json: Readonly<Record<string, unknown>>): MessageProperties {
  const properties: MessageProperties = {};
  const given = <Name extends keyof MessageProperties>(
    name: Name,
    read: (field: string, value: unknown) => Required<MessageProperties>[Name],
  ): void => {
    const value = json[snakeCase(name)];
    if (value !== undefined && value !== null) properties[name] = read(`properties.${snakeCase(name)}`, value);
  };
  for (const name of TEXT_PROPERTIES) given(name, shortText);
  for (const name of ["deliveryMode", "priority"] as const)
    given(name, (field, value) => wholeNumber(field, value, 0, 255));
  given("timestamp", (field, value) => BigInt(wholeNumber(field, value, 0, Number.MAX_SAFE_INTEGER)));
  given("headers", (field, value) => tableOfJson(objectOf(field, value)));
  const headerBytes = headerFrameBytes(properties);
  // No consumer could receive such a message.
  if (headerBytes > amqpLimits.frameBytes)
    throw badRequest(`the properties need a frame of ${headerBytes} bytes; the limit is ${amqpLimits.frameBytes}`);
  return properties;
}
