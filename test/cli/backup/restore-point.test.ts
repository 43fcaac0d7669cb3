import assert from "node:assert/strict";
import { test } from "node:test";
import { createBackup } from "../../../src/cli/backup/create-backup.js";
import { Destination } from "../../../src/cli/backup/destination.js";
import { planRestore } from "../../../src/cli/backup/restore-plan.js";
import { pointAt } from "../../../src/cli/backup/restore-point.js";
import { runRestore } from "../../../src/cli/backup/run-restore.js";
import { clusterWithTopic } from "../../testing/support.js";
import { MemoryStore } from "./memory-store.js";

const { signal } = new AbortController();

test("a consumer group that began at the end between two backups skips nothing after a restore to a point in time", async (context) => {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const destination = new Destination(new MemoryStore());
  const backUp = () => createBackup(quire, destination, { topics: [topic.name], full: false, signal });
  const consume = async (name: string): Promise<number[]> => {
    const values: number[] = [];
    const consumer = await quire.topic<number>(name).consume("readers", ({ value }) => void values.push(value), { from: "latest" });
    await cluster.clock.advance("10 seconds");
    await consumer.close();
    return values;
  };
  await backUp();
  await consume(topic.name);
  await topic.send(1);
  await cluster.clock.advance("10 seconds");
  const { manifest } = await backUp();
  const choices = { topics: [], renames: new Map([[topic.name, "restored"]]), replicasMax: 1, groups: true, access: false };
  await runRestore(quire, destination, await planRestore(quire, destination, await pointAt(destination, manifest.timeMs - 1_000), choices), { signal });
  assert.deepEqual([await consume(topic.name), await consume("restored")], [[1], [1]]);
});
