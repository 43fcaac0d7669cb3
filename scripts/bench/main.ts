/**
 * Measures the rows of the matrix, the brokers and what they are compared with in turn. Writes the results after each row, so that an
 * interrupted run keeps them.
 */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { BenchResult } from "../../src/cli/bench/result.js";
import { releasedVersion } from "../../test/support/released-version.js";
import { KafkaStreams } from "./kafka-streams.js";
import { readOptions } from "./options.js";
import { type Figures, type QueueRow, queueRows } from "./queues/rows.js";
import { figureOutcome, halfRateOf, outcomeOf, page, type RowOutcome } from "./results-page.js";
import { type BaselineResult, type KafkaResult, type Row, type Run, rows, type Scale } from "./rows.js";
import { type MeasuredRow, transactionRows } from "./transactions/rows.js";

const HERE = join("scripts", "bench");
const RESULTS = join(HERE, "results.json");
const PAGE = join(HERE, "RESULTS.md");
const QUIRE = fileURLToPath(new URL("../../src/cli/quire.js", import.meta.url));
const QUEUE_BENCH = join("dist", HERE, "queues", "main.js");
const TRANSACTION_BENCH = join("dist", HERE, "transactions", "main.js");
/** That program is itself the client, and gets the same room as all other clients (docs/performance.md). */
const TRANSACTION_COMMAND = ["--initial-old-space-size=96", TRANSACTION_BENCH];
const ALL_ROWS = [...rows, ...queueRows, ...transactionRows];
const QUICK_SHARE = 0.1;
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;

const options = readOptions(ALL_ROWS.map(({ name }) => name));
const { rounds } = options;
const share = options.quick ? QUICK_SHARE : 1;
const printMessage = (message: string): void => {
  process.stderr.write(`${message}\n`);
};

let running: ChildProcess | undefined;
let isInterrupted = false;
/**
 * A benchmark that is interrupted stops its brokers and removes their folders. Ctrl-C reaches it directly. SIGTERM
 * reaches only this process, which passes it on.
 */
process.on("SIGINT", () => {
  isInterrupted = true;
});
process.on("SIGTERM", () => {
  isInterrupted = true;
  running?.kill("SIGTERM");
});

/** Runs a program that prints one JSON object. After a failed benchmark, the object is in the output too. */
async function run<T>(args: readonly string[]): Promise<T> {
  if (isInterrupted) throw new Error("interrupted");
  try {
    const execution = promisify(execFile)(process.execPath, [...args], { maxBuffer: OUTPUT_BYTES_MAX });
    running = execution.child;
    const { stdout } = await execution;
    return JSON.parse(stdout) as T;
  } catch (thrown) {
    const stdout = thrown instanceof Error && "stdout" in thrown ? String(thrown.stdout) : "";
    if (!stdout.startsWith("{")) throw thrown;
    return JSON.parse(stdout) as T;
  }
}

const runBench = (args: readonly string[], program = QUIRE): Promise<BenchResult> => run([program, "bench", ...args, "--json"]);

/** Returns the command line of the released version, which has the same benchmarks. Undefined, after a message, if it cannot be built. */
function releasedProgram(): string | undefined {
  const released = releasedVersion();
  if (typeof released !== "string") return released.program;
  printMessage(`The released version is skipped: it ${released}`);
  return undefined;
}

let kafka: Promise<KafkaStreams | undefined> | undefined;

async function stopKafka(): Promise<void> {
  const started = kafka;
  kafka = Promise.resolve(undefined);
  // A failure of the start has already been reported.
  await (await started?.catch(() => undefined))?.[Symbol.asyncDispose]();
}

/** After a failure, the rows continue without Kafka, so that their other figures are kept. */
async function measureKafka({ kafkaRecordBytes }: Row): Promise<KafkaResult | undefined> {
  if (kafkaRecordBytes === undefined || !options.peers || options["no-kafka"]) return undefined;
  try {
    if (isInterrupted) throw new Error("interrupted");
    kafka ??= KafkaStreams.start(share);
    return await (await kafka)?.measure(kafkaRecordBytes);
  } catch (thrown) {
    if (isInterrupted) throw thrown;
    process.exitCode = 1;
    printMessage(`Kafka failed, and is skipped from now on: ${thrown instanceof Error ? thrown.message : String(thrown)}`);
    await stopKafka();
    return undefined;
  }
}

