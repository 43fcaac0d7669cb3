import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../src/base/ports.ts";
import { MetadataMachine } from "../../src/core/cluster/metadata/metadata-machine.ts";
import { raiseDataFormat } from "../../src/node/raise-data-format.ts";
import { founding } from "../core/cluster/examples.ts";

test("the data folder gets format 2 when the cluster reaches feature level 2, and again after a failure", async () => {
  const metadata = new MetadataMachine(founding(1, 2, 3));
  const raised: number[] = [];
  const folder = {
    raiseFormat: async (version: number) => {
      raised.push(version);
      if (raised.length === 1) throw new Error("the disk is full");
    },
  };
  raiseDataFormat(folder, metadata, silentLogger);
  metadata.restore(new MetadataMachine(founding(1, 2, 3)).snapshot());
  assert.deepEqual(raised, []);
  const atLevel2 = new MetadataMachine({ ...founding(1, 2, 3), featureLevel: 2 }).snapshot();
  for (let change = 0; change < 3; change++) {
    metadata.restore(atLevel2);
    // The failure is handled in a later turn.
    await new Promise((resolve) => setImmediate(resolve));
  }
  assert.deepEqual(raised, [2, 2]);
});

test("the data folder gets format 3 at feature level 10, and not before", () => {
  const metadata = new MetadataMachine(founding(1, 2, 3));
  const raised: number[] = [];
  raiseDataFormat({ raiseFormat: async (version) => void raised.push(version) }, metadata, silentLogger);
  const reach = (featureLevel: number): void =>
    metadata.restore(new MetadataMachine({ ...founding(1, 2, 3), featureLevel }).snapshot());
  reach(9);
  assert.deepEqual(raised, [2]);
  reach(10);
  reach(10);
  assert.deepEqual(raised, [2, 3]);
});
