import { implied, type Permission } from "../../base/access/access.ts";
import type { Author } from "../../base/access/authors.ts";
import { hasDenials } from "../../base/access/check-permissions.ts";
import { isShared, withoutShare } from "../../base/access/level-filters.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import { isRemoved, rulesOfAuthor } from "./author-rights.ts";
import { allowsName, type Placeholders, placeholdersOf } from "./name-rules.ts";
import type { SessionCall } from "./session-call.ts";
import { listsAllow, permissionDenied } from "./user-permissions.ts";

/**
 * After this many denials of a connection, only the 32nd, the 64th and so on reach the controller and the audit log.
 */
const REPORTED_DENIALS = 16;

interface NameTopics {
  topicOf(name: string): string;
  sourcesOf(filter: string): readonly { readonly topic: string }[];
}

/** Returns the permissions that a name needs because its messages also pass through another protocol. */
export type FurtherNeeds = (operation: "read" | "write", name: string, clientId: string) => readonly Permission[];

/** The rules for names replace those of the topic that stores the messages, except for its denials. */
const onTopicOf = (topics: NameTopics, operation: "read" | "write", name: string): Permission =>
  implied({ operation, resource: "topic", name: topics.topicOf(name) });

/** The MQTT topics that one connection may use. It follows changes of the rules. */
export class NameAccess {
  readonly #call: SessionCall;
  readonly #values: Placeholders;
  readonly #topics: NameTopics;
  readonly #further: FurtherNeeds | undefined;
  #denials = 0;

  constructor(call: SessionCall, clientId: string, topics: NameTopics, further?: FurtherNeeds) {
    this.#further = further;
    this.#topics = topics;
    this.#call = call;
    this.#values = placeholdersOf(call.caller.principal ?? "", clientId);
  }

  /** Decides by the rules that this broker has now, and writes no audit line. */
  mayPublish(name: string): boolean {
    return this.#allows("write", name);
  }

  /** Like `mayPublish`. */
  mayReceive(name: string): boolean {
    return this.#allows("read", name);
  }

  #allows(operation: "read" | "write", name: string): boolean {
    const { permissions } = this.#call;
    if (permissions === undefined) return true;
    if (hasDenials(permissions) && !permissions.allows(onTopicOf(this.#topics, operation, name))) return false;
    if (this.#further?.(operation, name, this.#values.clientId ?? "").some((each) => !permissions.allows(each)))
      return false;
    return allowsName(permissions.ruleLists, operation, name, this.#values);
  }

  /**
   * Like `CallAccess.require`, for the name of a message or the filter of a subscription, which may be shared. With
   * `isPartial`, a filter that is not shared needs a rule for only some of its names.
   */
  require(operation: "read" | "write", nameOrFilter: string, { isPartial = false } = {}): Promise<void> | undefined {
    const { permissions, caller } = this.#call;
    if (permissions === undefined || (operation === "write" && this.mayPublish(nameOrFilter))) return undefined;
    const needed: Permission[] = [
      {
        operation,
        resource: "mqtt",
        name: nameOrFilter,
        clientId: this.#values.clientId,
        ...(isPartial && !isShared(nameOrFilter) && { isPartial }),
      },
    ];
    // Otherwise any reader of the names could join the group of a service, and take its messages.
    if (operation === "read" && isShared(nameOrFilter))
      needed.push({ operation, resource: "group", name: nameOrFilter.split("/")[1] ?? "" });
    if (operation === "write") needed.push(onTopicOf(this.#topics, operation, nameOrFilter));
    else if (hasDenials(permissions)) {
      const topics = new Set(this.#topics.sourcesOf(withoutShare(nameOrFilter)).map(({ topic }) => topic));
      // As with names, a partial denial refuses only a shared subscription.
      if (topics.size === 1 || isShared(nameOrFilter))
        for (const name of topics) needed.push(implied({ operation, resource: "topic", name }));
    }
    if (this.#further !== undefined)
      needed.push(...this.#further(operation, nameOrFilter, this.#values.clientId ?? ""));
    const missing = needed.find((permission) => !permissions.allows(permission));
    if (missing === undefined) return undefined;
    this.#denials += 1;
    const isReported = this.#denials <= REPORTED_DENIALS || Number.isInteger(Math.log2(this.#denials));
    return isReported
      ? this.#call.require(needed)
      : Promise.reject(permissionDenied({ ...caller, principal: caller.principal ?? "" }, missing));
  }
}

/** Whether a will may be sent now. */
export function mayPublishAs(
  {
    view: { access },
    administrators,
  }: { readonly view: Pick<ClusterView, "access">; readonly administrators?: readonly string[] },
  author: Author | undefined,
  { clientId, name }: { readonly clientId: string; readonly name: string },
  topics: NameTopics,
): boolean {
  if (author === undefined || administrators?.includes(author.user)) return true;
  const lists = rulesOfAuthor(access, author);
  if (isRemoved(access, author) || !listsAllow(lists, onTopicOf(topics, "write", name))) return false;
  return allowsName(lists, "write", name, placeholdersOf(author.user, clientId));
}
