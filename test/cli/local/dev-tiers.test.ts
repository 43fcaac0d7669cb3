import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { prepareDevTiers } from "../../../src/cli/local/dev-tiers.ts";

test("quire dev keeps the store of an earlier run, and uses that of the environment only with --tiered", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const environment = { QUIRE_TIERING_STORE: "/production" };
  assert.deepEqual(prepareDevTiers(folder, false, environment).flags, ["--tiering-store="]);
  assert.equal(prepareDevTiers(folder, true, environment).store, "/production");
  assert.equal(prepareDevTiers(folder, true, {}).store, join(folder, "store"));
  assert.deepEqual(prepareDevTiers(folder, false, environment).flags, [
    `--tiering-store=${join(folder, "store")}`,
    "--store-in-folder",
  ]);
});
