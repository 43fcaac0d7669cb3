import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { type ClusterFile, parseClusterFile, readClusterFile } from "../../../src/tools/cluster-file/cluster-file.ts";

const entriesOf = ({ sections }: ClusterFile): unknown[] =>
  [...sections.values()].flatMap((entries) => [...entries.values()]);
const read = (content: string): unknown[] => entriesOf(parseClusterFile({ path: "f", content }, stateKinds));

test("the error for an empty path says how to read a pipe", () => {
  assert.throws(() => readClusterFile("", stateKinds), /stdin for a pipe/);
});

test("null is no text, unless it is in quotes", () => {
  for (const word of ["null", "~", "NULL"]) {
    assert.throws(() => read(`topics: [{ name: ${word} }]`), /name is null/);
    assert.throws(() => read(`queueGroups: [{ name: a, topic: b, filter: { key: ${word} } }]`), /key is null/);
  }
  assert.deepEqual(read('topics: [{ name: "null" }]'), [{ name: "null" }]);
});

test("a file means the same in UTF-8 and UTF-16, with any line ends, and with anchors", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const text =
    "# ü\nx-a: &a { retentionMs: 1.5 h, partitions: 2 }\nx-b: &b { <<: *a }\ntopics:\n  - name: t\n    partitions: 1,000\n    <<: *b\n";
  const [crlf, path] = [`\ufeff${text.replaceAll("\n", "\r\n")}`, join(folder, "f")];
  const wide = [Buffer.from(crlf, "utf16le"), Buffer.from(crlf, "utf16le").swap16()];
  for (const bytes of [text, crlf, text.replaceAll("\n", "\r"), text.replaceAll("  ", "\u00a0\u00a0"), ...wide]) {
    writeFileSync(path, bytes);
    assert.deepEqual(entriesOf(readClusterFile(path, stateKinds)), [
      { name: "t", partitions: 1000, retentionMs: 5_400_000 },
    ]);
  }
  writeFileSync(path, text, "latin1");
  assert.throws(() => readClusterFile(path, stateKinds), /line 1 is not text/);
});

test("every mistake is reported with its line", () => {
  const topic = "topics:\n  - name: a\n    ";
  const doubling = Array.from({ length: 40 }, (_, at) => `x-${at}: &a${at + 1} [*a${at}, *a${at}]`).join("\n");
  const mistakes: [string, RegExp][] = [
    [
      `${topic}retentionBytes: 1,5GiB\n    retentionMs: 6M\n    partitions: 1.000`,
      /f:3: .*comma.*\nf:4: .*180d.*\nf:5: .*ambiguous/,
    ],
    ["topics:\n  - { name: a, retentionBytes: 1,5GiB }", /f:2: a comma splits/],
    [`${topic}retention: 7d`, /f:3: .*did you mean retentionMs or retentionBytes/],
    [`${topic}retentionMs:`, /f:3: retentionMs is empty/],
    [`${topic}__proto__: {}`, /f:3: "__proto__" is not known/],
    [`${topic}name: b`, /f:3: "name" is also in line 2/],
    [`${topic}\n  - name: a`, /f:4: topic a is also in line 2/],
    ["topics:\n", /f:1: topics is empty/],
    ["", /no sections/],
    ["topics: []\n---\nusers: []", /f:2: a second document/],
    ["topics:\n\t- name: a", /f:2: this is not valid YAML/],
    ["topics: &a [*a]", /no anchor/],
    [`x-a: &a0 b\n${doubling}`, /aliases expand/],
    ["[".repeat(5_000), /f:1: /],
    ["schedules:\n  - name: a\n    topic: a\n    cron: daily", /f:4: /],
    ["queueGroups:\n  - name: a\n    topic: a\n    filter:\n      where: a ==", /f:5: filter.where/],
    ["rules:\n  - { principal: bob, operation: read, resource: topic, name: a }", /f:2: .*user:NAME/],
    ["users:\n  - name: a\n    password: hunter22", /^(?!.*hunter).*f:3: .*passwordEnv or passwordFile/s],
  ];
  for (const [content, message] of mistakes) assert.throws(() => read(content), message);
});
