/** Compares the costs of a trial at two sizes. */
import { formatNumber, formatRounds } from "../bench/rounds.ts";
import type { Figures } from "../bench/scenario.ts";

/** What some objects have cost. The amounts are those of all objects and brokers, by the name of the step. */
export interface Costs {
  readonly objects: number;
  readonly cpuSeconds: Record<string, number>;
  readonly memoryBytes: Record<string, number>;
  readonly diskBytes: Record<string, number>;
  /** Figures that are not divided by the objects. */
  readonly others: Record<string, number>;
  /** How the limit has refused a further object. */
  refusal?: string | undefined;
}

/** An object of the larger size may cost this many times as much as one of the smaller size. */
const RATIO_MAX = 1.5;
/** Smaller amounts cannot be told from the brokers' other work. */
const CPU_NOISE_SECONDS = 0.2;
const MEMORY_NOISE_BYTES = 2e6;

/** Returns the names of the costs that grow faster than the number of objects. */
export function growingCosts(large: Costs, small: Costs): string[] {
  const factor = (RATIO_MAX * large.objects) / small.objects;
  const growing = (kind: "cpuSeconds" | "memoryBytes", noise: number): string[] =>
    Object.entries(large[kind]).flatMap(([step, amount]) =>
      amount > factor * Math.max(small[kind][step] ?? 0, noise) ? step : [],
    );
  return [
    ...growing("cpuSeconds", CPU_NOISE_SECONDS).map((step) => `CPU time of ${step}`),
    ...growing("memoryBytes", MEMORY_NOISE_BYTES).map((step) => `memory after ${step}`),
  ];
}

function figuresOf({ objects, cpuSeconds, memoryBytes, diskBytes, others }: Costs): Figures {
  const perObject = (amounts: Record<string, number>, label: string, scale: number) =>
    Object.entries(amounts).map(([step, amount]) => [`${step}: ${label}`, (scale * amount) / objects]);
  return {
    ...Object.fromEntries([
      ...perObject(cpuSeconds, "CPU per object, µs", 1e6),
      ...perObject(memoryBytes, "memory per object, B", 1),
      ...perObject(diskBytes, "disk per object, B", 1),
    ]),
    ...others,
  };
}

export function formatCosts(large: Costs, small: Costs | undefined): string {
  const sideOf = (costs: Costs) => ({ name: formatNumber(costs.objects, 9), rounds: [figuresOf(costs)] });
  if (small === undefined) return formatRounds([sideOf(large)]);
  const growing = growingCosts(large, small).join(", ") || "nothing";
  return `${formatRounds([sideOf(large), sideOf(small)])}\nGrows faster than the work: ${growing}`;
}
