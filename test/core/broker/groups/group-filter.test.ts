import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberFilter } from "../../../../src/core/broker/groups/group-filter.ts";
import { groupOf, rowOf } from "../../../../src/core/cluster/metadata/group-row.ts";
import { Coordinators, TestMember } from "./coordinators.ts";

const EU = { key: "eu.#" };
const US = { key: "us.#" };
const INCONSISTENT = { reason: "INCONSISTENT_GROUP" };

function cluster() {
  const made = new Coordinators();
  made.createTopic("orders", 2);
  return { made, join: (id: string, filter: MemberFilter) => new TestMember(made, id, { filter }).enter() };
}

test("all members have the filter of the first one, even before it is admitted", async () => {
  const { made, join } = cluster();
  join("a", EU);
  for (const _ of ["entering", "admitted"]) {
    for (const other of [US, null, undefined]) assert.throws(() => join("b", other), INCONSISTENT);
    await made.clock.advance(300);
  }
  join("b", { ...EU });
  await made.clock.advance(300);
  assert.deepEqual([made.group().filter, made.owners("orders").sort()], [EU, ["a", "b"]]);
  assert.deepEqual(groupOf(JSON.parse(JSON.stringify(rowOf(made.group())))).filter, EU);
});

test("an empty group keeps its filter until a member names another one or asks for all records", async () => {
  const { made, join } = cluster();
  for (const filter of [EU, US, null]) {
    const member = join("a", filter);
    await made.clock.advance(300);
    member.leave();
    await made.clock.advance(300);
    assert.deepEqual([made.group().filter, made.group().members.size], [filter ?? undefined, 0]);
    if (filter !== null)
      assert.throws(() => join("old", undefined), { ...INCONSISTENT, message: /use a client that supports filters/ });
  }
  join("old", undefined);
  await made.clock.advance(300);
  assert.throws(() => join("a", EU), INCONSISTENT);
});

test("a member is refused if another filter reaches the metadata while it waits", async () => {
  const { made, join } = cluster();
  const first = join("a", EU);
  await made.clock.advance(1);
  first.cut();
  const second = join("b", US);
  await made.clock.advance(300);
  assert.deepEqual(
    [second.ended?.error?.reason, made.group().filter, [...made.group().members.keys()]],
    ["INCONSISTENT_GROUP", EU, ["a"]],
  );
});
