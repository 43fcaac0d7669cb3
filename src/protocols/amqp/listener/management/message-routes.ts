/** Publishes and gets single messages, for scripts and for people who debug. */

import { isUtf8 } from "node:buffer";
import { audited } from "../../../../server/routing/audited.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { objectOf, shortText, wholeNumber } from "../../model/json-fields.ts";
import { messageBytes } from "../../model/message-bytes.ts";
import { jsonOfProperties, propertiesOfJson } from "../../model/properties-json.ts";
import type { Delivery } from "../../service/amqp-queue.ts";
import { getMessages } from "../../service/messages/get-messages.ts";
import { publishMessage } from "../../service/publish.ts";
import { badRequest, ok } from "./http-problem.ts";
import { oneOf, type Routes } from "./route.ts";
import { exchangeAt } from "./topology-routes.ts";

const DISPOSITIONS = {
  ack_requeue_true: "requeue",
  ack_requeue_false: "ack",
  reject_requeue_true: "requeue",
  reject_requeue_false: "reject",
} as const;
const ACK_MODES = Object.keys(DISPOSITIONS) as (keyof typeof DISPOSITIONS)[];

export const messageRoutes: Routes = {
  async "POST exchanges/:vhost/:name/publish"({ routing, at, body, user, call }) {
    const { payload } = body;
    if (typeof payload !== "string") throw badRequest("payload must be a text");
    const isBase64 = oneOf("payload_encoding", body["payload_encoding"], ["string", "base64"]) === "base64";
    if (isBase64 && /[^\w\s+/=-]/.test(payload))
      routing.amqp.ignored.warn("characters of a payload that are not base64", "set payload_encoding to string", {
        vhost: at.vhost,
      });
    const message = {
      exchange: exchangeAt(at).name,
      routingKey: shortText("routing_key", body["routing_key"]),
      properties: propertiesOfJson(objectOf("properties", body["properties"])),
      body: Buffer.from(payload, isBase64 ? "base64" : "utf8"),
    };
    const target = { vhost: at.vhost, exchange: message.exchange, routingKey: message.routingKey };
    const routed = await audited(call, target, () => publishMessage(routing, message, { vhost: at.vhost, user, call }));
    return ok({ routed });
  },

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
    if (count === 0) return ok([]);
    const messages = await audited(call, { ...at, mode: disposition }, () =>
      getMessages(queue, call, {
        count,
        disposition,
        bytesMax: amqpLimits.managementBodyBytes,
        show: (delivery, remaining) => ({
          shown: { message_count: remaining, ...deliveryJson(delivery, truncate, isBase64) },
          bytes: messageBytes(delivery.message),
        }),
      }),
    );
    return ok(messages);
  },
};

function deliveryJson(
  { message: { exchange, routingKey, properties, body }, redelivered }: Delivery,
  truncate: number,
  isBase64: boolean,
) {
  const payload = body.subarray(0, truncate);
  const isText = !isBase64 && isUtf8(payload);
  return {
    payload_bytes: body.length,
    redelivered,
    exchange,
    routing_key: routingKey,
    properties: jsonOfProperties(properties),
    payload: payload.toString(isText ? "utf8" : "base64"),
    payload_encoding: isText ? "string" : "base64",
  };
}
