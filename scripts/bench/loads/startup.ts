/** The loads that measure the first moments of a process. Each turn starts a new one. */
import { startCluster } from "../cluster.ts";
import { startWorker } from "../programs.ts";
import type { Load } from "../scenario.ts";
import type { StartupCalls } from "./startup-program.ts";

const PROGRAM = new URL("startup-program.ts", import.meta.url);

export const startup: Load = async (setup) => async () => {
  const startMs = performance.now();
  await using cluster = await startCluster(setup);
  await (await cluster.createTopic("first", { partitions: 6 })).send(Buffer.from("hello"));
  const firstRecordMs = performance.now() - startMs;
  const worker = startWorker<StartupCalls>(PROGRAM, "client", []);
  const figures = await worker.call("connect", setup.build, cluster.local.addresses).finally(() => worker.kill());
  return { ...figures, "new cluster until its first record, ms": firstRecordMs };
};

export const testClusters: Load = async (setup) => () => {
  const worker = startWorker<StartupCalls>(PROGRAM, "tests", []);
  return worker.call("runTests", setup.build, setup.isSmoke ? 2 : 100).finally(() => worker.kill());
};
