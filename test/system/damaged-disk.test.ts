import assert from "node:assert/strict";
import { closeSync, existsSync, openSync, readdirSync, readSync, rmSync, statSync, writeSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import type { Topic } from "../../src/client/index.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { makeLeader } from "./make-leader.ts";
import { SpawnedBroker } from "./spawned-broker.ts";
import { until } from "./test-cluster.ts";

const DAMAGED_BROKER = 3;
const RECORDS = 120;

const valueAt = (number: number): string => `${number} ${String(number % 10).repeat(30_000)}`;

const cluster = await InProcessCluster.start();
const damaged = await SpawnedBroker.replace(cluster, DAMAGED_BROKER);
after(() => damaged.kill().then(() => cluster[Symbol.asyncDispose]()));
const quire = await cluster.connect();

/** Creates a topic with several segments. Returns also the folder of its log on the damaged broker. */
async function filled(name: string): Promise<{ topic: Topic<string>; folder: string }> {
  const logs = join(cluster.dataFolder(DAMAGED_BROKER), "logs");
  const older = readdirSync(logs);
  const topic = quire.topic<string>(name);
  await topic.create({ partitions: 1, replicas: 3, settings: { segmentBytes: 1_048_576 } });
  for (let number = 0; number < RECORDS; number++) await topic.send(valueAt(number));
  const bytes = (folder: string): number =>
    readdirSync(folder).reduce(
      (sum, file) => sum + (statSync(join(folder, file), { throwIfNoEntry: false })?.size ?? 0),
      0,
    );
  const find = (): string | undefined =>
    readdirSync(logs, { withFileTypes: true })
      .filter((entry) => entry.isDirectory() && !older.includes(entry.name))
      .map((entry) => join(logs, entry.name))
      .find((folder) => bytes(folder) > 1_000_000);
  await until("the broker has written segments", () => find() !== undefined);
  return { topic, folder: find() ?? assert.fail() };
}

/** Flips the bits of a byte in the oldest segment. */
function flipBits(folder: string): void {
  const segments = readdirSync(folder)
    .filter((name) => statSync(join(folder, name)).size > 100_000)
    .sort();
  const file = openSync(join(folder, segments[0] ?? ""), "r+");
  const byte = Buffer.alloc(1);
  readSync(file, byte, 0, 1, 60_000);
  byte[0] = (byte[0] ?? 0) ^ 0xff;
  writeSync(file, byte, 0, 1, 60_000);
  closeSync(file);
}

/** Returns all records of a partition from its present leader. */
async function readAll(topic: Topic<string>, partition: number): Promise<string[]> {
  const values: string[] = [];
  for await (const record of topic.read({ from: "earliest", to: "latest", partitions: [partition] }))
    values.push(`${record.offset} ${record.value}`);
  return values;
}

test("a broker that lost a log copies it from the others, and can then lead with all records", async () => {
  const { topic, folder } = await filled("kept");
  const start = await topic.trim(0, RECORDS / 2);
  assert.equal(start, RECORDS / 2);
  const before = await readAll(topic, 0);
  await damaged.kill();
  rmSync(folder, { recursive: true });
  await damaged.start();
  await cluster.untilComplete();
  await topic.send(valueAt(RECORDS));
  await makeLeader(topic, 0, DAMAGED_BROKER);
  const copied = await readAll(topic, 0);
  assert.deepEqual(copied.slice(0, before.length), before);
  assert.equal(copied.length, before.length + 1);
});

test("a broker never serves flipped bits: it sets the log aside and copies it from the others", async () => {
  const { topic, folder } = await filled("flipped");
  const before = await readAll(topic, 0);
  await damaged.kill();
  flipBits(folder);
  await damaged.start();
  await cluster.untilComplete();
  await makeLeader(topic, 0, DAMAGED_BROKER);
  // The read may fail, but must not return changed records.
  const first = await readAll(topic, 0).catch(() => undefined);
  if (first !== undefined) assert.deepEqual(first, before);
  await until("the damaged log is set aside", () => existsSync(`${folder}.damaged`));
  await until("all records can be read from the broker with the damaged log", async () => {
    await makeLeader(topic, 0, DAMAGED_BROKER);
    const read = await readAll(topic, 0).catch(() => undefined);
    if (read !== undefined) assert.deepEqual(read, before);
    return read !== undefined && (await topic.partitions())[0]?.leader === DAMAGED_BROKER;
  });
});
