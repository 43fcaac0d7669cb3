/**
 * The saved snapshots together have every section. Never write them again: a new section needs a further file.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { decodeSnapshot, encodeSnapshot } from "../../src/core/broker/partition/partition-snapshot.ts";
import { PartitionState } from "../../src/core/broker/partition/partition-state.ts";
import { MetadataState } from "../../src/core/cluster/metadata/metadata-state.ts";
import { SECTION_FIELDS } from "../../src/core/cluster/metadata/section-key.ts";
import { installedModules, installedSections } from "../../src/installed/state.ts";
import { founding } from "../core/cluster/examples.ts";

/** The saved snapshots, without the state of protocols that this build lacks. */
const lacking = SECTION_FIELDS.filter((field) => !installedSections.some((key) => key.field === field));
const fields = Object.entries(JSON.parse(readFileSync("test/installed/metadata-snapshot.txt", "utf8")));
const metadata = Buffer.from(
  JSON.stringify(Object.fromEntries(fields.filter(([name]) => !lacking.some((field) => field === name)))),
);
const saved = (name: string) =>
  decodeSnapshot(Buffer.from(readFileSync(`test/installed/${name}.txt`, "utf8"), "base64"));
const installed = [...saved("partition-snapshot"), ...saved("fence-snapshot").slice(1)].filter(
  ({ tag }) => tag === 1 || installedModules.some(({ section }) => section.tag === tag),
);
const partition = encodeSnapshot(installed);

test("a saved snapshot of the metadata is written again byte for byte", () => {
  const state = new MetadataState(founding(1, 2, 3), installedSections);
  state.restore(metadata);
  assert.equal(state.snapshot().toString(), metadata.toString());
});

test("a saved snapshot of a partition has every module, and is written again byte for byte", () => {
  const state = new PartitionState(installedModules);
  state.restore(partition);
  assert.equal(installed.length, installedModules.length + 1);
  assert.deepEqual(state.snapshot(), partition);
});

test("a build without a protocol refuses its metadata and its commands, but accepts a cluster that has never used it", () => {
  const unused = new MetadataState(founding(1, 2, 3), installedSections).snapshot();
  for (const key of installedSections) {
    const others = installedSections.filter((other) => other !== key);
    const state = new MetadataState<{ kind: string }>(founding(1, 2, 3), others);
    state.restore(unused);
    assert.throws(() => state.restore(metadata), {
      reason: "UNSUPPORTED",
      message: new RegExp(`run a build with ${key.field}`, "i"),
    });
    for (const kind of Object.keys(new key().commands))
      assert.throws(() => state.apply({ kind }), { reason: "UNSUPPORTED" });
    assert.deepEqual(state.snapshot(), unused);
  }
});

test("a build without a module refuses a snapshot that has its section", () => {
  for (const module of installedModules) {
    const state = new PartitionState(installedModules.filter((other) => other !== module));
    assert.throws(() => state.restore(partition), {
      reason: "UNSUPPORTED",
      message: new RegExp(`section ${module.section.tag} `),
    });
  }
});
