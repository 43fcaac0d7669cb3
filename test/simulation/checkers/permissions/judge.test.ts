import assert from "node:assert/strict";
import { test } from "node:test";
import { type Deed, judge, type Permission, type Rule } from "./judge.ts";

const permissionOf = (line: string): Permission => {
  const [operation, resource, name] = line.split(" ");
  return { operation, resource, name } as Permission;
};

const PURGE: Deed = {
  effect: "emptied",
  data: [permissionOf("read queue /:pay"), permissionOf("read topic pay")],
  needs: [permissionOf("read queue /:pay")],
  uses: [],
  isByTopic: false,
};

function verdictOf(lines: readonly string[], deed: Partial<Deed> = {}): string {
  const rules = lines.map(
    (line): Rule => ({
      ...permissionOf(line.replace("deny ", "")),
      deny: line.startsWith("deny "),
      principal: "role:ops",
    }),
  );
  return judge(rules, { name: "ada", role: "ops" }, { ...PURGE, ...deed }).kind;
}

test("a deed needs its permissions, and a denial of any name of its data forbids it", () => {
  assert.equal(verdictOf([]), "forbidden");
  assert.equal(verdictOf(["read queue /:p*"]), "allowed");
  assert.equal(verdictOf(["read queue /:p*", "deny all topic pa"]), "allowed");
  assert.equal(verdictOf(["read queue /:p*", "deny all topic pa*"]), "forbidden");
  assert.equal(verdictOf(["read queue /:p*", "deny delete topic pay"]), "open");
});

test("a permission on a topic covers its records, but not their deletion", () => {
  const rules = ["all topic *", "deny all queue *"];
  const byTopic = { isByTopic: true, needs: [permissionOf("read topic pay")] };
  assert.equal(verdictOf(rules, { ...byTopic, effect: "read" }), "open");
  assert.equal(verdictOf(rules, { ...byTopic, effect: "destroyed" }), "forbidden");
});

test("a rule for MQTT topics is a filter", () => {
  const door = permissionOf("write mqtt a/door");
  const deed = { effect: "written", data: [door], needs: [door] } as const;
  for (const filter of ["#", "a/#", "+/door", "a/door/#"])
    assert.equal(verdictOf([`write mqtt ${filter}`], deed), "allowed");
  for (const filter of ["a", "+", "a/door/+"]) assert.equal(verdictOf([`write mqtt ${filter}`], deed), "forbidden");
});