async function measureRow(row: Row, scale: Scale): Promise<RowOutcome | undefined> {
  const args = row.bench(scale);
  const releasedQuire = row.runsReleased === true && !options["no-released"] ? releasedProgram() : undefined;
  const baselineArgs = options["no-baseline"] ? undefined : row.baseline?.(scale);
  const runs: Run[] = [];
  for (let round = 1; round <= rounds; round++) {
    printMessage(`${row.name}, ${round} of ${rounds}: quire bench ${args.join(" ")}`);
    // The brokers run between their comparisons, because the speed of a machine drifts.
    const released = releasedQuire === undefined ? undefined : await runBench(args, releasedQuire);
    const bench = await runBench(args);
    const baseline = baselineArgs && (await run<BaselineResult>([join(HERE, row.baselineScript ?? "baseline.mjs"), ...baselineArgs]));
    runs.push({ released, bench, baseline, kafka: await measureKafka(row) });
  }
  return outcomeOf(row, runs, `quire bench ${args.join(" ")}`);
}

async function measureQueueRow(row: QueueRow): Promise<RowOutcome | undefined> {
  const { name } = row;
  const runs: { readonly conditions: RowOutcome["conditions"]; readonly figures: Figures }[] = [];
  for (let round = 1; round <= rounds; round++) {
    printMessage(`${name}, ${round} of ${rounds}`);
    runs.push(await run([QUEUE_BENCH, name, String(share)]));
  }
  return runs[0] && namedOutcome(row, QUEUE_BENCH, { name, conditions: runs[0].conditions, rounds: runs.map(({ figures }) => figures) });
}

/** The outcome of a row whose program prints figures by their names. */
function namedOutcome({ name, title, figures }: QueueRow, program: string, measured: MeasuredRow): RowOutcome {
  const valuesOf = (figure: string): number[] => measured.rounds.flatMap((each) => each[figure] ?? []);
  const outcomes = Object.entries(figures).map(([figure, shown]) => figureOutcome(shown, valuesOf(figure)));
  return { name, title, command: `node ${program} ${name}`, runs: rounds, conditions: measured.conditions, figures: outcomes, processes: [] };
}

const chosenRows = ALL_ROWS.filter(({ name }) => options.rows.includes(name));

/** Stored results by the name of the row. A quick run does not use them, because it does not store its own either. */
const known = new Map<string, RowOutcome>(
  existsSync(RESULTS) && !options.quick ? (JSON.parse(readFileSync(RESULTS, "utf8")) as RowOutcome[]).map((row): [string, RowOutcome] => [row.name, row]) : [],
);

/** Half of the rate of the row named by `halfOf`; 0 while that is unknown. */
const halfRate = ({ halfOf }: Row): number => halfRateOf(halfOf === undefined ? undefined : known.get(halfOf));

const outcomes = (): RowOutcome[] => ALL_ROWS.flatMap(({ name }) => known.get(name) ?? []);

function keep(outcome: RowOutcome): void {
  known.set(outcome.name, outcome);
  if (options.quick) return;
  writeFileSync(RESULTS, `${JSON.stringify(outcomes(), null, 2)}\n`);
  writeFileSync(PAGE, page(outcomes()));
}

async function measureAndKeep(row: Row | QueueRow): Promise<void> {
  const scale: Scale = {
    share,
    halfRate: "bench" in row ? halfRate(row) : 0,
    mayDropCaches: process.platform === "linux" && process.getuid?.() === 0,
  };
  const outcome = await ("bench" in row ? measureRow(row, scale) : measureQueueRow(row));
  if (outcome !== undefined) keep(outcome);
}

/** One process measures all chosen rows of transactions with all their rounds, because they share Kafka. */
async function measureAndKeepTransactions(chosen: readonly QueueRow[]): Promise<void> {
  const args = [
    ...TRANSACTION_COMMAND,
    chosen.map(({ name }) => name).join(","),
    String(share),
    String(rounds),
    ...(options["no-kafka"] ? ["--without-kafka"] : []),
  ];
  const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
  const ended = once(child, "exit");
  running = child;
  for await (const line of createInterface(child.stdout)) {
    const measured = JSON.parse(line) as MeasuredRow;
    const row = chosen.find(({ name }) => name === measured.name);
    if (row !== undefined) keep(namedOutcome(row, TRANSACTION_COMMAND.join(" "), measured));
  }
  const [code] = await ended;
  if (code !== 0) process.exitCode = 1;
}

const chosenTransactions = transactionRows.filter((row) => chosenRows.includes(row));
for (const row of chosenRows.filter((each) => !chosenTransactions.some(({ name }) => name === each.name))) {
  try {
    const peakRow = "bench" in row && halfRate(row) === 0 ? rows.find(({ name }) => name === row.halfOf) : undefined;
    if (peakRow !== undefined) await measureAndKeep(peakRow);
    await measureAndKeep(row);
  } catch (thrown) {
    // The next rows are still measured.
    process.exitCode = 1;
    if (isInterrupted) break;
    printMessage(`${row.name} failed: ${thrown instanceof Error ? thrown.message : String(thrown)}`);
  }
}
await stopKafka();
if (chosenTransactions.length > 0 && !isInterrupted) await measureAndKeepTransactions(chosenTransactions);
if (options.quick) process.stdout.write(page(outcomes()));
else printMessage(`The results are in ${PAGE}`);
