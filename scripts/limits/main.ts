/** The command `npm run limits`. The README of this folder describes it. */
import { copyFileSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import yargs from "yargs";
import { hideBin } from "yargs/helpers";
import { ExitCode } from "../../src/cli/command-line/exit-codes.js";
import { interruption } from "../../src/cli/command-line/signals.js";
import { print, printMessage } from "../../src/cli/output/print.js";
import { WorkerProcess } from "../../src/tools/bench/workers/worker-process.js";
import { describeMachine } from "../bench/manual-table.js";
import { formatNumber, formatRounds, type SideResult } from "../bench/rounds.js";
import type { Figures } from "../bench/scenario.js";
import type { TrialCalls } from "./trial-program.js";
import { TRIALS } from "./trials.js";

const SMOKE_COUNT = 3;

const args = await yargs(hideBin(process.argv))
  .locale("en")
  .usage(
    "npm run limits -- [NAME…] [options]\n\nTries limits on three real brokers, in use and through a restart. " +
      `Without a name, tries all:\n${[...TRIALS.keys()].join(", ")}`,
  )
  .options({
    share: { type: "number", requiresArg: true, default: 0.1, describe: "The share of each limit to try" },
    minutes: { type: "number", requiresArg: true, default: 20, describe: "The time after which one size has failed" },
    together: { type: "boolean", default: false, describe: "Try all in one cluster, and no smaller size first" },
    smoke: { type: "boolean", default: false, describe: "Try a few objects of each kind in one cluster" },
  })
  .check(({ _, share, minutes }) => {
    const unknown = _.find((name) => !TRIALS.has(String(name)));
    if (unknown !== undefined) return `There is no limit ${unknown}`;
    return (share > 0 && share <= 1 && minutes > 0) || "--share must be above 0 and at most 1, and --minutes above 0";
  })
  .strictOptions()
  .parseAsync();

const signal = interruption();
const names = args._.length > 0 ? args._.map(String) : [...TRIALS.keys()];

/** Runs trials in a process and a folder of their own. Returns undefined after a failure, whose logs are kept. */
async function tryOnNewCluster(title: string, counts: ReadonlyMap<string, number>): Promise<Figures | undefined> {
  if (signal.aborted) return undefined;
  printMessage(`Trying ${title} …`);
  const folder = mkdtempSync(join(tmpdir(), "quire-limits-"));
  let step = "start";
  const worker = new WorkerProcess<TrialCalls, string>({
    name: title,
    program: fileURLToPath(new URL("trial-program.js", import.meta.url)),
    environment: { TMPDIR: folder },
    onNotice: (begun) => (step = begun),
  });
  // The call fails when the process has ended.
  const end = () => worker.call("exit").catch(() => {});
  const timer = setTimeout(() => {
    step += `, after ${args.minutes} minutes`;
    void end();
  }, args.minutes * 60_000);
  try {
    return await worker.call("run", counts);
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

const countOf = (name: string, share: number): number =>
  Math.max(1, Math.round((TRIALS.get(name)?.limit ?? 0) * share));

async function tryTogether(title: string, counts: ReadonlyMap<string, number>): Promise<void> {
  const figures = await tryOnNewCluster(title, counts);
  if (figures === undefined) return;
  if (args.smoke) return print("success");
  for (const [name, count] of counts) print(`${name}: tried ${formatNumber(count, 9)}`);
  print(`${formatRounds([{ name: "together", rounds: [figures] }])}\n`);
}

/** Tries a tenth of the size first, so that a failure still leaves a size that has worked. */
async function tryLimit(name: string): Promise<void> {
  const limit = TRIALS.get(name)?.limit ?? 0;
  const sides: SideResult[] = [];
  for (const count of [args.share / 10, args.share].map((share) => countOf(name, share))) {
    const size = formatNumber(count, 9);
    const figures = await tryOnNewCluster(`${name} at ${size}`, new Map([[name, count]]));
    if (figures === undefined) break;
    sides.unshift({ name: size, rounds: [figures] });
  }
  const [largest, ...others] = sides;
  if (largest === undefined) return;
  print(`${name}: tried ${largest.name} of ${formatNumber(limit, 9)}\n${formatRounds([largest, ...others])}\n`);
}

printMessage(describeMachine());
if (args.smoke) await tryTogether("the smoke run", new Map(names.map((name) => [name, SMOKE_COUNT])));
else if (args.together)
  await tryTogether("all together", new Map(names.map((name) => [name, countOf(name, args.share)])));
else for (const name of names) await tryLimit(name);
