import assert from "node:assert/strict";
import { test } from "node:test";
import { stateKinds } from "../../../../../src/installed/state-kinds.js";
import { createBackup } from "../../../../../src/tools/backup/create-backup.js";
import { Destination } from "../../../../../src/tools/backup/destination.js";
import { planRestore } from "../../../../../src/tools/backup/restore-plan.js";
import { pointAt } from "../../../../../src/tools/backup/restore-point.js";
import { runRestore } from "../../../../../src/tools/backup/run-restore.js";
import { exportCluster, exportText } from "../../../../../src/tools/cluster-file/export-cluster.js";
import { MemoryStore } from "../../../../core/object-store/memory-store.js";
import { mirrorOf } from "../../../../tools/mirror/queue-mirror-scene.js";
import { delayProducer, startDelayStage } from "./delay-stage.js";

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
    else await mq.quire.topic(written).send(9);
    await mq.until("the message is moved", async () => (await mq.values("copy.orders")).includes(2));
    assert.deepEqual((await mq.values("copy.orders")).sort(), isTarget ? [1, 2, 9] : [1, 2]);
  });
}
