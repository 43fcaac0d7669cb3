import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic, leaderOf } from "../../../testing/support.js";

test("occurrences that were skipped after an outage stay skipped under a new value and a new leader", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t, { now: Date.parse("2027-03-01T00:00Z") });
  const cron = "0 8 * * *";
  const daysAfter = async (duration: string): Promise<number[]> => {
    await cluster.clock.advance(duration);
    const days: number[] = [];
    for await (const { timestampMs } of topic.read({ from: "earliest", to: "latest" })) days.push(new Date(timestampMs).getUTCDate());
    return days;
  };
  await topic.schedule("daily", 1, { cron });
  await cluster.clock.advance("1 day");
  for (const broker of [1, 2, 3]) cluster.kill(broker);
  await cluster.clock.advance("4 days");
  for (const broker of [1, 2, 3]) cluster.restart(broker);
  assert.deepEqual(await daysAfter("1 hour"), [1, 2]);

  await topic.schedule("daily", 2, { cron });
  assert.deepEqual(await daysAfter("1 hour"), [1, 2]);
  cluster.restart(await leaderOf(topic));
  assert.deepEqual(await daysAfter("1 hour"), [1, 2]);
  assert.deepEqual(await daysAfter("6 hours"), [1, 2, 6]);
});
