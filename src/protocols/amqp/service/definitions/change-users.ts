/**
 * Sets users and their rules as RabbitMQ's tools do: unlike an import, a change replaces what was there. The caller
 * checks alter on the cluster, and catches up with the users first.
 */

import type { AccessRule } from "../../../../base/access/access.ts";
import { isStoredName, STORED_NAMES } from "../../../../base/access/access-names.ts";
import { isRuleName } from "../../../../base/access/rule-names.ts";
import type { CallContext } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { accessLimits } from "../../../../base/limits.ts";
import { shown } from "../../../../base/shown.ts";
import type { AccessCommand, SetUser } from "../../../../core/cluster/access-info.ts";
import { changeAccess, newestAccess } from "../../../../server/routing/access.ts";
import { audited } from "../../../../server/routing/audited.ts";
import {
  importedVerifier,
  isOfEmptyPassword,
  readSaltedHash,
} from "../../../../server/security/logins/imported-password.ts";
import { keyDerivations } from "../../../../server/security/logins/key-derivations.ts";
import { verifiersFor } from "../../../../server/security/logins/password-verifiers.ts";
import { sourceOf } from "../../../../server/security/logins/source-of.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import type { FileEntry } from "../../model/definitions-file.ts";
import { limitNotes } from "../../model/user-limits.ts";
import type { NamedLimits } from "../../model/vhost-details.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { retrying } from "../topology/stored-changes.ts";
import { type Grant, keyOfRule, rulesFor, tagGrants, tagOfRule } from "./grants.ts";
import { tagsNote, UserAccess } from "./user-access.ts";

export interface Changing {
  readonly routing: AmqpRouting;
  readonly call: SessionCall;
  /** Takes the place of the call towards the controller, if the caller needs no permission for the change. */
  readonly context?: CallContext;
}

export const invalid = (message: string): QuireError => new QuireError("INVALID_FIELD", message);

/** Returns why a user of RabbitMQ cannot have its name here, or undefined. */
export function userNameProblem({ administrators }: AmqpRouting, name: string): string | undefined {
  if (name === "guest")
    return "RabbitMQ admits guest only from its own machine, and Quire would admit it from anywhere; create another user";
  if (!isStoredName(name)) return `the name of a user has ${STORED_NAMES}; create it under another name`;
  return administrators?.includes(name)
    ? "auth.administrators has this name, so the user could do everything; create it with quire user create"
    : undefined;
}

/** @throws QuireError USER_NOT_FOUND */
export function accessOf(routing: AmqpRouting, name: string): UserAccess {
  const user = routing.view.access.user(name);
  if (user !== undefined) return new UserAccess(routing, user);
  throw new QuireError("USER_NOT_FOUND", `there is no user ${shown(name)}`, { details: { user: name } });
}

/** @param audit the command without its secrets */
export const changeAudited = (
  { routing, call, context = call }: Changing,
  command: AccessCommand,
  audit: object,
): Promise<unknown> => audited(call, audit, () => changeAccess(routing, command, context));

/**
 * Returns a sentence for each tag that does not carry over as a whole, and for a short password.
 *
 * @param keepsPassword whether the request names neither a password nor a hash
 */
export async function setUser(changing: Changing, user: FileEntry<"users">, keepsPassword: boolean): Promise<string[]> {
  const { routing, call } = changing;
  const { name, tags, limits } = user;
  checkChangeable(routing, name);
  if (tags.length > accessLimits.rolesPerUser || tags.some((tag) => tag.length > amqpLimits.nameBytes))
    throw invalid(`a user has at most ${accessLimits.rolesPerUser} tags of ${amqpLimits.nameBytes} characters`);
  // A user's own request that is still in progress must not undo the reset of its password, or its deletion.
  const own = call.caller.principal === name ? routing.view.access.user(name) : undefined;
  const command: SetUser = {
    kind: "set-user",
    user: name,
    notes: limitNotes(limits),
    ...(own && { ifPasswordIdMin: own.passwordIdMin }),
    ...(!keepsPassword && (await passwordOf(changing, user))),
  };
  call.signal.throwIfAborted();
  await changeAudited(changing, command, { user: name, tags, limits, setsPassword: !keepsPassword });
  await replaceRules(changing, name, (access) => {
    // A tag that is only read from the rules may hold in some virtual hosts. Writing it back must not widen it.
    const { notedTags, tags: shownTags } = access;
    const kept = tags.filter((tag) => shownTags.includes(tag) && !notedTags.includes(tag));
    const given = tags.filter((tag) => !kept.includes(tag));
    return {
      former: access.rules.filter((rule) => {
        const tag = tagOfRule(rule);
        return tag !== undefined && !kept.includes(tag);
      }),
      grants: given.flatMap((tag) => tagGrants(tag, access.vhosts).grants),
      notes: tagsNote(given),
    };
  });
  const lost = tags.map((tag) => ({ tag, ...tagGrants(tag, []) })).filter(({ lost }) => lost !== "");
  // RabbitMQ has no minimum, and a hash would evade one.
  const isShort = user.password !== "" && [...user.password].length < accessLimits.passwordLengthMin;
  return [
    ...lost.map(({ tag, lost }) => `tag ${tag}: ${lost}`),
    ...(isShort ? [`the password is easy to guess; use at least ${accessLimits.passwordLengthMin} characters`] : []),
  ];
}

