/**
 * Reads the tags and permissions of a user, as RabbitMQ's tools expect them. The user's own rules decide. Many
 * expressions give the same rules, so a note keeps the given text, and counts only while the rules agree with it.
 */

import type { AccessRule, Operation } from "../../../../base/access/access.ts";
import { ruleNameOfVhost } from "../../../../base/access/scoped-rule-names.ts";
import type { StoredUser } from "../../../../core/cluster/access-info.ts";
import { userDigest } from "../../../../core/cluster/user-digest.ts";
import type { FileEntry } from "../../model/definitions-file.ts";
import { limitsOfUser } from "../../model/user-limits.ts";
import type { NamedLimits } from "../../model/vhost-details.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import {
  type Grant,
  keyOfRule,
  OPERATIONS_OF,
  permissionGrants,
  rulesFor,
  tagGrants,
  topicDenials,
  VIEWER_TAGS,
} from "./grants.ts";

type VhostPermission = FileEntry<"permissions">;
export type TopicPermission = FileEntry<"topic_permissions">;

const TAGS_KEY = "amqp tags";
const permissionKey = (vhost: string): string => `amqp permission ${vhost}`;

/** Marks a user whose password came from an import. A backup has this note, but not the password. */
export const IMPORTED_PASSWORD_KEY = "amqp imported password";

/** A note may come from a cluster file. One that is no list of texts counts as absent. */
function textsOf(note = "[]"): string[] {
  try {
    const texts: unknown = JSON.parse(note);
    return Array.isArray(texts) && texts.every((text) => typeof text === "string") ? texts : [];
  } catch {
    return [];
  }
}

const TOPIC_KEY = "amqp topic permission ";
const topicKey = ({ vhost, exchange }: Pick<TopicPermission, "vhost" | "exchange">): string =>
  `${TOPIC_KEY}${JSON.stringify([vhost, exchange])}`;

/** Whether the user has got permissions in the virtual host from an import or the management API. */
export const hasNoteOn = (user: StoredUser, vhost: string): boolean =>
  Object.keys(user.notes ?? {}).some((key) => key === permissionKey(vhost) || placeOfTopic(key)?.vhost === vhost);

function placeOfTopic(key: string): Pick<TopicPermission, "vhost" | "exchange"> | undefined {
  const [vhost, exchange] = key.startsWith(TOPIC_KEY) ? textsOf(key.slice(TOPIC_KEY.length)) : [];
  return vhost === undefined || exchange === undefined ? undefined : { vhost, exchange };
}

/** @param foreign as for `permissionNote`; undefined removes the note */
export const topicNote = (topic: TopicPermission, foreign: readonly string[] | undefined) => ({
  [topicKey(topic)]: foreign === undefined ? null : JSON.stringify([topic.write, topic.read, ...foreign]),
});

export const tagsNote = (tags: readonly string[]) => ({ [TAGS_KEY]: tags.length === 0 ? null : JSON.stringify(tags) });

/** @param foreign the keys of those denials of the expressions that also have another origin, and so outlive them */
export const permissionNote = (vhost: string, given: VhostPermission | undefined, foreign: readonly string[] = []) => ({
  [permissionKey(vhost)]:
    given === undefined ? null : JSON.stringify([given.configure, given.write, given.read, ...foreign]),
});

/** In a note, precedes the key of a denial from earlier expressions, to which an import has added others. */
const INHERITED = "inherited ";

export const denialsOf = (permission: VhostPermission): AccessRule[] =>
  rulesFor(permission.user, permissionGrants(permission).grants).filter(({ deny }) => deny);

/** The virtual hosts by their names in rules. A list of users computes it once. */
export const vhostsByRuleName = ({ amqp }: AmqpRouting): ReadonlyMap<string, string> =>
  new Map(amqp.topology.vhosts().map((vhost) => [ruleNameOfVhost(vhost), vhost]));

export class UserAccess {
  readonly name: string;
  readonly rules: readonly AccessRule[];
  /** The virtual hosts that an allowing rule of the user names. */
  readonly vhosts: readonly string[];
  readonly digest: () => string;
  readonly #notes: Readonly<Record<string, string>>;
  readonly #keys: ReadonlySet<string>;

