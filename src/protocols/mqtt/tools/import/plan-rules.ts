/** Turns an ACL file into rules. They never allow more than Mosquitto did, and each difference gets a note. */
import { createHash } from "node:crypto";
import type { AccessRule } from "../../../../base/access/access.ts";
import { isShared } from "../../../../base/access/level-filters.ts";
import { hasPartialPlaceholder, ruleFilterProblem } from "../../../../base/access/rule-names.ts";
import type { ImportEntry } from "../../../../base/import-entry.ts";
import { IMPORTED_ROLE, importedRoleOf } from "../../model/imported-users.ts";
import { overlap } from "../../model/names.ts";
import type { AclFile, AclLine } from "./mosquitto-files.ts";

/** This many users with the same lines share a role, because a cluster has room for no more rules than users. */
const SHARING_USERS_MIN = 20;

const OPERATION_OF = { read: "read", write: "write", readwrite: "all", deny: "all" } as const;
const PLACEHOLDER = /%[uc]/;

/** A rule without its principal. */
interface Grant extends Pick<AccessRule, "deny" | "operation" | "name"> {
  readonly line: AclLine;
}

export interface RulePlan {
  readonly rules: readonly AccessRule[];
  /** The role that a user shares with others. */
  readonly roleOf: ReadonlyMap<string, string>;
  readonly notes: readonly ImportEntry[];
}

export interface Clients {
  /** The users that are imported. A rule for another name would apply to a stranger. */
  readonly users: ReadonlySet<string>;
  readonly anonymousUser: string | undefined;
}

type Note = (line: AclLine, outcome: "created" | "skipped", reason: string) => void;

/** @param isPresent whether the cluster has a rule. A line whose rules are all present is noted as existing. */
export function planRules(
  acl: AclFile,
  { users, anonymousUser }: Clients,
  isPresent: (rule: AccessRule) => boolean = () => false,
): RulePlan {
  const noted: Parameters<Note>[] = [];
  const note: Note = (...parts) => void noted.push(parts);
  const newLines = new Set<AclLine>();
  const rulesOf = (principal: string, grants: readonly Grant[]): AccessRule[] =>
    grants.map(({ line, deny, operation, name }) => {
      const rule = { principal, deny, operation, resource: "mqtt", name } as const;
      if (!isPresent(rule)) newLines.add(line);
      return rule;
    });
  const patterns = acl.patterns.flatMap((line) => grantOf(line, true, note));
  const grantsOf = (lines: readonly AclLine[], user: string | undefined): Grant[] => {
    const own = lines.flatMap((line) => grantOf(line, false, note));
    noteDenials(own, user === undefined || hasPatterns(user) ? patterns : [], user, note);
    return own;
  };
  noteReserved(patterns, patterns, note);
  notePlaceholders(patterns, users, note);
  const rules = rulesOf(`role:${IMPORTED_ROLE}`, patterns);
  if (anonymousUser !== undefined) {
    const withoutUser = patterns.filter(({ line }) => !line.filter.includes("%u"));
    rules.push(...rulesOf(`user:${anonymousUser}`, [...grantsOf(acl.anonymous, undefined), ...withoutUser]));
  } else {
    for (const line of acl.anonymous)
      note(line, "skipped", "it is for clients without a login: use --anonymous-user, and set mqtt.anonymousUser");
  }
  const sections = [...acl.users].flatMap(([user, lines]) => {
    if (!users.has(user)) for (const line of lines) note(line, "skipped", "its user is not imported");
    const own = users.has(user) ? grantsOf(lines, user) : [];
    return own.length === 0 ? [] : { user, own, general: own.map((grant) => generalized(grant, user)) };
  });
  const roleOf = new Map<string, string>();
  for (const [key, members] of Map.groupBy(sections, ({ general }) => keyOf(general))) {
    if (members.length < SHARING_USERS_MIN) {
      for (const { user, own } of members) for (const rule of rulesOf(`user:${user}`, own)) rules.push(rule);
      continue;
    }
    // The name depends only on the rules, so the members of an earlier import gain nothing from a changed file.
    const role = `${IMPORTED_ROLE}-${createHash("sha256").update(key).digest("hex").slice(0, 16)}`;
    const [shared = []] = members.map(({ general }) => rulesOf(`role:${role}`, general));
    for (const rule of shared) rules.push(rule);
    for (const { user } of members) roleOf.set(user, role);
  }
  const notes = noted.map(
    ([line, outcome, reason]): ImportEntry => ({
      kind: "line",
      vhost: "",
      name: `${line.number} (${line.access} ${line.filter})`,
      outcome: outcome === "created" && !newLines.has(line) ? "exists" : outcome,
      reason,
    }),
  );
  return { rules, roleOf, notes };
}

