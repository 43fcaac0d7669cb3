/**
 * Sets users and permissions as RabbitMQ's tools do: unlike an import, a change replaces what was there. The caller
 * checks alter on the cluster, and catches up with the users first.
 */

import type { AccessRule } from "../../../../base/access/access.js";
import { isStoredName, STORED_NAMES } from "../../../../base/access/access-names.js";
import { isRuleName } from "../../../../base/access/rule-names.js";
import { QuireError } from "../../../../base/errors.js";
import { USER_NOTES_LEVEL } from "../../../../base/feature-level.js";
import { accessLimits } from "../../../../base/limits.js";
import { levelNotReached } from "../../../../base/refusals.js";
import { shown } from "../../../../base/shown.js";
import type { AccessCommand, SetUser } from "../../../../core/cluster/access-info.js";
import { changeAccess } from "../../../../server/routing/access.js";
import { audited } from "../../../../server/routing/audited.js";
import {
  importedVerifier,
  isOfEmptyPassword,
  readSaltedHash,
} from "../../../../server/security/logins/imported-password.js";
import { keyDerivations } from "../../../../server/security/logins/key-derivations.js";
import { verifiersFor } from "../../../../server/security/logins/password-verifiers.js";
import { sourceOf } from "../../../../server/security/logins/source-of.js";
import type { SessionCall } from "../../../../server/security/session-call.js";
import { amqpLimits } from "../../model/amqp-limits.js";
import type { FileEntry } from "../../model/definitions-file.js";
import type { NamedLimits } from "../../model/vhost-details.js";
import type { AmqpRouting } from "../amqp-routing.js";
import { limitNotes } from "../user-limits.js";
import { type Grant, isOfTag, keyOfRule, permissionGrants, rulesFor, tagGrants } from "./grants.js";
import { permissionNote, tagsNote, UserAccess } from "./user-access.js";

export interface Changing {
  readonly routing: AmqpRouting;
  readonly call: SessionCall;
}

const invalid = (message: string): QuireError => new QuireError("INVALID_FIELD", message);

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
export const changeAudited = ({ routing, call }: Changing, command: AccessCommand, audit: object): Promise<unknown> =>
  audited(call, audit, () => changeAccess(routing, command, call));

/**
 * Returns a sentence for each tag that does not carry over as a whole.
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
    notes: { ...tagsNote(tags), ...limitNotes(limits) },
    ...(own && { ifPasswordIdMin: own.passwordIdMin }),
    ...(!keepsPassword && (await passwordOf(changing, user))),
  };
  call.signal.throwIfAborted();
  await changeAudited(changing, command, { user: name, tags, limits, setsPassword: !keepsPassword });
  const access = accessOf(routing, name);
  const granted = tags.map((tag) => ({ tag, ...tagGrants(tag, access.vhosts) }));
  await replaceRules(
    changing,
    access,
    access.rules.filter(isOfTag),
    granted.flatMap(({ grants }) => grants),
  );
  return granted.flatMap(({ tag, lost }) => (lost === "" ? [] : `tag ${tag}: ${lost}`));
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
    const { passwordLengthMin: min, passwordBytes: max } = accessLimits;
    if (given !== "") throw invalid("set either password or password_hash");
    if ([...password].length < min || Buffer.byteLength(password) > max || /\p{Cc}/u.test(password))
      throw invalid(`a password has at least ${min} characters, at most ${max} bytes, and no control character`);
    const present = routing.view.access.user(name)?.password;
    return { password: await verifiersFor({ password, present, isRotation: false, address }) };
  }
  if (given === "") return { password: null };
  const hash = readSaltedHash(given, algorithm);
  if (hash === undefined) throw invalid("password_hash must be a salted hash with SHA-256 or SHA-512");
  if (isOfEmptyPassword(hash)) return { password: null };
  return { imported: await keyDerivations.run(sourceOf(address), () => importedVerifier(hash)) };
}

/** Refuses an expression that rules cannot express, because tools such as Terraform show no remark of a success. */
export async function setPermission(changing: Changing, permission: FileEntry<"permissions">): Promise<void> {
  const { user, vhost } = permission;
  const access = accessOf(changing.routing, user);
  checkChangeable(changing.routing, user);
  const { grants, narrowed } = permissionGrants(permission);
  if (narrowed.length > 0)
    throw invalid(
      `nothing was changed, because rules know only names and prefixes: ${narrowed.join("; ")}; ` +
        "begin each expression with ^ and escape its dots, as in ^(orders|jobs\\..*)$",
    );
  const ofTags = access.notedTags.flatMap((tag) => tagGrants(tag, [vhost]).grants);
  await replaceRules(
    changing,
    access,
    [...access.usingRulesIn(vhost), ...access.notedDenials(vhost)],
    [...grants, ...ofTags],
  );
  await setNotes(changing, user, permissionNote(vhost, permission, access.foreignDenials(permission)));
}

export async function clearPermission(changing: Changing, access: UserAccess, vhost: string): Promise<void> {
  await replaceRules(changing, access, [...access.rulesIn(vhost), ...access.notedDenials(vhost)], []);
  // Without a virtual host, nothing shows that the rules of a tag were removed, and a new permission would restore
  // them.
  const { notedTags: kept, givenTags: given } = access;
  await setNotes(changing, access.name, {
    ...permissionNote(vhost, undefined),
    ...(kept.length < given.length && tagsNote(kept)),
  });
}

/** The change of the rules is in the audit log already. Does nothing below the feature level of notes. */
export async function setNotes(
  { routing, call }: Changing,
  user: string,
  notes: NonNullable<SetUser["notes"]>,
): Promise<void> {
  if (routing.view.featureLevel < USER_NOTES_LEVEL) return;
  await changeAccess(routing, { kind: "set-user", user, must: "exist", notes }, call);
}

function checkChangeable(routing: AmqpRouting, name: string): void {
  const [problem, { featureLevel }] = [userNameProblem(routing, name), routing.view];
  if (problem !== undefined) throw invalid(problem);
  if (featureLevel < USER_NOTES_LEVEL)
    throw levelNotReached("setting users and permissions in the management API", {
      needed: USER_NOTES_LEVEL,
      featureLevel,
    });
}

/** Rules that stay are not touched, so a repeated request interrupts no consumer. */
async function replaceRules(
  changing: Changing,
  access: UserAccess,
  former: readonly AccessRule[],
  grants: readonly Grant[],
): Promise<void> {
  const { rulesPerRequest: max } = accessLimits;
  const wanted = new Map(rulesFor(access.name, grants).map((rule) => [keyOfRule(rule), rule]));
  const add = [...wanted.values()].filter((rule) => !access.has(rule));
  const unnamed = add.find(({ resource, name }) => !isRuleName(resource, name));
  if (unnamed !== undefined) throw invalid(`no rule can name the ${unnamed.resource} ${shown(unnamed.name)}`);
  if (add.length > max) throw invalid(`the change needs ${add.length} rules; the limit is ${max}`);
  // The denials come last, so that no step allows more than before.
  const left = former.filter((rule) => !wanted.has(keyOfRule(rule)));
  const change = (rules: { add: AccessRule[]; remove: AccessRule[] }) =>
    changeAudited(changing, { kind: "change-rules", ...rules }, rules);
  while (left.length > max) await change({ add: [], remove: left.splice(0, max) });
  if (add.length + left.length > 0) await change({ add, remove: left });
}
