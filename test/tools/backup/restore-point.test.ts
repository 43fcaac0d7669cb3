import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Quire, Topic } from "../../../src/client/index.ts";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { createBackup } from "../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../src/tools/backup/destination.ts";
import { planRestore } from "../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../src/tools/backup/run-restore.ts";
import { MemoryStore } from "../../core/object-store/memory-store.ts";
import { clusterWithTopic } from "../../testing/support.ts";

const { signal } = new AbortController();

test("a consumer group that began at the end between two backups skips nothing after a restore to a point in time", async (context) => {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const destination = new Destination(new MemoryStore());
  const backUp = () => createBackup(quire, destination, { topics: [topic.name], full: false, stateKinds, signal });
  const consume = async (name: string): Promise<number[]> => {
    const values: number[] = [];
    const consumer = await quire
      .topic<number>(name)
      .consume("readers", ({ value }) => void values.push(value), { from: "latest" });
    await cluster.clock.advance("10 seconds");
    await consumer.close();
    return values;
  };
  await backUp();
  await consume(topic.name);
  await topic.send(1);
  await cluster.clock.advance("10 seconds");
  const { manifest } = await backUp();
  const choices = {
    topics: [],
    renames: new Map([[topic.name, "restored"]]),
    stateKinds,
    replicasMax: 1,
    groups: true,
    access: false,
  };
  await runRestore(
    quire,
    destination,
    await planRestore(quire, destination, await pointAt(destination, manifest.timeMs - 1_000), choices),
    { signal },
  );
  assert.deepEqual([await consume(topic.name), await consume("restored")], [[1], [1]]);
});

/**
 * Sends four records, and makes a backup in which the first and the third belong to open transactions. Returns a
 * function that makes another backup, and restores the moment before that one as the topic `restored`.
 */
async function backUpOpenTransactions(
  context: TestContext,
  quire: Quire,
  topic: Topic<number>,
): Promise<() => Promise<void>> {
  const destination = new Destination(new MemoryStore());
  const backUp = () => createBackup(quire, destination, { topics: [topic.name], full: false, stateKinds, signal });
  for (const value of [0, 1, 2, 3]) await topic.send(value);
  const calls = await quire.backupCalls();
  const capture = calls.capture.bind(calls);
  const open = [0, 2].map((from) => ({ from, to: from + 1 }));
  calls.capture = (places) =>
    capture(places).then((found) => ({
      ...found,
      partitions: found.partitions.map((partition) => ({ ...partition, open })),
    }));
  context.mock.method(quire, "backupCalls", async () => calls, { times: 1 });
  await backUp();
  return async () => {
    const { manifest } = await backUp();
    const choices = {
      topics: [],
      renames: new Map([[topic.name, "restored"]]),
      stateKinds,
      replicasMax: 1,
      groups: true,
      access: false,
    };
    await runRestore(
      quire,
      destination,
      await planRestore(quire, destination, await pointAt(destination, manifest.timeMs - 1_000), choices),
      { signal },
    );
  };
}

test("a point in time has a transaction that was open in the earlier backup, although the records before it were deleted since", async (context) => {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const restore = await backUpOpenTransactions(context, quire, topic);
  await topic.trim(0, 2);
  await cluster.clock.advance("10 seconds");
  await restore();
  const values: unknown[] = [];
  for await (const { value } of quire.topic("restored").read({ from: "earliest", to: "latest" })) values.push(value);
  assert.deepEqual(values, [1, 2, 3]);
});

test("a point in time has the unfinished job of a transaction that was open in the earlier backup, although retention has passed it", async (context) => {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  await topic.update({ settings: { retentionMs: 60_000, segmentAgeMs: 60_000 } });
  await topic.queue("run").create();
  const restore = await backUpOpenTransactions(context, quire, topic);
  // Nothing shows any more whether the first transaction has committed.
  await topic.trim(0, 1);
  await cluster.clock.advance("5 minutes");
  assert.equal((await topic.offsets("earliest")).get(0), 4);
  await restore();
  const values: unknown[] = [];
  const worker = await quire.topic("restored").work("run", (value) => void values.push(value));
  await cluster.clock.advance("1 second");
  await worker.close();
  assert.deepEqual(values, [1, 2, 3]);
});
