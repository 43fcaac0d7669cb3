/** Leaves a cluster with a worker, a consumer, a schedule and a dead broker behind. */
import { startTestCluster } from "../../src/testing/index.ts";

const cluster = await startTestCluster();
const topic = (await cluster.connect()).topic("numbers");
await topic.create({ partitions: 1 });
await topic.work("workers", () => undefined);
await topic.consume("consumers", () => undefined);
await topic.schedule("often", 1, { everyMs: 1_000 });
cluster.kill(1);
console.log("forgotten");
