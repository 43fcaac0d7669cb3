import { QuireError } from "../../base/errors.ts";
import { loadCompressor } from "../../client/compression/batch-compressor.ts";
import type { CompressionName } from "../../client/index.ts";
import type { BenchHost } from "../../tools/bench/bench-host.ts";
import type { Conditions } from "../../tools/bench/conditions.ts";
import type { Measured } from "../../tools/bench/result.ts";
import { type Target, Testbed, type TestbedOptions } from "../../tools/bench/testbed.ts";
import { showDuring } from "../../tools/bench/watch-load.ts";
import { type ClusterFlags, clusterOptions } from "../access/choose-cluster.ts";
import { withRemedy } from "../access/connect-remedy.ts";
import { UNPARSED } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { interruption } from "../command-line/signals.ts";
import { connectionOf, tlsOptions } from "../options/connection.ts";
import { plural, printMessage } from "../output/print.ts";
import { showProgressBar } from "../output/progress-bar.ts";
import { untilClusterComplete } from "../status/until-complete.ts";
import { printResult } from "./print-result.ts";

interface Bench<Plan> {
  readonly mode: string;
  readonly testbed: TestbedOptions & ClusterFlags;
  readonly args: Readonly<Record<string, unknown>> & { readonly compression?: CompressionName };
  /**
   * Checks the options, and returns the plan of the benchmark. Also called before the testbed is opened, so that
   * invalid options are found early.
   *
   * @throws QuireError INVALID_FIELD, or the client's INVALID_SETTING
   */
  readonly plan: (target: Target) => Plan;
  readonly measure: (testbed: Testbed, plan: Plan) => Promise<Measured>;
}

const NO_TARGET: Target = { connection: { brokers: [] }, topic: "" };

/** Runs a benchmark in a testbed, removes the testbed, and prints the result. */
export async function runBench<Plan>({
  mode,
  testbed: testbedOptions,
  args,
  plan,
  measure,
}: Bench<Plan>): Promise<void> {
  plan(NO_TARGET);
  const { compression = "none" } = args;
  await loadCompressor(compression);
  const signal = interruption();
  try {
    const { measured, conditions, deaths } = await inTestbed(testbedOptions, signal, (testbed) =>
      measure(testbed, plan(testbed.target)),
    );
    // The testbed is already removed. If printing fails because the output was closed, no processes or files are left
    // behind.
    printResult(
      { mode, conditions, options: optionsOf(args), figures: {}, ...measured },
      { json: args["json"] === true },
    );
    for (const death of deaths)
      printMessage(`${death} during the benchmark. The figures are those of the remaining brokers.`);
    if (measured.totals.failed > 0 || measured.totals.missing > 0 || deaths.length > 0)
      process.exitCode = ExitCode.failed;
  } catch (thrown) {
    throw signal.aborted ? new QuireError("CANCELLED", "interrupted") : thrown;
  }
}

interface Outcome {
  readonly measured: Measured;
  readonly conditions: Conditions;
  readonly deaths: readonly string[];
}

async function inTestbed(
  options: TestbedOptions & ClusterFlags,
  signal: AbortSignal,
  run: (testbed: Testbed) => Promise<Measured>,
): Promise<Outcome> {
  const what = options.cluster > 0 ? `starting ${plural(options.cluster, "broker")}` : "connecting";
  const host = terminalHost(options);
  await using testbed = await showDuring(host, what, Testbed.open(options, host, signal));
  return { measured: await run(testbed), conditions: testbed.conditions, deaths: testbed.deaths };
}

const terminalHost = (flags: ClusterFlags): BenchHost => ({
  showProgress: showProgressBar,
  warn: printMessage,
  untilComplete: untilClusterComplete,
  async runningCluster() {
    // `--profile` names the folder for CPU profiles here.
    const { cluster, profile } = await connectionOf({ ...flags, profile: undefined });
    return { connection: clusterOptions(cluster), withRemedy: (thrown) => withRemedy(thrown, cluster, profile) };
  },
});

/**
 * Returns the options to print with the result: all except the callbacks of the parser, output options, folders and
 * those of the connection.
 */
const optionsOf = (args: Readonly<Record<string, unknown>>): Record<string, unknown> => {
  const { _, $0, json, data, profile, brokers, b, [UNPARSED]: unparsed, ...rest } = args;
  return Object.fromEntries(
    Object.entries(rest).filter(
      ([name, value]) => value !== undefined && typeof value !== "function" && !(name in tlsOptions),
    ),
  );
};
