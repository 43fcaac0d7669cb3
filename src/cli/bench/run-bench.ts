import { QuireError } from "../../base/errors.js";
import { loadCompressor } from "../../client/compression/batch-compressor.js";
import type { CompressionName } from "../../client/index.js";
import { UNPARSED } from "../command-line/command.js";
import { ExitCode } from "../command-line/exit-codes.js";
import { interruption } from "../command-line/signals.js";
import { tlsOptions } from "../options/connection.js";
import { plural, printMessage } from "../output/print.js";
import type { Conditions } from "./conditions.js";
import { type BenchResult, printResult } from "./result.js";
import { Testbed } from "./testbed.js";
import { showDuring } from "./watch-load.js";
import type { Target, TestbedOptions } from "./workload.js";

/** The part of a result that the benchmark itself measures. `runBench` adds the rest. */
export type Measured = Pick<BenchResult, "phases" | "totals"> & Partial<Pick<BenchResult, "figures">>;

interface Bench<Jobs> {
  readonly mode: string;
  readonly testbed: TestbedOptions;
  readonly args: Readonly<Record<string, unknown>> & { readonly compression?: CompressionName };
  /**
   * Checks the options, and returns the jobs of the workers. Also called before the testbed is opened, so that invalid options are found early.
   *
   * @throws QuireError INVALID_FIELD, or the client's INVALID_SETTING
   */
  readonly jobs: (target: Target) => Jobs;
  readonly run: (testbed: Testbed, jobs: Jobs) => Promise<Measured>;
}

const NO_TARGET: Target = { connection: { brokers: [] }, topic: "" };

/** Runs a benchmark in a testbed, removes the testbed, and prints the result. */
export async function runBench<Jobs>({ mode, testbed: testbedOptions, args, jobs, run }: Bench<Jobs>): Promise<void> {
  jobs(NO_TARGET);
  const { compression = "none" } = args;
  await loadCompressor(compression);
  const signal = interruption();
  try {
    const { measured, conditions, deaths } = await inTestbed(testbedOptions, signal, (testbed) => run(testbed, jobs(testbed.target)));
    // The testbed is already removed. If printing fails because the output was closed, no processes or files are left behind.
    printResult({ mode, conditions, options: optionsOf(args), figures: {}, ...measured }, { json: args["json"] === true });
    for (const death of deaths) printMessage(`${death} during the benchmark. The figures are those of the remaining brokers.`);
    if (measured.totals.failed > 0 || measured.totals.missing > 0 || deaths.length > 0) process.exitCode = ExitCode.failed;
  } catch (thrown) {
    throw signal.aborted ? new QuireError("CANCELLED", "interrupted") : thrown;
  }
}

interface Outcome {
  readonly measured: Measured;
  readonly conditions: Conditions;
  readonly deaths: readonly string[];
}

async function inTestbed(options: TestbedOptions, signal: AbortSignal, run: (testbed: Testbed) => Promise<Measured>): Promise<Outcome> {
  const what = options.cluster > 0 ? `starting ${plural(options.cluster, "broker")}` : "connecting";
  await using testbed = await showDuring(what, Testbed.open(options, signal));
  return { measured: await run(testbed), conditions: testbed.conditions, deaths: testbed.deaths };
}

/** Returns the options to print with the result: all except output options, folders and those of the connection. */
const optionsOf = (args: Readonly<Record<string, unknown>>): Record<string, unknown> => {
  const { _, $0, json, data, profile, brokers, b, [UNPARSED]: unparsed, ...rest } = args;
  return Object.fromEntries(Object.entries(rest).filter(([name, value]) => value !== undefined && !(name in tlsOptions)));
};
