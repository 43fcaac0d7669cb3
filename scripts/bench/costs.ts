/** Relates the CPU time and the steps of servers to the work that they have done. */
import { announcePhase } from "../../src/tools/bench/probes/announce-phase.ts";
import type { ProbeFigures, ProbeSteps } from "../../src/tools/bench/probes/probe-messages.ts";
import type { Probes } from "../../src/tools/bench/probes/probes.ts";
import { cpuUsOf } from "./process-usage.ts";
import type { Program } from "./programs.ts";
import type { Figures, Meter } from "./scenario.ts";
import { type SystemCounts, startSystemCounts } from "./system-counts.ts";
import type { Trace } from "./trace-program.ts";

/** A trace leaves out the origins with fewer steps for each record. */
const TRACED_STEPS_MIN = 0.1;

export const PEAK_MEMORY = "peak memory of a broker, MB";
export const CLIENT_CPU = "CPU of all clients, µs per record";
export const cpuLabel = (noun: string): string => `CPU of all brokers, µs per ${noun}`;

export function ownCpuUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

type Usage = Pick<ProbeFigures, "cpuSeconds" | "messages" | "syncs" | "peakBytes"> & ProbeSteps;

const sumOf = (brokers: readonly Usage[], field: keyof Usage): number =>
  brokers.reduce((sum, usage) => sum + (usage[field] ?? Number.NaN), 0);

/** Counts depend less on a noisy machine than times do. */
const stepsOf = (steps: Figures, count: number, noun: string): Figures =>
  Object.fromEntries(
    Object.entries(steps).map(([name, total]) => [`${name} of all brokers per ${noun}`, total / count]),
  );

const systemSteps = ({ socketWrites, systemCalls, wakeUps }: SystemCounts): Figures => ({
  "socket writes": socketWrites,
  "system calls": systemCalls,
  "wake-ups": wakeUps,
});

function tracedSteps(brokers: readonly Trace[], count: number, noun: string): Figures {
  const sums = new Map<string, number>();
  for (const [label, steps] of brokers.flatMap(({ trace = {} }) => Object.entries(trace)))
    sums.set(label, (sums.get(label) ?? 0) + steps / count);
  const shown = [...sums].filter(([, steps]) => steps >= TRACED_STEPS_MIN).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(shown.map(([label, steps]) => [`per ${noun}: ${label}`, steps]));
}

/** @param noun what `count` counts */
export const costsOf = (brokers: readonly Usage[], count: number, noun: string): Figures => ({
  [cpuLabel(noun)]: (1e6 * sumOf(brokers, "cpuSeconds")) / count,
  [PEAK_MEMORY]: Math.max(...brokers.map(({ peakBytes }) => peakBytes / 1e6)),
  ...stepsOf({ syncs: sumOf(brokers, "syncs"), "gRPC messages": sumOf(brokers, "messages") }, count, noun),
});

export const probeArguments = (probes: Probes, { isTraced = false } = {}): string[] => [
  ...probes.nodeArguments,
  ...["steps-program.ts", ...(isTraced ? ["trace-program.ts"] : [])].flatMap((program) => [
    "--import",
    new URL(program, import.meta.url).href,
  ]),
];

/** A meter for the processes that run with `probeArguments`. Its work is the phase that `--profile` records. */
export function probeMeter(probes: Probes, noun: string): Meter {
  const meter: Meter = async (work) => {
    const stopCounts = await startSystemCounts(probes.pids);
    await probes.startPhase();
    const { count, figures } = await announcePhase("measured", work);
    const brokers: (ProbeFigures & Trace)[] = [...(await probes.figures()).values()];
    await probes.rest();
    const steps = {
      "peer messages": sumOf(brokers, "peerMessages"),
      "log entries": sumOf(brokers, "entries"),
      "heap bytes": sumOf(brokers, "heapBytes"),
    };
    return {
      ...figures,
      ...costsOf(brokers, count, noun),
      ...stepsOf({ ...steps, ...systemSteps(await stopCounts()) }, count, noun),
      ...tracedSteps(brokers, count, noun),
    };
  };
  return Object.assign(meter, { pids: () => probes.pids });
}

/** A meter for servers that have no probe. */
export function cpuMeter(servers: readonly Pick<Program, "pid">[], noun: string): Meter {
  const pids = servers.flatMap(({ pid }) => pid ?? []);
  const meter: Meter = async (work) => {
    const stopCounts = await startSystemCounts(pids);
    const beforeUs = cpuUsOf(pids);
    const { count, figures } = await work();
    const usedUs = cpuUsOf(pids) - beforeUs;
    const counts = await stopCounts();
    return {
      ...figures,
      [cpuLabel(noun)]: usedUs / count,
      ...stepsOf({ syncs: counts.syncs, ...systemSteps(counts) }, count, noun),
    };
  };
  return Object.assign(meter, { pids: () => pids });
}
