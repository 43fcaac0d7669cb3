/**
 * Reads the tags and permissions of a user, as RabbitMQ's tools expect them. The user's own rules decide. Many
 * expressions give the same rules, so a note keeps the given text, and counts only while the rules agree with it.
 */

import type { AccessRule, Operation } from "../../../../base/access/access.js";
import { ruleNameOfVhost } from "../../../../base/access/scoped-rule-names.js";
import type { StoredUser } from "../../../../core/cluster/access-info.js";
import type { FileEntry } from "../../model/definitions-file.js";
import type { NamedLimits } from "../../model/vhost-details.js";
import type { AmqpRouting } from "../amqp-routing.js";
import { limitsOfUser } from "../user-limits.js";
import { type Grant, keyOfRule, OPERATIONS_OF, permissionGrants, rulesFor, tagGrants, VIEWER_TAGS } from "./grants.js";

type VhostPermission = FileEntry<"permissions">;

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

export const tagsNote = (tags: readonly string[]) => ({ [TAGS_KEY]: tags.length === 0 ? null : JSON.stringify(tags) });

/** @param foreign the keys of those denials of the expressions that also have another origin, and so outlive them */
export const permissionNote = (vhost: string, given: VhostPermission | undefined, foreign: readonly string[] = []) => ({
  [permissionKey(vhost)]:
    given === undefined ? null : JSON.stringify([given.configure, given.write, given.read, ...foreign]),
});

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
  readonly #notes: Readonly<Record<string, string>>;
  readonly #keys: ReadonlySet<string>;

  constructor(routing: AmqpRouting, { name, notes = {} }: StoredUser, known = vhostsByRuleName(routing)) {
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

  /** The denials that the noted expressions have brought. All others are an operator's, or a topic permission's. */
  notedDenials(vhost: string): AccessRule[] {
    const noted = this.#noted(vhost);
    if (noted === undefined) return [];
    const foreign = new Set(this.#noteOf(vhost).slice(3));
    return denialsOf(noted).filter((rule) => !foreign.has(keyOfRule(rule)));
  }

  /** The keys of those denials of new expressions that the user already has from elsewhere. */
  foreignDenials(permission: VhostPermission): string[] {
    const own = new Set(this.notedDenials(permission.vhost).map(keyOfRule));
    return denialsOf(permission)
      .map(keyOfRule)
      .filter((key) => this.#keys.has(key) && !own.has(key));
  }

  permission(vhost: string): VhostPermission {
    const [noted, using] = [this.#noted(vhost), this.usingRulesIn(vhost)];
    if (noted !== undefined) {
      const { grants } = permissionGrants(noted);
      const given = new Set(rulesFor(this.name, grants).map(keyOfRule));
      if (this.#hasAll(grants) && using.every((rule) => given.has(keyOfRule(rule)))) return noted;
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

/** Matches each name on which one of the operations is allowed, so it hides no access. */
function expressionOf(rules: readonly AccessRule[], operations: readonly Operation[]): string {
  const allowing = rules.filter(({ operation }) => operation === "all" || operations.includes(operation));
  const names = [...new Set(allowing.map(({ name }) => name.slice(name.indexOf(":") + 1)))].sort();
  if (names.includes("*")) return ".*";
  return names.length === 0 ? "" : `^(${names.map(alternativeOf).join("|")})$`;
}

function alternativeOf(ruleName: string): string {
  const stem = ruleName.replace(/\*$/, "").replace(/%[0-7][0-9A-F]/g, decodeURIComponent);
  return stem.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&") + (ruleName.endsWith("*") ? ".*" : "");
}
