import { QuireError } from "../../../client/index.js";
import { PAGE_FIELDS, pageOf } from "../../../console/api/read-routes.js";
import { type Route, readRoute } from "../../../console/api/routes.js";
import { AMQP_KINDS } from "../model/descriptions.js";
import type { AmqpAnswer } from "../web/amqp-answers.js";
import { changeRoutes } from "./change-routes.js";
import { messageRoutes } from "./message-routes.js";

/** The requests about AMQP objects and messages. Names are parameters, because they can contain slashes. */
export const amqpRoutes: readonly Route[] = [
  readRoute("/amqp", [], async (quire): Promise<AmqpAnswer> => {
    try {
      return { vhosts: await quire.amqp().list("vhost") };
    } catch (thrown) {
      if (thrown instanceof QuireError && thrown.reason === "UNSUPPORTED") return { vhosts: [] };
      throw thrown;
    }
  }),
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
