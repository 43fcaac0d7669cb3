/**
 * The RPCs that change users and tokens. The controller gets only verifiers and hashes, except for an access key, whose
 * secret every broker needs.
 */

import { assert } from "../../base/assert.ts";
import type { CallContext } from "../../base/call-context.ts";
import { accessLimits } from "../../base/limits.ts";
import type { SetUser } from "../../core/cluster/access-info.ts";
import { changeAccess } from "../../server/routing/access.ts";
import { checkReady } from "../../server/routing/topics.ts";
import { newAccessKey, newToken } from "../../server/security/logins/api-token.ts";
import { verifiersFor } from "../../server/security/logins/password-verifiers.ts";
import type * as messages from "../../wire/generated/messages.ts";
import type { Empty, Init } from "../../wire/messages/messages.ts";
import type { Edge } from "../edge.ts";
import { integer, refuseField } from "../validate.ts";
import { descriptionField, notesField, passwordField, rolesField, storedName, tokenIdField } from "./access-fields.ts";

export async function setUser(
  edge: Edge,
  request: messages.SetUserRequest,
  context: CallContext,
): Promise<Init<messages.SetUserResponse>> {
  const { mustBeNew, mustExist, password } = request;
  const keepOldPasswordMs = integer(
    request.keepOldPasswordMs,
    "keep_old_password_ms",
    0,
    accessLimits.keepOldPasswordMs,
  );
  if (mustBeNew && mustExist) refuseField("must_exist", "is set together with must_be_new", "set at most one of them");
  if (keepOldPasswordMs > 0 && password === undefined)
    refuseField("keep_old_password_ms", "is set without a password", "set the new password too");
  const command: SetUser = {
    kind: "set-user",
    user: storedName(request.name, "name"),
    ...(request.roles !== null && { roles: rolesField(request.roles.names, "roles.names") }),
    ...(Object.keys(request.notes).length > 0 && { notes: notesField(request.notes, "notes") }),
    ...(mustBeNew && { must: "be-new" }),
    ...(mustExist && { must: "exist" }),
    ...(keepOldPasswordMs > 0 && { keepOldPasswordMs }),
    ...(password === "" && { password: null }),
    ...(context.caller.principal === request.name && unlessRevoked(edge, request.name, context)),
  };
  const complete = password ? await withPassword(edge, command, passwordField(password, "password"), context) : command;
  return { user: (await changeAccess(edge, complete, context)).user ?? null };
}

/**
 * Without this condition, a user's own call that is still in progress could undo the reset of its password, or its
 * deletion.
 */
function unlessRevoked({ view }: Edge, name: string, { caller }: CallContext): Pick<SetUser, "ifPasswordIdMin"> {
  const user = view.access.user(name);
  // An administrator with a certificate may create its own user. No password has the id 0.
  return user === undefined && caller.credential === "certificate" ? {} : { ifPasswordIdMin: user?.passwordIdMin ?? 0 };
}

async function withPassword(
  { view, accessCatchUp }: Edge,
  command: SetUser,
  password: string,
  context: CallContext,
): Promise<SetUser> {
  checkReady(view);
  // The verifiers depend on the present password, which an earlier attempt of this call may just have set through
  // another broker.
  await accessCatchUp.run();
  const present = view.access.user(command.user)?.password;
  const verifiers = await verifiersFor({
    password,
    present,
    isRotation: command.keepOldPasswordMs !== undefined,
    address: context.caller.address,
  });
  context.signal.throwIfAborted();
  return { ...command, password: verifiers };
}

export async function deleteUser(
  edge: Edge,
  { name }: messages.DeleteUserRequest,
  context: CallContext,
): Promise<Empty> {
  await changeAccess(edge, { kind: "delete-user", user: storedName(name, "name") }, context);
  return {};
}

export async function createToken(
  edge: Edge,
  request: messages.CreateTokenRequest,
  context: CallContext,
): Promise<messages.CreateTokenResponse> {
  const user = ownerOf(request, context);
  const description = descriptionField(request.description, "description");
  const lifetimeMs = integer(request.lifetimeMs, "lifetime_ms", 0, accessLimits.tokenLifetimeMs);
  const { id, secret, hash } = request.accessKey ? newAccessKey() : newToken();
  const change = await changeAccess(
    edge,
    { kind: "create-token", user, id, hash, ...(request.accessKey && { secret }), description, lifetimeMs },
    context,
  );
  const token = change.user?.tokens.find((each) => each.id === id);
  assert(token !== undefined, "a user has the token that was just created");
  return { token, secret };
}

export async function deleteToken(
  edge: Edge,
  request: messages.DeleteTokenRequest,
  context: CallContext,
): Promise<Empty> {
  await changeAccess(
    edge,
    { kind: "delete-token", user: ownerOf(request, context), id: tokenIdField(request.id, "id") },
    context,
  );
  return {};
}

const ownerOf = ({ user }: { readonly user: string }, { caller }: CallContext): string =>
  storedName(
    user || (caller.principal ?? refuseField("user", "is empty, and the caller has not logged in", "name a user")),
    "user",
  );
