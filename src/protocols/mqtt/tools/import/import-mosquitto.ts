/** Imports Mosquitto's users and rules. It only adds, so it can be repeated, also after a failure. */

import { type AccessRule, allows } from "../../../../base/access/access.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { ImportEntry, ImportOutcome } from "../../../../base/import-entry.ts";
import { accessLimits } from "../../../../base/limits.ts";
import { shellWord } from "../../../../base/text/shell-word.ts";
import type { Quire } from "../../../../client/index.ts";
import type { ImportMqttUsersRequest, ImportMqttUsersResponse } from "../../../../wire/generated/messages.ts";
import { IMPORTED_ROLE, IMPORTED_USERS_PER_REQUEST, importedRoleOf } from "../../model/imported-users.ts";
import type { AclFile, PasswordFile } from "./mosquitto-files.ts";
import { type Clients, planRules } from "./plan-rules.ts";

/** Longer than every valid hash and name, so a damaged line cannot exceed the size of a request. */
const SENT_LENGTH_MAX = 1_024;

/** About two seconds of CPU time. `mosquitto_passwd -I` can choose far more than the usual 101 or 1,000 rounds. */
const ROUNDS_PER_REQUEST = 2_000_000;

type Users = ImportMqttUsersRequest["users"];

interface MosquittoImport {
  readonly passwords: PasswordFile | undefined;
  readonly acl: AclFile | undefined;
  readonly anonymousUser: string | undefined;
  readonly dryRun: boolean;
  /** Called from the first change on, with numbers of users. */
  onProgress(done: number, total: number): void;
}

const entry = (kind: string, name: string, outcome: ImportOutcome, reason = ""): ImportEntry => ({
  kind,
  vhost: "",
  name,
  outcome,
  reason,
});

const labelOf = ({ principal, deny, operation, name }: AccessRule): string =>
  `${principal} ${deny ? "deny" : "allow"} ${operation} ${name}`;

const batchesOf = <Item>(items: readonly Item[], size: number): Item[][] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));

/** A broker computes the hashes of a request one after the other, and must end within the request's deadline. */
function usersPerRequest(passwords: PasswordFile | undefined): number {
  let size = IMPORTED_USERS_PER_REQUEST;
  for (const hash of passwords?.hashes.values() ?? []) {
    const rounds = Number(/^\$7\$(\d+)\$/.exec(hash)?.[1] ?? 1);
    size = Math.min(size, Math.max(1, Math.floor(ROUNDS_PER_REQUEST / rounds)));
  }
  return size;
}

