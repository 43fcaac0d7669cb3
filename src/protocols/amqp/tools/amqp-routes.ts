import { QuireError } from "../../../client/index.js";
import { Fields } from "../../../console/api/fields.js";
import { PAGE_FIELDS, pageOf } from "../../../console/api/read-routes.js";
import type { Route } from "../../../console/api/routes.js";
import { AMQP_KINDS } from "../model/descriptions.js";
import type { AmqpAnswer } from "../web/amqp-answers.js";

/** The requests that list the AMQP objects. Names are parameters, because they can contain slashes. */
export const amqpRoutes: readonly Route[] = [
  {
    kind: "read",
    path: "/amqp",
    async run(quire, { query }): Promise<AmqpAnswer> {
      Fields.ofQuery(query, []);
      try {
        return { vhosts: await quire.amqp().list("vhost") };
      } catch (thrown) {
        if (thrown instanceof QuireError && thrown.reason === "UNSUPPORTED") return { vhosts: [] };
        throw thrown;
      }
    },
  },
  {
    kind: "read",
    path: "/amqp/objects",
    async run(quire, { query }) {
      const fields = Fields.ofQuery(query, ["kind", "vhost", "source", ...PAGE_FIELDS]);
      const selection = { vhost: fields.text("vhost"), source: fields.text("source"), order: fields.oneOf("order", ["name", "ready"]) };
      return await quire.amqp().page(fields.required("kind", fields.oneOf("kind", AMQP_KINDS)), { ...pageOf(fields), ...selection });
    },
  },
];
