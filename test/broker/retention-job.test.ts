import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB } from "../../src/base/limits.js";
import { startTestCluster } from "../../src/testing/index.js";

const HOUR_MS = 3_600_000;

test("a carried job does not let the log of a partition without new records grow", async (t) => {
  const cluster = await startTestCluster({ seed: 1, brokers: 1 });
  t.after(() => cluster.stop());
  const quire = await cluster.connect();
  const topic = quire.topic<string>("jobs");
  await topic.create({ partitions: 1, settings: { retentionMs: 2 * HOUR_MS, segmentAgeMs: HOUR_MS } });
  let isFailing = true;
  const done: string[] = [];
  const handle = (value: string): void => {
    if (isFailing) throw new Error("not yet");
    done.push(value);
  };
  await topic.work("pollers", handle, { retries: { attempts: 1_000, delayMsMin: HOUR_MS, delayMsMax: HOUR_MS } });
  await topic.send("poll");

  for (let hours = 0; hours < 100; hours++) await cluster.clock.advance(HOUR_MS);
  const logBytes = (await quire.statistics().partitions("jobs"))[0]?.logBytes ?? Number.NaN;
  assert.ok(logBytes < 10 * KIB, `the log has ${logBytes} bytes`);

  cluster.restart(1);
  isFailing = false;
  await cluster.clock.advance(2 * HOUR_MS);
  assert.deepEqual(done, ["poll"]);
});