/** @throws QuireError QUOTA_EXCEEDED or INVALID_FIELD before any change */
export async function importMosquitto(quire: Quire, options: MosquittoImport): Promise<ImportEntry[]> {
  const { passwords, acl, anonymousUser, dryRun } = options;
  const mqtt = quire.mqtt();
  const names = new Set([...(passwords?.hashes.keys() ?? []), ...(acl?.users.keys() ?? [])]);
  if (anonymousUser !== undefined && names.has(anonymousUser)) {
    const message = `the files have a user ${anonymousUser}, whose rights all clients would get; choose another --anonymous-user`;
    throw new QuireError("INVALID_FIELD", message);
  }
  const broker = await mqtt.importUsers({ users: [], dryRun: true });
  const users = await checkUsers(quire, [...names], passwords);
  const imported = users.filter(({ outcome }) => outcome === "created" || outcome === "exists");
  const importedNames = new Set(imported.map(({ name }) => name));
  const all = await quire.security.rules();
  const present = new Map(all.filter(({ resource }) => resource === "mqtt").map((rule) => [labelOf(rule), rule]));
  const plan = acl && planRules(acl, { users: importedNames, anonymousUser }, (rule) => present.has(labelOf(rule)));
  const wanted = new Map(plan?.rules.map((rule) => [labelOf(rule), rule]));
  const missing = [...wanted].flatMap(([label, rule]) => (present.has(label) ? [] : rule));
  const created = imported.filter(({ formerRoles }) => formerRoles.length === 0).length;
  checkRoom("users", created === 0 ? 0 : created + (await quire.security.users()).length);
  checkRoom("rules", missing.length + all.length);

  const changed = imported.flatMap(({ name, passwordHash, outcome, formerRoles }): Users => {
    const role = plan?.roleOf.get(name);
    const roles = role === undefined || formerRoles.includes(role) ? [] : [role];
    return outcome === "created" || roles.length > 0 ? [{ name, passwordHash, roles }] : [];
  });
  if (!dryRun) await apply(quire, { users: changed, rules: missing }, options);

  const owners = new Set([
    `role:${IMPORTED_ROLE}`,
    ...[...importedNames, anonymousUser ?? ""].map((name) => `user:${name}`),
  ]);
  const kept = "the ACL file does not have it, and an import removes nothing";
  return [
    ...users.map(({ name, outcome, reason }) => entry("user", name, outcome, reason)),
    ...[...wanted.keys()].map((label) => entry("rule", label, present.has(label) ? "exists" : "created")),
    ...[...present].flatMap(([label, { principal }]) =>
      plan && owners.has(principal) && !wanted.has(label) ? entry("rule", label, "conflict", kept) : [],
    ),
    ...imported.flatMap(({ name, formerRoles }) =>
      formerRoles
        .filter((role) => plan && role.startsWith(`${IMPORTED_ROLE}-`) && role !== plan.roleOf.get(name))
        .map((role) => entry("role", `${role} of ${name}`, "conflict", kept)),
    ),
    ...(passwords?.skipped ?? []),
    ...new Map(plan?.notes.map((note) => [`${note.name}\n${note.reason}`, note])).values(),
    ...all.flatMap((rule) =>
      rule.principal === "user:*" && (rule.resource === "mqtt" || (rule.deny && rule.resource === "topic"))
        ? entry("rule", labelOf(rule), "exists", "this rule of the cluster applies to the imported users too")
        : [],
    ),
    ...(acl === undefined ? withoutAcl(importedNames, [...present.values()]) : []),
    ...withoutExchange(broker.exchange, all, { users: importedNames, anonymousUser }),
    ...behaviours(broker),
  ];
}

/** Sets the passwords that a restore has left out. It creates no user, and changes no role or rule. */
export async function importPasswords(quire: Quire, options: MosquittoImport): Promise<ImportEntry[]> {
  const { passwords, dryRun, onProgress } = options;
  const names = [...(passwords?.hashes.keys() ?? [])];
  const entries: ImportEntry[] = [];
  for (const batch of batchesOf(names, usersPerRequest(passwords))) {
    const users = batch.map((name) => sentUser(name, passwords));
    const answer = await quire.mqtt().importUsers({ users, dryRun, passwordsOnly: true });
    for (const [at, { name }] of users.entries()) {
      const { outcome = "failed", reason = "" } = answer.users[at] ?? {};
      entries.push(entry("password", name, outcome as ImportOutcome, reason));
    }
    if (!dryRun) onProgress(entries.length, names.length);
  }
  return [...entries, ...(passwords?.skipped ?? [])];
}

const sentUser = (name: string, passwords: PasswordFile | undefined) => ({
  name: name.slice(0, SENT_LENGTH_MAX),
  passwordHash: passwords?.hashes.get(name)?.slice(0, SENT_LENGTH_MAX) ?? "",
});

/** Asks the brokers what would become of each user. */
async function checkUsers(quire: Quire, names: readonly string[], passwords: PasswordFile | undefined) {
  const checked = [];
  for (const batch of batchesOf(names, usersPerRequest(passwords))) {
    const users = batch.map((name) => sentUser(name, passwords));
    const answer = await quire.mqtt().importUsers({ users, dryRun: true });
    for (const [at, user] of users.entries()) {
      const { outcome = "failed", reason = "", formerRoles = [] } = answer.users[at] ?? {};
      checked.push({ ...user, outcome: outcome as ImportOutcome, reason, formerRoles });
    }
  }
  return checked;
}

