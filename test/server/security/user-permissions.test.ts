import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type AccessRule,
  allows,
  OPERATIONS,
  type Operation,
  type Permission,
} from "../../../src/base/access/access.ts";
import type { IdentityView } from "../../../src/core/cluster/access-info.ts";
import { UserPermissions } from "../../../src/server/security/user-permissions.ts";
import { forwardedCaller, forwardingHeaders } from "../../../src/wire/forwarding.ts";
import * as fc from "../../support/fast-check.ts";

const rule = (operation: AccessRule["operation"], name: string, more: Partial<AccessRule> = {}): AccessRule => ({
  principal: "user:ada",
  deny: false,
  operation,
  resource: "topic",
  name,
  ...more,
});
const topic = (operation: Operation, name: string): Permission => ({ operation, resource: "topic", name });

function given(rules: readonly AccessRule[], caller: { roles?: string[]; hasUnknownRoles?: true } = {}) {
  const byPrincipal = new Map<string, readonly AccessRule[]>();
  const watchers = new Set<() => void>();
  const access = {
    version: 0,
    sources: { version: 0, of: () => [] },
    rolesOf: () => ["ops"],
    rulesOf: (principal: string) => byPrincipal.get(principal) ?? [],
    rules: () => [...byPrincipal.values()].flat(),
    watch(changed: () => void) {
      watchers.add(changed);
      return () => watchers.delete(changed);
    },
  };
  const add = (added: AccessRule): void => {
    byPrincipal.set(added.principal, [...access.rulesOf(added.principal), added]);
    access.version += 1;
    for (const changed of watchers) changed();
  };
  rules.forEach(add);
  const call = new AbortController();
  const denials: unknown[] = [];
  const options = {
    caller: { principal: "ada", address: "", ...caller },
    call,
    denied: ({ details }: { details: object }) => denials.push(details),
  };
  return {
    permissions: new UserPermissions({ ...options, access: access as unknown as IdentityView }),
    add,
    call,
    watchers,
    denials,
  };
}

test("nothing is allowed without a rule, and a rule allows only its operation, resource and name", () => {
  assert.equal(allows([], topic("read", "a")), false);
  assert.equal(allows([rule("read", "a")], topic("read", "a")), true);
  assert.equal(allows([rule("read", "a")], topic("read", "ab")), false);
  assert.equal(allows([rule("read", "a")], topic("write", "a")), false);
  assert.equal(allows([rule("read", "a", { resource: "group" })], topic("read", "a")), false);
  assert.equal(allows([rule("all", "a*")], topic("delete", "ab")), true);
});

test("a denial wins over a more exact permission, in any order", () => {
  const rules = [rule("read", "secret.a"), rule("all", "secret*", { deny: true })];
  for (const ordered of [rules, rules.toReversed()]) assert.equal(allows(ordered, topic("read", "secret.a")), false);
});

test("allowing an operation allows describe, and denying one does not deny describe", () => {
  const without = OPERATIONS.filter((operation) => !allows([rule(operation, "a")], topic("describe", "a")));
  assert.deepEqual(without, [
    "describe-configs",
    "alter-configs",
    "cluster-action",
    "create-topics",
    "idempotent-write",
    "two-phase-commit",
  ]);
  assert.equal(allows([rule("all", "a"), rule("read", "a", { deny: true })], topic("describe", "a")), true);
});

test("a permission for a prefix needs a rule for all its names, and no denial of any", () => {
  assert.equal(allows([rule("read", "shop*")], topic("read", "shop.*")), true);
  assert.equal(allows([rule("read", "shop.a"), rule("read", "shop.b*")], topic("read", "shop.*")), false);
  for (const denied of ["shop.cards", "shop.c*", "sh*"])
    assert.equal(allows([rule("read", "*"), rule("read", denied, { deny: true })], topic("read", "shop.*")), false);
  assert.equal(allows([rule("read", "*"), rule("read", "bank*", { deny: true })], topic("read", "shop.*")), true);
});

test("the rules of a user are its own, those of all users and those of its roles, which a JWT brings along", () => {
  const rules = ["user:ada", "user:bob", "user:*", "role:ops", "role:oidc:ops"].map((principal) =>
    rule("read", principal, { principal }),
  );
  const readable = ({ permissions }: ReturnType<typeof given>) =>
    rules.map(({ name }) => name).filter((name) => permissions.rules.some((each) => each.name === name));
  assert.deepEqual(readable(given(rules)), ["user:ada", "user:*", "role:ops"]);
  assert.deepEqual(readable(given(rules, { roles: ["oidc:ops"] })), ["user:ada", "user:*", "role:oidc:ops"]);
});

test("the index decides like a reading of all rules", async () => {
  const name = fc.stringMatching(/^[ab]{0,3}\*?$/);
  const rules = fc.array(
    fc.record({
      principal: fc.constantFrom("user:ada", "role:ops"),
      deny: fc.nat(9).map((number) => number === 5),
      operation: fc.constantFrom("read", "write", "all"),
      resource: fc.constantFrom("topic", "group"),
      name,
    }),
    { maxLength: 60, size: "max" },
  );
  const property = fc.property(rules, fc.constantFrom(...OPERATIONS), name, (all, operation, asked) => {
    return given(all).permissions.allows(topic(operation, asked)) === allows(all, topic(operation, asked));
  });
  await fc.assert(property, { seed: 20, numRuns: 1_000 });
});

test("a watcher learns of changes to the user's rules alone, until the call ends", () => {
  const { permissions, add, call, watchers } = given([rule("read", "a")]);
  let changes = 0;
  permissions.watch(() => changes++);
  add(rule("read", "a", { principal: "user:bob" }));
  assert.equal(changes, 0);
  add(rule("read", "a", { principal: "role:ops", deny: true }));
  assert.deepEqual([changes, permissions.allows(topic("read", "a"))], [1, false]);
  call.abort();
  assert.equal(watchers.size, 0);
});

test("a refusal names the first missing permission, and is reported", () => {
  const { permissions, denials } = given([rule("read", "a")]);
  assert.equal(permissions.refusal([topic("read", "a")]), undefined);
  assert.match(
    permissions.refusal([topic("read", "a"), topic("write", "b")])?.message ?? "",
    /^user ada may not write topic "b"/,
  );
  assert.deepEqual(denials, [{ user: "ada", operation: "write", resource: "topic", name: "b" }]);
});

test("a user with unknown roles gets the denials of all roles of JWTs, also later ones, and none of their permissions", () => {
  const contractors = { principal: "role:oidc:contractors" };
  const rules = [
    rule("read", "*"),
    rule("read", "payments", { ...contractors, deny: true }),
    rule("write", "orders", contractors),
    rule("read", "orders", { principal: "role:stored", deny: true }),
  ];
  assert.ok(given(rules, { roles: [] }).permissions.allows(topic("read", "payments")));
  const forwarded = forwardedCaller(
    forwardingHeaders({ principal: "ada", address: "", roles: [], hasUnknownRoles: true }),
  );
  const { permissions, add } = given(rules, forwarded as object);
  assert.match(permissions.refusal([topic("read", "payments")])?.message ?? "", /its JWT does not list its roles/);
  assert.deepEqual(
    [permissions.allows(topic("read", "orders")), permissions.allows(topic("write", "orders"))],
    [true, false],
  );
  add(rule("all", "ord*", { principal: "role:oidc:guests", deny: true }));
  assert.equal(permissions.allows(topic("read", "orders")), false);
});
