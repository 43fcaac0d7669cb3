import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { openStore } from "../../src/cli/backup/open-store.ts";
import type { Quire } from "../../src/client/index.ts";
import { stateKinds } from "../../src/installed/state-kinds.ts";
import { Destination } from "../../src/tools/backup/destination.ts";
import { planRestore } from "../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../src/tools/backup/run-restore.ts";
import { checkKinds } from "./kinds/all-kinds.ts";
import { OpenedCluster } from "./opened-cluster.ts";
import { type ExpectedBackup, readExpected, sampleNames, unpackSample } from "./sample.ts";
import { turnBackTime } from "./turn-back-time.ts";
import { checkRestoredState } from "./visible-state.ts";

/** Does what `quire restore --replicas 1` does, but in this process, which has the time of the sample. */
async function restore(quire: Quire, folder: string): Promise<void> {
  const destination = new Destination(await openStore({ destination: folder }));
  const point = await pointAt(destination, Number.POSITIVE_INFINITY);
  const choices = { topics: [], renames: new Map(), replicasMax: 1, groups: true, access: true, stateKinds };
  await runRestore(quire, destination, await planRestore(quire, destination, point, choices), {
    signal: new AbortController().signal,
    onWarning: assert.fail,
    onProgress() {},
  });
}

async function checkRestore(name: string, backup: ExpectedBackup): Promise<void> {
  using sample = unpackSample(name);
  const { endedMs, visible, notes } = sample.expected;
  using _time = turnBackTime(endedMs);
  const brokers = [{ nodeId: 1, peerAddress: "" }];
  await using cluster = await OpenedCluster.open({ folder: join(sample.folder, "new-cluster"), brokers });
  await restore(cluster.quire, join(sample.folder, backup.folder));
  await checkRestoredState(cluster.quire, visible, backup.topics);
  const { kind } = backup;
  await checkKinds(cluster.site({ isRestored: true }), kind === undefined ? notes : { [kind]: notes[kind] ?? [] });
}

const backups = sampleNames().flatMap((name) => readExpected(name).backups.map((backup) => ({ name, backup })));

for (const { name, backup } of backups) {
  test(`${name}: a new cluster gets all state from the ${backup.folder} in format ${backup.format}`, () =>
    checkRestore(name, backup));
}

test("the samples have a backup in each format", () => {
  assert.deepEqual(new Set(backups.map(({ backup }) => backup.format)), new Set([1, 2, 3, 4, 5, 6]));
});
