/** Measures the throughput that the window of `sendAll` costs, and the latency that it saves. Each figure compares the two runs of one round. */
import type { BenchResult } from "../../src/cli/bench/result.js";
import { runQuire } from "../../test/support/with-secured-cluster.js";
import { printRounds, repeat } from "./figures.js";
import { withCluster } from "./with-cluster.js";

const ROUNDS = { warmUp: 1, measured: 5 };
const BENCH = ["bench", "end-to-end", "--warm-up", "4s", "--duration", "5s", "--json"];
const WITHOUT_WINDOW = ["--delay-target", "0ms"];

export async function measureSendWindow(): Promise<void> {
  await withCluster(async ({ cluster }) => {
    for (const recordBytes of [100, 1_024]) {
      const run = async (flags: readonly string[]) => {
        const output = await runQuire([...BENCH, "--record-bytes", String(recordBytes), ...flags], { QUIRE_BROKERS: cluster.addresses.join(",") });
        const phase = (JSON.parse(output) as BenchResult).phases.find(({ name }) => name === "measured");
        return { rate: phase?.consumed?.megabytesPerSecond ?? Number.NaN, p50: phase?.acknowledgementMs?.p50 ?? Number.NaN };
      };
      const rounds = await repeat(ROUNDS.warmUp, ROUNDS.measured, async (at) =>
        at % 2 === 0 ? { on: await run([]), off: await run(WITHOUT_WINDOW) } : { off: await run(WITHOUT_WINDOW), on: await run([]) },
      );
      printRounds(`${recordBytes} B: MB/s, times those without the window`, rounds, ({ on, off }) => on.rate / off.rate);
      printRounds(`${recordBytes} B: p50 of an acknowledgement, ms`, rounds, ({ on }) => on.p50);
      printRounds(`${recordBytes} B: the same without the window`, rounds, ({ off }) => off.p50);
    }
  });
}
