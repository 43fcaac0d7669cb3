/** Runs scenarios side by side on one broker, and compares their results with those of RocketMQ. */
import assert from "node:assert/strict";
import { inspect, isDeepStrictEqual } from "node:util";
import type { Difference } from "./differences.ts";
import { repeatAfterTimeout } from "./driver-process.ts";
import type { Facts } from "./scenarios/scenario.ts";

/** A call that times out has an unknown outcome, so its scenario starts again with a new topic. */
export const ROUNDS = [1, 2, 3];

/** Returns the scenarios whose names match the variable SCENARIOS. */
export const chosen = <Scenario>(all: Readonly<Record<string, Scenario>>): [string, Scenario][] =>
  Object.entries(all).filter(([name]) => new RegExp(process.env["SCENARIOS"] ?? "").test(name));

interface Comparison<Scenario> {
  readonly client: string;
  readonly broker: "Quire" | "RocketMQ";
  readonly scenarios: readonly (readonly [string, Scenario])[];
  readonly differences: readonly Difference[];
}

export async function sideBySide<Scenario extends { readonly expected: Facts }>(
  { client, broker, scenarios, differences }: Comparison<Scenario>,
  run: (name: string, scenario: Scenario, round: number) => Promise<Facts>,
): Promise<void> {
  assert.ok(scenarios.length > 0, "SCENARIOS matches no scenario");
  const failed: string[] = [];
  const runs = scenarios.map(async ([name, scenario]) => {
    const own = differences.filter((difference) => broker === "Quire" && difference.scenarios.includes(name));
    const expected: Facts = Object.assign({}, scenario.expected, ...own.map(({ onQuire }) => onQuire));
    const faults = await repeatAfterTimeout(ROUNDS.length, async (round) =>
      mismatches(await run(name, scenario, round), expected),
    ).catch((error) => [String(error)]);
    if (faults.length > 0) failed.push(name);
    console.log(
      [`${client} on ${broker}: ${name} ${faults.length > 0 ? "FAILED" : "passed"}`, ...faults].join("\n    "),
    );
  });
  await Promise.all(runs);
  assert.ok(failed.length === 0, `these scenarios have failed: ${failed.join(", ")}`);
}

const show = (value: unknown): string => inspect(value, { breakLength: Infinity, maxStringLength: 100 });

const mismatches = (actual: Facts, expected: Facts): string[] =>
  Object.keys({ ...expected, ...actual })
    .filter((fact) => !isDeepStrictEqual(actual[fact], expected[fact]))
    .map((fact) => `${fact}: ${show(actual[fact])}, expected ${show(expected[fact])}`);
