/**
 * Imports users, their tags and their permissions. No step allows more than RabbitMQ did, or changes a password. An
 * imported user that a restore has created without its password gets it again.
 */

import type { Permission } from "../../../../base/access/access.ts";
import { isRuleName } from "../../../../base/access/rule-names.ts";
import { accessLimits } from "../../../../base/limits.ts";
import { shown } from "../../../../base/shown.ts";
import { neverHadPassword } from "../../../../core/cluster/access-info.ts";
import {
  importedVerifier,
  isOfEmptyPassword,
  readSaltedHash,
  type SaltedHash,
  saltedHashOf,
} from "../../../../server/security/logins/imported-password.ts";
import { keyDerivations } from "../../../../server/security/logins/key-derivations.ts";
import { sourceOf } from "../../../../server/security/logins/source-of.ts";
import { listsAllow, ruleListsOf } from "../../../../server/security/user-permissions.ts";
import type { FileEntry } from "../../model/definitions-file.ts";
import { enforceable, setTopicPermission } from "./change-permissions.ts";
import { accessOf, changeAudited, replaceRules, userNameProblem } from "./change-users.ts";
import { type Grant, keyOfRule, permissionGrants, rulesFor, TAGS, tagGrants, topicDenials } from "./grants.ts";
import { type Decision, type Importing, joined, type Step, type Subject, skipped } from "./import-step.ts";
import { IMPORTED_PASSWORD_KEY, type TopicPermission, tagsNote } from "./user-access.ts";

export const userSteps = (importing: Importing): Step[] =>
  importing.file.users.map((user) => ({
    kind: importing.passwordsOnly ? "password" : "user",
    vhost: "",
    name: user.name,
    decide: () => decideUser(importing, user),
  }));

function decideUser(importing: Importing, user: FileEntry<"users">): Decision {
  const { routing, call } = importing;
  const { name, password, password_hash: given } = user;
  const problem = userNameProblem(routing, name);
  if (problem !== undefined) return skipped(problem);
  const read = given === "" ? saltedHashOf(password) : readSaltedHash(given, user.hashing_algorithm);
  const hash = read === undefined || isOfEmptyPassword(read) ? undefined : read;
  const known = routing.view.access.user(name);
  if (known === undefined && importing.passwordsOnly) return skipped("the cluster does not have this user");
  if (known !== undefined && !(hash && neverHadPassword(known) && known.notes?.[IMPORTED_PASSWORD_KEY]))
    return { outcome: "exists", reason: "its password is left unchanged" };
  const lost =
    read === undefined &&
    "it has no password, because only hashes with SHA-256 and SHA-512 carry over, not MD5: use quire user update";
  const tags = user.tags.filter((tag) => TAGS.includes(tag));
  const notes = { ...tagsNote(tags), ...(hash && { [IMPORTED_PASSWORD_KEY]: "true" }) };
  const fields = known ? { ifPasswordIdMin: known.passwordIdMin } : { must: "be-new" as const, notes };
  const verifierOf = (of: SaltedHash): Promise<string> =>
    keyDerivations.run(sourceOf(call.caller.address), () => importedVerifier(of));
  return {
    outcome: "created",
    reason: joined(lost),
    create: async () =>
      await changeAudited(
        importing,
        { kind: "set-user", user: name, ...fields, ...(hash && { imported: await verifierOf(hash) }) },
        { user: name },
      ),
  };
}

export const tagSteps = (importing: Importing): Step[] => {
  const permissions = Map.groupBy(importing.file.permissions, ({ user }) => user);
  return importing.file.users.flatMap(({ name: user, tags }) =>
    tags.map((tag) => ({
      kind: "tag",
      vhost: "",
      name: `${tag} of ${user}`,
      decide: () => withoutUser(importing, user) ?? decideTag(importing, { user, tag }, permissions.get(user) ?? []),
    })),
  );
};

function decideTag(
  importing: Importing,
  { user, tag }: { user: string; tag: string },
  permissions: readonly FileEntry<"permissions">[],
): Decision {
  const { grants, lost } = tagGrants(
    tag,
    permissions.map(({ vhost }) => vhost),
  );
  if (!TAGS.includes(tag)) return skipped(lost);
  if (grants.length === 0)
    return skipped(
      "the tag applies to the virtual hosts in which the user has permissions, and the definitions have none",
    );
  return grant(importing, user, grants, lost);
}

const subjectOf = ({ vhost, user, exchange }: TopicPermission): Subject => ({
  kind: "topic permission",
  vhost,
  name: `${user} on ${exchange}`,
});

