import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { type ClusterFile, clusterFileSchema, parseClusterFile } from "../../../src/tools/cluster-file/cluster-file.ts";
import { inlineYaml } from "../../../src/tools/cluster-file/format/inline-yaml.ts";

const entriesOf = ({ sections }: ClusterFile): unknown[] =>
  [...sections.values()].flatMap((entries) => [...entries.values()]);
const read = (content: string): unknown[] => entriesOf(parseClusterFile({ path: "f", content }, stateKinds));

test("the shipped JSON Schema is the one that quire export --schema prints", () => {
  assert.deepEqual(JSON.parse(readFileSync("deploy/cluster.schema.json", "utf8")), clusterFileSchema(stateKinds));
});

test("names that look like other values stay text, also for other readers of an export", () => {
  const names = ["no", "007", "1e3", "0x10", "1.10", "true", "2024-01-01", "__proto__", "constructor"];
  for (const name of names) assert.deepEqual(read(`topics:\n  - name: ${name}`), [{ name }]);
  for (const name of [
    ...names,
    "null",
    "~",
    "<<",
    "a: b",
    "a:",
    "#",
    "*",
    "x\u00a0\u0085\ufffd\r\n",
    `"'\\`,
    '"\\',
    "1:30",
    " ",
  ]) {
    const exchanges = [{ name, arguments: Object.fromEntries([[name, name]]) }];
    assert.deepEqual(read(inlineYaml({ exchanges })), exchanges);
    assert.equal(parse(inlineYaml(name), { version: "1.1" }), name);
  }
});
