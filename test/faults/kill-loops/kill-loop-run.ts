/**
 * The program of the kill loops. `run-faults.ts` starts it in a process group of its own, and kills that group at the
 * end.
 */
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { withSecuredCluster } from "../../support/with-secured-cluster.ts";
import { KILL_LOOPS, type RunOptions } from "../run-options.ts";
import { killConsumers } from "./consumers.ts";
import { killDuringGrowth } from "./growth.ts";
import type { KillLoop, PrintFigure } from "./kill-loop.ts";
import { killWorkers } from "./queues.ts";
import { killTransferClients } from "./transfers.ts";
import { killWordCounter } from "./word-count.ts";

const LOOPS: Readonly<Record<(typeof KILL_LOOPS)[number], KillLoop>> = {
  "kill loop of consumers": killConsumers,
  "kill loop of queues": killWorkers,
  "kill loop of transfers": killTransferClients,
  "kill loop of word count": killWordCounter,
  "kill loop of growth": killDuringGrowth,
};
/** Retention must delete segments while the loop of queues runs. */
const FLAGS = ["--retention-check-ms", "1000"];
const PROBLEMS_SHOWN_MAX = 20;

const { folder, only, minutes = 0, stopAtFailure } = JSON.parse(process.argv[2] ?? "{}") as RunOptions;
const printFigure: PrintFigure = (what, figure) => console.log(`  ${what}: ${figure}`);
const stop = (): void => void process.kill(-process.pid, "SIGKILL");
process.once("message", stop).once("disconnect", stop);

let isSuccess = true;
for (const name of KILL_LOOPS.filter((each) => each.includes(only))) {
  console.log(name);
  const run = withSecuredCluster(
    "none",
    ({ cluster, admin }) => LOOPS[name]({ cluster, quire: admin, durationMs: minutes * 60_000, printFigure }),
    () => FLAGS,
    (nodeId, line) => appendFileSync(join(folder, `broker-${nodeId}.log`), `${line}\n`),
  );
  const problems = await run.catch((error: unknown) => [
    error instanceof Error ? (error.stack ?? error.message) : String(error),
  ]);
  for (const problem of problems.slice(0, PROBLEMS_SHOWN_MAX)) console.log(`FAILED: ${problem}`);
  console.log(problems.length === 0 ? `success: ${name}` : `${name} had ${problems.length} problems`);
  isSuccess &&= problems.length === 0;
  if (!isSuccess && stopAtFailure) break;
}
process.exit(isSuccess ? 0 : 1);
