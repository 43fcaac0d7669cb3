/** A lost cluster leaves its tiered store, and perhaps a backup. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { GROUP, numbers } from "./scenario.ts";
import { newBackups } from "./tier-backups.ts";
import type { TierStage } from "./tier-stage.ts";
import { attach, lostAfter, successor, upload, valuesOf } from "./tier-successor.ts";

/** Returns the jobs that run within three seconds. Negative ones fail. */
async function work({ topic, scenario }: TierStage, group = GROUP): Promise<number[]> {
  const ran: number[] = [];
  const worker = await topic.work(group, (value) => assert.ok(ran.push(value) && value >= 0), {
    concurrency: 1,
    retries: { attempts: 1 },
  });
  await scenario.sleep(3_000);
  await worker.close();
  return ran;
}

const commit = ({ quire, topic }: TierStage, offset: number) =>
  quire.copier().setGroupPositions("billing", [{ topic: topic.name, partition: 0, offset }]);
const committed = async ({ quire }: TierStage) => (await quire.groups().describe("billing")).partitions[0]?.committed;

for (const newer of ["store", "backup"]) {
  test(`a restore after an attachment gives all records and the groups if the ${newer} is newer`, async (context) => {
    const { backUp, restore } = newBackups();
    const store = await lostAfter(async (stage) => {
      const { quire, topic, queue, uploaded } = stage;
      await topic.sendAll([0, -1]);
      await work(stage);
      await quire.sendFlow({ topic, group: GROUP, value: 2, children: [{ topic, group: GROUP, value: 3 }] });
      await topic.send(4, { jobId: "later", delayMs: 3_600_000 });
      await commit(stage, 2);
      await uploaded();
      if (newer === "store") await backUp(stage);
      else stage.store.faultOf = () => "down";
      await topic.send(5, { priority: 5 });
      await queue.cancel(await topic.send(6));
      await (newer === "store" ? stage.scenario.sleep(1_000) : backUp(stage));
    });
    await successor(store, async (stage) => {
      const { quire, topic, queue, scenario } = stage;
      await attach(stage);
      const calls = await quire.backupCalls();
      context.mock.method(quire, "backupCalls", async () => calls);
      for (const step of ["restoreJobs", "importDetails"] as const) {
        context.mock.method(calls, step, () => Promise.reject(new Error("interrupted")), { times: 1 });
        await assert.rejects(restore(stage), /interrupted/);
      }
      await scenario.failOver();
      await restore(stage);
      assert.deepEqual([(await valuesOf(topic)).sort(), await committed(stage)], [[-1, 0, 2, 3, 4, 5, 6], 2]);
      assert.deepEqual(await work(stage), [5, 3, 2]);
      assert.deepEqual(
        [(await queue.job("later"))?.state, (await queue.job({ partition: 0, offset: 1 }))?.state],
        ["delayed", "dead"],
      );
      await upload(stage, [7]);
      await restore(stage);
      assert.deepEqual(await work(stage), [7]);
    });
  });
}

test("each wrong order of commands names the right one, which then works", async () => {
  const { backUp, restore } = newBackups();
  const store = await lostAfter(async (stage) => {
    await upload(stage, [0]).then(() => work(stage));
    await upload(stage, [1]).then(() => commit(stage, 1));
    await backUp(stage);
    await stage.topic.trim(0, 2);
    await upload(stage, [2]);
  });
  await successor(store, async (stage) => {
    assert.match(await restore(stage), /run quire restore --attach --take-over before this restore/);
    await assert.rejects(attach(stage, {}, true), /delete it, attach, and then restore the backup again/);
    await stage.topic.delete();
    await attach(stage, { takesOver: false });
    await assert.rejects(restore(stage), /read-only; run quire restore --attach --take-over first/);
    await attach(stage);
    await work(stage);
    await assert.rejects(restore(stage), /delete the group/);
    await stage.queue.delete();
    assert.match(await restore(stage), /has passed unfinished jobs or dead letters of the backup \(1\)/);
    assert.deepEqual([await work(stage), await committed(stage)], [[2], 2]);
  });
});

test("a restore refuses an attached topic with new records, and does not advise its deletion", async () => {
  const { backUp, restore } = newBackups();
  await successor(await lostAfter((stage) => upload(stage, [0]).then(() => backUp(stage))), async (stage) => {
    await attach(stage);
    await stage.topic.send(1);
    await assert.rejects(restore(stage), { message: /^(?!.*delete).*has got new records/ });
  });
});

test("after two attachments, a group skips the jobs that it had cancelled or drained, and all groups skip replaced ones", async () => {
  const store = await lostAfter(async (stage) => {
    const { topic, queue, uploaded, scenario } = stage;
    await topic.send(0).then(() => work(stage));
    await topic.send(1).then(() => queue.drain());
    await topic.send(2, { jobId: "cancelled" });
    for (const value of [9, 3]) await topic.send(value, { jobId: "replaced", replace: true });
    await uploaded();
    await queue.cancel("cancelled");
    await scenario.sleep(1_000);
  });
  await successor(store, (stage) => attach(stage).then(() => upload(stage, [4])));
  const third = async (stage: TierStage) => {
    await attach(stage);
    assert.deepEqual([await work(stage), await work(stage, "others")], [[0, 3, 4], numbers(5)]);
    await stage.queue.delete();
    assert.deepEqual(await work(stage), numbers(5));
  };
  await successor(store, third, 3);
});
