/** Runs all scenarios side by side on one broker, and compares their results with those of RocketMQ. */
import assert from "node:assert/strict";
import { inspect, isDeepStrictEqual } from "node:util";
import { DIFFERENCES } from "./differences.js";
import { type Driver, repeatAfterTimeout, type Target } from "./driver.js";
import type { Language } from "./languages.js";
import type { GroupPlan, TopicPlan } from "./rocketmq-server.js";
import { CONSUMING } from "./scenarios/consuming.js";
import { FILTERING } from "./scenarios/filtering.js";
import type { Facts, Scenario } from "./scenarios/scenario.js";
import { SENDING } from "./scenarios/sending.js";

const SCENARIOS = Object.entries({ ...CONSUMING, ...SENDING, ...FILTERING }).filter(([name]) =>
  new RegExp(process.env["SCENARIOS"] ?? "").test(name),
);

/** A call that times out has an unknown outcome, so its scenario starts again with a new topic. */
const ROUNDS = [1, 2, 3];

export interface Plan {
  readonly topic: TopicPlan;
  readonly group: GroupPlan;
  readonly furtherGroups: number;
}

interface Side extends Pick<Target, "address" | "key"> {
  readonly broker: "Quire" | "RocketMQ";
  prepare?(plan: Plan): Promise<void>;
}

const planOf = (
  language: Language,
  name: string,
  { type = "NORMAL", queues = 1, group, furtherGroups = 1 }: Scenario,
  round: number,
): Plan => ({
  topic: { name: `Topic_${language}_${name}_${round}`, type, queues },
  group: {
    name: `GID_${language}_${name}_${round}`,
    backoff: language === "python" ? "CUSTOMIZED" : "EXPONENTIAL",
    ...group,
  },
  furtherGroups,
});

export const plansOf = (language: Language): Plan[] =>
  SCENARIOS.flatMap(([name, scenario]) => ROUNDS.map((round) => planOf(language, name, scenario, round)));

export async function compare(language: Language, driver: Driver, { broker, prepare, ...access }: Side): Promise<void> {
  assert.ok(SCENARIOS.length > 0, "SCENARIOS matches no scenario");
  const failed: string[] = [];
  // The older client cannot recall messages. Its ledger has delayed ones.
  const possible = SCENARIOS.filter(([name]) => language !== "java-old" || name !== "delayed");
  const runs = possible.map(async ([name, scenario]) => {
    const differences = DIFFERENCES.filter(({ scenarios }) => broker === "Quire" && scenarios.includes(name));
    const expected: Facts = Object.assign({}, scenario.expected, ...differences.map(({ onQuire }) => onQuire));
    const faults = await repeatAfterTimeout(ROUNDS.length, async (round) => {
      const plan = planOf(language, name, scenario, round);
      await prepare?.(plan);
      return mismatches(
        await scenario.run(driver, { ...access, topic: plan.topic.name, group: plan.group.name }),
        expected,
      );
    }).catch((error) => [String(error)]);
    if (faults.length > 0) failed.push(name);
    console.log(
      [`${language} on ${broker}: ${name} ${faults.length > 0 ? "FAILED" : "passed"}`, ...faults].join("\n    "),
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