export async function setUserLimits(changing: Changing, user: string, limits: NamedLimits): Promise<void> {
  await changeAudited(changing, { kind: "set-user", user, must: "exist", notes: limitNotes(limits) }, { user, limits });
}

async function passwordOf(
  { routing, call }: Changing,
  { name, password, password_hash: given, hashing_algorithm: algorithm }: FileEntry<"users">,
): Promise<Pick<SetUser, "password" | "imported">> {
  const { address } = call.caller;
  if (password !== "") {
    const { passwordBytes: max } = accessLimits;
    if (given !== "") throw invalid("set either password or password_hash");
    if (Buffer.byteLength(password) > max || /\p{Cc}/u.test(password))
      throw invalid(`a password has at most ${max} bytes, and no control character`);
    const present = routing.view.access.user(name)?.password;
    return { password: await verifiersFor({ password, present, isRotation: false, address }) };
  }
  if (given === "") return { password: null };
  const hash = readSaltedHash(given, algorithm);
  if (hash === undefined) throw invalid("password_hash must be a salted hash with SHA-256 or SHA-512");
  if (isOfEmptyPassword(hash)) return { password: null };
  return { imported: await keyDerivations.run(sourceOf(address), () => importedVerifier(hash)) };
}

export function checkChangeable(routing: AmqpRouting, name: string): void {
  const problem = userNameProblem(routing, name);
  if (problem !== undefined) throw invalid(problem);
}

export interface Replacement {
  readonly former: readonly AccessRule[];
  readonly grants: readonly Grant[];
  readonly notes: NonNullable<SetUser["notes"]>;
}

/**
 * Changes the rules and notes of a user together. If another request has changed them since `plan` has read them, it
 * plans again, so the rules of two requests never add up. Rules that stay are not touched, so a repeated request
 * interrupts no consumer.
 */
export async function replaceRules(
  changing: Changing,
  user: string,
  plan: (access: UserAccess) => Replacement,
): Promise<void> {
  const { routing, call } = changing;
  let attempts = 0;
  const attempt = async (): Promise<boolean> => {
    if (attempts++ > 0) await newestAccess(routing);
    const access = accessOf(routing, user);
    return await replaceSome(changing, access, plan(access));
  };
  for (let isDone = false; !isDone;)
    isDone = await retrying(routing, call, ({ reason }) => reason === "CONFLICT", attempt);
}

/** Returns false if more rules must be removed than fit into one command. */
async function replaceSome(
  changing: Changing,
  access: UserAccess,
  { former, grants, notes }: Replacement,
): Promise<boolean> {
  const { rulesPerRequest: max } = accessLimits;
  const wanted = new Map(rulesFor(access.name, grants).map((rule) => [keyOfRule(rule), rule]));
  const add = [...wanted.values()].filter((rule) => !access.has(rule));
  const unnamed = add.find(({ resource, name }) => !isRuleName(resource, name));
  if (unnamed !== undefined) throw invalid(`no rule can name the ${unnamed.resource} ${shown(unnamed.name)}`);
  if (add.length > max) throw invalid(`the change needs ${add.length} rules; the limit is ${max}`);
  // The denials come last, so that no step allows more than before.
  const left = former.filter((rule) => access.has(rule) && !wanted.has(keyOfRule(rule)));
  if (add.length + left.length === 0 && access.hasNotes(notes)) return true;
  const isLast = left.length <= max;
  const rules = { add: isLast ? add : [], remove: left.slice(0, max) };
  const of = { user: access.name, digest: access.digest(), ...(isLast && { notes }) };
  await changeAudited(changing, { kind: "change-rules", ...rules, of }, { user: access.name, ...rules });
  return isLast;
}
