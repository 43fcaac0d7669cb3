/** The command `npm run suite soak`. The README of this folder describes it. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import yargs from "yargs";
import { hideBin } from "yargs/helpers";
import { interruption } from "../../src/cli/command-line/signals.ts";
import { plural } from "../../src/cli/output/print.ts";
import { SoakReport } from "./soak-report.ts";
import { JUDGED_MINUTES_MIN, judgeAgain, runSoak } from "./soak-run.ts";

const args = await yargs(hideBin(process.argv))
  .locale("en")
  .usage("npm run suite soak -- [options]\n\nChecks that three brokers lose nothing and do not grow while in use.")
  .options({
    minutes: {
      type: "number",
      requiresArg: true,
      default: 60,
      describe: `The length of the run. Below ${JUDGED_MINUTES_MIN}, only the ledgers are checked`,
    },
    "heap-snapshots": { type: "boolean", default: false, describe: "Save the heap of broker 1 twice, to find a leak" },
    judge: { type: "string", requiresArg: true, describe: "Only judge the samples in the folder of an earlier run" },
  })
  .check(({ minutes }) => minutes > 0 || "--minutes must be a number above 0")
  .strict()
  .parseAsync();

const folder = args.judge ?? mkdtempSync(join(tmpdir(), "quire-soak-"));
const report = new SoakReport(folder);
if (args.judge !== undefined) {
  judgeAgain({ folder, minutes: args.minutes, report });
  process.exit(report.problems > 0 ? 1 : 0);
}

const signal = interruption();
// The report continues in its file if the terminal is gone.
process.stdout.on("error", () => {});
// The outside clients leave some rejections unhandled when their broker stops. The ledgers notice any harm.
process.on("unhandledRejection", (reason) => report.onError(`unhandled rejection: ${reason}`));
// An exception in one client fails the run, but the remaining samples and ledgers are still worth having.
process.on("uncaughtException", (error) => {
  // RocketMQ's client removes the listeners of a telemetry stream that it gives up, before that stream's last error.
  const isOfOldStream = error.stack?.includes("RpcClient.telemetry") === true;
  if (isOfOldStream) report.onError(`uncaught exception: ${error}`);
  else report.onProblem(`uncaught exception: ${error.stack}`);
});

report.event(`soak of ${args.minutes} minutes; report and logs: ${folder}`);
await runSoak({ folder, minutes: args.minutes, savesHeaps: args.heapSnapshots, report, signal }).catch((thrown) =>
  report.onProblem(thrown instanceof Error ? String(thrown.stack) : String(thrown)),
);
if (report.problems === 0) rmSync(join(folder, "data"), { recursive: true, force: true });
const outcome = report.problems > 0 ? `FAILED with ${plural(report.problems, "problem")}` : "success";
report.print(`${signal.aborted ? "interrupted" : outcome}; report and logs: ${folder}`);
// Some outside clients keep timers after they are closed.
process.exit(report.problems > 0 ? 1 : process.exitCode);
