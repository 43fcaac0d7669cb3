/** The paths on which a tool copies content out of a cluster, or into it. */

import assert from "node:assert/strict";
import type { Quire } from "../../../../src/client/index.ts";
import { stateKinds } from "../../../../src/installed/state-kinds.ts";
import { createBackup } from "../../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../../src/tools/backup/destination.ts";
import { planRestore } from "../../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../../src/tools/backup/run-restore.ts";
import { exportCluster, exportText } from "../../../../src/tools/cluster-file/export-cluster.ts";
import { Findings } from "../../../../src/tools/mirror/findings.ts";
import { Mirror } from "../../../../src/tools/mirror/mirror.ts";
import { quireSource } from "../../../../src/tools/mirror/quire-source.ts";
import { topicChoice } from "../../../../src/tools/mirror/topic-choice.ts";
import { MemoryStore } from "../../../core/object-store/memory-store.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import type { Path } from "./paths.ts";
import { SECRET, type Stage } from "./stage.ts";

const { signal } = new AbortController();
/** The name of the topic `from` in the target. */
const COPY = "copy.from";

const backUp = (quire: Quire, destination: Destination) =>
  createBackup(quire, destination, { topics: ["from"], full: false, stateKinds, signal });

async function restore(quire: Quire, destination: Destination): Promise<void> {
  const choices = {
    topics: ["from"],
    renames: new Map([["from", COPY]]),
    stateKinds,
    replicasMax: 1,
    groups: true,
    access: false,
  };
  await runRestore(
    quire,
    destination,
    await planRestore(quire, destination, await pointAt(destination, Number.POSITIVE_INFINITY), choices),
    { signal },
  );
}

async function hasCopy(quire: Quire): Promise<boolean> {
  if ((await quire.topics({ prefix: COPY })).length === 0) return false;
  for await (const { value } of quire.topic(COPY).read({ from: "earliest", to: "latest" }))
    if (value === SECRET) return true;
  return false;
}

/** Starts a mirror of the topic `from`, which keeps running. */
export async function startMirror(
  { defer, settle }: Stage,
  sides: { source: Quire; target: Quire },
  tell = (_line: string): void => {},
): Promise<Mirror> {
  const mirror = new Mirror({
    source: quireSource({ ...sides, stateKinds }),
    target: sides.target,
    choice: topicChoice({ topics: ["from"], exclude: [], groups: ["*"], prefix: "copy." }),
    followsSettings: true,
    clock: new FakeClock(),
    findings: new Findings(tell),
  });
  defer(() => mirror.stop());
  await mirror.followTopics(true);
  await settle();
  return mirror;
}

/** Lets both clusters work until the record is copied or refused. */
async function isMirrored(
  { settle }: Stage,
  { context: { clock, findings } }: Mirror,
  target: Quire,
): Promise<boolean> {
  for (let round = 0; round < 50; round++) {
    if (await hasCopy(target)) return true;
    if (findings.problems.some(({ error }) => error.reason === "PERMISSION_DENIED")) return false;
    (clock as FakeClock).advance(1_000);
    await settle();
  }
  assert.fail("the mirror neither copies the record nor reports a refusal");
}

export const copyPaths: Readonly<Record<string, Path>> = {
  Backup: {
    needs: ["read topic from"],
    setUp: ["describe topic from"],
    async open({ admin, shop }) {
      const destination = new Destination(new MemoryStore());
      await backUp(shop.quire, destination);
      return {
        send: () => admin.from.send(SECRET).then(() => backUp(shop.quire, destination)),
        arrived: () => restore(admin.quire, destination).then(() => hasCopy(admin.quire)),
      };
    },
  },
  Restore: {
    needs: [`write topic ${COPY}`, `alter topic ${COPY}`],
    setUp: [`create topic ${COPY}`, `read topic ${COPY}`],
    async open({ admin, shop }) {
      const destination = new Destination(new MemoryStore());
      await admin.from.send(SECRET);
      await backUp(admin.quire, destination);
      return { send: () => restore(shop.quire, destination), arrived: () => hasCopy(admin.quire) };
    },
  },
  "Mirror: out of the source": {
    needs: ["read topic from"],
    setUp: ["describe topic from"],
    async open(stage) {
      const target = await stage.otherCluster();
      const mirror = await startMirror(stage, { source: stage.shop.quire, target });
      return { send: () => stage.admin.from.send(SECRET), arrived: () => isMirrored(stage, mirror, target) };
    },
  },
  "Mirror: into the target": {
    needs: [`write topic ${COPY}`, `alter topic ${COPY}`],
    setUp: [`create topic ${COPY}`, `read topic ${COPY}`],
    async open(stage) {
      const source = await stage.otherCluster();
      await source.topic("from").create({ partitions: 1 });
      const mirror = await startMirror(stage, { source, target: stage.shop.quire });
      return {
        send: () => source.topic("from").send(SECRET),
        arrived: () => isMirrored(stage, mirror, stage.admin.quire),
      };
    },
  },
  Export: {
    needs: ["read topic from"],
    setUp: ["describe topic *", "describe cluster"],
    async open({ admin, shop }) {
      await admin.from.schedule("s", SECRET, { everyMs: 3_600_000 });
      return { arrived: async () => exportText(await exportCluster(shop.quire, stateKinds)).includes(SECRET) };
    },
  },
};
