/** The command `npm run bench`. The README of this folder describes it. */
import { ExitCode } from "../../src/cli/command-line/exit-codes.ts";
import { interruption } from "../../src/cli/command-line/signals.ts";
import { print, printMessage } from "../../src/cli/output/print.ts";
import { describeMachine, formatManualTable, titleOf } from "./manual-table.ts";
import { listScenarios, type Options, readOptions, readTableOptions, USAGE } from "./options.ts";
import { planSides, type Sides } from "./plan-sides.ts";
import { formatReport } from "./profile/format-report.ts";
import { profileSide } from "./profile/profile-side.ts";
import { alternate, type Comparison, formatRounds, type SideResult } from "./rounds.ts";
import { SCENARIOS } from "./scenarios.ts";
import { Side } from "./side.ts";

const signal = interruption();
const messageOf = (thrown: unknown): string => (thrown instanceof Error ? thrown.message : String(thrown));

const isSelected = (part: string | undefined, { parts }: Options): boolean =>
  parts.length === 0 || parts.some((text) => part?.includes(text));

/** Starts the sides one after the other, so that each has the machine for its warm-up, and runs the rounds. */
async function* measure(plans: Sides, options: Options): AsyncGenerator<Comparison> {
  const { rounds } = options;
  const [{ scenario }] = plans;
  const sides = plans.map((plan) => new Side(plan));
  const stop = () => Promise.all(sides.map((side) => side[Symbol.asyncDispose]()));
  signal.addEventListener("abort", stop);
  try {
    for (const side of sides) await side.start();
    for (const part of SCENARIOS.get(scenario)?.parts ?? [undefined]) {
      if (!isSelected(part, options)) continue;
      const turns = sides.map((side) => () => side.turn(part));
      const figures = await alternate(turns, rounds);
      const resultOf = (at: number): SideResult => ({ name: plans[at]?.name ?? "", rounds: figures[at] ?? [] });
      yield { scenario, part, sides: [resultOf(0), ...plans.slice(1).map((_, at) => resultOf(at + 1))] };
    }
  } finally {
    signal.removeEventListener("abort", stop);
    await stop();
  }
}

const formatComparison = (result: Comparison): string =>
  `${result.scenario}: ${titleOf(result)}\n${formatRounds(result.sides)}\n`;

/** Says whether the scenario runs, or what it lacks. */
function announce(plans: Sides): boolean {
  const missing = plans
    .map(({ scenario, peer, setup }) => SCENARIOS.get(scenario)?.obstacle?.(peer, setup))
    .find(Boolean);
  printMessage(missing === undefined ? `Running ${plans[0].scenario} …` : `skipped: ${plans[0].scenario} (${missing})`);
  return missing === undefined;
}

async function runScenario(plans: Sides, options: Options): Promise<void> {
  const [{ scenario }] = plans;
  const { profile, json } = options;
  if (profile) {
    const part = SCENARIOS.get(scenario)?.parts?.find((name) => isSelected(name, options));
    const report = await profileSide(plans[0], part, signal);
    return print(
      json
        ? JSON.stringify({ scenario, ...report })
        : `${formatReport(`${scenario}: ${titleOf({ scenario, part })}`, report)}\n`,
    );
  }
  for await (const result of measure(plans, options)) print(json ? JSON.stringify(result) : formatComparison(result));
}

/** Reports a failure instead of throwing it, so that the other scenarios still run. */
async function attempt(plans: Sides, run: () => Promise<void>): Promise<void> {
  signal.throwIfAborted();
  try {
    if (announce(plans)) await run();
  } catch (thrown) {
    signal.throwIfAborted();
    process.exitCode = ExitCode.failed;
    printMessage(`FAILED: ${plans[0].scenario}: ${messageOf(thrown)}`);
  }
}

async function runScenarios(all: readonly Sides[], options: Options): Promise<void> {
  printMessage(describeMachine());
  for (const plans of all) await attempt(plans, () => runScenario(plans, options));
}

async function printManualTable(rows: ReadonlyMap<string, Options>): Promise<void> {
  const machine = describeMachine();
  const results: Comparison[] = [];
  for (const [scenario, options] of rows) {
    const plans = planSides(scenario, options);
    await attempt(plans, async () => {
      for await (const result of measure(plans, options)) {
        printMessage(`${formatComparison(result)}\n${formatManualTable([result])}\n`);
        results.push(result);
      }
    });
  }
  print(`${formatManualTable(results)}\n\n${machine}`);
}

/** Returns the command to run. Mistakes in the command line are found here, before anything is measured. */
function prepare(): () => Promise<void> | void {
  const args = process.argv.slice(2);
  const options = readOptions(args);
  if (options.help) return () => print(USAGE);
  if (options.list) return () => print(listScenarios());
  if (options.table) return () => printManualTable(readTableOptions(args));
  const all = options.scenarios.map((scenario) => planSides(scenario, options));
  return () => runScenarios(all, options);
}

let run: ReturnType<typeof prepare> | undefined;
try {
  run = prepare();
  await run();
} catch (thrown) {
  printMessage(signal.aborted ? "interrupted" : messageOf(thrown));
  process.exitCode ??= run === undefined ? ExitCode.usage : ExitCode.failed;
}
