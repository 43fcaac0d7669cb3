/** Times the loading of a build's entry points, so it must not import them itself. */
import assert from "node:assert/strict";
import { serveParent } from "../../../src/tools/bench/workers/worker-process.ts";
import type { Build, Client } from "../builds.ts";
import { type Figures, quantile } from "../scenario.ts";

type Testing = typeof import("../../../src/testing/index.ts");

export interface StartupCalls {
  connect(build: Build, brokers: readonly string[]): Promise<Figures>;
  runTests(build: Build, tests: number): Promise<Figures>;
}

serveParent<StartupCalls>({
  async connect(build, brokers) {
    const startMs = performance.now();
    const { connect } = (await import(build.client)) as Client;
    const importMs = performance.now() - startMs;
    await connect({ brokers });
    return { "import and connect, ms": performance.now() - startMs, "import alone, ms": importMs };
  },

  async runTests(build, tests) {
    const startMs = performance.now();
    const { startTestCluster } = (await import(build.testing)) as Testing;
    const importedMs = performance.now();
    const startsMs: number[] = [];
    for (let seed = 0; seed < tests; seed++) {
      const beganMs = performance.now();
      const cluster = await startTestCluster({ seed });
      startsMs.push(performance.now() - beganMs);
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
    return {
      "one test, mean, ms": (performance.now() - importedMs) / tests,
      "start of a test cluster, p50, ms": quantile(startsMs, 0.5),
      "import of quiremq/testing, ms": importedMs - startMs,
    };
  },
});
