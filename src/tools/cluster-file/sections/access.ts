/** Users, access rules and quotas. The checks are those of the brokers. */

import { resolve } from "node:path";
import {
  notesField,
  passwordField,
  quotaField,
  rolesField,
  ruleField,
  storedName,
} from "../../../api/security/access-fields.ts";
import { type AccessRule, allows, OPERATIONS, principalsOf, RESOURCES } from "../../../base/access/access.ts";
import { holderOf } from "../../../base/access/principals.ts";
import { ifGiven } from "../../../base/if-given.ts";
import { fileText, NotTextError } from "../../../base/text/file-text.ts";
import { plaintextError } from "../../../client/options/security-options.ts";
import { readSmallFile } from "../../../server/config/yaml-file.ts";
import { inlineYaml } from "../format/inline-yaml.ts";
import {
  choice,
  count,
  differencesOf,
  flag,
  list,
  record,
  type Shape,
  size,
  table,
  text,
  type ValueOf,
} from "../format/shapes.ts";
import { may, type Planning, refuseSetting, type Section } from "./section.ts";

const needs = [may("alter", "cluster")];
const common = { toSeeAll: [may("describe", "cluster")] };

const roleList: Shape<readonly string[]> = {
  ...list("All roles of the user.", text("The name of a role.")),
  write: (names) => [...new Set(names)].sort(),
};
const userShape = record(
  { name: text("The name of the user.") },
  {
    roles: roleList,
    notes: table("All texts that protocols keep for their tools, as quire export writes them.", text("A note.")),
    passwordEnv: text("The environment variable with the password, for a user who has none."),
    passwordFile: text("The file with the password, relative to this file, for a user who has none."),
  },
);
type User = ValueOf<typeof userShape>;

export const users: Section<User, User & { readonly hasPassword: boolean }> = {
  key: "users",
  description: "Users, without their passwords and tokens.",
  shape: userShape,
  ...common,
  label: ({ name }) => `user ${name}`,
  check({ name, roles = [], notes = {}, passwordEnv, passwordFile }) {
    storedName(name, "name");
    rolesField(roles, "roles");
    notesField(notes, "notes");
    if (passwordEnv !== undefined && passwordFile !== undefined)
      refuseSetting("passwordFile", "excludes passwordEnv; keep one of them");
  },
  list: ({ quire }) => quire.security.users(),
  compare: ({ wanted, found, differences }, { environment }) =>
    differences.flatMap((each) =>
      each.setting === "notes" && found.notes === undefined && Object.keys(wanted.notes ?? {}).length === 0
        ? []
        : each.setting === "roles" || each.setting === "notes"
          ? each
          : found.hasPassword || !environment
            ? []
            : { setting: "password", before: undefined, after: "set" },
    ),
  set({ wanted, found }, planning) {
    const { name, roles } = wanted;
    const removed = Object.fromEntries(Object.keys(found?.notes ?? {}).map((key) => [key, ""]));
    const notes = wanted.notes && { ...removed, ...wanted.notes };
    const lost = found?.roles?.filter((role) => roles?.includes(role) === false) ?? [];
    let password: string | undefined;
    return {
      needs,
      losses: lost.map((role) => `The user loses the role ${role}.`),
      rehearse() {
        if (found?.hasPassword !== true) password = passwordOf(wanted, planning);
        if (password !== undefined && !planning.quire.security.maySendSecrets) throw plaintextError("the password");
      },
      run: () =>
        planning.quire.security[found ? "updateUser" : "createUser"](name, {
          ...ifGiven("roles", roles),
          ...ifGiven("notes", notes),
          ...ifGiven("password", password),
        }),
    };
  },
  remove: ({ name }, { quire }) => ({ needs, run: () => quire.security.deleteUser(name) }),
};

/**
 * Returns the password to which a setting refers. An error does not repeat the setting, which may hold the password
 * itself by mistake.
 */
function passwordOf({ passwordEnv, passwordFile }: User, { environment, folder }: Planning): string | undefined {
  if (environment === undefined) return undefined;
  let password: unknown;
  if (passwordEnv !== undefined) password = environment[passwordEnv];
  else if (passwordFile === undefined) return undefined;
  else {
    try {
      password = fileText(readSmallFile(resolve(folder, passwordFile)));
    } catch (thrown) {
      if (thrown instanceof NotTextError) refuseSetting("passwordFile", `cannot be read: ${thrown.message}`);
      refuseSetting(
        "passwordFile",
        `cannot be read (${(thrown as NodeJS.ErrnoException).code ?? "no short text"}); ` +
          `a relative path begins at ${folder}`,
      );
    }
  }
  if (typeof password !== "string")
    refuseSetting("passwordEnv", "names a variable that is not set; export it, and write its name without $");
  return passwordField(password.replace(/[\r\n]+$/, ""), "the password");
}

/** Rules and quotas are deleted with their user, but may also name one that is not stored. */
const storedUser = (name: string, planning: Planning): string[] =>
  [users.label({ name })].filter((label) => planning.found(users).has(label));

