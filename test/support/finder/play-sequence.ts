import { setTimeout as sleep } from "node:timers/promises";
import { Dice } from "./dice.ts";
import type { Difference } from "./difference.ts";
import { type Mismatch, mismatchesOf, type Pair } from "./mismatch.ts";
import type { Subject, UntilAgreed } from "./subject.ts";

const PAUSE_MS_MIN = 5;
const PAUSE_MS_MAX = 500;

export interface Sequence<Step> {
  readonly seed: number;
  readonly name: string;
  /** Without them, the seed draws the steps. */
  readonly steps?: readonly Step[];
  /** How long the brokers get to agree. */
  readonly patienceMs: number;
}

export interface Outcome<Step> {
  /** The steps that were played. If there is a mismatch, it belongs to the last one. */
  readonly steps: readonly Step[];
  readonly unlisted: readonly Mismatch<Step>[];
  readonly listed: ReadonlySet<Difference<Step>>;
}

/** Plays steps until the first unlisted difference. A step that throws is such a difference. */
export async function playSequence<Step>(subject: Subject<Step>, sequence: Sequence<Step>): Promise<Outcome<Step>> {
  await using match = await subject.begin(sequence.seed, sequence.name);
  const dice = new Dice(sequence.seed);
  const steps: Step[] = [];
  const listed = new Set<Difference<Step>>();
  for (;;) {
    const step = sequence.steps === undefined ? match.draw(dice) : sequence.steps[steps.length];
    if (step === undefined) return { steps, unlisted: [], listed };
    steps.push(step);
    const judge = (answers: Pair<unknown>): Verdict<Step> => verdictOf(subject, step, answers);
    const answers = await match
      .play(step, waiter(judge, sequence.patienceMs))
      .catch((error: unknown) => ({ original: {}, quire: { thrown: error instanceof Error ? error.stack : error } }));
    const { rows, unlisted } = judge(answers);
    for (const row of rows) listed.add(row);
    if (unlisted.length > 0 || rows.some(({ diverges }) => diverges)) return { steps, unlisted, listed };
  }
}

interface Verdict<Step> {
  readonly rows: readonly Difference<Step>[];
  readonly unlisted: readonly Mismatch<Step>[];
}

/** Once the states diverge, the other fields of the same answer are its consequences. */
function verdictOf<Step>({ differences }: Subject<Step>, step: Step, answers: Pair<unknown>): Verdict<Step> {
  const rows: Difference<Step>[] = [];
  const unlisted: Mismatch<Step>[] = [];
  for (const mismatch of mismatchesOf(step, answers)) {
    const row = differences.find(({ covers }) => covers?.(mismatch));
    if (row === undefined) unlisted.push(mismatch);
    else rows.push(row);
  }
  return { rows, unlisted: rows.some(({ diverges }) => diverges) ? [] : unlisted };
}

const waiter =
  <Step>(judge: (answers: Pair<unknown>) => Verdict<Step>, patienceMs: number): UntilAgreed =>
  async (look) => {
    const startMs = performance.now();
    for (;;) {
      const answers = await look();
      const waitedMs = performance.now() - startMs;
      if (judge(answers).unlisted.length === 0 || waitedMs >= patienceMs) return answers;
      await sleep(Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, waitedMs / 3)));
    }
  };