function checkRoom(what: "users" | "rules", count: number): void {
  const limit = accessLimits[what];
  if (count <= limit) return;
  const remedy = what === "users" ? "delete those that are not needed" : "replace topic lines with patterns";
  const message = `the cluster would have ${count} ${what}; the limit is ${limit}: ${remedy}. Nothing was changed`;
  throw new QuireError("QUOTA_EXCEEDED", message, { details: { limit } });
}

/** Denials come first, so that an import that is interrupted allows no more than a complete one. */
async function apply(
  quire: Quire,
  { users, rules }: { readonly users: Users; readonly rules: readonly AccessRule[] },
  { passwords, onProgress }: MosquittoImport,
): Promise<void> {
  const addRules = async (denies: boolean): Promise<void> => {
    const chosen = rules.filter(({ deny }) => deny === denies);
    for (const add of batchesOf(chosen, accessLimits.rulesPerRequest)) await quire.security.changeRules({ add });
  };
  onProgress(0, users.length);
  await quire.mqtt().dropDenied();
  await addRules(true);
  let done = 0;
  for (const batch of batchesOf(users, usersPerRequest(passwords))) {
    const answer = await quire.mqtt().importUsers({ users: batch });
    const taken = batch.find((_, at) => !["created", "exists"].includes(answer.users[at]?.outcome ?? ""));
    if (taken !== undefined)
      throw new QuireError("PRECONDITION_FAILED", `user ${taken.name} was changed during the import; repeat it`);
    done += batch.length;
    onProgress(done, users.length);
  }
  await addRules(false);
  onProgress(users.length, users.length);
}

function withoutAcl(users: ReadonlySet<string>, present: readonly AccessRule[]): ImportEntry[] {
  const roles = new Set([...users].map(importedRoleOf));
  return [...roles].map((role) =>
    entry(
      "behaviour",
      "access to all topics",
      "skipped",
      present.some(({ principal }) => principal === `role:${role}`)
        ? `without --acl, new users get the rules of the role ${role}, but not their own lines, not even denials`
        : `without --acl, the users get no rules; to allow all but $SYS, run: quire rule allow role:${role} all --mqtt '#'`,
    ),
  );
}

/** The import adds no such rule itself, because it would also let the devices publish with AMQP. */
function withoutExchange(name: string, rules: readonly AccessRule[], { users, anonymousUser }: Clients): ImportEntry[] {
  if (name === "") return [];
  const principals = new Set([...users].map((user) => `role:${importedRoleOf(user)}`));
  if (anonymousUser !== undefined) principals.add(`user:${anonymousUser}`);
  return [...principals].flatMap((who) => {
    const own = rules.filter(({ principal }) => principal === who || principal === "user:*");
    if (allows(own, { operation: "write", resource: "exchange", name })) return [];
    const command = `quire rule allow ${shellWord(who)} write --exchange ${shellWord(name)}`;
    const reason = `the broker has mqtt.exchange, so every message is denied until you run: ${command}`;
    return entry("behaviour", `publishing by ${who}`, "skipped", reason);
  });
}

/** The differences from Mosquitto that no line of the files causes. */
function behaviours(broker: ImportMqttUsersResponse): ImportEntry[] {
  const dropping = "dropping of denied messages";
  const skipped = (name: string, reason: string): ImportEntry => entry("behaviour", name, "skipped", reason);
  return [
    broker.closesDenied
      ? skipped(dropping, "the broker has mqtt.deniedPublish: close; remove that setting")
      : entry("behaviour", dropping, broker.droppedDenied ? "exists" : "created"),
    broker.strictSubscriptions
      ? skipped("subscriptions that are wider than their rules", "the broker has mqtt.strictSubscriptions: true")
      : skipped(
          "subscriptions without any allowed topic",
          "Mosquitto grants them and sends nothing; Quire refuses them",
        ),
    skipped("passwords that are not UTF-8", "a hash does not show them; give such devices new passwords"),
    skipped(
      "shared subscriptions",
      "each needs a rule that covers its filter, no denial within it, and: quire rule allow USER read --group GROUP",
    ),
  ];
}
