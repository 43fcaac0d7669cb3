/**
 * The program of a run. `run-faults.ts` starts it in namespaces of its own for mounts, networks and processes.
 * Everything in them disappears with this process, however it ends.
 */
import { join } from "node:path";
import { ExitCode } from "../../src/cli/command-line/exit-codes.ts";
import { untilClusterComplete } from "../../src/cli/status/until-complete.ts";
import { FaultCluster } from "./fault-cluster.ts";
import { connectClients } from "./fault-load.ts";
import { tableOf } from "./fault-report.ts";
import { FaultRun } from "./fault-run.ts";
import { tryDisks } from "./loop-disk.ts";
import { possibleFaults } from "./possible-faults.ts";
import type { RunOptions } from "./run-options.ts";
import { describeStalls } from "./stalls.ts";
import { starve } from "./starve.ts";
import { Timeline } from "./timeline.ts";

const FORM_TIMEOUT_MS = 60_000;

/** A long report may still be on its way into the pipe. */
const exitAfterOutput = (code: number): void => void process.stdout.write("", () => process.exit(code));

/** Returns whether no fault had a problem. */
async function main(options: RunOptions): Promise<boolean> {
  let run: FaultRun | undefined;
  const timeline = new Timeline();
  const printStalls = (): void => {
    if (options.isStarved) console.log(`${describeStalls(run?.stalls ?? [], timeline.events)}\n`);
  };
  const stop = (): void => {
    console.error("interrupted");
    printStalls();
    if (run !== undefined) console.log(tableOf(run.trials));
    exitAfterOutput(ExitCode.interrupted);
  };
  process.once("message", stop).once("disconnect", stop);
  const disks = await tryDisks(options.folder);
  if (typeof disks === "string") {
    console.log(`skipped: all faults (this machine mounts no ext4 from a file: ${disks})`);
    return true;
  }
  const { powerCutter } = disks;
  const faults = await possibleFaults(options, powerCutter);
  if (faults.length === 0) throw new Error(`no possible fault has "${options.only}" in its name`);
  console.error(`starting ${options.brokers} brokers; their logs: ${join(options.folder, "broker-*.log")}`);
  const cluster = await FaultCluster.create({
    folder: options.folder,
    brokers: options.brokers,
    powerCutter,
    ...(options.isStarved && { onDebugLine: timeline.noteLogLine }),
  });
  await untilClusterComplete(cluster.addresses, { brokers: options.brokers, timeoutMs: FORM_TIMEOUT_MS });
  run = new FaultRun(options, cluster, await connectClients(cluster.addresses), timeline);
  if (options.isStarved) starve(options.folder, timeline);
  const { problems } = run;
  await run
    .run(faults)
    .catch((error: unknown) => problems.push(error instanceof Error ? error.message : String(error)));
  printStalls();
  console.log(`\n${tableOf(run.trials)}\n\n${run.summary()}`);
  for (const problem of problems) console.log(`FAILED: ${problem}`);
  return isSuccessful(run);
}

function isSuccessful({ trials, problems }: FaultRun): boolean {
  const failed = trials.filter((trial) => trial.problems.length > 0).length;
  const late = trials.filter((trial) => trial.problems.length === 0 && trial.late.length > 0).length;
  const isSuccess = failed === 0 && late === 0 && problems.length === 0;
  console.log(
    isSuccess
      ? `success after ${trials.length} faults`
      : `of ${trials.length} faults, ${failed} had problems and ${late} took too long`,
  );
  return isSuccess;
}

const isSuccess = await main(JSON.parse(process.argv[2] ?? "{}") as RunOptions).catch((error: unknown) => {
  console.error(error instanceof Error ? error.message : String(error));
  return false;
});
// This is the first process of its namespace, so its end kills all other processes in it.
exitAfterOutput(isSuccess ? 0 : 1);