export const topicPermissionSteps = (importing: Importing): Step[] =>
  importing.file.topic_permissions.map((topic) => ({
    ...subjectOf(topic),
    user: topic.user,
    decide: () => withoutUser(importing, topic.user) ?? decideTopicPermission(importing, topic),
  }));

const KEYS_NARROWED =
  "rules cannot name routing keys; where it limits them, a rule denies the whole exchange, which quire rule remove undoes";

function decideTopicPermission(importing: Importing, given: TopicPermission): Decision {
  const { routing } = importing;
  const topic = enforceable(given);
  const isSame = ({ write, read }: TopicPermission): boolean => write === topic.write && read === topic.read;
  // The step of the user's permission adds the denials.
  const reason = isSame(given) ? "" : KEYS_NARROWED;
  const noted = routing.view.access.user(topic.user) && accessOf(routing, topic.user).notedTopics(topic.vhost);
  const present = noted?.find(({ exchange }) => exchange === topic.exchange);
  if (present === undefined) return { outcome: "created", reason, create: () => setTopicPermission(importing, topic) };
  return isSame(present)
    ? { outcome: "exists", reason }
    : {
        outcome: "conflict",
        reason: `it has write ${shown(present.write)} and read ${shown(present.read)} in the cluster`,
      };
}

export const permissionSteps = (importing: Importing): Step[] => {
  const restricted = Map.groupBy(importing.file.topic_permissions, ({ vhost, user }) => JSON.stringify([vhost, user]));
  return importing.file.permissions.map((permission) => {
    const { vhost, user } = permission;
    const topics = restricted.get(JSON.stringify([vhost, user])) ?? [];
    return {
      kind: "permission",
      vhost,
      name: user,
      user,
      decide: () => withoutUser(importing, user) ?? decidePermission(importing, permission, topics),
    };
  });
};

function decidePermission(
  importing: Importing,
  permission: FileEntry<"permissions">,
  topics: readonly FileEntry<"topic_permissions">[],
): Decision {
  const { user } = permission;
  const { access } = importing.routing.view;
  const { grants, narrowed } = permissionGrants(permission);
  // The denial of `a` only limits the prefix of `a.+`. It must not take away what other rules allow.
  const lists = ruleListsOf(access, { principal: user });
  const spared = grants.filter((each) => each.deny && listsAllow(lists, each as Permission));
  // After a conflict, the cluster keeps its own topic permission, and no note would own these denials.
  const ofTopics = topics.filter((topic) => importing.outcomeOf(subjectOf(topic)) !== "conflict").flatMap(topicDenials);
  const added = [...grants.filter((each) => !spared.includes(each)), ...ofTopics];
  const decision = grant(
    importing,
    user,
    added,
    joined(
      ...narrowed,
      narrowed.length > 0 && "rules know only names and prefixes: add others with quire rule allow",
      spared.length > 0 &&
        `the expressions exclude ${[...new Set(spared.map(({ name }) => name))].join(", ")}, which the user may use already`,
    ),
  );
  if (decision.create === undefined) return decision;
  return {
    ...decision,
    create: () =>
      replaceRules(importing, user, (present) => ({
        former: [],
        grants: added,
        notes: present.noteOfAdded(permission, rulesFor(user, [...spared, ...ofTopics])),
      })),
  };
}

/**
 * Skips a permission whose user does not exist. A rule for a missing user would apply to any later user of that name.
 */
export function withoutUser({ routing, outcomeOf }: Importing, name: string): Decision | undefined {
  const outcome = outcomeOf({ kind: "user", vhost: "", name });
  if (outcome === "skipped" || outcome === "failed") return skipped(`user ${name} is not imported`);
  if (outcome !== undefined || routing.view.access.user(name) !== undefined) return undefined;
  return { outcome: "failed", reason: `neither the definitions nor the cluster have the user ${shown(name)}` };
}

function grant(importing: Importing, user: string, grants: readonly Grant[], reason: string): Decision {
  const present = new Set(importing.routing.view.access.rulesOf(`user:${user}`).map(keyOfRule));
  const rules = rulesFor(user, grants);
  const invalid = rules.find(({ resource, name }) => !isRuleName(resource, name));
  if (invalid !== undefined)
    return { outcome: "failed", reason: `no rule can name the ${invalid.resource} ${shown(invalid.name)}` };
  const add = rules.filter((rule) => !present.has(keyOfRule(rule)));
  if (add.length === 0) return { outcome: "exists", reason };
  if (add.length > accessLimits.rulesPerRequest)
    return { outcome: "failed", reason: `it needs ${add.length} rules; the limit is ${accessLimits.rulesPerRequest}` };
  return {
    outcome: "created",
    reason,
    create: () => changeAudited(importing, { kind: "change-rules", add, remove: [] }, { add }),
  };
}
