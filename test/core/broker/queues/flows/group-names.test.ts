import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic } from "../../../../testing/support.ts";

test("deleting a group fails the parents of its jobs and frees its flows, and later flows wait for a new group", async (t) => {
  const { cluster, quire, topic } = await clusterWithTopic(t, { brokers: 1 });
  const parts = quire.topic("parts");
  await parts.create({ partitions: 1 });
  const [parents, children] = [topic.queue("add"), parts.queue("run")];
  await Promise.all([parents.create(), children.create()]);
  const send = () =>
    quire.sendFlow({ topic, group: "add", value: 0, children: [{ topic: parts, group: "run", value: 1 }] });
  const early = await send();
  await children.delete();
  const late = await send();
  cluster.restart(1);
  await cluster.clock.advance("1 minute");
  assert.deepEqual([(await parents.job(early))?.state, (await parents.job(late))?.state], ["dead", "blocked"]);
  await parents.delete();
  await cluster.clock.advance("2 days");
  await Promise.all([parents.create(), children.create()]);
  assert.deepEqual(
    [await parents.flow(early), await parents.flow(late), await children.flow({ partition: 0, offset: 0 })],
    [undefined, undefined, undefined],
  );
});
