/** Shows the authors of routes to a backup, and takes them from a restore. */

import type { CredentialKind, Permission } from "../../base/access/access.ts";
import {
  AUTHORS_MAX,
  type Author,
  type Authored,
  type Authorship,
  type WithAuthorship,
} from "../../base/access/authors.ts";
import { checkPermissions } from "../../base/access/check-permissions.ts";
import type { CallContext } from "../../base/call-context.ts";
import { KIB } from "../../base/limits.ts";
import { shown } from "../../base/shown.ts";
import { onCluster } from "../../server/routing/needs.ts";
import { checkReady } from "../../server/routing/topics.ts";
import type { Edge } from "../edge.ts";
import { count, refuseField } from "../validate.ts";
import { ruleField } from "./access-fields.ts";

const CREDENTIALS: readonly CredentialKind[] = ["password", "token", "certificate", "jwt"];
const AUTHORS_BYTES_MAX = 128 * KIB;

/** Authors are for the users who may list the rules. */
export const showsAuthors = (
  { withAuthors }: { readonly withAuthors?: boolean | undefined },
  { permissions }: CallContext,
): boolean => withAuthors === true && (permissions?.allows(onCluster("describe")) ?? true);

/** At least the size of the field in a message. */
export const authorsBytes = ({ authorRights }: Pick<Edge, "authorRights">, { authors }: Authored = {}): number =>
  authors === undefined ? 0 : jsonBytes(authors.map((author) => authorRights.portable(author)));

const jsonBytes = (authors: readonly Author[]): number => Buffer.byteLength(JSON.stringify(authors));

export function authorshipField(
  { authorRights }: Edge,
  { authors }: Authored,
  needed: readonly Permission[],
  isImplied = false,
): WithAuthorship {
  if (authors === undefined) return {};
  const messages = authors.map((author) => {
    const {
      user,
      credential = "",
      roles,
      hasUnknownRoles = false,
      formerRules,
    } = authorRights.portable(author, needed);
    return {
      user,
      credential,
      hasUnknownRoles,
      hasOwnRoles: roles !== undefined,
      roles: roles ?? [],
      isDeleted: formerRules !== undefined,
      formerRules: (formerRules ?? []).map(({ principal: _principal, ...rule }) => rule),
    };
  });
  return { authorship: { authors: messages, isImplied, isSuspended: !authorRights.allows(authors, needed) } };
}

/**
 * Returns the authors that a request names. A route gets the permissions of its authors, so naming them needs the same
 * permission as a rule.
 *
 * @throws QuireError PERMISSION_DENIED, INVALID_FIELD
 */
export function parseAuthors({ view }: Edge, { authors }: Authorship, { permissions }: CallContext): Author[] {
  if (permissions !== undefined) checkPermissions(permissions, [onCluster("alter")]);
  checkReady(view);
  count(authors, "authorship.authors", 1, AUTHORS_MAX);
  const parsed = authors.map(
    ({ user, credential: given, hasOwnRoles, roles, hasUnknownRoles, isDeleted, formerRules = [] }): Author => {
      const credential = CREDENTIALS.find((kind) => kind === given);
      if (user === "") refuseField("authorship.authors.user", "is empty", "name a user");
      if (credential === undefined && given !== "")
        refuseField("authorship.authors.credential", `is ${shown(given)}`, `use one of ${CREDENTIALS.join(", ")}`);
      return {
        user,
        ...(credential && { credential }),
        ...(hasOwnRoles && { roles }),
        ...(hasUnknownRoles && { hasUnknownRoles }),
        ...(isDeleted === true && {
          formerRules: formerRules.map((rule) =>
            ruleField({ ...rule, principal: `user:${user}` }, "authorship.authors.former_rules"),
          ),
        }),
      };
    },
  );
  const bytes = jsonBytes(parsed);
  return bytes <= AUTHORS_BYTES_MAX
    ? parsed
    : refuseField("authorship.authors", `has ${bytes} bytes`, `the limit is ${AUTHORS_BYTES_MAX}`);
}
