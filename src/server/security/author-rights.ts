import { type AccessRule, allows, implied, type Permission, type RuleLists } from "../../base/access/access.ts";
import { isStoredName } from "../../base/access/access-names.ts";
import { type Author, type Authors, authorOf } from "../../base/access/authors.ts";
import { hasDenials } from "../../base/access/check-permissions.ts";
import type { Caller } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import type { Clock, Metrics } from "../../base/ports.ts";
import type { IdentityView } from "../../core/cluster/access-info.ts";
import type { ClusterView } from "../../core/cluster/view.ts";
import type { Audit } from "./audit.ts";
import { isLockedOut } from "./logins/device-login.ts";
import { deniesName, placeholdersOf } from "./name-rules.ts";
import { deniesSource, listsAllow, ruleListsOf } from "./user-permissions.ts";

export type RouteKind = "binding" | "alternate-exchange" | "dead-letter-exchange" | "dead-letter-topic" | "schedule";

/** A standing instruction to move records. */
export interface AuthoredRoute {
  readonly kind: RouteKind;
  /** Names the object in a sentence. */
  readonly title: string;
  readonly authors: Authors;
}

/** The reason why a route does not work, for one version of the rules. */
export interface Suspension {
  /** Counts a refused move, and returns its error. */
  refuse(): QuireError;
}

interface Reported extends Suspension {
  lastMs: number;
}

interface AuthorRightsOptions {
  readonly view: Pick<ClusterView, "access">;
  readonly administrators: readonly string[];
  readonly audit: Audit | undefined;
  readonly metrics: Metrics;
  readonly clock: Clock;
}

/** The number of refusals that are remembered, so that a repeated one adds no line to the audit log. */
const REPORTED_MAX = 10_000;
/** A route counts as a problem for this time after a refusal. */
const RECENT_MS = 300_000;
const LISTED_MAX = 20;
const KEPT_DENIAL = "; the user was deleted with this denial, so no change of the rules resumes the route";

/** Expired credentials do not count, because a route outlasts the login with which it was declared. */
export const isRemoved = (access: IdentityView, { user, credential }: Author): boolean =>
  (credential !== undefined && isStoredName(user) && access.user(user) === undefined) || isLockedOut(access, user);

export const rulesOfAuthor = (access: IdentityView, author: Author): RuleLists =>
  ruleListsOf(access, { ...author, principal: author.user });

/**
 * Returns a deleted author with the roles and rules that it had last. Undefined if the user exists, or was deleted
 * below feature level 11. The denials of such a user are unknown, so its routes stop.
 */
function asFormer(access: IdentityView, author: Author): Author | undefined {
  if (author.formerRules !== undefined) return author;
  const former = author.credential === undefined ? undefined : access.formerUser(author);
  return former && { ...author, roles: former.roles, formerRules: former.rules };
}

/**
 * Returns the rights with which an author's route runs. A route outlives its author. The present rules for its name and
 * its roles still apply, so they can stop the route.
 */
function standingOf(access: IdentityView, author: Author): { readonly lists: RuleLists; readonly isGone: boolean } {
  const former = asFormer(access, author);
  return former === undefined
    ? { lists: rulesOfAuthor(access, author), isGone: isRemoved(access, author) }
    : { lists: [former.formerRules ?? [], ...rulesOfAuthor(access, former)], isGone: false };
}

/** Decides by the present rules whether the authors of a route may still use it, and reports the refusals. */
export class AuthorRights {
  readonly #options: AuthorRightsOptions;
  /** By message, for one version of the rules. */
  readonly #reported = new Map<string, Reported>();
  #version = -1;

  constructor(options: AuthorRightsOptions) {
    this.#options = options;
  }

