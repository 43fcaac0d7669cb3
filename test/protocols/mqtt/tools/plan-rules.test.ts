import assert from "node:assert/strict";
import { test } from "node:test";
import { readAclFile, readPasswordFile } from "../../../../src/protocols/mqtt/tools/import/mosquitto-files.ts";
import { planRules } from "../../../../src/protocols/mqtt/tools/import/plan-rules.ts";

function plan(lines: string[], users: string[], anonymousUser?: string) {
  const { rules, notes, roleOf } = planRules(readAclFile(lines.join("\r\n"), "acl"), {
    users: new Set(users),
    anonymousUser,
  });
  return {
    rules: rules.map(({ principal, deny, operation, name }) => `${principal} ${deny ? "deny" : operation} ${name}`),
    notes: notes.map(({ name, outcome }) => `${Number.parseInt(name, 10)} ${outcome}`),
    roleOf,
  };
}

test("topics belong to their user or to anonymous clients, and patterns to all", () => {
  const lines = ["topic read open/#", " # note", "user ada ", "pattern write dev-%u/#", "topic\tread  living room/# "];
  const more = ["pattern ids/%c", "user bob", "topic #", "user ada", "topic deny a", "topic read"];
  const { rules, notes } = plan([...lines, ...more], ["ada"], "guest");
  assert.deepEqual(rules, [
    ...[
      "role:mosquitto write dev-%u/#",
      "role:mosquitto all ids/%c",
      "user:guest read open/#",
      "user:guest all ids/%c",
    ],
    ...["user:ada read living room/#", "user:ada deny a", "user:ada all read"],
  ]);
  assert.deepEqual(notes, ["4 created", "6 created", "8 skipped"]);
  assert.deepEqual(plan(lines, ["ada"]).notes, ["4 created", "1 skipped"]);
});

test("a line that no rule can express allows nothing or denies more, and has a note", () => {
  const lines = ["pattern a/%u-%c", "pattern deny b/%u-%c/k", "user ada", "topic c/%c", "topic deny d/%u/*"];
  const { rules, notes } = plan([...lines, `topic deny e/${"x".repeat(300)}/${"y".repeat(300)}`, "topic b/#"], ["ada"]);
  assert.deepEqual(rules, [
    "role:mosquitto deny b/+/k",
    "user:ada deny d/+/+",
    `user:ada deny e/${"x".repeat(300)}/#`,
    "user:ada all b/#",
  ]);
  assert.deepEqual(notes, ["1 skipped", "2 created", "4 skipped", "5 created", "6 created", "7 created"]);
  assert.deepEqual(plan(["user ada", "topic deny #", "topic read $SYS/#"], ["ada"]).notes, ["3 created"]);
  assert.deepEqual(plan(["pattern %u/#"], ["a/b"]).notes, ["1 created"]);
});

test("many users whose lines differ only in their name share a role", () => {
  const users = Array.from({ length: 30 }, (_, at) => `d${at}`);
  const lines = [...users, "a/b"].flatMap((user) => [`user ${user}`, `topic write up/x-${user}/#`]);
  const { rules, roleOf } = plan(lines, [...users, "a/b"]);
  assert.deepEqual(rules, [`role:${roleOf.get("d0")} write up/x-%u/#`, "user:a/b write up/x-a/b/#"]);
  assert.deepEqual([...roleOf.keys()], users);
});

test("an invalid ACL line refuses the file, and no message repeats a password", () => {
  for (const line of [
    "usr ada",
    "user",
    "topic dney a",
    "topic read a#",
    "ada:secret",
    "topic caf\uFFFD",
    "user a\rtopic #",
  ])
    assert.throws(() => readAclFile(`\n${line}`, "acl"), /^(?!.*secret).*line 2 of acl/s);
  const { hashes, skipped } = readPasswordFile("a:$1\r\n#b:$2\nsecret\na:$1\nAA:01:$4\nc : $5:note \n", "passwd");
  assert.deepEqual(Object.fromEntries(hashes), { a: "$1", c: "$5" });
  assert.deepEqual(
    skipped.map(({ name }) => name),
    ["3 of passwd", "5 of passwd"],
  );
  assert.throws(() => readPasswordFile("user ada", "acl"), /has no line of the form USER:HASH/);
});

test("a user with two different hashes gets neither, because the earlier one is usually outdated", () => {
  const { hashes, skipped } = readPasswordFile("a:$1\na:$2\na:$1\nb:$3", "passwd");
  assert.deepEqual(Object.fromEntries(hashes), { a: "", b: "$3" });
  assert.match(skipped[0]?.reason ?? "", /another hash/);
});

test("a line that allows nothing in Mosquitto allows nothing here", () => {
  const { rules, notes } = plan(["user ada", "topic write\tx", "# caf\uFFFD\rtopic #", "topic deny y\f"], ["ada"]);
  assert.deepEqual([rules, notes], [["user:ada deny y"], ["2 skipped"]]);
});
