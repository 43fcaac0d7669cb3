/** The figures of `npm run measure`. */
import { readFileSync } from "node:fs";
import type { LocalCluster } from "../../src/cli/local/local-cluster.js";

const MIB = 1024 * 1024;

export type PrintFigure = (what: string, figure: string) => void;

export const printFigure: PrintFigure = (what, figure) => {
  process.stdout.write(`${what.padEnd(64)} ${figure}\n`);
};

export const median = (values: readonly number[]): number => [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0;

export const inMs = (value: number): string => `${value.toFixed(0)} ms`;

/** The highest resident memory of each broker since its start. */
export const peakMemory = (cluster: LocalCluster): string =>
  cluster.brokers.map((broker) => (broker.isRunning ? `${peakMiB(broker.pid)} MiB` : "down")).join(", ");

/** Works on Linux only. */
function peakMiB(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return Math.round((Number(/VmHWM:\s+(\d+) kB/.exec(status)?.[1] ?? 0) * 1024) / MIB);
}

/** Lists counts, each before its name. */
export const list = (counts: ReadonlyMap<string, number>, between = " "): string => [...counts].map(([what, count]) => `${count}${between}${what}`).join(", ");

export function printRounds<Round>(what: string, rounds: readonly Round[], of: (round: Round) => number): void {
  const values = rounds.map(of).sort((a, b) => a - b);
  const [low, high] = [0.25, 0.75].map((share) => values[Math.floor(values.length * share)]?.toFixed(2));
  printFigure(what, `${median(values).toFixed(2)} (median of ${values.length} rounds; quartiles ${low} and ${high})`);
}

export const pidsOf = ({ brokers }: LocalCluster): number[] => brokers.map(({ pid }) => pid);

/** The processor time of processes since their start. Works on Linux only, where a tick has 10 ms. */
export function cpuSeconds(pids: readonly number[]): number {
  const fieldsOf = (pid: number): string[] => readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? [];
  return pids.map(fieldsOf).reduce((sum, fields) => sum + (Number(fields[11]) + Number(fields[12])) / 100, 0);
}

/** Returns the results of the rounds after those for warming up. */
export async function repeat<Round>(warmUps: number, count: number, round: (at: number) => Promise<Round>): Promise<Round[]> {
  const rounds: Round[] = [];
  while (rounds.length < warmUps + count) rounds.push(await round(rounds.length));
  return rounds.slice(warmUps);
}
