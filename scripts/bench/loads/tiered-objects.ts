/** Shows what a long history costs a broker. The history is generated, because a million real objects have 32 TiB. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { crc32 } from "../../../src/base/algorithms/crc32.ts";
import { sumOf } from "../../../src/base/algorithms/sum-of.ts";
import { type FoundManifest, newestManifest } from "../../../src/core/broker/tiers/attach/find-manifests.ts";
import { encodeManifest } from "../../../src/core/broker/tiers/objects/manifest.ts";
import {
  keyOf,
  nameOf,
  type ObjectKind,
  partitionFolder,
} from "../../../src/core/broker/tiers/objects/object-names.ts";
import { type StoredPart, spanOf } from "../../../src/core/broker/tiers/state/stored-part.ts";
import { tierLimits } from "../../../src/core/broker/tiers/tiers-port.ts";
import { FolderStore } from "../../../src/core/object-store/folder-store.ts";
import { until } from "../../../test/support/until.ts";
import { type Cluster, startCluster } from "../cluster.ts";
import { createFolder, runProgram } from "../programs.ts";
import type { Load, Setup } from "../scenario.ts";
import { residentBytes } from "./mqtt.ts";
import { besideEachOther } from "./tiers.ts";

type Template = NonNullable<FoundManifest["intact"]>;

const TOPIC = "history";
const ENTRIES_PER_OBJECT = 1_000;

/** Returns a real manifest with one object. */
async function uploadTemplate(cluster: Cluster, store: string): Promise<Template> {
  const topic = await cluster.createTopic("template", { partitions: 1, settings: { tiered: true } });
  await topic.send(Buffer.alloc(1));
  const folder = partitionFolder((await topic.describe()).topicId, 0);
  const find = async () => (await newestManifest(new FolderStore(store), folder)).intact;
  await until(async () => (await find())?.manifest.parts.length === 1, "a manifest names an object");
  return (await find()) ?? assert.fail("the manifest has vanished");
}

/** Writes the pages and the manifest that a leader has written after this many uploads. */
function generatePartition(store: string, { manifest, named }: Template, objects: number): void {
  const { pageParts, oldestParts, objectBytes: bytes } = tierLimits;
  let number = 0;
  const nameFor = (kind: ObjectKind, { first, last }: Pick<StoredPart, "first" | "last">): string =>
    nameOf({ ...named, kind, first, last, number: number++ });
  const write = (name: string, content: Buffer): string => {
    const file = join(store, keyOf(partitionFolder(manifest.topic.topicId, manifest.partition), name));
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content);
    return name;
  };
  const [parts, end] = [[] as StoredPart[], objects * ENTRIES_PER_OBJECT];
  for (let start = 0; start < end; start += ENTRIES_PER_OBJECT) {
    const range = {
      first: start + 1,
      last: start + ENTRIES_PER_OBJECT,
      startOffset: start,
      endOffset: start + ENTRIES_PER_OBJECT,
    };
    parts.push({ ...(manifest.parts[0] as StoredPart), ...range, bytes, name: nameFor("log", range) });
    while (parts.length >= oldestParts + pageParts && parts.at(-pageParts)?.level === parts.at(-1)?.level) {
      const run = parts.splice(-pageParts);
      const [span, content] = [spanOf(run), Buffer.from(JSON.stringify(run))];
      parts.push({ ...span, name: write(nameFor("page", span), content), crc32: crc32(content) });
    }
  }
  write(
    nameFor("manifest", { first: 1, last: end }),
    encodeManifest({ ...manifest, parts, end: { index: end, offset: end } }),
  );
}

async function clusterWithHistory(
  setup: Setup,
  { partitions, objectsEach }: { readonly partitions: number; readonly objectsEach: number },
) {
  const store = createFolder("store");
  const cluster = await startCluster(setup, { flags: ["--tiering-store", store, "--tiering-upload-after-ms", "100"] });
  const { manifest, named } = await uploadTemplate(cluster, store);
  const topic = { ...manifest.topic, name: TOPIC, topicId: randomUUID(), partitions };
  for (let partition = 0; partition < partitions; partition++)
    generatePartition(store, { named, manifest: { ...manifest, topic, partition } }, objectsEach);
  await runProgram(process.execPath, [
    setup.build.program,
    "restore",
    "--attach",
    "--yes",
    "--brokers",
    cluster.local.addresses.join(","),
  ]);
  await cluster.untilComplete();
  const objects = partitions * objectsEach;
  const counted = async (): Promise<number> =>
    sumOf(await cluster.quire.statistics().partitions(TOPIC), ({ tier }) => tier?.objects ?? 0);
  await until(async () => (await counted()) >= objects, "the leaders know all objects");
  return { name: `${objects.toLocaleString("en")} generated objects`, cluster };
}

export const tieredObjects: Load = async (setup) => {
  const partitions = setup.isSmoke ? 2 : 100;
  const objectsEach = Math.ceil((setup.objects ?? (setup.isSmoke ? 200 : 1_000_000)) / partitions);
  const [long, short] = await Promise.all([
    clusterWithHistory(setup, { partitions, objectsEach }),
    clusterWithHistory(setup, { partitions, objectsEach: 1 }),
  ]);
  return besideEachOther(long, short, async ({ cluster }) => {
    const broker = cluster.local.broker(3);
    await broker.stop();
    const startMs = performance.now();
    await broker.start();
    const listensMs = performance.now() - startMs;
    await cluster.untilComplete();
    await sleep((1_000 * (setup.turnSeconds ?? 10)) / 2);
    return { "listens after, ms": listensMs, "resident memory, MB": (await residentBytes(broker.pid)) / 1e6 };
  });
};