  constructor(routing: AmqpRouting, user: StoredUser, known = vhostsByRuleName(routing)) {
    const { name, notes = {} } = user;
    this.digest = () => userDigest(user, this.rules);
    this.name = name;
    this.rules = routing.view.access.rulesOf(`user:${name}`);
    const named = this.rules.filter(({ deny, resource }) => !deny && resource === "vhost");
    this.vhosts = [...new Set(named.flatMap((rule) => known.get(rule.name) ?? []))].sort();
    this.#notes = notes;
    this.#keys = new Set(this.rules.map(keyOfRule));
  }

  has(rule: AccessRule): boolean {
    return this.#keys.has(keyOfRule(rule));
  }

  get limits(): NamedLimits {
    return limitsOfUser({ notes: this.#notes });
  }

  hasNotes(notes: Readonly<Record<string, string | null>>): boolean {
    return Object.entries(notes).every(([key, text]) => (this.#notes[key] ?? null) === text);
  }

  get givenTags(): string[] {
    return textsOf(this.#notes[TAGS_KEY]);
  }

  /** The given tags whose rules the user still has. */
  get notedTags(): string[] {
    return this.givenTags.filter((tag) => this.#hasAll(tagGrants(tag, this.vhosts).grants));
  }

  /** Also has the tags whose rules the user got in another way. */
  get tags(): string[] {
    const noted = this.notedTags;
    const inAnyVhost = (tag: string): boolean =>
      this.vhosts.some((vhost) => this.#hasAll(tagGrants(tag, [vhost]).grants));
    const found = [
      this.#hasAll(tagGrants("administrator", []).grants) && "administrator",
      !noted.some((tag) => VIEWER_TAGS.has(tag)) && inAnyVhost("management") && "management",
      inAnyVhost("impersonator") && "impersonator",
    ];
    return [...new Set([...noted, ...found.filter((tag) => tag !== false)])];
  }

  /** The allowing rules that name the virtual host, or its exchanges and queues. */
  rulesIn(vhost: string): AccessRule[] {
    const scope = ruleNameOfVhost(vhost);
    return this.rules.filter(
      ({ deny, resource, name }) =>
        !deny &&
        (resource === "vhost"
          ? name === scope
          : (resource === "exchange" || resource === "queue") && name.startsWith(`${scope}:`)),
    );
  }

  /** Those of `rulesIn` that configure, write or read. */
  usingRulesIn(vhost: string): AccessRule[] {
    return this.rulesIn(vhost).filter(({ resource, operation }) => resource !== "vhost" && operation !== "describe");
  }

  /** The denials that end with the noted expressions. All others are an operator's, or a topic permission's. */
  notedDenials(vhost: string): AccessRule[] {
    return without(this.#expressionDenials(vhost), this.notedTopics(vhost).flatMap(topicDenials).map(keyOfRule));
  }

  /** The denials that end with these noted topic permissions of one virtual host. */
  notedTopicDenials(vhost: string, topics: readonly TopicPermission[]): AccessRule[] {
    const noted = this.#noted(vhost);
    const needed = noted === undefined ? [] : [...denialsOf(noted), ...this.#expressionDenials(vhost)];
    return without(this.#topicDenials(topics), needed.map(keyOfRule));
  }

  /** The denials that all notes on a virtual host have brought. */
  ownDenials(vhost: string): AccessRule[] {
    return [...this.#expressionDenials(vhost), ...this.#topicDenials(this.notedTopics(vhost))];
  }

  /** The keys of those new denials that the user already has from elsewhere. */
  foreignDenials(vhost: string, denials: readonly AccessRule[]): string[] {
    const present = denials.filter((rule) => this.has(rule));
    return without(present, this.ownDenials(vhost).map(keyOfRule)).map(keyOfRule);
  }

  /**
   * The note for expressions whose rules are added to the present ones. It takes over the denials of the former note,
   * which must last as long as the prefixes that they limit.
   *
   * @param others denials that do not end with these expressions, unless a note has brought them
   */
  noteOfAdded(permission: VhostPermission, others: readonly AccessRule[]): Record<string, string | null> {
    const { vhost } = permission;
    const denials = denialsOf(permission);
    const keys = denials.map(keyOfRule);
    const unowned = without(others, this.ownDenials(vhost).map(keyOfRule)).map(keyOfRule);
    return permissionNote(vhost, permission, [
      ...this.foreignDenials(vhost, denials),
      ...unowned.filter((key) => keys.includes(key)),
      ...without(this.#expressionDenials(vhost), keys).map((rule) => INHERITED + keyOfRule(rule)),
    ]);
  }

  /** @param only undefined for all virtual hosts */
  notedTopics(only: string | undefined): TopicPermission[] {
    return Object.entries(this.#notes).flatMap(([key, note]) => {
      const place = placeOfTopic(key);
      if (place === undefined || place.vhost !== (only ?? place.vhost)) return [];
      const [write = "", read = ""] = textsOf(note);
      return { user: this.name, ...place, write, read };
    });
  }

  /** The noted topic permissions whose denials the user still has. */
  topicPermissions(only: string | undefined): TopicPermission[] {
    return this.notedTopics(only).filter((topic) => this.#hasAll(topicDenials(topic)));
  }

  #expressionDenials(vhost: string): AccessRule[] {
    const noted = this.#noted(vhost);
    if (noted === undefined) return [];
    const keys = this.#noteOf(vhost).slice(3);
    const inherited = this.rules.filter((rule) => rule.deny && keys.includes(INHERITED + keyOfRule(rule)));
    return [...without(denialsOf(noted), keys), ...inherited];
  }

  #topicDenials(topics: readonly TopicPermission[]): AccessRule[] {
    return topics.flatMap((topic) => without(topicDenials(topic), textsOf(this.#notes[topicKey(topic)]).slice(2)));
  }

  permission(vhost: string): VhostPermission {
    const noted = this.#noted(vhost);
    const using = this.usingRulesIn(vhost);
    if (noted !== undefined) {
      const { grants, isUsable } = permissionGrants(noted);
      const given = new Set(rulesFor(this.name, grants).map(keyOfRule));
      if (isUsable && this.#hasAll(grants) && using.every((rule) => given.has(keyOfRule(rule)))) return noted;
    }
    const { configure, write, read } = OPERATIONS_OF;
    return {
      user: this.name,
      vhost,
      configure: expressionOf(using, configure),
      write: expressionOf(using, write),
      read: expressionOf(using, read),
    };
  }

  #noted(vhost: string): VhostPermission | undefined {
    const [configure, write = "", read = ""] = this.#noteOf(vhost);
    return configure === undefined ? undefined : { user: this.name, vhost, configure, write, read };
  }

  #noteOf(vhost: string): string[] {
    return textsOf(this.#notes[permissionKey(vhost)]);
  }

  #hasAll(grants: readonly Grant[]): boolean {
    return rulesFor(this.name, grants).every((rule) => this.has(rule));
  }
}

function without(rules: readonly AccessRule[], keys: readonly string[]): AccessRule[] {
  const leftOut = new Set(keys);
  return rules.filter((rule) => !leftOut.has(keyOfRule(rule)));
}

/** Matches each name on which one of the operations is allowed, so it hides no access. */
function expressionOf(rules: readonly AccessRule[], operations: readonly Operation[]): string {
  const allowing = rules.filter(({ operation }) => operation === "all" || operations.includes(operation));
  const names = [...new Set(allowing.map(({ name }) => name.slice(name.indexOf(":") + 1)))].sort();
  if (names.includes("*")) return ".*";
  return names.length === 0 ? "" : `^(${names.map(alternativeOf).join("|")})$`;
}

function alternativeOf(ruleName: string): string {
  const stem = ruleName.replace(/\*$/, "").replace(/%[0-7][0-9A-F]/g, decodeURIComponent);
  // People read the result, and `RegExp.escape` would write the first letter as a hexadecimal code.
  return stem.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&") + (ruleName.endsWith("*") ? ".*" : "");
}
