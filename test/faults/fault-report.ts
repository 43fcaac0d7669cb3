import { table } from "../../src/cli/output/print.ts";
import type { Trial } from "./fault-trial.ts";

const count = (value: number): string => value.toLocaleString("en");
const ms = (value: number | undefined): string => (value === undefined ? "-" : `${count(Math.round(value))} ms`);

/** Describes a trial in a line. */
export function lineOf(trial: Trial): string {
  const { longestGapMs, servedAfterMs, backAfterMs, verdict } = trial;
  const served = servedAfterMs === undefined ? "" : `served after ${ms(servedAfterMs)}, `;
  const read = `${count(verdict.acknowledged)} acknowledged records on every replica`;
  return `${served}back after ${ms(backAfterMs)}, longest gap ${ms(longestGapMs)}, ${read}: ${outcomeOf(trial)}`;
}

function outcomeOf({ problems, late }: Trial): string {
  if (problems.length > 0) return "FAILED";
  return late.length > 0 ? "LATE" : "ok";
}

/** Returns a table of all trials. Times are those of the worst partition. */
export function tableOf(trials: readonly Trial[]): string {
  return table(
    [
      "FAULT",
      "BROKER",
      "LASTED",
      "LONGEST GAP",
      "SERVED AFTER",
      "BACK AFTER",
      "ACKNOWLEDGED",
      "LOST",
      "DUPLICATED",
      "",
    ],
    trials.map((trial) => [
      trial.fault,
      trial.victim,
      ms(trial.lastedMs),
      ms(trial.longestGapMs),
      ms(trial.servedAfterMs),
      ms(trial.backAfterMs),
      count(trial.verdict.acknowledged),
      trial.verdict.lost,
      trial.verdict.duplicates,
      outcomeOf(trial),
    ]),
  );
}