  /** Describes some of the routes that the present rules have recently stopped. */
  get suspended(): string[] {
    const { view, clock } = this.#options;
    if (this.#version !== view.access.version) return [];
    return [...this.#reported]
      .flatMap(([message, { lastMs }]) => (clock.monotonicMs() - lastMs < RECENT_MS ? message : []))
      .slice(0, LISTED_MAX);
  }

  /** Returns the authors of a route that this caller declares. */
  authorsFor(caller: Caller): Authors {
    const { view, administrators } = this.#options;
    const author = authorOf(caller);
    if (author === undefined || administrators.includes(author.user)) return undefined;
    const userId = view.access.user(author.user)?.id;
    return [userId === undefined ? author : { ...author, userId }];
  }

  /**
   * Returns an author for a backup. A deleted one takes along its denials, and the rules that the route needs, or else
   * all.
   */
  portable(author: Author, needed?: readonly Permission[]): Author {
    const former = asFormer(this.#options.view.access, author);
    const isKept = (rule: AccessRule): boolean =>
      rule.deny || (needed?.some((permission) => permission.isImplied !== true && allows([rule], permission)) ?? true);
    return former === undefined ? author : { ...former, formerRules: former.formerRules?.filter(isKept) ?? [] };
  }

  /** Whether one author has all the permissions. Reports nothing. */
  allows(authors: Authors, needed: readonly Permission[]): boolean {
    return authors?.some((author) => this.#missing(author, needed) === undefined) ?? true;
  }

  /** Whether an implied permission can make a difference for these authors. */
  hasDenials(authors: Authors): boolean {
    return (
      authors?.some((author) => hasDenials({ ruleLists: standingOf(this.#options.view.access, author).lists })) === true
    );
  }

  /** Like `allows`, for a move. Counts a refusal. */
  refusal(route: AuthoredRoute, needed: readonly Permission[]): QuireError | undefined {
    return this.suspension(route, needed)?.refuse();
  }

  /** Like `allows`, for a caller that remembers the result. Audits a suspension once for each version of the rules. */
  suspension({ kind, title, authors }: AuthoredRoute, needed: readonly Permission[]): Suspension | undefined {
    const [author] = authors ?? [];
    const lacking = author && this.#missing(author, needed);
    if (author === undefined || lacking === undefined || this.allows(authors, needed)) return undefined;
    const { view, audit } = this.#options;
    const { user } = author;
    const caller = { principal: user, address: "" };
    const use = { method: kind, route: title };
    if (this.#version !== view.access.version || this.#reported.size >= REPORTED_MAX) this.#reported.clear();
    this.#version = view.access.version;
    // A denial comes first, because no other change would resume the route.
    const { operation, resource, name } = this.#missing(author, needed.map(implied)) ?? lacking;
    const forbidden = `${operation} ${resource} ${JSON.stringify(name)}`;
    const cause = standingOf(view.access, author).isGone ? "is deleted or locked out" : `may not ${forbidden}`;
    const keptRules = asFormer(view.access, author)?.formerRules ?? [];
    const isFinal = !allows(keptRules, implied({ operation, resource, name }));
    const message = `${title} is suspended, because its author ${user} ${cause}${isFinal ? KEPT_DENIAL : ""}`;
    const known = this.#reported.get(message);
    if (known !== undefined) return known;
    audit?.({ event: "denied", caller, fields: { ...use, operation, resource, name } });
    const remedy = isFinal
      ? "declare it again as a user who has the permission"
      : "restore the permission, or declare it again as a user who has it";
    const reported = this.#counting(
      kind,
      new QuireError("PERMISSION_DENIED", `${message}; ${remedy}`, { details: { user, operation, resource, name } }),
    );
    this.#reported.set(message, reported);
    return reported;
  }

  /**
   * For a route that works, but skips a message that `allows` has refused. Each call writes an audit line, so the
   * caller remembers the result for the further messages of the route.
   */
  skipping({ kind, title, authors }: AuthoredRoute, needed: readonly Permission[]): Suspension | undefined {
    const [author] = authors ?? [];
    const lacking = author && this.#missing(author, needed);
    if (author === undefined || lacking === undefined) return undefined;
    const { user } = author;
    const { operation, resource, name } = lacking;
    const fields = { method: kind, route: title, operation, resource, name };
    this.#options.audit?.({ event: "denied", caller: { principal: user, address: "" }, fields });
    return this.#counting(
      kind,
      new QuireError("PERMISSION_DENIED", `${title} skips the messages that its author ${user} may not read`),
    );
  }

  #counting(route: RouteKind, error: QuireError): Reported {
    const { metrics, clock } = this.#options;
    const counter = metrics.counter("quire_denied_moves_total", { route });
    const reported = {
      lastMs: clock.monotonicMs(),
      refuse(): QuireError {
        counter.add();
        reported.lastMs = clock.monotonicMs();
        return error;
      },
    };
    return reported;
  }

  #missing(author: Author, needed: readonly Permission[]): Permission | undefined {
    const { view, administrators } = this.#options;
    if (administrators.includes(author.user)) return undefined;
    const { lists, isGone } = standingOf(view.access, author);
    return needed.find((permission) => {
      const { operation, resource, name, isImplied } = permission;
      // A route needs no rule that allows an MQTT topic.
      if (resource === "mqtt")
        return deniesName(lists, operation === "write" ? "write" : "read", name, placeholdersOf(author.user, ""));
      if (isGone && isImplied !== true) return true;
      return !listsAllow(lists, permission) || deniesSource(view.access, lists, permission);
    });
  }
}
