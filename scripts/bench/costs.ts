/** Relates the CPU time, messages and syncs of servers to the work that they have done. */
import { existsSync, readFileSync } from "node:fs";
import { announcePhase } from "../../src/bench/probes/announce-phase.js";
import type { ProbeFigures } from "../../src/bench/probes/probe-messages.js";
import type { Probes } from "../../src/bench/probes/probes.js";
import type { Program } from "./programs.js";
import type { Figures, Meter } from "./scenario.js";

/** The unit of CPU times in Linux's `/proc`. */
const TICK_US = 10_000;

export const PEAK_MEMORY = "peak memory of a broker, MB";
export const cpuLabel = (noun: string): string => `CPU of all brokers, µs per ${noun}`;

type Usage = Pick<ProbeFigures, "cpuSeconds" | "messages" | "syncs" | "peakBytes">;

/** The counts of messages and syncs depend less on a noisy machine than times do. @param noun what `count` counts */
export function costsOf(brokers: readonly Usage[], count: number, noun: string): Figures {
  const each = (field: keyof Usage): number => brokers.reduce((sum, usage) => sum + usage[field], 0) / count;
  return {
    [cpuLabel(noun)]: 1e6 * each("cpuSeconds"),
    [`messages of all brokers per 1,000 ${noun}s`]: 1_000 * each("messages"),
    [`syncs of all brokers per 1,000 ${noun}s`]: 1_000 * each("syncs"),
    [PEAK_MEMORY]: Math.max(...brokers.map(({ peakBytes }) => peakBytes / 1e6)),
  };
}

/** A meter for the processes that run with `probes.nodeArguments`. Its work is the phase that `--profile` records. */
export const probeMeter =
  (probes: Probes, noun: string): Meter =>
  async (work) => {
    await probes.startPhase();
    const { count, figures } = await announcePhase("measured", work);
    return { ...figures, ...costsOf([...(await probes.figures()).values()], count, noun) };
  };

/** A meter for servers that have no probe. */
export const cpuMeter =
  (servers: readonly Pick<Program, "pid">[], noun: string): Meter =>
  async (work) => {
    const cpuUs = (): number => servers.reduce((sum, server) => sum + cpuUsOf(server), 0);
    const beforeUs = cpuUs();
    const { count, figures } = await work();
    return { ...figures, [cpuLabel(noun)]: (cpuUs() - beforeUs) / count };
  };

/** NaN on systems without `/proc`. */
function cpuUsOf({ pid }: Pick<Program, "pid">): number {
  const file = `/proc/${pid}/stat`;
  // User and system time are the fields 11 and 12 after the name, which may contain spaces.
  const fields = existsSync(file) ? readFileSync(file, "latin1").split(") ")[1]?.split(" ") : undefined;
  return TICK_US * (Number(fields?.[11]) + Number(fields?.[12]));
}
