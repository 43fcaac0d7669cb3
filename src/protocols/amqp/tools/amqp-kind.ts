import { namedThings } from "../../../base/text/named-things.ts";
import type { Quire } from "../../../client/index.ts";
import type { StateKind } from "../../../tools/state-kinds/state-kind.ts";
import { bindingName } from "../model/descriptions.ts";
import { amqpRoutes } from "./authored-routes.ts";
import { amqpPart } from "./backup/amqp-part.ts";
import { amqpQueues, bindings, exchanges, policies, virtualHosts } from "./cluster-file/amqp-section.ts";

const ORDINARY_COPY =
  "belongs to an AMQP queue, and is copied as an ordinary topic, without the queue's arguments and bindings; " +
  "see docs/operate/mirror.md";

export const amqpKind: StateKind = {
  name: "AMQP objects",
  title: "[AMQP](#amqp) virtual hosts, policies, exchanges, queues and bindings",
  storedIn: { fields: ["amqp"] },
  backup: { copied: "without temporary queues", part: amqpPart },
  mirror: {
    omitted: "the topics of queues become ordinary ones",
    async find({ source, target }) {
      const [own, present] = await Promise.all([objectsOf(source), objectsOf(target)]);
      return namedThings([...own.difference(present)], "AMQP object");
    },
    topicNotices: async () => (topic) => (topic.amqpQueue === undefined ? undefined : ORDINARY_COPY),
  },
  definition: {
    copied: "without temporary, auto-delete and server-named queues",
    file: { position: 40, sections: [virtualHosts, policies, exchanges, amqpQueues, bindings] },
    routes: async (quire) => amqpRoutes(await quire.amqp().storedObjects({ withAuthors: true })),
  },
};

async function objectsOf(quire: Quire): Promise<Set<string>> {
  const lists = await quire.amqp().storedObjects({});
  return new Set([
    ...lists.vhost.flatMap(({ name }) => (name === "/" ? [] : `virtual host ${name}`)),
    ...(["exchange", "policy", "queue"] as const).flatMap((kind) =>
      lists[kind].map(({ name, vhost }) => `${kind} ${name} in ${vhost}`),
    ),
    ...lists.binding.map((binding) => `binding from ${bindingName(binding)} in ${binding.vhost}`),
  ]);
}
