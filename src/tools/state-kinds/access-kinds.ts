/** The kinds of state that decide who may do what. */

import { isDeepStrictEqual } from "node:util";
import type { Quota } from "../../base/access/access.ts";
import { QuireError } from "../../base/errors.ts";
import { namedThings } from "../../base/text/named-things.ts";
import type { UserDescription } from "../../client/index.ts";
import { quotas, rules, users } from "../cluster-file/sections/access.ts";
import { deadLetterRoutes, hiddenAuthors, suspendedIn } from "./authored-routes.ts";
import { accessOf } from "./searches.ts";
import type { MirrorView, RestoreView, StateKind } from "./state-kind.ts";

async function keptAccess({ quire: { security }, plan: { access: saved } }: RestoreView): Promise<string[]> {
  if (saved === undefined) return [];
  const nameOf = ({ user, clientId }: Quota): string => `${user}\n${clientId}`;
  const ownRoles = new Map((await security.users()).map(({ name, roles }) => [name, roles]));
  const ownQuotas = new Map((await security.quotas()).map((quota) => [nameOf(quota), quota]));
  const keptRoles = saved.users.flatMap(({ name, roles }) =>
    isDeepStrictEqual(new Set(ownRoles.get(name) ?? roles), new Set(roles)) ? [] : name,
  );
  const keptQuotas = saved.quotas.flatMap((quota) =>
    isDeepStrictEqual(ownQuotas.get(nameOf(quota)) ?? quota, quota) ? [] : nameOf(quota).replace("\n", " ").trim(),
  );
  return [...namedThings(keptRoles, "user", "the roles of"), ...namedThings(keptQuotas, "quota")];
}

export const access: StateKind = {
  name: "users, rules and quotas",
  storedIn: { fields: ["access"] },
  backup: {
    copied: "unless you use `--topic`",
    find: ({ quire, manifest }) => (manifest.access === undefined ? accessOf(quire) : []),
    notChosen: ({ plan, choices }) =>
      !(choices.access && choices.topics.length === 0) && Object.values(plan.point.access ?? {}).flat().length > 0
        ? ["users, rules and quotas"]
        : [],
    kept: keptAccess,
  },
  mirror: { omitted: "", find: ({ source, target }) => accessOf(source, target) },
  definition: { copied: "", file: { position: 100, sections: [users, rules, quotas] } },
};

const namedSecrets = (names: readonly string[]): string[] => namedThings(names, "user", "the passwords and tokens of");

const hasSecret = ({ hasPassword, tokens }: UserDescription): boolean => hasPassword || tokens.length > 0;

/**
 * Names the users whom the target has too, but without any secret. The search of `access` names missing users, and a
 * denied list.
 */
async function lackingSecrets({ source, target }: MirrorView): Promise<string[]> {
  try {
    const [own, copies] = await Promise.all([source.security.users(), target.security.users()]);
    const withoutSecret = new Set(copies.flatMap((user) => (hasSecret(user) ? [] : user.name)));
    return namedSecrets(own.flatMap((user) => (hasSecret(user) && withoutSecret.has(user.name) ? user.name : [])));
  } catch (thrown) {
    if (thrown instanceof QuireError && thrown.reason === "PERMISSION_DENIED") return [];
    throw thrown;
  }
}

export const secrets: StateKind = {
  name: "secrets",
  title: "**passwords, API tokens and access keys**",
  storedIn: { fields: ["access"] },
  backup: {
    omitted: "`restore` lists the users who need new ones",
    find: ({ manifest }) =>
      namedSecrets(
        manifest.access?.users.flatMap(({ name, hasPassword, tokens }) => (hasPassword || tokens > 0 ? name : [])) ??
          [],
      ),
  },
  mirror: { omitted: "", find: lackingSecrets },
  definition: {
    omitted: "",
    find: async ({ quire }) =>
      namedSecrets((await quire.security.users()).flatMap((user) => (hasSecret(user) ? user.name : []))),
  },
};

export const authors: StateKind = {
  name: "authors of routes",
  title: "the [authors of routes](#authors-of-routes)",
  storedIn: { fields: ["queues"] },
  backup: {
    copied: "",
    find: ({ quire, manifest }) =>
      manifest.amqp !== undefined ||
      manifest.topics.some(({ queues, schedules }) => queues.length + schedules.length > 0)
        ? hiddenAuthors(quire)
        : [],
  },
  mirror: {
    omitted: "",
    find: ({ source, hasTopic, hasGroup }) =>
      suspendedIn(source, async () =>
        deadLetterRoutes(
          (await (await source.backupCalls()).queues()).filter(
            ({ topic, group }) => hasTopic(topic) && hasGroup(group),
          ),
        ),
      ),
  },
  definition: { omitted: "", find: ({ quire, routes }) => suspendedIn(quire, routes) },
};
