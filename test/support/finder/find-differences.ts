/** Sends the sequences of many seeds to Quire and to an original. README.md describes its use. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { inspect } from "node:util";
import type { Difference } from "./difference.ts";
import type { Mismatch } from "./mismatch.ts";
import { type Outcome, playSequence } from "./play-sequence.ts";
import { shrinkSteps } from "./shrink-steps.ts";
import type { Subject } from "./subject.ts";

/** The run ends early with this many kinds of failures. */
const FINDINGS_MAX = 25;
const MISMATCHES_SHOWN_MAX = 8;
const PROGRESS_SEQUENCES = 100;
/** After this time, the shortest sequence so far is reported. */
const SHRINK_MS_MAX = 180_000;

export interface Search {
  /** Seeds and ranges, such as `7,100-199`. */
  readonly seeds: string;
  /** The number of sequences that run at once. */
  readonly concurrency: number;
  /** How long the brokers get to agree. Only a failing step waits that long. */
  readonly patienceMs: number;
  readonly shrinks: boolean;
  readonly print: (text: string) => void;
}

/** The variables SEEDS, SHRINK and PATIENCE_MS change the defaults of a suite. */
export const searchOf = (seeds: string, concurrency: number): Search => ({
  seeds: process.env["SEEDS"] ?? seeds,
  concurrency,
  patienceMs: Number(process.env["PATIENCE_MS"] ?? 30_000),
  shrinks: process.env["SHRINK"] !== "false",
  print: console.log,
});

interface Finding<Step> {
  readonly seeds: number[];
  readonly outcome: Outcome<Step>;
}

/** @throws AssertionError with a short sequence for each kind of difference that the subject does not list */
export async function findDifferences<Step>(subject: Subject<Step>, search: Search): Promise<void> {
  const seeds = seedsOf(search.seeds);
  const findings = new Map<string, Finding<Step>>();
  const met = new Map<Difference<Step>, number>();
  let stepCount = 0;
  let played = 0;
  let cutShort = 0;
  const work = async (): Promise<void> => {
    for (let seed = seeds.shift(); seed !== undefined && findings.size < FINDINGS_MAX; seed = seeds.shift()) {
      const outcome = await play(subject, search, seed);
      stepCount += outcome.steps.length;
      if ([...outcome.listed].some(({ diverges }) => diverges)) cutShort += 1;
      if (++played % PROGRESS_SEQUENCES === 0) search.print(`${played} sequences, ${findings.size} kinds of failures`);
      for (const row of outcome.listed) met.set(row, (met.get(row) ?? 0) + 1);
      const [mismatch] = outcome.unlisted;
      if (mismatch === undefined) continue;
      const signature = signatureOf(subject, mismatch);
      if (!findings.has(signature))
        search.print(`seed ${seed} differs: ${signature}: ${shown(mismatch.original)}, ${shown(mismatch.quire)}`);
      findings.set(signature, findings.get(signature) ?? { seeds: [], outcome });
      findings.get(signature)?.seeds.push(seed);
    }
  };
  await Promise.all(Array.from({ length: search.concurrency }, work));
  search.print(`${played} sequences with ${stepCount} steps; ${cutShort} ended at a listed difference (*)`);
  for (const row of subject.differences.filter(({ covers }) => covers !== undefined)) {
    const count = `${met.get(row) ?? 0}${row.diverges ? "*" : " "}`;
    search.print(`${count.padStart(7)} ${row.area}: ${row.inQuire.slice(0, 80)}`);
  }
  const reports: string[] = [];
  for (const [signature, { seeds, outcome }] of findings) {
    const shortest = search.shrinks ? await shrink(subject, search, seeds[0] ?? 0, outcome) : outcome;
    reports.push(reportOf(subject, signature, { seeds, outcome: shortest }));
  }
  if (reports.length > 0) assert.fail(reports.join("\n\n"));
}

function seedsOf(text: string): number[] {
  assert.match(text, /^\d+(-\d+)?(,\d+(-\d+)?)*$/, "SEEDS has numbers or ranges, such as 7,100-199");
  return text.split(",").flatMap((range) => {
    const [first = 0, last = first] = range.split("-").map(Number);
    assert.ok(first <= last, `the range ${range} of SEEDS names a seed`);
    return Array.from({ length: last - first + 1 }, (_, at) => first + at);
  });
}

/** The name is random, so that an original can serve several runs. Its length is fixed, because sizes include it. */
const play = <Step>(subject: Subject<Step>, { patienceMs }: Search, seed: number, steps?: readonly Step[]) =>
  playSequence(subject, { seed, name: `s${randomBytes(5).toString("hex")}`, patienceMs, ...(steps && { steps }) });

function signatureOf<Step>(subject: Subject<Step>, { step, field, original, quire }: Mismatch<Step>): string {
  const areCodes = /code$/i.test(field) && [original, quire].every((value) => typeof value === "number");
  return `${subject.kindOf(step)}, ${field}${areCodes ? ` (${original} and ${quire})` : ""}`;
}

async function shrink<Step>(
  subject: Subject<Step>,
  search: Search,
  seed: number,
  outcome: Outcome<Step>,
): Promise<Outcome<Step>> {
  const signatures = ({ unlisted }: Outcome<Step>): string[] => unlisted.map((each) => signatureOf(subject, each));
  const outcomes = new Map([[outcome.steps, outcome]]);
  const endMs = performance.now() + SHRINK_MS_MAX;
  const shortest = await shrinkSteps(outcome.steps, async (steps) => {
    if (performance.now() > endMs) return undefined;
    const attempt = await play(subject, search, seed, steps);
    if (!signatures(attempt).includes(signatures(outcome)[0] ?? "")) return undefined;
    outcomes.set(attempt.steps, attempt);
    return attempt.steps;
  });
  return outcomes.get(shortest) ?? outcome;
}

const shown = (value: unknown): string =>
  inspect(value, { depth: 8, breakLength: Infinity, compact: true, maxStringLength: 400, maxArrayLength: 20 });

function reportOf<Step>(subject: Subject<Step>, signature: string, { seeds, outcome }: Finding<Step>): string {
  return [
    `Quire differs from ${subject.original} at the last of these steps: ${signature}`,
    ...outcome.steps.map((step, index) => `${String(index + 1).padStart(4)}. ${shown(step)}`),
    ...outcome.unlisted
      .slice(0, MISMATCHES_SHOWN_MAX)
      .flatMap(({ path, original, quire }) => [
        `${path}:`,
        `  ${subject.original}: ${shown(original)}`,
        `  ${"Quire:".padEnd(subject.original.length + 1)} ${shown(quire)}`,
      ]),
    `Seeds with this difference: ${seeds.slice(0, 10).join(", ")}. Replay: SEEDS=${seeds[0]} ${subject.command}`,
  ].join("\n");
}
