import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { AccessRule, Quota } from "../../../../src/base/access/access.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import { accessLimits } from "../../../../src/base/limits.ts";
import { secretBytes } from "../../../../src/base/system-ports.ts";
import type { AccessCommand, CreateToken, PasswordVerifiers } from "../../../../src/core/cluster/access-info.ts";
import { LocalAccess } from "../../../../src/core/cluster/local-access.ts";
import { MetadataMachine } from "../../../../src/core/cluster/metadata/metadata-machine.ts";
import { MetadataState } from "../../../../src/core/cluster/metadata/metadata-state.ts";
import { FakeAccess } from "../../../support/fake-access.ts";
import { refusal } from "../../../support/refusals.ts";
import { founding, node } from "../examples.ts";
import { clusterOfThree } from "../fake-cluster.ts";

const rule = (principal: string, name = "orders"): AccessRule => ({
  principal,
  deny: false,
  operation: "read",
  resource: "topic",
  name,
});
const rates = {
  bytesInPerSecond: 0,
  bytesOutPerSecond: 0,
  recordsInPerSecond: 0,
  recordsOutPerSecond: 0,
  requestsPerSecond: 0,
};
const quota = (user: string, clientId: string, connections = 5): Quota => ({ user, clientId, ...rates, connections });
const random = (bytes: number): string => secretBytes(bytes).toString("base64");
const token = (user: string, id: string, lifetimeMs = 0): CreateToken => ({
  kind: "create-token",
  user,
  id,
  hash: random(32),
  description: "",
  lifetimeMs,
});
const verifiers = (): PasswordVerifiers => ({
  sha256: `SCRAM-SHA-256$16384:${random(16)}$${random(32)}:${random(32)}`,
  sha512: `SCRAM-SHA-512$16384:${random(16)}$${random(64)}:${random(64)}`,
});

const commands: readonly AccessCommand[] = [
  { kind: "set-user", user: "alice", password: verifiers(), roles: ["staff"] },
  { kind: "set-user", user: "bob" },
  token("alice", "a1"),
  token("bob", "b1", 60_000),
  { kind: "change-rules", add: [rule("user:alice"), rule("user:bob"), rule("role:alice")], remove: [] },
  { kind: "set-quota", quota: quota("alice", "") },
  { kind: "set-quota", quota: quota("alice", "till") },
  { kind: "set-quota", quota: quota("", "alice") },
  { kind: "set-user", user: "alice", password: verifiers(), keepOldPasswordMs: 1_000 },
  { kind: "delete-token", user: "bob", id: "b1" },
  { kind: "delete-user", user: "alice" },
  { kind: "set-user", user: "alice" },
  { kind: "set-user", user: "bob", notes: { a: "1", b: "2" } },
  { kind: "set-user", user: "bob", notes: { a: null } },
];

test("a user that is deleted and created again has no password, roles, tokens, rules or quotas", () => {
  const access = new FakeAccess();
  for (const command of commands) access.apply(command);
  const { password, formerPassword, roles, tokens } = access.user("alice") ?? assert.fail();
  assert.deepEqual(
    [password, formerPassword, roles, tokens, access.userOfToken("a1")],
    [undefined, undefined, [], [], undefined],
  );
  assert.deepEqual([...access.rules()], [rule("user:bob"), rule("role:alice")]);
  assert.deepEqual([[...access.quotas()], access.quotaCount], [[quota("", "alice")], 1]);
});

test("replaying commands from any snapshot gives the same state, and a snapshot without commands has no section", () => {
  const state = new MetadataState(founding(1, 2, 3));
  assert.doesNotMatch(state.snapshot().toString(), /access/);
  const snapshots = commands.map((command) => {
    const before = state.snapshot();
    state.apply(command, 1_000);
    return before;
  });
  for (const [at, snapshot] of snapshots.entries()) {
    const restored = new MetadataState(founding(1, 2, 3));
    restored.restore(snapshot);
    for (const command of commands.slice(at)) restored.apply(command, 1_000);
    assert.equal(restored.snapshot().toString(), state.snapshot().toString());
  }
});

test("the view shows a restored snapshot, and calls its watchers only if users, rules or quotas have changed", () => {
  const state = new MetadataState(founding(1, 2, 3));
  for (const command of commands.slice(0, 8)) state.apply(command, 1_000);
  const machine = new MetadataMachine(founding(1, 2, 3));
  const access = new LocalAccess(machine);
  const versions: number[] = [];
  access.watch(() => versions.push(access.version));
  for (let time = 0; time < 2; time++) machine.restore(state.snapshot());
  assert.deepEqual(versions, [8]);
  assert.deepEqual(
    [access.userOfToken("b1")?.tokens[0]?.expiresMs, access.rolesOf("alice"), access.quotaCount],
    [61_000, ["staff"], 3],
  );
});

