/** A broker of 0.5.0 takes its defaults from this value, also after a rollback. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MetadataState } from "../../../../src/core/cluster/metadata/metadata-state.ts";
import { founding } from "../examples.ts";

const stateOf = (record: { featureLevel: number; compatibility?: string }) =>
  new MetadataState({ ...founding(1), ...record });
const storedIn = (state: MetadataState) => state.sections.featureLevel.save().compatibility;
const RAISE = { kind: "raise-feature-level", featureLevel: 11, incarnations: ["disk-1"] } as const;

test("a raise to level 11 stores the release of the former level, unless the command names one", () => {
  for (const [featureLevel, named, stored] of [
    [1, {}, "0.3"],
    [9, {}, "0.3"],
    [10, {}, "0.4"],
    [10, { compatibility: "0.5" }, "0.5"],
  ] as const) {
    const state = stateOf({ featureLevel });
    state.apply({ ...RAISE, ...named });
    assert.equal(storedIn(state), stored);
  }
});

test("set-compatibility replaces the value of the founding record, and raises the access version", () => {
  const state = stateOf({ featureLevel: 11, compatibility: "0.3" });
  assert.equal(storedIn(state), "0.3");
  const { version } = state.sections.access;
  state.apply({ kind: "set-compatibility", release: "0.4" });
  assert.deepEqual([storedIn(state), state.sections.access.version], ["0.4", version + 1]);
  const restored = stateOf({ featureLevel: 11 });
  restored.sections.featureLevel.restore(state.sections.featureLevel.save());
  assert.equal(storedIn(restored), "0.4");
});
