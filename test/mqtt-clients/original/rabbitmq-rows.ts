import { isDeepStrictEqual } from "node:util";
import { queueLimits } from "../../../src/base/limits.ts";
import { covers } from "../../../src/protocols/mqtt/model/names.ts";
import type { Difference } from "../../support/finder/difference.ts";
import type { Mismatch } from "../../support/finder/mismatch.ts";
import type { AmqpPublish, CrossingStep, Device } from "./crossing-step.ts";

type Seen = Mismatch<CrossingStep>;

const USER_PROPERTY = "devices.messages.user.";
const HEADER = "queues.deliveries.headers.";

const publishOf = (step: CrossingStep): AmqpPublish | undefined =>
  step.kind === "absence" ? step.publish : step.kind === "AMQP publish" ? step : undefined;

const isNoName = (key: string): boolean => /[+#\p{Control}]/u.test(key);

/**
 * Accepts a device that gets an AMQP message on only one broker, if the case applies and Quire has delivered by the
 * rules of MQTT.
 */
const reaches =
  (applies: (publish: AmqpPublish, filters: readonly string[]) => boolean) =>
  ({ step, field, parents }: Seen): boolean => {
    const publish = publishOf(step);
    if (field !== "devices.messages" || publish === undefined) return false;
    const { filters, messages } = parents.quire as Device;
    const name = publish.key.replaceAll(".", "/");
    const isDue = !isNoName(name) && filters.some((filter) => covers(filter.replaceAll(".", "/"), name));
    return applies(publish, filters) && messages.length === Number(isDue);
  };

export const RABBITMQ_ROWS: readonly Difference<CrossingStep>[] = [
  {
    area: "`amq.topic`: MQTT",
    inQuire:
      "Among themselves, MQTT clients are served as by Mosquitto, with QoS 2, shared subscriptions, and dots as " +
      "ordinary characters. All use one virtual host, and there is no `mqtt.sparkplug`.",
    reason: "Subscriptions are no queues or bindings.",
  },
  {
    area: "`amq.topic`: UNSUBSCRIBE",
    inQuire: "A resumed session knows its filter with a dot or `*`. RabbitMQ removes it too, but answers 0x11.",
    reason: "The subscription exists.",
    covers: ({ step, field, original, quire }) =>
      field === "packets.granted" &&
      original === 0x11 &&
      quire === 0 &&
      step.kind === "unsubscribe" &&
      /[.*]/.test(step.filter),
  },
  {
    area: "`amq.topic`: UNSUBSCRIBE",
    inQuire: "Removing the filter `a.b` leaves `a/b` in effect.",
    reason: "RabbitMQ has one binding for both, and stops the other subscription too.",
    covers: (seen) => reaches(({ key }) => key.endsWith(".a.b"))(seen) && isDeepStrictEqual(seen.original, []),
    diverges: true,
  },
  {
    area: "`amq.topic`: QoS",
    inQuire: "A transient AMQP message arrives with QoS 1 instead of 0.",
    reason: "An offline session would miss a confirmed message.",
    covers: ({ step, field, original, quire }) =>
      field === "devices.messages.qos" &&
      original === 0 &&
      quire === 1 &&
      publishOf(step)?.properties.deliveryMode !== 2,
  },
  {
    area: "`amq.topic`: returns",
    inQuire:
      "A `mandatory` message is returned only if no queue gets it and its routing key is no MQTT topic. Alternate " +
      "exchanges ignore subscriptions, and PUBACK never has the code 0x10.",
    reason: "The message is stored in a topic, whoever subscribes.",
    covers: ({ step, field, original, quire }) => {
      if (field === "packets.reasonCode") return original === 0x10 && quire === 0;
      const { mandatory = false, key = "" } = publishOf(step) ?? {};
      const methods = [["basic.ack"], ["basic.return 312", "basic.ack"]];
      return (
        field === "methods" &&
        mandatory &&
        isDeepStrictEqual(isNoName(key) ? [original, quire] : [quire, original], methods)
      );
    },
  },
  {
    area: "`amq.topic`: keys",
    inQuire:
      "Filters match the MQTT topic that the key becomes: `/` separates levels, `*` is an ordinary character, and a " +
      "leading wildcard skips `$`. A key with `+`, `#` or a control character reaches only queues. An MQTT topic " +
      "above 255 bytes is refused if a queue would get it.",
    reason: "RabbitMQ sends MQTT topics that are invalid or do not match the filter, at which clients disconnect.",
    covers: (mismatch) =>
      reaches(({ key }, filters) => /^\$|\//.test(key) || isNoName(key) || filters.join().includes("*"))(mismatch) ||
      (mismatch.field === "devices.messages.name" && String(mismatch.quire).replaceAll("*", "+") === mismatch.original),
  },
  {
    area: "`amq.topic`: copies",
    inQuire:
      "Only a publisher's routing key reaches subscribers. `CC`, `BCC` and dead letters reach only queues, and " +
      "`x-delay` is refused. Records from Kafka and Quire clients do not cross.",
    reason: "A message is stored once for all subscribers, under one MQTT topic.",
    covers: reaches(({ properties }) => properties.headers?.some(([name]) => /^B?CC$/.test(name)) === true),
  },
  {
    area: "`amq.topic`: expiry",
    inQuire:
      "Subscribers get the rest of `expiration` as Message Expiry Interval, which RabbitMQ leaves out. In the other " +
      "direction, an interval adds no `timestamp`, and one above 10 years is left out.",
    reason: "Subscribers can pass the expiry on, and queues take no longer one.",
    covers: ({ field, original, quire, parents }) => {
      if (field === "devices.messages.properties.messageExpiryInterval")
        return original === undefined && quire === "the rest";
      const expirationMs = Number(Reflect.get(Object(parents.original), "expiration"));
      if (field === "queues.deliveries.properties.timestamp") return quire === undefined && expirationMs > 0;
      return (
        field === "queues.deliveries.properties.expiration" && quire === undefined && expirationMs > queueLimits.ttlMs
      );
    },
  },
  {
    area: "`amq.topic`: to MQTT",
    inQuire:
      "A fraction becomes `1.5` instead of `1.50000000000000000000e+00`. A header with a control character is left " +
      "out, and so is an `x-reply-to-topic` that is no MQTT topic. RabbitMQ closes the subscriber at a decimal " +
      "number, or if that header or `x-correlation-id` is no string.",
    reason: "Subscribers must be able to read the message.",
    covers: ({ field, original, quire }) => {
      if (field === "devices.messages.properties.responseTopic")
        return quire === undefined && (original === "" || isNoName(String(original)));
      const isFraction = /e[+-]\d\d$/.test(String(original)) && Number(original) === Number(quire);
      const isUnreadable = quire === undefined && /\p{Control}/u.test(String(original));
      return field.startsWith(USER_PROPERTY) && (isFraction || isUnreadable);
    },
  },
  {
    area: "`amq.topic`: to AMQP",
    inQuire:
      "User properties do not reach queues if their name is empty, `CC` or `BCC`, or begins with `mqtt-`, `amqp-` or " +
      "`quire-`. Headers keep their order, and a Content Type need not be ASCII.",
    reason: "A device must not set the headers that brokers act on.",
    covers: ({ field, original, quire }) =>
      field === "queues.deliveries.properties.contentType"
        ? original === undefined && /\P{ASCII}/u.test(String(quire))
        : field.startsWith(HEADER) &&
          quire === undefined &&
          /^($|B?CC$|(mqtt|amqp|quire)-)/.test(field.slice(HEADER.length)),
  },
];
