import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { LocalCluster } from "../../../src/tools/local-cluster/local-cluster.ts";

test("a new cluster fails with the error of a founder that does not start, although the other one waits for it", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-local-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const flagsOf = (nodeId: number) => (nodeId === 2 ? ["--no-such-flag"] : []);
  await assert.rejects(
    LocalCluster.start({ folder, brokers: 2, flagsOf }),
    /broker 2 did not start:\nunknown argument/,
  );
});