const hasPatterns = (user: string): boolean => importedRoleOf(user) === IMPORTED_ROLE;

function notePlaceholders(patterns: readonly Grant[], users: ReadonlySet<string>, note: Note): void {
  const unfit = [...users].filter((user) => hasPatterns(user) && /\/|^\$/.test(user));
  for (const { line, deny, name } of patterns) {
    for (const user of name.includes("%u") ? unfit : [])
      note(line, "created", `the name ${user} is no plain level, so that user may get less`);
    if (name.includes("%c")) note(line, "created", "a client whose id has a / or begins with $ may get less");
    if (!deny && hasPartialPlaceholder({ resource: "mqtt", name }))
      note(line, "created", "it works as in Mosquitto 2.0; 2.1.0 to 2.1.2 replace %u and %c only as a whole level");
  }
}

const keyOf = (grants: readonly Grant[]): string =>
  [...new Set(grants.map(({ deny, operation, name }) => `${deny} ${operation} ${name}`))].sort().join("\n");

/** Returns a grant with `%u` that means the same for this user. */
function generalized(grant: Grant, user: string): Grant {
  if (/[/+#$]/.test(user)) return grant;
  const name = grant.name
    .split("/")
    .map((level) => level.replace(user, "%u"))
    .join("/");
  return ruleFilterProblem(name) === undefined ? { ...grant, name } : grant;
}

/** A line that no rule can express is left out if it allows, and is widened if it denies. */
function grantOf(line: AclLine, isPattern: boolean, note: Note): Grant[] {
  const { access, filter } = line;
  const problemOf = (text: string): string | undefined =>
    !isPattern && PLACEHOLDER.test(text) ? "has %u or %c as plain text" : ruleFilterProblem(text);
  const grant = { line, deny: access === "deny", operation: OPERATION_OF[access], name: filter };
  const problem = problemOf(filter);
  if (problem === undefined) return [grant];
  if (!grant.deny || isShared(filter)) {
    note(line, "skipped", `no rule can have a filter that ${problem}`);
    return [];
  }
  const levels = filter.split("/").map((level) => (level === "" || problemOf(level) === undefined ? level : "+"));
  let name = levels.join("/");
  while (problemOf(name) !== undefined) {
    levels.pop();
    name = [...levels, "#"].join("/");
  }
  note(line, "created", `it denies ${name}, because no rule can have a filter that ${problem}`);
  return [{ ...grant, name }];
}

function noteDenials(own: readonly Grant[], patterns: readonly Grant[], user: string | undefined, note: Note): void {
  const applying = patterns.filter(({ line }) => user !== undefined || !line.filter.includes("%u"));
  const asFilter = (name: string): string =>
    name
      .split("/")
      .map((level) => (level.includes("%c") ? "+" : level.split("%u").join(user ?? "")))
      .join("/");
  const denials = applying.filter(({ deny }) => deny).map(({ name }) => asFilter(name));
  for (const { line, deny, name } of own) {
    if (!deny && denials.some((denial) => overlap(denial, name)))
      note(line, "created", "a pattern denies some of its topics; in Mosquitto this line wins, and here the denial");
  }
  noteReserved(own, [...own, ...applying], note);
  noteReserved(applying, own, note);
}

function noteReserved(grants: readonly Grant[], others: readonly Grant[], note: Note): void {
  const broad = others.filter(({ deny, name }) => deny && /^[+#]/.test(name));
  for (const { line, deny, name } of grants) {
    if (!deny && name.startsWith("$") && broad.some((denial) => overlap(denial.name, name.slice(1))))
      note(line, "created", "a denial that begins with a wildcard also covers topics that begin with $");
  }
}
