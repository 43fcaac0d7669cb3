/** Names the routes that have authors, for the commands that copy them. */
import { allows } from "../../base/access/access.js";
import type { Authorship, WithAuthorship } from "../../base/access/authors.js";
import { AUTHORS_LEVEL } from "../../base/feature-level.js";
import { namedThings } from "../../base/text/named-things.js";
import type { AmqpName, BindingSpec } from "../../protocols/amqp/model/topology.js";
import type { Quire } from "../index.js";

type List<Fields> = readonly (Fields & WithAuthorship)[];

/** @internal */
export interface RouteLists {
  readonly policy?: List<AmqpName>;
  readonly exchange?: List<AmqpName>;
  readonly queue?: List<AmqpName>;
  readonly binding?: List<Pick<BindingSpec, "vhost" | "source" | "destination">>;
  readonly group?: List<{ readonly topic: string; readonly group: string }>;
  readonly schedule?: List<{ readonly topic: string; readonly name: string }>;
}

/** @internal */
export interface NamedRoute {
  readonly title: string;
  readonly authorship: Authorship;
}

/** @internal */
export function authoredRoutes({ policy = [], exchange = [], queue = [], binding = [], group = [], schedule = [] }: RouteLists): NamedRoute[] {
  const named = <Item extends WithAuthorship>(items: readonly Item[], titleOf: (item: Item) => string): NamedRoute[] =>
    items.flatMap((item) => (item.authorship === undefined ? [] : { title: titleOf(item), authorship: item.authorship }));
  return [
    ...named(policy, ({ name, vhost }) => `policy ${name} in ${vhost}`),
    ...named(exchange, ({ name, vhost }) => `alternate exchange of ${name} in ${vhost}`),
    ...named(queue, ({ name, vhost }) => `dead letters of queue ${name} in ${vhost}`),
    ...named(binding, ({ source, destination, vhost }) => `binding of ${destination} to ${source} in ${vhost}`),
    ...named(group, (each) => `dead letters of ${each.group} of ${each.topic}`),
    ...named(schedule, ({ name, topic }) => `schedule ${name} of ${topic}`),
  ];
}

/** @internal */
export function namedRoutes(routes: readonly NamedRoute[], before = "", thing = "route"): string[] {
  const titles = routes.map(({ title }) => title);
  return namedThings(titles, thing, before);
}

/** For a copy without authors. @internal */
export function liftedSuspensions(routes: readonly NamedRoute[]): string[] {
  const suspended = routes.filter(({ authorship }) => authorship.isSuspended);
  return namedRoutes(suspended, "the authors of", "suspended route").map((text) => `${text}, so that the copies will move records again`);
}

/** Lists have no authors for a user who may not describe the cluster. @internal */
export async function hiddenAuthors(quire: Quire): Promise<string[]> {
  if ((await quire.backupCalls()).featureLevel < AUTHORS_LEVEL) return [];
  const { unrestricted, rules, user } = await quire.security.caller();
  if (unrestricted || allows(rules, { operation: "describe", resource: "cluster", name: "" })) return [];
  return [`any authors of routes, because user ${user} may not describe the cluster`];
}

/** For a command that copies the listed routes without their authors. @internal */
export async function suspendedIn(quire: Quire, list: () => Promise<RouteLists>): Promise<string[]> {
  if ((await quire.backupCalls()).featureLevel < AUTHORS_LEVEL) return [];
  return [...(await hiddenAuthors(quire)), ...liftedSuspensions(authoredRoutes(await list()))];
}
