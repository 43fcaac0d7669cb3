import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { KIB, MIB } from "../../../../src/base/limits.ts";
import { stateKinds } from "../../../../src/installed/state-kinds.ts";
import { HalfBackupCalls } from "../../../../src/protocols/rocketmq/client/half-backup-calls.ts";
import { createBackup } from "../../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../../src/tools/backup/destination.ts";
import { filesOf } from "../../../../src/tools/backup/manifest.ts";
import { planRestore } from "../../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../../src/tools/backup/run-restore.ts";
import { MemoryStore } from "../../../core/object-store/memory-store.ts";
import { halfProducer, sortedValues } from "../support/half-producer.ts";
import { startRocketmqCluster } from "../support/rocketmq-cluster.ts";

const { signal } = new AbortController();

async function setUp(context: TestContext, brokers = 1) {
  const mq = await startRocketmqCluster({ brokers, settings: { rocketmq: { transactionChecksMax: 1 } } });
  context.after(() => mq.cluster.stop());
  const { quire } = mq;
  await quire.topic("orders").create({ partitions: 1, settings: { recordBytesMax: 4 * MIB } });
  const destination = new Destination(new MemoryStore());
  const calls = await quire.backupCalls();
  context.mock.method(quire, "backupCalls", async () => calls);
  /** Runs `meanwhile` between the capture and the first export of half messages. */
  const backUp = async (meanwhile?: () => Promise<unknown>) => {
    const halfCalls = calls.of(HalfBackupCalls);
    const original = halfCalls.exportHalfMessages.bind(halfCalls);
    async function* delayed(...given: Parameters<typeof original>) {
      await meanwhile?.();
      yield* original(...given);
    }
    context.mock.method(halfCalls, "exportHalfMessages", delayed, { times: 1 });
    return (await createBackup(quire, destination, { topics: ["orders"], full: false, stateKinds, signal })).manifest;
  };
  /** Returns a function that repeats the restore. */
  const restore = async (timeMs = Number.POSITIVE_INFINITY) => {
    const choices = {
      topics: [],
      renames: new Map([["orders", "restored"]]),
      stateKinds,
      replicasMax: 1,
      groups: true,
      access: false,
    };
    const plan = await planRestore(quire, destination, await pointAt(destination, timeMs), choices);
    await runRestore(quire, destination, plan, { signal });
    return () =>
      runRestore(
        quire,
        destination,
        { ...plan, topics: plan.topics.map((topic) => ({ ...topic, action: "continue" })) },
        { signal },
      );
  };
  const [source, restored] = [halfProducer(mq.raw(), "orders"), halfProducer(mq.raw(), "restored")];
  return {
    mq,
    clock: mq.cluster.clock,
    destination,
    backUp,
    restore,
    source,
    restored,
    values: () => sortedValues(quire.topic("restored")),
  };
}

test("a restore has each message once, whether it was dead, undecided, or committed before or during the backup", async (context) => {
  const { clock, destination, backUp, restore, source, restored, values } = await setUp(context);
  const dead = await source.send(1);
  await clock.advance("3 minutes");
  const [undecided, before, during] = [
    await source.send(2, {}, 2 * MIB - KIB),
    await source.send(3),
    await source.send(4),
  ];
  await source.end(before, "COMMIT");
  await clock.advance("70 seconds");
  const manifest = await backUp(() => source.end(during, "COMMIT"));
  assert.deepEqual(
    [...filesOf(manifest).keys()].sort(),
    [...(await destination.chunkSizes()).keys()].sort(),
    "prune and verify know all files",
  );
  const checks = await restored.listen();
  const repeat = await restore();
  assert.deepEqual(await values(), [3]);
  await clock.advance("70 seconds");
  assert.deepEqual(new Set(checks().map(({ transactionId }) => transactionId)), new Set([undecided, during]));
  for (const id of [dead, undecided, before, during]) await restored.end(id, "COMMIT");
  await clock.advance("16 minutes");
  await repeat();
  assert.equal(await restored.end(dead, "COMMIT"), "INVALID_TRANSACTION_ID");
  assert.deepEqual(await values(), [1, 2, 3, 4]);
});

test("a backup captures again if the leader changes before the half messages are read", async (context) => {
  const { mq, backUp, restore, source, restored, values } = await setUp(context, 3);
  const topic = mq.quire.topic("orders");
  await topic.transferLeader(0, 2);
  const id = await source.send(1, {}, 2 * MIB - KIB);
  await backUp(() => topic.transferLeader(0, 3));
  await restore();
  await restored.end(id, "COMMIT");
  assert.deepEqual(await values(), [1]);
});

test("a restore to a time doubles no message that was committed since the earlier backup, and has none that was sent later", async (context) => {
  const { clock, backUp, restore, source, restored, values } = await setUp(context);
  const committed = await source.send(1);
  const { timeMs } = await backUp();
  await source.end(committed, "COMMIT");
  const waiting = await source.send(2);
  await clock.advance("20 seconds");
  const late = await source.send(3);
  await backUp();
  await restore(timeMs + 10_000);
  for (const id of [committed, waiting, late]) await restored.end(id, "COMMIT");
  assert.deepEqual(await values(), [1, 2]);
});