test("a change of rules counts only real changes, and keeps the arrays of unchanged principals", () => {
  const access = new FakeAccess();
  access.apply({ kind: "change-rules", add: [rule("user:a"), rule("user:b")], remove: [] });
  const before = access.rulesOf("user:a");
  const denial = { ...rule("user:b"), deny: true };
  const { added, removed } = access.apply({
    kind: "change-rules",
    add: [rule("user:a"), denial, denial],
    remove: [rule("user:b"), rule("user:a", "other")],
  });
  assert.deepEqual([added, removed, access.rulesOf("user:b")], [1, 1, [denial]]);
  assert.equal(access.rulesOf("user:a"), before);
});

test("users, tokens, rules and quotas are limited, and a refused command changes nothing", async () => {
  const access = new FakeAccess();
  const refused = async (command: AccessCommand): Promise<void> =>
    void (await refusal("QUOTA_EXCEEDED", () => access.apply(command)));
  for (let at = 0; at < accessLimits.users; at++) access.apply({ kind: "set-user", user: `u${at}` });
  await refused({ kind: "set-user", user: "more" });
  for (let at = 0; at < accessLimits.tokensPerUser; at++) access.apply(token("u0", `t${at}`, 1_000));
  await refused(token("u0", "more"));
  assert.equal(access.apply(token("u0", "later"), 1_000).user?.tokens.length, 1, "expired tokens make room");

  access.apply({
    kind: "change-rules",
    add: Array.from({ length: accessLimits.rules }, (_, at) => rule(`user:u${at}`)),
    remove: [],
  });
  await refused({ kind: "change-rules", add: [rule("user:x"), rule("user:y")], remove: [rule("user:u1")] });
  assert.deepEqual(
    [access.rulesOf("user:u1").length, access.rulesOf("user:x").length, access.user("more")],
    [1, 0, undefined],
  );
  for (let at = 0; at < accessLimits.quotas; at++) access.apply({ kind: "set-quota", quota: quota("*", `c${at}`) });
  await refused({ kind: "set-quota", quota: quota("*", "more") });
  access.apply({ kind: "set-quota", quota: quota("*", "c0", 0) });
  access.apply({ kind: "set-quota", quota: quota("*", "more") });
});

test("when users have reached their total size, a password can still be rotated", async () => {
  const access = new FakeAccess();
  const roles = Array.from({ length: accessLimits.rolesPerUser }, (_, at) =>
    String(at).padEnd(accessLimits.nameLength, "r"),
  );
  access.apply({ kind: "set-user", user: "alice", password: verifiers() });
  for (const given of [roles, []]) {
    await refusal("QUOTA_EXCEEDED", () => {
      for (let at = 0; at < 10_000; at++)
        access.apply({ kind: "set-user", user: `u${given.length}-${at}`, roles: given });
    });
  }
  await refusal("QUOTA_EXCEEDED", () => access.apply({ kind: "set-user", user: "alice", roles }));
  access.apply({ kind: "set-user", user: "alice", password: verifiers(), keepOldPasswordMs: 1_000 });
});

test("10,000 users with a password, a role and a token, and 10,000 rules take less than 20 MB, also from a snapshot", (context) => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  const heapBytes = (): number => {
    collect();
    return process.memoryUsage().heapUsed;
  };
  const [applied, restored] = [new MetadataState(founding(1, 2, 3)), new MetadataState(founding(1, 2, 3))];
  const atFirst = heapBytes();
  for (let at = 0; at < 10_000; at++) {
    const user = `service-account-${at}`;
    const ofUser = [
      { kind: "set-user", user, password: verifiers(), roles: [`team-${at % 100}`] },
      token(user, secretBytes(8).toString("hex")),
      { kind: "change-rules", add: [rule(`user:${user}`, `orders-${at}.*`)], remove: [] },
    ];
    for (const command of ofUser) applied.apply(JSON.parse(JSON.stringify(command)), 1_700_000_000_000);
  }
  const withApplied = heapBytes();
  restored.restore(applied.snapshot());
  const sizes = [withApplied - atFirst, heapBytes() - withApplied];
  context.diagnostic(`${sizes.join(" and ")} bytes; a snapshot has ${applied.snapshot().length}`);
  assert.ok(Math.max(...sizes) < 20e6);
  assert.equal(restored.sections.access.users.all.size, 10_000);
});

test("each note stays until a command names it", async () => {
  const cluster = await clusterOfThree({ ...founding(1, 2, 3), featureLevel: NEWEST_FEATURE_LEVEL });
  const { controller } = cluster.brokers.get(node(1)) ?? assert.fail();
  const alice = { kind: "set-user", user: "alice" } as const;
  for (const change of [{ notes: { a: "1", b: "2" } }, { roles: ["staff"] }, { notes: { a: null } }])
    await controller.changeAccess({ ...alice, ...change });
  for (const { view } of cluster.brokers.values()) assert.deepEqual(view.access.user("alice")?.notes, { b: "2" });
});
