import assert from "node:assert/strict";
import { test } from "node:test";
import { rulesField } from "../../../src/api/security/access-fields.ts";
import type { AccessRule } from "../../../src/base/access/access.ts";
import { authorOf } from "../../../src/base/access/authors.ts";
import { type Caller, ownCall } from "../../../src/base/call-context.ts";
import { mayPublishAs, NameAccess } from "../../../src/server/security/name-access.ts";
import { NO_QUOTA } from "../../../src/server/security/quotas/call-quota.ts";
import { guardsFixture } from "../listener/guards-fixture.ts";
import { allow, deny } from "./name-rule-examples.ts";

const TOPICS = { topicOf: () => "mqtt", sourcesOf: () => [{ topic: "mqtt" }] };

const ADA: Caller = { principal: "ada", credential: "password", address: "" };
const DEVICE: Caller = {
  principal: "device:sensors:ada",
  credential: "certificate",
  roles: ["device:sensors"],
  address: "",
};
const DENIED = { reason: "PERMISSION_DENIED" };

function scene(...rules: AccessRule[]) {
  const { fixture, guards, counts } = guardsFixture();
  const add = (...add: AccessRule[]) => fixture.view.access.apply({ kind: "change-rules", add, remove: [] });
  add(...rules);
  const namesOf = (clientId = "c1", caller = ADA): NameAccess => {
    const context = { ...ownCall(() => Number.POSITIVE_INFINITY), caller };
    return new NameAccess(
      { ...context, ...guards.authorizer.accessOf(context, "test"), ...NO_QUOTA, auditChange() {} },
      clientId,
      TOPICS,
    );
  };
  return { fixture, counts, add, namesOf };
}

const publishable = (access: NameAccess, ...names: string[]): string[] =>
  names.filter((name) => access.mayPublish(name));

test("placeholders stand for the user and the client id, and decisions follow the rules", () => {
  const { namesOf, add } = scene(allow("up/%u/#", { operation: "write" }), allow("down/%c", { operation: "read" }));
  const access = namesOf();
  assert.deepEqual(publishable(access, "up/ada", "up/ada/t", "up/eve/t", "up/%u/t", "down/c1"), ["up/ada", "up/ada/t"]);
  assert.deepEqual(
    [access.mayReceive("down/c1"), access.mayReceive("down/c2"), access.mayReceive("up/ada")],
    [true, false, false],
  );
  add(deny("#", { principal: "user:ada" }));
  assert.deepEqual([access.mayReceive("down/c1"), access.mayPublish("up/ada")], [false, false]);
});

test("a client id that is no plain level gains nothing, and escapes no denial", async () => {
  const { namesOf } = scene(allow("%c/#"), allow("open/#"), deny("open/%c/key"), allow("$x/#"), deny("+/key"));
  for (const id of ["#", "+", "a/b", "$SYS"]) await assert.rejects(async () => namesOf(id).require("read", id), DENIED);
  assert.deepEqual(publishable(namesOf("a/b"), "open/a/b/key", "open", "$x/key", "$x/y"), ["open", "$x/y"]);
});

test("a device has its own name in the rules of its role, and never the names of a user who is called the same", () => {
  const { namesOf } = scene(
    allow("home/%u"),
    allow("up/%u/#", { principal: "role:device:sensors" }),
    deny("up/%u/key"),
  );
  assert.deepEqual(
    publishable(namesOf("c1", DEVICE), "up/ada/t", "up/ada/key", "home/ada", "home/device:sensors:ada"),
    ["up/ada/t", "home/device:sensors:ada"],
  );
});

test("a subscription may overlap a denial unless it is shared, and a shared one needs its group", async () => {
  const access = scene(allow("a/#"), deny("a/key/#"), allow("billing", { resource: "group" })).namesOf();
  for (const filter of ["a/#", "$share/billing/a/b/#"]) assert.equal(access.require("read", filter), undefined);
  for (const filter of ["#", "a/key/+", "$share/billing/a/#"])
    await assert.rejects(async () => access.require("read", filter), /may not subscribe/);
  await assert.rejects(async () => access.require("read", "$share/other/a/b"), /may not read group "other"/);
});

