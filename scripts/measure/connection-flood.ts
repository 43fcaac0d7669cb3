import { execFile } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { Topic } from "../../src/client/index.js";
import { withSecuredCluster } from "../../test/support/with-secured-cluster.js";
import { printFigure } from "./figures.js";

const PROGRAM = fileURLToPath(new URL("connection-flood-program.js", import.meta.url));
const VALUE = "x".repeat(1_024);
const CALM_MS = 5_000;

/** Measures a producer while its partition's leader gets 1,000 TLS connections a second for ten seconds. */
export function measureConnectionFlood(): Promise<void> {
  return withSecuredCluster("logins", async ({ cluster, admin }) => {
    const topic = admin.topic<string>("load");
    await topic.create({ partitions: 1, replicas: 3 });
    const leader = async (): Promise<number> => (await topic.partitions())[0]?.leader ?? 0;
    await sendDuring(topic, sleep(CALM_MS));
    const leaderBefore = await leader();
    printFigure("one record at a time, before the flood", await sendDuring(topic, sleep(CALM_MS)));
    const flood = promisify(execFile)(process.execPath, [PROGRAM, cluster.broker(leaderBefore).address, "1000", "10"]);
    printFigure("during the flood", await sendDuring(topic, flood));
    printFigure("connections", (await flood).stdout);
    printFigure("the leader has changed", (await leader()) === leaderBefore ? "no" : "yes");
  });
}

async function sendDuring(topic: Topic<string>, period: Promise<unknown>): Promise<string> {
  let isOver = false;
  const ended = period.finally(() => {
    isOver = true;
  });
  const times: number[] = [];
  while (!isOver) {
    const beganMs = performance.now();
    await topic.send(VALUE);
    times.push(performance.now() - beganMs);
  }
  await ended;
  times.sort((a, b) => a - b);
  const perSecond = (1_000 * times.length) / times.reduce((sum, ms) => sum + ms, 0);
  return `${perSecond.toFixed(0)} records/s, p99 ${times[Math.floor(times.length * 0.99)]?.toFixed(1)} ms, longest ${times.at(-1)?.toFixed(0)} ms`;
}
