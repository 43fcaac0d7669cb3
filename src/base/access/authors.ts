/** The users on whose behalf brokers move records after the request has ended. Pure. */
import type { Caller } from "../call-context.ts";
import type { AccessRule } from "./access.ts";

/** Stored as JSON. It has the roles of a JWT or a device, because the cluster metadata does not. */
export interface Author extends Pick<Caller, "credential" | "roles" | "hasUnknownRoles"> {
  readonly user: string;
  /** Tells a stored user from a later one with its name. Absent in routes from before release 0.5.0. */
  readonly userId?: number;
  /** The last rules of a user that was deleted before a backup. Only a restore sets them. */
  readonly formerRules?: readonly AccessRule[];
}

/**
 * The users who have declared a route, newest first. It works while one of them has its permissions, so a program can
 * change its user without a gap. Undefined if no rule restricts the route: an administrator has declared it, or it is
 * from below feature level 10.
 */
export type Authors = readonly Author[] | undefined;

export interface Authored {
  /** Replaced in place, because the identity of a binding or an exchange must outlast a further declaration. */
  authors?: Authors;
}

/** The authors of a route, as the protocol and backups have them. amqp.proto describes the fields. */
export interface Authorship {
  readonly authors: readonly {
    readonly user: string;
    readonly credential: string;
    readonly hasOwnRoles: boolean;
    readonly roles: readonly string[];
    readonly hasUnknownRoles: boolean;
    /** Both are absent in the backups of release 0.4.0. */
    readonly isDeleted?: boolean;
    readonly formerRules?: readonly {
      readonly deny: boolean;
      readonly operation: string;
      readonly resource: string;
      readonly name: string;
    }[];
  }[];
  readonly isImplied: boolean;
  readonly isSuspended: boolean;
}

export interface WithAuthorship {
  /** Absent for a route without authors, and in the backups of release 0.3.0. */
  readonly authorship?: Authorship;
}

export const AUTHORS_MAX = 4;

/** Returns undefined for an anonymous caller. */
export const authorOf = ({ principal: user, credential, roles, hasUnknownRoles }: Caller): Author | undefined =>
  user === undefined
    ? undefined
    : { user, ...(credential && { credential }), ...(roles && { roles }), ...(hasUnknownRoles && { hasUnknownRoles }) };

const identityOf = ({ user, userId, formerRules, roles = [], hasUnknownRoles }: Author): string =>
  JSON.stringify([user, userId, formerRules, [...roles].sort(), hasUnknownRoles]);

/** Returns the authors after a further declaration: `known` itself if they stay the same. */
export function joinAuthors(known: Authors, added: Authors): Authors {
  if (known === undefined || added === undefined) return undefined;
  if (added.every((author) => known.some((other) => identityOf(other) === identityOf(author)))) return known;
  return [...added, ...known.filter(({ user }) => added.every((author) => author.user !== user))].slice(0, AUTHORS_MAX);
}

/** Returns the field for a copy of an object. Objects without authors lack it. */
export const authorsIn = ({ authors }: Authored): Authored | undefined => authors && { authors };

/** Like `authorsIn`. */
export const authorshipIn = ({
  authorship,
}: {
  readonly authorship?: Authorship | null | undefined;
}): WithAuthorship => (authorship ? { authorship } : {});
