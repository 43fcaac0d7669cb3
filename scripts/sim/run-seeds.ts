import { join } from "node:path";
import { showProgressBar } from "../../src/cli/output/progress-bar.ts";
import { WorkerProcess } from "../../src/tools/bench/workers/worker-process.ts";
import type { PlanOptions } from "../../test/simulation/run/plan.ts";
import { addTally, emptyTally } from "../../test/simulation/run/tally.ts";
import { shareCompileCache } from "../lib/compile-cache.ts";
import type { Failure, Mode, Total } from "./seed-report.ts";
import type { SeedCalls, Task } from "./worker.ts";

const WORKER = join(import.meta.dirname, "worker.ts");

export interface SeedsOptions extends Omit<Task, "mode" | "seed"> {
  /** They start in this order. */
  readonly seeds: readonly number[] | { readonly endlessFrom: number };
  /** Called after each run. */
  readonly onRun?: (total: Total) => void;
  /** Each seed runs once with each of these changes of the options. Default: once, without a change. */
  readonly variants?: readonly Partial<PlanOptions>[];
  readonly processes: number;
  readonly mode: (seed: number) => Mode;
  /** Whether to start no more seeds after a violation. */
  readonly stopAtFirst?: boolean;
  /** Further environment variables of the processes. */
  readonly environment?: Readonly<Record<string, string>>;
}

export const seedsFrom = (first: number, count: number): number[] =>
  Array.from({ length: count }, (_, at) => first + at);

function* countFrom(first: number): Generator<number> {
  for (let seed = first; ; seed++) yield seed;
}

/** Runs seeds in `processes` processes. Calls `onFailure` for each violation. */
export async function runSeeds(options: SeedsOptions, onFailure: (failure: Failure) => void): Promise<Total> {
  const { seeds, variants = [{}], processes, mode, stopAtFirst = false, environment = {}, onRun, ...plan } = options;
  const startMs = performance.now();
  const tally = emptyTally();
  const progress = showProgressBar("seeds");
  const count = "endlessFrom" in seeds ? Number.POSITIVE_INFINITY : variants.length * seeds.length;
  function* tasks(): Generator<Task> {
    for (const variant of variants)
      for (const seed of "endlessFrom" in seeds ? countFrom(seeds.endlessFrom) : seeds)
        yield { ...plan, ...variant, seed, mode: mode(seed) };
  }
  shareCompileCache();
  const unstarted = tasks();
  let [done, violations] = [0, 0];
  const work = async (): Promise<void> => {
    const child = new WorkerProcess<SeedCalls>({
      name: "a simulation",
      program: WORKER,
      environment,
      nodeArguments: ["--max-semi-space-size=32"],
    });
    try {
      for (const task of unstarted) {
        if (stopAtFirst && violations > 0) return;
        const answer = await child.call("run", task);
        done += 1;
        addTally(tally, answer.tally);
        if (answer.report !== undefined) {
          violations += 1;
          onFailure({ ...task, report: answer.report });
        }
        onRun?.({ seeds: done, violations, tally, realMs: performance.now() - startMs });
        if (Number.isFinite(count))
          progress.update(done / count, () => `${done} of ${count}, ${violations} violations`);
      }
    } finally {
      child.kill();
    }
  };
  try {
    await Promise.all(Array.from({ length: Math.min(processes, count) }, work));
  } finally {
    progress.stop();
  }
  return { seeds: done, violations, tally, realMs: performance.now() - startMs };
}
