/** Measures how much one heavy program delays the small clients of the same cluster. */
import { setTimeout as sleep } from "node:timers/promises";
import { announcePhase } from "../../../src/tools/bench/probes/announce-phase.ts";
import { startCluster } from "../cluster.ts";
import { type Figures, type Load, quantile, type Scenario } from "../scenario.ts";
import { HEAVY_PROGRAMS } from "./heavy-programs.ts";
import { startBystander, type Waits } from "./start-bystander.ts";

function figuresOf(protocol: string, quiet: Waits = [], beside: Waits = []): Figures {
  return {
    [`${protocol}: longest wait, ms`]: quantile(beside, 1),
    [`${protocol}: p99, ms`]: quantile(beside, 0.99),
    [`${protocol}: p99, times the quiet one`]: quantile(beside, 0.99) / quantile(quiet, 0.99),
  };
}

const load: Load =
  async (setup) =>
  async (part = "") => {
    await using cluster = await startCluster(setup, { listenerPortBases: { amqp: "free", mqtt: "free" } });
    const { local } = cluster;
    using amqp = await startBystander({ protocol: "AMQP", address: local.listenerAddresses("amqp")[0] ?? "" });
    using grpc = await startBystander({
      protocol: "gRPC",
      address: local.broker(1).address,
      client: setup.build.client,
    });
    const waitsDuring = async (work: Promise<unknown> | undefined) => {
      await work;
      return await Promise.all([amqp.takeWaits(), grpc.takeWaits()]);
    };
    const run = await HEAVY_PROGRAMS[part]?.(cluster, setup);
    // The default outlasts the write-behind of the preparation.
    await waitsDuring(sleep(1_000 * (setup.warmUpSeconds ?? 20)));
    const quiet = await waitsDuring(sleep(setup.isSmoke ? 200 : 5_000));
    const startMs = performance.now();
    const beside = await waitsDuring(announcePhase("measured", async () => await run?.()));
    return {
      ...figuresOf("AMQP", quiet[0], beside[0]),
      ...figuresOf("gRPC", quiet[1], beside[1]),
      "time of the heavy program, s": (performance.now() - startMs) / 1_000,
    };
  };

export const bystander: Omit<Scenario, "title"> = { load, parts: Object.keys(HEAVY_PROGRAMS) };