test("a rule that arrives during the check counts, and a flood of denials reaches controller and audit log only a few times", async () => {
  const { namesOf, add, counts, fixture } = scene();
  const access = namesOf();
  const pending = access.require("write", "new");
  add(allow("new"));
  await pending;
  for (let count = 0; count < 200; count++) await assert.rejects(async () => access.require("write", "other"), DENIED);
  assert.deepEqual([counts.catchUps, fixture.audited.length], [19, 18]);
});

test("the will of a deleted user or a locked-out device is not sent", () => {
  const { fixture, add } = scene(allow("gone/%c"));
  const { view } = fixture;
  const callers = [ADA, DEVICE, { ...ADA, principal: "root" }, { principal: undefined, address: "" }];
  const outcomes = (name: string) =>
    callers.map((caller) =>
      mayPublishAs({ view, administrators: ["root"] }, authorOf(caller), { clientId: "c1", name }, TOPICS),
    );
  view.access.apply({ kind: "set-user", user: "ada" });
  assert.deepEqual(outcomes("gone/c1"), [true, true, true, true]);
  assert.deepEqual(outcomes("gone/c2"), [false, false, true, true]);
  view.access.apply({ kind: "delete-user", user: "ada" });
  add(deny("", { principal: `user:${DEVICE.principal}`, resource: "cluster" }));
  assert.deepEqual(outcomes("gone/c1"), [false, false, true, true]);
});

test("rules that would not mean what they say are refused", () => {
  const names = ["", "*", "a/#/b", "%u-%c", "%u%c", "$share/g/a", "a\nb", "a".repeat(513)].map((name) => allow(name));
  const principals = ["user:device:s1", "role:device:sensors:s1"].map((principal) => allow("a", { principal }));
  for (const rule of [...names, ...principals, allow("a", { operation: "alter" })])
    assert.throws(() => rulesField([rule], "add"), { reason: "INVALID_FIELD" });
  for (const rule of [allow("a/%u/+/%c/#"), allow("a", { resource: "topic", principal: "user:device:sensors:AA:01" })])
    assert.equal(rulesField([rule], "add").length, 1);
});

test("the value of a placeholder within a level gains nothing by /, +, # or $", async () => {
  const rules = [allow("dev-%u/#"), allow("%c-x/#"), allow("$own-%c"), allow("open/#"), deny("open/key-%c")];
  assert.equal(rulesField(rules, "add").length, rules.length);
  const { namesOf } = scene(...rules);
  assert.deepEqual(
    publishable(namesOf(), "dev-ada/t", "dev-adam/t", "dev-%u/t", "ada/t", "c1-x", "$own-c1", "open/key-c1", "open/a"),
    ["dev-ada/t", "c1-x", "$own-c1", "open/a"],
  );
  for (const id of ["a/b", "+", "#", "$SYS"]) {
    assert.deepEqual(publishable(namesOf(id), `${id}-x`, "b-x", "-x", "undefined-x", `open/key-${id}`), []);
    await assert.rejects(async () => namesOf(id).require("read", `${id}-x/#`, { isPartial: true }), DENIED);
  }
});

test("a subscription may be wider than its rules, unless it is shared or can get nothing", async () => {
  const { namesOf } = scene(allow("a/dev-%c/#"), deny("a/+/key"), allow("billing", { resource: "group" }));
  const subscribe = async (filter: string, clientId = "c1") =>
    namesOf(clientId).require("read", filter, { isPartial: true });
  for (const filter of ["#", "a/+/t", "+/dev-c1"]) await subscribe(filter);
  for (const filter of ["b/#", "a/dev-c2/#", "a/+/key", "$SYS/#", "$share/billing/#"])
    await assert.rejects(subscribe(filter), DENIED);
  await assert.rejects(subscribe("#", "a/b"), /the rules allow none of its MQTT topics/);
});
