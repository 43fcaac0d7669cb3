/** Decides which routes of a restore get their authors again. The others become routes of the user who restores. */

import { allows, principalsOf } from "../../base/access/access.ts";
import type { Authorship, WithAuthorship } from "../../base/access/authors.ts";
import type { Quire } from "../../client/index.ts";
import {
  deadLetterRoutes,
  liftedSuspensions,
  type NamedRoute,
  namedRoutes,
  scheduleRoutes,
} from "../state-kinds/authored-routes.ts";
import type { TopicBackup } from "./manifest.ts";

export interface AuthorsPlan {
  /** The objects of the backup, by identity. */
  readonly kept: ReadonlySet<Authorship>;
  readonly leftOut: readonly string[];
  readonly warnings: readonly string[];
}

export const savedRoutes = (topics: readonly Pick<TopicBackup, "name" | "queues" | "schedules">[]): NamedRoute[] =>
  topics.flatMap(({ name: topic, queues, schedules }) => [
    ...deadLetterRoutes(queues.map((queue) => ({ ...queue, topic }))),
    ...scheduleRoutes(schedules.map((schedule) => ({ ...schedule, topic }))),
  ]);

/** Returns the field for the request that restores a route. */
export const keptAuthors = (
  plan: AuthorsPlan | undefined,
  { authorship }: { readonly authorship?: Authorship | undefined },
): WithAuthorship => (authorship !== undefined && plan?.kept.has(authorship) === true ? { authorship } : {});

/** @param hasAccess whether the restore brings the users and rules */
export async function planAuthors(
  quire: Quire,
  routes: readonly NamedRoute[],
  hasAccess: boolean,
): Promise<AuthorsPlan | undefined> {
  if (routes.length === 0) return undefined;
  const obstacle = await obstacleIn(quire);
  if (obstacle !== undefined)
    return { kept: new Set(), leftOut: [...leftOut(routes, obstacle), ...liftedSuspensions(routes)], warnings: [] };
  const isKnown = hasAccess ? () => true : await knownTo(quire);
  // A working route would stop with authors that the cluster lacks. A suspended one must not resume without them.
  const kept = new Set(
    routes.flatMap(({ authorship }) => (authorship.isSuspended || authorship.authors.some(isKnown) ? authorship : [])),
  );
  const suspended = routes.filter(({ authorship }) => authorship.isSuspended);
  const dependent = hasAccess ? [] : routes.filter(({ authorship }) => kept.has(authorship));
  const dropped = routes.filter(({ authorship }) => !kept.has(authorship));
  return {
    kept,
    leftOut: leftOut(dropped, "the cluster lacks these users"),
    warnings: [
      ...namedRoutes(suspended, "at the time of the backup, rules had suspended").map(
        (text) => `${text}; such routes keep their authors`,
      ),
      ...namedRoutes(dependent, "the rules of this cluster decide whether the authors may use"),
    ],
  };
}

const leftOut = (routes: readonly NamedRoute[], reason: string): string[] =>
  namedRoutes(routes, "the authors of").map(
    (text) => `${text}, because ${reason}; no rule for them will stop such a route`,
  );

async function obstacleIn(quire: Quire): Promise<string | undefined> {
  const { unrestricted, rules, user } = await quire.security.caller();
  return unrestricted || allows(rules, { operation: "alter", resource: "cluster", name: "" })
    ? undefined
    : `user ${user} may not alter the cluster`;
}

/** The users of JWTs and devices are not stored, so only rules name them. */
async function knownTo({ security }: Quire): Promise<(author: Authorship["authors"][number]) => boolean> {
  const [users, rules] = await Promise.all([security.users(), security.rules()]);
  const known = new Set([...users.map(({ name }) => `user:${name}`), ...rules.map(({ principal }) => principal)]);
  return ({ user, roles, hasOwnRoles, isDeleted = false, formerRules = [] }) =>
    (isDeleted && formerRules.length > 0) ||
    (hasOwnRoles ? principalsOf(user, roles) : [`user:${user}`]).some((principal) => known.has(principal));
}
