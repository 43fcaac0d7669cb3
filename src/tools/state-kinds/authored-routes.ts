/** Names the routes that have authors, for the commands that copy them. */

import { allows } from "../../base/access/access.ts";
import type { Authorship, WithAuthorship } from "../../base/access/authors.ts";
import { namedThings } from "../../base/text/named-things.ts";
import type { Quire } from "../../client/index.ts";

export interface NamedRoute {
  readonly title: string;
  readonly authorship: Authorship;
}

/** Returns the items that have authors. */
export const authoredRoutes = <Item extends WithAuthorship>(
  items: readonly Item[],
  titleOf: (item: Item) => string,
): NamedRoute[] =>
  items.flatMap((item) => (item.authorship === undefined ? [] : { title: titleOf(item), authorship: item.authorship }));

export const deadLetterRoutes = (
  queues: readonly (Record<"topic" | "group", string> & WithAuthorship)[],
): NamedRoute[] => authoredRoutes(queues, ({ group, topic }) => `dead letters of ${group} of ${topic}`);

export const scheduleRoutes = (
  schedules: readonly (Record<"topic" | "name", string> & WithAuthorship)[],
): NamedRoute[] => authoredRoutes(schedules, ({ name, topic }) => `schedule ${name} of ${topic}`);

export function namedRoutes(routes: readonly NamedRoute[], before = "", thing = "route"): string[] {
  const titles = routes.map(({ title }) => title);
  return namedThings(titles, thing, before);
}

/** For a copy without authors. */
export function liftedSuspensions(routes: readonly NamedRoute[]): string[] {
  const suspended = routes.filter(({ authorship }) => authorship.isSuspended);
  return namedRoutes(suspended, "the authors of", "suspended route").map(
    (text) => `${text}, so that the copies will move records again`,
  );
}

/** Lists have no authors for a user who may not describe the cluster. */
export async function hiddenAuthors(quire: Quire): Promise<string[]> {
  const { unrestricted, rules, user } = await quire.security.caller();
  if (unrestricted || allows(rules, { operation: "describe", resource: "cluster", name: "" })) return [];
  return [`any authors of routes, because user ${user} may not describe the cluster`];
}

/** For a command that copies the listed routes without their authors. */
export async function suspendedIn(quire: Quire, list: () => Promise<readonly NamedRoute[]>): Promise<string[]> {
  return [...(await hiddenAuthors(quire)), ...liftedSuspensions(await list())];
}
