/** Runs the scenarios of the gRPC clients on one broker. */
import { DIFFERENCES } from "./differences.ts";
import type { Driver, Target } from "./driver.ts";
import type { Language } from "./languages.ts";
import type { GroupPlan, TopicPlan } from "./rocketmq-server.ts";
import { CONSUMING } from "./scenarios/consuming.ts";
import { FILTERING } from "./scenarios/filtering.ts";
import type { Scenario } from "./scenarios/scenario.ts";
import { SENDING } from "./scenarios/sending.ts";
import { chosen, ROUNDS, sideBySide } from "./side-by-side.ts";

const SCENARIOS = chosen({ ...CONSUMING, ...SENDING, ...FILTERING });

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
  // The older client cannot recall messages. Its ledger has delayed ones.
  const scenarios = SCENARIOS.filter(([name]) => language !== "java-old" || name !== "delayed");
  await sideBySide({ client: language, broker, scenarios, differences: DIFFERENCES }, async (name, scenario, round) => {
    const plan = planOf(language, name, scenario, round);
    await prepare?.(plan);
    return scenario.run(driver, { ...access, topic: plan.topic.name, group: plan.group.name });
  });
}