const ruleShape = record(
  {
    principal: text("user:NAME, role:NAME, or user:* for all users. Also subject:DN and host:IP/PRINCIPAL."),
    operation: choice("The operation that the rule allows or denies.", [...OPERATIONS, "all"]),
    resource: choice("The kind of resource. group includes queue groups, and queue is an AMQP queue.", RESOURCES),
  },
  {
    name: text("The name of the resource. A final * matches any rest. The cluster has no name."),
    deny: flag("Whether the rule denies. Default: false."),
  },
);
type Rule = ValueOf<typeof ruleShape>;
const wholeRule = (rule: Rule): AccessRule => ({ name: "", deny: false, ...rule });

export const rules: Section<Rule> = {
  key: "rules",
  description: "Access rules, including those for MQTT topics.",
  shape: ruleShape,
  ...common,
  refersTo: [users],
  label: ({ principal, deny, operation, resource, name }) =>
    `rule ${principal} ${deny ? "deny" : "allow"} ${operation} on ${resource}${name ? ` ${name}` : ""}`,
  check: (rule) => void ruleField(wholeRule(rule), "rule"),
  list: async ({ quire }) =>
    (await quire.security.rules()).map(({ name, deny, ...rule }) => ({
      ...rule,
      ...(name !== "" && { name }),
      ...(deny && { deny }),
    })),
  uses({ principal }, planning) {
    const holder = holderOf(principal);
    return holder.startsWith("user:") ? storedUser(holder.slice("user:".length), planning) : [];
  },
  compare: () => [],
  // A denial is in force whenever the rule that it restricts is.
  rank: ({ deny }) => (deny ? 0 : 1),
  set: ({ wanted }, { quire }) => ({ needs, run: () => quire.security.changeRules({ add: [wanted] }) }),
  remove: (rule, { quire }) => ({ needs, run: () => quire.security.changeRules({ remove: [rule] }) }),
};

/**
 * Whether the caller would lose the right to repeat or undo the changes, after any of them. `prunesRules` says whether
 * unlisted rules are deleted.
 */
export function locksCallerOut(planning: Planning, prunesRules: boolean): boolean {
  const { caller } = planning;
  const rights = [...needs, ...common.toSeeAll];
  if (caller.unrestricted || !rights.every(planning.may)) return false;
  const wanted = [...planning.wanted(rules).values()];
  const both = [...planning.found(rules).values(), ...caller.rules, ...wanted];
  const newRoles = planning.wanted(users).get(users.label({ name: caller.user }))?.roles ?? caller.roles;
  const hasRights = (roles: readonly string[], all: readonly Rule[]): boolean => {
    const principals = principalsOf(caller.user, roles);
    const own = all.filter(({ principal }) => principals.includes(principal)).map(wholeRule);
    return rights.every((right) => allows(own, right));
  };
  return !(
    hasRights(caller.roles, both) &&
    hasRights(newRoles, both) &&
    hasRights(newRoles, prunesRules ? wanted : both)
  );
}

const quotaShape = record(
  {},
  {
    user: text("The name of a user, or * for each user."),
    clientId: text("A client id, or * for each client id."),
    bytesInPerSecond: size("The bytes written per second. 0: no limit."),
    bytesOutPerSecond: size("The bytes read per second. 0: no limit."),
    recordsInPerSecond: count("The records written per second. 0: no limit."),
    recordsOutPerSecond: count("The records read per second. 0: no limit."),
    requestsPerSecond: count("The requests per second. 0: no limit."),
    connections: count("The open connections. 0: no limit."),
  },
);
const NO_QUOTA = {
  user: "",
  clientId: "",
  bytesInPerSecond: 0,
  bytesOutPerSecond: 0,
  recordsInPerSecond: 0,
  recordsOutPerSecond: 0,
  requestsPerSecond: 0,
  connections: 0,
};

export const quotas: Section<ValueOf<typeof quotaShape>> = {
  key: "quotas",
  description: "Limits for a user, a client id or both, on each broker.",
  shape: quotaShape,
  ...common,
  refersTo: [users],
  label: ({ user, clientId }) =>
    `quota of${user ? ` user ${inlineYaml(user)}` : ""}${clientId ? ` client ${inlineYaml(clientId)}` : ""}`,
  check: (quota) => void quotaField({ ...NO_QUOTA, ...quota }, "quota"),
  list: async ({ quire }) =>
    (await quire.security.quotas()).map((quota) =>
      Object.fromEntries(Object.entries(quota).filter(([, value]) => value !== "")),
    ),
  uses: ({ user = "" }, planning) => storedUser(user, planning),
  compare: ({ wanted, found }) => differencesOf(quotaShape, { wanted, found: { ...NO_QUOTA, ...found } }),
  set({ wanted, found }, { quire }) {
    const quota = { ...found, ...wanted };
    const hasLimit = Object.values(quota).some((value) => typeof value === "number" && value > 0);
    if (!hasLimit) refuseSetting("quota", "has no limit above 0; set one, or remove the entry and use --prune");
    return { needs, run: () => quire.security.setQuota(quota) };
  },
  remove: (quota, { quire }) => ({ needs, run: () => quire.security.deleteQuota(quota) }),
};
