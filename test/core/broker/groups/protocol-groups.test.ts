import assert from "node:assert/strict";
import { test } from "node:test";
import { groupOf, rowOf } from "../../../../src/core/cluster/metadata/group-row.ts";
import { member } from "../../cluster/group-examples.ts";
import { Coordinators, TestMember } from "./coordinators.ts";

const INCONSISTENT = { reason: "INCONSISTENT_GROUP" };
const entered = [member("x", { details: "{}" }), member("y")];

function cluster({ knowsProtocol = true } = {}) {
  const made = new Coordinators();
  made.createTopic("orders", 2);
  if (knowsProtocol) for (const coordinator of made.coordinators.values()) coordinator.addProtocol("other");
  return made;
}

test("the coordinator leaves the group of a protocol alone, even if the broker in it dies", async () => {
  const made = cluster();
  made.changeAs("other", { entered });
  await made.clock.advance(30_000);
  made.kill(1, []);
  await made.clock.advance(30_000);
  assert.deepEqual(made.changes, []);
  assert.deepEqual(groupOf(JSON.parse(JSON.stringify(rowOf(made.group())))), made.group());
});

test("members of two kinds exclude each other, and an empty group takes the kind of its next member", async () => {
  const made = cluster();
  made.changeAs("other", { entered });
  assert.throws(() => new TestMember(made, "a").enter(), { ...INCONSISTENT, message: /has other consumers/ });
  assert.throws(() => made.changeAs("third", {}), INCONSISTENT);
  made.changeAs("other", { left: ["x", "y"] });
  assert.equal(made.group().protocol, "other");
  new TestMember(made, "a").enter();
  await made.clock.advance(300);
  assert.deepEqual([made.group().protocol, made.owners("orders")], [undefined, ["a", "a"]]);
  assert.throws(() => made.changeAs("other", { entered }), INCONSISTENT);
});

test("a member is refused if a protocol takes the group while it enters", async () => {
  const made = cluster();
  const late = new TestMember(made, "a").enter();
  made.changeAs("other", { entered });
  await made.clock.advance(30_000);
  assert.deepEqual([late.ended?.error?.reason, made.changes], ["INCONSISTENT_GROUP", []]);
});

test("a build without the protocol removes its members, so that the group can be used or deleted", async () => {
  const made = cluster({ knowsProtocol: false });
  made.changeAs("other", { entered });
  made.failures.push(new Error("not now"));
  await made.clock.advance(5_000);
  assert.equal(made.group().members.size, 0);
});
