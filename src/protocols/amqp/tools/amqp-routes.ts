import { PAGE_FIELDS, pageOf } from "../../../console/api/read-routes.ts";
import { type Route, readRoute } from "../../../console/api/routes.ts";
import { AMQP_KINDS } from "../model/descriptions.ts";
import type { AmqpAnswer } from "../web/amqp-answers.ts";
import { changeRoutes } from "./change-routes.ts";
import { messageRoutes } from "./message-routes.ts";

/** The requests about AMQP objects and messages. Names are parameters, because they can contain slashes. */
export const amqpRoutes: readonly Route[] = [
  readRoute("/amqp", [], async (quire): Promise<AmqpAnswer> => ({ vhosts: await quire.amqp().list("vhost") })),
  readRoute("/amqp/objects", ["kind", "vhost", "source", ...PAGE_FIELDS], async (quire, fields) => {
    const selection = {
      vhost: fields.text("vhost"),
      source: fields.text("source"),
      order: fields.oneOf("order", ["name", "ready"]),
    };
    return await quire
      .amqp()
      .page(fields.required("kind", fields.oneOf("kind", AMQP_KINDS)), { ...pageOf(fields), ...selection });
  }),
  readRoute("/amqp/object", ["kind", "vhost", "name"], (quire, fields) =>
    quire.amqp().describe(fields.required("kind", fields.oneOf("kind", ["queue", "exchange"] as const)), {
      vhost: fields.requiredText("vhost"),
      name: fields.text("name") ?? "",
    }),
  ),
  ...changeRoutes,
  ...messageRoutes,
];
