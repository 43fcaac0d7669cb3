/** Sets and clears the permissions of a user in a virtual host. change-users.ts says what the caller must do first. */
import type { AccessRule } from "../../../../base/access/access.ts";
import { ownCall } from "../../../../base/call-context.ts";
import { toQuireError } from "../../../../base/errors.ts";
import { filterInTurns } from "../../../../base/scheduler/long-lists.ts";
import { shown } from "../../../../base/shown.ts";
import { newestAccess } from "../../../../server/routing/access.ts";
import { mapSome } from "../../../../server/routing/map-some.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { onVhost } from "../../model/amqp-permissions.ts";
import type { FileEntry } from "../../model/definitions-file.ts";
import { checkVhostDeletion } from "../rights/denied-changes.ts";
import { type Changing, checkChangeable, invalid, type Replacement, replaceRules } from "./change-users.ts";
import { allowsAllKeys, permissionGrants, tagGrants, topicDenials } from "./grants.ts";
import {
  denialsOf,
  hasNoteOn,
  permissionNote,
  type TopicPermission,
  tagsNote,
  topicNote,
  type UserAccess,
} from "./user-access.ts";

/**
 * Returns a sentence for each expression that is narrowed. Refuses one that would lose the names that it was written
 * for, because tools such as Terraform show no remark of a success.
 */
export async function setPermission(
  changing: Changing,
  permission: FileEntry<"permissions">,
): Promise<readonly string[]> {
  const { user, vhost } = permission;
  checkChangeable(changing.routing, user);
  const { grants, narrowed, isUsable } = permissionGrants(permission);
  if (!isUsable)
    throw invalid(
      `nothing was changed, because rules know only names and prefixes: ${narrowed.join("; ")}; ` +
        "list the names and their beginnings, as in ^(orders|jobs\\..*)$",
    );
  await replaceRules(changing, user, (access) => ({
    former: [...access.usingRulesIn(vhost), ...access.notedDenials(vhost)],
    grants: [...grants, ...access.notedTags.flatMap((tag) => tagGrants(tag, [vhost]).grants)],
    notes: permissionNote(vhost, permission, access.foreignDenials(vhost, denialsOf(permission))),
  }));
  return narrowed;
}

export const clearPermission = (changing: Changing, user: string, vhost: string): Promise<void> =>
  replaceRules(changing, user, (access) => withoutPermission(access, vhost));

function withoutPermission(access: UserAccess, vhost: string): Replacement {
  // Without a virtual host, nothing shows that the rules of a tag were removed, and a new permission would restore
  // them.
  const { notedTags: kept, givenTags: given } = access;
  return {
    former: [...access.rulesIn(vhost), ...access.notedDenials(vhost)],
    grants: [],
    notes: { ...permissionNote(vhost, undefined), ...(kept.length < given.length && tagsNote(kept)) },
  };
}

/** Returns the topic permission that rules can enforce without allowing more: all routing keys, or none. */
export function enforceable(topic: TopicPermission): TopicPermission {
  const narrow = (pattern: string): string => (pattern === "" || allowsAllKeys(pattern) ? pattern : "^$");
  return { ...topic, write: narrow(topic.write), read: narrow(topic.read) };
}

export async function setTopicPermission(changing: Changing, topic: TopicPermission): Promise<void> {
  const { user, vhost, exchange } = topic;
  checkChangeable(changing.routing, user);
  const limiting = (["write", "read"] as const).find((field) => enforceable(topic)[field] !== topic[field]);
  if (limiting !== undefined)
    throw invalid(
      `${limiting} is ${shown(topic[limiting])}, but rules cannot name routing keys; use .* for all or ^$ for none, ` +
        "or give these keys an exchange of their own",
    );
  const grants = topicDenials(topic);
  await replaceRules(changing, user, (access) => ({
    former: access.notedTopicDenials(vhost, topicsOn(access, vhost, exchange)),
    grants,
    notes: topicNote(topic, access.foreignDenials(vhost, grants)),
  }));
}

/** @param exchange undefined for all */
export const clearTopicPermissions = (
  changing: Changing,
  { user, vhost, exchange }: Pick<TopicPermission, "user" | "vhost"> & { readonly exchange: string | undefined },
): Promise<void> =>
  replaceRules(changing, user, (access) => {
    const topics = topicsOn(access, vhost, exchange);
    return { former: access.notedTopicDenials(vhost, topics), grants: [], notes: withoutTopics(topics) };
  });

const topicsOn = (access: UserAccess, vhost: string, only: string | undefined): TopicPermission[] =>
  access.notedTopics(vhost).filter(({ exchange }) => exchange === (only ?? exchange));

const withoutTopics = (topics: readonly TopicPermission[]): Replacement["notes"] =>
  Object.fromEntries(topics.flatMap((topic) => Object.entries(topicNote(topic, undefined))));

/** Only an operator gives other rules on the virtual host itself. Their user may need them to create it again. */
const endsWithVhost = ({ resource, operation }: AccessRule): boolean =>
  resource !== "vhost" || operation === "describe" || operation === "impersonate";

/**
 * Deletes a virtual host with the permissions that an import or the management API has set in it, as RabbitMQ does.
 * The rules of other users stay. The permissions end first, so that a repetition finishes a deletion that has failed;
 * only those of the caller end last, because it may need them.
 */
export async function deleteVhostWithPermissions({ routing, call }: Changing, vhost: string): Promise<void> {
  const { topology } = routing.amqp;
  await call.require([onVhost("delete", vhost)]);
  await topology.catchUp(call);
  // A refused deletion must leave the permissions too.
  await checkVhostDeletion(routing, vhost, call);
  const lane = routing.scheduler.of(call);
  const stored = topology.hasVhost(vhost) ? [...(await newestAccess(routing)).users()] : [];
  const users = (await filterInTurns(lane, stored, (user) => hasNoteOn(user, vhost))).map(({ name }) => name);
  const leave = (user: string): Promise<void> =>
    replaceRules({ routing, call, context: ownCall(call.remainingMs, call.signal) }, user, (access) => ({
      former: [...access.rulesIn(vhost).filter(endsWithVhost), ...access.ownDenials(vhost)],
      grants: [],
      notes: { ...withoutPermission(access, vhost).notes, ...withoutTopics(access.notedTopics(vhost)) },
    })).catch((thrown: unknown) => {
      if (toQuireError(thrown).reason !== "USER_NOT_FOUND") throw thrown;
    });
  const own = users.find((user) => user === call.caller.principal);
  await mapSome(
    users.filter((user) => user !== own),
    amqpLimits.importChangesAtOnce,
    leave,
    lane,
  );
  await topology.deleteVhost(vhost, { call, connection: undefined });
  if (own !== undefined) await leave(own);
}
