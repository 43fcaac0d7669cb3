/** The command `npm run limits`. The README of this folder describes it. */
import assert from "node:assert/strict";
import { copyFileSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import yargs from "yargs";
import { hideBin } from "yargs/helpers";
import { ExitCode } from "../../src/cli/command-line/exit-codes.ts";
import { interruption } from "../../src/cli/command-line/signals.ts";
import { print, printMessage } from "../../src/cli/output/print.ts";
import { WorkerProcess } from "../../src/tools/bench/workers/worker-process.ts";
import { BROKERS } from "../bench/cluster.ts";
import { describeMachine } from "../bench/manual-table.ts";
import { formatNumber } from "../bench/rounds.ts";
import { formatCosts } from "./costs.ts";
import { fullSizeOf } from "./trial.ts";
import type { ClusterCosts, TrialCalls } from "./trial-program.ts";
import { TRIALS } from "./trials.ts";

const SMOKE_COUNT = 3;

function nameAndSize(argument: string | number): [name: string, size: number | undefined] {
  const [name = "", size] = String(argument).split("=");
  return [name, size === undefined ? undefined : Number(size)];
}

const args = await yargs(hideBin(process.argv))
  .locale("en")
  .usage(
    "npm run limits -- [NAME[=SIZE]…] [options]\n\nTries limits on real brokers, in use and through a restart. " +
      `Without a name, tries all:\n${[...TRIALS.keys()].join(", ")}`,
  )
  .options({
    share: { type: "number", requiresArg: true, default: 0.1, describe: "The share of each limit to try" },
    minutes: { type: "number", requiresArg: true, default: 20, describe: "The time after which one size has failed" },
    brokers: { type: "number", requiresArg: true, default: BROKERS, describe: "The number of brokers" },
    together: { type: "boolean", default: false, describe: "Try all in one cluster" },
    smoke: { type: "boolean", default: false, describe: "Try a few objects of each kind in one cluster" },
  })
  .check(({ _, share, minutes, brokers }) => {
    if (!Number.isInteger(brokers) || brokers < BROKERS) return `--brokers must be a whole number from ${BROKERS} on`;
    for (const [name, size] of _.map(nameAndSize)) {
      if (!TRIALS.has(name)) return `There is no limit ${name}`;
      if (size !== undefined && !(Number.isInteger(size) && size > 0))
        return `The size of ${name} must be a whole number above 0`;
    }
    return (share > 0 && share <= 1 && minutes > 0) || "--share must be above 0 and at most 1, and --minutes above 0";
  })
  .strictOptions()
  .parseAsync();

const signal = interruption();
const limitOf = (name: string): number => TRIALS.get(name)?.limit ?? 0;
const sizes = (args._.length > 0 ? args._ : [...TRIALS.keys()])
  .map(nameAndSize)
  .map(([name, size]) => [name, size ?? fullSizeOf(TRIALS.get(name) ?? assert.fail(name)) * args.share] as const);

/** Runs trials in a process and a folder of their own. Returns undefined after a failure, whose logs are kept. */
async function tryOnNewCluster(title: string, counts: ReadonlyMap<string, number>): Promise<ClusterCosts | undefined> {
  if (signal.aborted) return undefined;
  printMessage(`Trying ${title} …`);
  const folder = mkdtempSync(join(tmpdir(), "quire-limits-"));
  let step = "start";
  const startMs = performance.now();
  const worker = new WorkerProcess<TrialCalls, string>({
    name: title,
    program: join(import.meta.dirname, "trial-program.ts"),
    environment: { TMPDIR: folder },
    onNotice(begun) {
      step = begun;
      if (!args.smoke) printMessage(`  ${Math.round((performance.now() - startMs) / 1_000)} s: ${step}`);
    },
  });
  // The call fails when the process has ended.
  const end = () => worker.call("exit").catch(() => {});
  const timer = setTimeout(() => {
    step += `, after ${args.minutes} minutes`;
    void end();
  }, args.minutes * 60_000);
  try {
    return await worker.call("run", counts, args.brokers);
  } catch (thrown) {
    if (signal.aborted) return undefined;
    process.exitCode = ExitCode.failed;
    print(`FAILED in the step ${step}: ${thrown}\nThe brokers' logs: ${keepLogs(folder)}\n`);
    return undefined;
  } finally {
    clearTimeout(timer);
    await end();
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

function keepLogs(folder: string): string {
  const kept = mkdtempSync(join(tmpdir(), "quire-limits-logs-"));
  for (const cluster of readdirSync(folder).filter((name) => name.startsWith("cluster-"))) {
    for (const file of readdirSync(join(folder, cluster)).filter((name) => name.includes(".log")))
      copyFileSync(join(folder, cluster, file), join(kept, file));
  }
  return kept;
}

/** Tries a tenth of the sizes first, so that a failure still leaves sizes that have worked. */
async function tryLimits(chosen: typeof sizes): Promise<void> {
  const runs: ClusterCosts[] = [];
  for (const share of [0.1, 1]) {
    const counts = new Map(chosen.map(([name, size]) => [name, Math.max(1, Math.round(share * size))]));
    const title = [...counts].map(([name, count]) => `${name} at ${formatNumber(count, 9)}`).join(", ");
    const costs = await tryOnNewCluster(title, counts);
    if (costs === undefined) break;
    runs.unshift(costs);
  }
  const [large, small] = runs;
  if (large === undefined) return;
  for (const [name, costs] of large.byTrial) {
    print(`${name}: tried ${formatNumber(costs.objects, 9)} of ${formatNumber(limitOf(name), 9)}`);
    if (costs.refusal !== undefined) print(costs.refusal);
    print(`${formatCosts(costs, small?.byTrial.get(name))}\n`);
  }
  print(`The whole cluster\n${formatCosts(large.shared, small?.shared)}\n`);
}

printMessage(describeMachine());
if (args.smoke) {
  if (await tryOnNewCluster("the smoke run", new Map(sizes.map(([name]) => [name, SMOKE_COUNT])))) print("success");
} else if (args.together) await tryLimits(sizes);
else for (const size of sizes) await tryLimits([size]);
