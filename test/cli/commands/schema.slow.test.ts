import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { InProcessCluster } from "../../support/in-process-cluster.ts";
import { ReusedQuire } from "../../support/reused-quire.ts";

let folder: string;
const reused = new ReusedQuire();
after(() => reused.close());
const run = (...args: string[]) => reused.run(["schema", ...args], { folder });
const proto = (type: string): string => `syntax = "proto3";\nmessage Other {}\nmessage Order { ${type} id = 1; }\n`;

before(async () => {
  folder = await mkdtemp(join(tmpdir(), "quire-schema-"));
  for (const type of ["int32", "int64"]) await writeFile(join(folder, `${type}.proto`), proto(type));
  await writeFile(join(folder, "broken.json"), "{");
  await writeFile(join(folder, "sample.json"), '{ "sku": "a" }');
});
after(() => rm(folder, { recursive: true }));

test("compare needs no cluster, and its exit code tells an incompatible change from a wrong file", async () => {
  const [narrowed, broken, sample] = await Promise.all([
    run("compare", "int64.proto", "int32.proto", "--message", "Order"),
    run("compare", "broken.json", "broken.json"),
    run("compare", "sample.json", "sample.json"),
  ]);
  assert.deepEqual([sample.code, /looks like a value/.test(sample.stderr)], [2, true]);
  assert.equal(narrowed.code, 1);
  assert.match(narrowed.stdout, /backward +\$\.id +field 1 is int64 in the old schema, and int32 in the new schema/);
  assert.equal(broken.code, 2);
  assert.match(broken.stderr, /is not JSON/);
});

test("a file is registered, checked and shown", async (context) => {
  const cluster = await InProcessCluster.start({ brokers: 1 });
  context.after(() => cluster[Symbol.asyncDispose]());
  const online = (...args: string[]) => run(...args, "--brokers", cluster.addresses.join(","));
  assert.match(
    (await online("register", "orders", "int32.proto", "--message", "Order")).stdout,
    /registered as version 1/,
  );
  assert.equal((await online("update", "orders", "--compatibility", "full")).code, 0);
  const [checked, shown, listed, misspelt, allowed] = await Promise.all([
    online("check", "orders", "int64.proto", "--message", "Order", "--json"),
    online("show", "orders", "--at", "1"),
    online("list"),
    online("check", "ordres", "int64.proto", "--message", "Order"),
    online("check", "ordres", "int64.proto", "--message", "Order", "--allow-new"),
  ]);
  assert.deepEqual([misspelt.code === 0, /--allow-new/.test(misspelt.stderr), allowed.code], [false, true, 0]);
  assert.equal(checked.code, 1);
  const problems = [
    { direction: "forward", path: "$.id", reason: "field 1 is int64 in the new schema, and int32 in the old schema" },
  ];
  assert.deepEqual(JSON.parse(checked.stdout), { isCompatible: false, compatibility: "full", problems, version: 1 });
  assert.equal(shown.stdout, proto("int32"));
  assert.match(listed.stdout, /orders +1 +protobuf +full/);
});
