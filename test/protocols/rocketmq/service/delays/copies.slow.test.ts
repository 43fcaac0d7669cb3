import assert from "node:assert/strict";
import { test } from "node:test";
import { stateKinds } from "../../../../../src/installed/state-kinds.ts";
import { createBackup } from "../../../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../../../src/tools/backup/destination.ts";
import { planRestore } from "../../../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../../../src/tools/backup/run-restore.ts";
import { exportCluster, exportText } from "../../../../../src/tools/cluster-file/export-cluster.ts";
import { promote } from "../../../../../src/tools/mirror/promote.ts";
import { MemoryStore } from "../../../../core/object-store/memory-store.ts";
import { mirrorOf } from "../../../../tools/mirror/queue-mirror-scene.ts";
import { delayProducer, startDelayStage } from "./delay-stage.ts";

const { signal } = new AbortController();

test("a restore of a chosen topic under another name delivers each waiting message once, also without groups", async () => {
  await using mq = await startDelayStage();
  const { quire } = mq;
  await mq.send(1, { DELAY: "1" });
  await mq.send(2, { DELAY: "5" });
  await mq.send(3, { TIMER_DELAY_SEC: "3000" });
  await mq.recall(await mq.send(4, { TIMER_DELAY_SEC: "3000" }));
  await mq.clock.advance("5 seconds");
  const destination = new Destination(new MemoryStore());
  await createBackup(quire, destination, { topics: ["orders"], full: false, stateKinds, signal });
  await mq.clock.advance("2 minutes");
  const point = await pointAt(destination, Number.POSITIVE_INFINITY);
  for (const name of ["whole", "bare"]) {
    const choices = { topics: ["orders"], stateKinds, replicasMax: 1, access: false, groups: name === "whole" };
    const plan = await planRestore(quire, destination, point, { ...choices, renames: new Map([["orders", name]]) });
    await runRestore(quire, destination, plan, { signal });
    await mq.clock.advance("1 second");
    assert.deepEqual(await mq.values(name), [1, 2], name);
  }
  await mq.clock.advance("1 hour");
  for (const name of ["orders", "whole", "bare"]) assert.deepEqual(await mq.values(name), [1, 2, 3], name);
  assert.doesNotMatch(exportText(await exportCluster(quire, stateKinds)), /quire-delayed/);
});

for (const written of ["copy.orders", "copy.orders.quire-delayed"]) {
  test(`a mirror's copy moves nothing until a producer writes to ${written}`, async (context) => {
    await using mq = await startDelayStage({ partitions: 2 });
    for (const [value, DELAY] of ["1", "5"].entries()) await mq.send(value + 1, { DELAY });
    const { mirror, lines } = mirrorOf(context, mq.quire, "orders");
    const round = async (duration: string): Promise<void> => {
      await mirror.followTopics(true);
      await mq.clock.advance(duration);
      await mirror.followGroups();
    };
    await round("0 seconds");
    await round("10 seconds");
    assert.deepEqual([await mq.values("copy.orders"), lines], [[1], []]);
    mirror.stop();
    await mq.clock.advance("2 minutes");
    assert.deepEqual(await mq.values("copy.orders"), [1]);
    const isTarget = written === "copy.orders";
    if (isTarget) await delayProducer(mq.remoting(), "copy%orders").send(9, {}, 1);
    else assert.deepEqual(await promote(mq.quire, ["copy.*"]), ["copy.orders"]);
    await mq.until("the message is moved", async () => (await mq.values("copy.orders")).includes(2));
    assert.deepEqual((await mq.values("copy.orders")).sort(), isTarget ? [1, 2, 9] : [1, 2]);
  });
}

test("a restore to a time has a message that was moved long before the next backup, which warns if it is too late", async () => {
  await using mq = await startDelayStage();
  const { quire, clock } = mq;
  const destination = new Destination(new MemoryStore());
  const backUp = () => createBackup(quire, destination, { topics: ["orders"], full: false, stateKinds, signal });
  await mq.send(1, { DELAY: "1" });
  await clock.advance("5 seconds");
  await backUp();
  await clock.advance("1 minute");
  await mq.send(2, { DELAY: "5" });
  await clock.advance("10 seconds");
  const timeMs = Date.UTC(2030, 0) + 90_000;
  for (const _ of [1, 2, 3]) await clock.advance("8 hours");
  await backUp();
  const choices = { topics: ["orders"], stateKinds, replicasMax: 1, access: false, groups: true };
  const renames = new Map([["orders", "past"]]);
  const plan = await planRestore(quire, destination, await pointAt(destination, timeMs), { ...choices, renames });
  await runRestore(quire, destination, plan, { signal });
  await clock.advance("5 seconds");
  assert.deepEqual(await mq.values("past"), [1, 2]);
  await mq.send(3, { DELAY: "1" });
  for (const _ of [1, 2, 3]) await clock.advance("8 days");
  assert.match(JSON.stringify(await backUp()), /of orders.quire-delayed\S* were deleted since the last backup/);
});

test("a new mirror copies a timer that was carried past the retention", async (context) => {
  await using mq = await startDelayStage({ settings: { retentionMs: 3_600_000 } });
  const { quire, clock } = mq;
  await mq.send(1, { DELAY: "1" });
  await mq.send(2, { TIMER_DELAY_SEC: String(86_400) });
  for (let value = 10; value < 30; value++) await mq.send(String(value).padEnd(900_000), { DELAY: "1" });
  for (const _ of [1, 2, 3]) await clock.advance("1 hour");
  assert.deepEqual(await mq.values("orders.quire-delayed"), []);
  const { mirror, lines } = mirrorOf(context, quire, "orders");
  for (const _ of [1, 2]) {
    await mirror.followTopics(true);
    await clock.advance("1 second");
    await mirror.followGroups();
  }
  mirror.stop();
  assert.deepEqual(lines, []);
  const moved = await mq.values();
  await promote(quire, ["copy.orders"]);
  await clock.advance("20 hours");
  assert.deepEqual(await mq.values("copy.orders"), moved);
  await clock.advance("70 minutes");
  assert.deepEqual(await mq.values("copy.orders"), [...moved, 2]);
});
