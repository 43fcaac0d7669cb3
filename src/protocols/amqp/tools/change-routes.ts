/** The console's requests that declare and delete AMQP objects. The brokers check the values. */
import type { AmqpDeclarations, AmqpName } from "../../../client/index.ts";
import { type Fields, given } from "../../../console/api/fields.ts";
import type { CountAnswer } from "../../../console/api/messages.ts";
import { changeRoute, type Route } from "../../../console/api/routes.ts";
import { EXCHANGE_TYPES, POLICY_TARGETS, QUEUE_TYPES } from "../model/topology.ts";

export const NAME_FIELDS = ["vhost", "name"];
const VHOST_FIELDS = ["name", "defaultQueueType", "description", "tags", "maxConnections", "maxQueues"];
const BINDING_FIELDS = ["vhost", "source", "destination", "destinationType", "routingKey", "arguments"];

export const nameIn = (fields: Fields): AmqpName => ({
  vhost: fields.requiredText("vhost"),
  name: fields.requiredText("name"),
});

const bindingIn = (fields: Fields): AmqpDeclarations["binding"] => ({
  vhost: fields.requiredText("vhost"),
  source: fields.requiredText("source"),
  destination: fields.requiredText("destination"),
  destinationType: fields.oneOf("destinationType", ["queue", "exchange"] as const),
  routingKey: fields.text("routingKey"),
  arguments: fields.pairs("arguments"),
});

export const changeRoutes: readonly Route[] = [
  changeRoute("/amqp/vhost/declare", VHOST_FIELDS, (quire, fields) =>
    quire.amqp().declare("vhost", {
      name: fields.requiredText("name"),
      defaultQueueType: fields.oneOf("defaultQueueType", QUEUE_TYPES),
      description: fields.text("description"),
      tags: fields.text("tags"),
      maxConnections: fields.wholeNumber("maxConnections", { min: -1 }),
      maxQueues: fields.wholeNumber("maxQueues", { min: -1 }),
    }),
  ),
  changeRoute("/amqp/vhost/delete", ["name"], async (quire, fields) => {
    await quire.amqp().delete("vhost", { name: fields.requiredText("name") });
  }),
  changeRoute(
    "/amqp/policy/declare",
    [...NAME_FIELDS, "pattern", "applyTo", "priority", "definition"],
    (quire, fields) =>
      quire.amqp().declare("policy", {
        ...nameIn(fields),
        pattern: fields.requiredText("pattern"),
        applyTo: fields.oneOf("applyTo", POLICY_TARGETS),
        priority: fields.wholeNumber("priority", { min: Number.MIN_SAFE_INTEGER }),
        definition: fields.required("definition", fields.pairs("definition")),
      }),
  ),
  changeRoute("/amqp/policy/delete", NAME_FIELDS, async (quire, fields) => {
    await quire.amqp().delete("policy", nameIn(fields));
  }),
  changeRoute(
    "/amqp/exchange/declare",
    [...NAME_FIELDS, "type", "durable", "autoDelete", "internal", "arguments"],
    (quire, fields) =>
      quire.amqp().declare("exchange", {
        ...nameIn(fields),
        type: fields.oneOf("type", EXCHANGE_TYPES),
        durable: fields.flag("durable"),
        autoDelete: fields.flag("autoDelete"),
        internal: fields.flag("internal"),
        arguments: fields.pairs("arguments"),
      }),
  ),
  changeRoute("/amqp/exchange/delete", NAME_FIELDS, async (quire, fields) => {
    await quire.amqp().delete("exchange", nameIn(fields));
  }),
  changeRoute("/amqp/queue/declare", [...NAME_FIELDS, "durable", "autoDelete", "arguments"], (quire, fields) =>
    quire.amqp().declare("queue", {
      ...nameIn(fields),
      durable: fields.flag("durable"),
      autoDelete: fields.flag("autoDelete"),
      arguments: fields.pairs("arguments"),
    }),
  ),
  changeRoute(
    "/amqp/queue/delete",
    [...NAME_FIELDS, "ifEmpty", "ifUnused"],
    async (quire, fields): Promise<CountAnswer> => {
      const conditions = given({ ifEmpty: fields.flag("ifEmpty"), ifUnused: fields.flag("ifUnused") });
      return { count: await quire.amqp().delete("queue", nameIn(fields), conditions) };
    },
  ),
  changeRoute("/amqp/binding/declare", BINDING_FIELDS, (quire, fields) =>
    quire.amqp().declare("binding", bindingIn(fields)),
  ),
  changeRoute("/amqp/binding/delete", BINDING_FIELDS, async (quire, fields) => {
    await quire.amqp().delete("binding", bindingIn(fields));
  }),
];
