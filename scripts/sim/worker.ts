/** The program of a process that runs seeds. */
import { serveParent } from "../../src/tools/bench/workers/worker-process.ts";
import { ClusterSimulation } from "../../test/simulation/run/cluster-simulation.ts";
import type { PlanOptions } from "../../test/simulation/run/plan.ts";
import type { Tally } from "../../test/simulation/run/tally.ts";

export interface Task extends PlanOptions {
  readonly seed: number;
  /** Whether to report a violation without stack traces and trace lines, which take a second run. */
  readonly isBrief?: boolean;
}

export interface Answer {
  readonly tally: Tally;
  readonly hash: string;
  /** The report of a violation, if there was one. */
  readonly report: string | undefined;
}

const STACK_LINES = 10;
const TRACE_LINES = 40;

export interface SeedCalls {
  run(task: Task): Promise<Answer>;
}

serveParent<SeedCalls>({
  async run(task) {
    Error.stackTraceLimit = 0;
    const simulation = new ClusterSimulation(task);
    const { tally, hash, violation } = await simulation.run();
    if (violation === undefined) return { tally, hash, report: undefined };
    if (task.isBrief) return { tally, hash, report: violation.report() };
    // Repeats the run with stack traces and trace lines, which are too slow to collect in every run.
    Error.stackTraceLimit = STACK_LINES;
    const again = await new ClusterSimulation({ ...task, linesMax: TRACE_LINES }).run();
    const mix =
      simulation.plan.mix === undefined ? [] : [`features and faults: ${simulation.plan.mix.names.join(",")}`];
    const doubt = again.hash === hash ? [] : ["THE RUN DID NOT REPEAT, so a thread or a cache has influenced it"];
    const lines = again.lines.map((line) => `  ${line}`);
    return {
      tally,
      hash,
      report: [(again.violation ?? violation).report(), ...mix, ...doubt, "last lines of the trace:", ...lines].join(
        "\n",
      ),
    };
  },
});
