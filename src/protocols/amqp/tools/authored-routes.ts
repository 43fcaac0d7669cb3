import type { WithAuthorship } from "../../../base/access/authors.ts";
import { authoredRoutes, type NamedRoute } from "../../../tools/state-kinds/authored-routes.ts";
import type { AmqpName, BindingSpec } from "../model/topology.ts";

interface RouteLists extends Record<"policy" | "exchange" | "queue", readonly (AmqpName & WithAuthorship)[]> {
  readonly binding: readonly (Pick<BindingSpec, "vhost" | "source" | "destination"> & WithAuthorship)[];
}

/** Names the AMQP objects that have authors. */
export const amqpRoutes = ({ policy, exchange, queue, binding }: RouteLists): NamedRoute[] => [
  ...authoredRoutes(policy, ({ name, vhost }) => `policy ${name} in ${vhost}`),
  ...authoredRoutes(exchange, ({ name, vhost }) => `alternate exchange of ${name} in ${vhost}`),
  ...authoredRoutes(queue, ({ name, vhost }) => `dead letters of queue ${name} in ${vhost}`),
  ...authoredRoutes(binding, ({ source, destination, vhost }) => `binding of ${destination} to ${source} in ${vhost}`),
];
