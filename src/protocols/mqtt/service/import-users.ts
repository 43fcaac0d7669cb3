/** Imports the users of Mosquitto. It changes no password, and removes no role. */

import { rolesField } from "../../../api/security/access-fields.ts";
import { count, refuseField } from "../../../api/validate.ts";
import { isStoredName, STORED_NAMES } from "../../../base/access/access-names.ts";
import type { CallContext } from "../../../base/call-context.ts";
import type { ImportOutcome } from "../../../base/import-entry.ts";
import { neverHadPassword, type SetUser } from "../../../core/cluster/access-info.ts";
import { changeAccess, newestAccess } from "../../../server/routing/access.ts";
import {
  digestOf,
  importedVerifier,
  MOSQUITTO_ROUNDS_MAX,
  readMosquittoHash,
} from "../../../server/security/logins/imported-password.ts";
import { keyDerivations } from "../../../server/security/logins/key-derivations.ts";
import { sourceOf } from "../../../server/security/logins/source-of.ts";
import type { ImportMqttUsersRequest, ImportMqttUsersResponse } from "../../../wire/generated/messages.ts";
import { IMPORTED_USERS_PER_REQUEST, importedRoleOf } from "../model/imported-users.ts";
import { mqttOf } from "../state/mappings/mqtt-mappings.ts";
import { dropsDenied } from "./drops-denied.ts";
import type { MqttRouting } from "./mqtt-routing.ts";

const createIt = (name: string): string =>
  `run quire user create NAME --role ${importedRoleOf(name)}, and repeat the import for its rules`;

interface Decision {
  readonly outcome: ImportOutcome;
  readonly reason: string;
  readonly command?: () => Promise<SetUser>;
}

/** @throws QuireError INVALID_FIELD, QUOTA_EXCEEDED */
export async function importUsers(
  routing: MqttRouting,
  request: ImportMqttUsersRequest,
  context: CallContext,
): Promise<ImportMqttUsersResponse> {
  const { view, mqtt, mqttBroker } = routing;
  const { users, dryRun, passwordsOnly } = request;
  count(users, "users", 0, IMPORTED_USERS_PER_REQUEST);
  if (new Set(users.map(({ name }) => name)).size < users.length)
    refuseField("users", "has a name twice", "send each user once");
  const access = await newestAccess(routing);
  const decided = await Promise.all(
    users.map(async (user, at) => ({
      formerRoles: [...access.rolesOf(user.name)],
      ...(await decide(
        routing,
        { ...user, roles: rolesField([importedRoleOf(user.name), ...user.roles], `users[${at}].roles`), passwordsOnly },
        context,
      )),
    })),
  );
  const droppedDenied = dropsDenied(routing);
  if (!dryRun) {
    if (!passwordsOnly && mqttOf(view).dropsDenied !== true) {
      await mqtt.mappings.prepare();
      await mqtt.controllerCalls.change({ command: { kind: "drop-denied-mqtt" } }, context);
      await mqtt.mappings.catchUp();
    }
    const changes = decided.map(async ({ command }) => command && changeAccess(routing, await command(), context));
    // No change outlasts the call, so a repeated request finds its users.
    await Promise.allSettled(changes);
    await Promise.all(changes);
  }
  return {
    users: decided.map(({ outcome, reason, formerRoles }) => ({ outcome, reason, formerRoles })),
    droppedDenied,
    closesDenied: mqttBroker.config.deniedPublish === "close",
    strictSubscriptions: mqttBroker.config.strictSubscriptions,
    exchange: mqtt.exchange?.needs("write", "", "").find(({ resource }) => resource === "exchange")?.name ?? "",
  };
}

const skipped = (reason: string): Decision => ({ outcome: "skipped", reason });

async function decide(
  { view, administrators }: MqttRouting,
  { name, passwordHash, roles, passwordsOnly }: ImportMqttUsersRequest["users"][number] & { passwordsOnly: boolean },
  { caller, signal }: CallContext,
): Promise<Decision> {
  if (!isStoredName(name)) return skipped(`the name of a user has ${STORED_NAMES}; create it under another name`);
  if (administrators?.includes(name))
    return skipped("auth.administrators has this name, so the user could do everything; rename one of the two");
  const known = view.access.user(name);
  if (known === undefined && passwordsOnly) return skipped("the cluster does not have this user");
  if (known !== undefined && !known.roles.includes(importedRoleOf(name))) {
    const reason = `it gets neither password nor rules; if it is the same user, give it the role ${importedRoleOf(name)}, and repeat the import`;
    return { outcome: "conflict", reason };
  }
  const all = rolesField([...new Set([...(known?.roles ?? []), ...(passwordsOnly ? [] : roles)])], "roles");
  const exists = known && {
    outcome: "exists" as const,
    reason: passwordHash === "" ? "" : "its password is left unchanged",
    ...(all.length > known.roles.length && {
      command: async (): Promise<SetUser> => ({ kind: "set-user", user: name, must: "exist", roles: all }),
    }),
  };
  // A restore creates users without their passwords.
  if (exists && !neverHadPassword(known)) return exists;
  const hash = readMosquittoHash(passwordHash);
  if (hash === undefined) return exists ?? skipped(hashProblem(name, passwordHash));
  const derive = <Result>(work: () => Promise<Result>): Promise<Result> =>
    keyDerivations.run(sourceOf(caller.address), async () => {
      signal.throwIfAborted();
      return await work();
    });
  if (hash.digest.equals(await derive(() => digestOf("", hash))))
    return exists ?? skipped(`its password is empty, which counts as no login; ${createIt(name)}`);
  return {
    outcome: "created",
    reason: "",
    command: async () => ({
      kind: "set-user",
      user: name,
      ...(known ? { ifPasswordIdMin: known.passwordIdMin } : { must: "be-new" }),
      ...(!passwordsOnly && { roles: all }),
      imported: await derive(() => importedVerifier(hash)),
    }),
  };
}

function hashProblem(name: string, text: string): string {
  if (text === "")
    return `the password file has no hash for it, or several; if it uses a certificate, ${createIt(name)}`;
  const problem = text.startsWith("$argon2")
    ? "its hash is Argon2, which Quire cannot check"
    : `only hashes of the forms $6$ and $7$ with up to ${MOSQUITTO_ROUNDS_MAX} rounds carry over, not plain text`;
  return `${problem}; hash its password with mosquitto_passwd -H sha512-pbkdf2, or ${createIt(name)}`;
}
