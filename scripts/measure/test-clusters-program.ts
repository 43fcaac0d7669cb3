/** Runs typical tests one after the other, each with a cluster of its own, and prints their times as JSON. The arguments are the first seed and the number of tests. */
import assert from "node:assert/strict";

const importedMs = performance.now();
const { startTestCluster } = await import("../../src/testing/index.js");
const importMs = performance.now() - importedMs;
const startsMs: number[] = [];

const [first = 0, count = 0] = process.argv.slice(2).map(Number);
for (let seed = first; seed < first + count; seed++) {
  const startedMs = performance.now();
  const cluster = await startTestCluster({ seed });
  startsMs.push(performance.now() - startedMs);
  const jobs = (await cluster.connect()).topic<number>("jobs");
  await jobs.create({ partitions: 1 });
  const handled = new Set<number>();
  await jobs.work("workers", (job) => void handled.add(job));
  await jobs.send(1, { delayMs: 600_000 });
  cluster.kill((await jobs.partitions())[0]?.leader ?? 0);
  await jobs.send(2);
  await cluster.clock.advance("10 minutes");
  assert.deepEqual([...handled], [2, 1], `seed ${seed}`);
  await cluster.stop();
}
const { user, system } = process.cpuUsage();
console.log(JSON.stringify({ importMs, startsMs, processorMs: (user + system) / 1_000, memoryBytes: process.memoryUsage.rss() }));
