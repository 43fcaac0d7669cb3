/** Runs the scenarios of the Remoting clients on one broker. */
import { setTimeout as sleep } from "node:timers/promises";
import { chosen, ROUNDS, sideBySide } from "../side-by-side.ts";
import type { RemotingClient } from "./clients.ts";
import { REMOTING_DIFFERENCES } from "./differences.ts";
import type { RemotingDriver, Target } from "./driver.ts";
import { CONNECTING } from "./scenarios/connecting.ts";
import { CONSUMING } from "./scenarios/consuming.ts";
import { FAILING } from "./scenarios/failing.ts";
import { PULLING } from "./scenarios/pulling.ts";
import type { Scenario } from "./scenarios/scenario.ts";
import { SENDING } from "./scenarios/sending.ts";

/** The scenarios that wait longest come first. */
const SCENARIOS = chosen({ ...FAILING, ...CONSUMING, ...CONNECTING, ...SENDING, ...PULLING });

/** Each group creates a retry topic. All of them at once would exceed the clients' timeouts on a busy machine. */
const START_GAP_MS = 1_500;

export interface RemotingPlan {
  readonly target: Pick<Target, "namespace" | "topic" | "group">;
  /** The topics that must exist beforehand, by their names in RocketMQ. */
  readonly topics: readonly { readonly name: string; readonly queues: number }[];
}

interface Side extends Pick<Target, "address" | "key"> {
  readonly broker: "Quire" | "RocketMQ";
  prepare?(plan: RemotingPlan): Promise<void>;
}

const scenariosOf = (client: RemotingClient) => SCENARIOS.filter(([, { without }]) => !without?.includes(client));

function planOf(client: RemotingClient, name: string, scenario: Scenario, round: number): RemotingPlan {
  const { namespace, queues = 1, readsDeadLetters } = scenario;
  const [topic, group] = [`Topic_${client}_${name}_${round}`, `GID_${client}_${name}_${round}`];
  const topics = [{ name: namespace === undefined ? topic : `${namespace}%${topic}`, queues }];
  // Otherwise a consumer would find this topic up to 30 seconds after the first dead letter.
  if (readsDeadLetters) topics.push({ name: `%DLQ%${group}`, queues: 1 });
  return { target: { namespace, topic, group }, topics };
}

export const remotingPlansOf = (client: RemotingClient): RemotingPlan[] =>
  scenariosOf(client).flatMap(([name, scenario]) => ROUNDS.map((round) => planOf(client, name, scenario, round)));

export async function compareRemoting(
  client: RemotingClient,
  driver: RemotingDriver,
  { broker, prepare, ...access }: Side,
): Promise<void> {
  const scenarios = scenariosOf(client);
  for (const [name, scenario] of scenarios) await prepare?.(planOf(client, name, scenario, 1));
  const comparison = { client, broker, scenarios, differences: REMOTING_DIFFERENCES };
  await sideBySide(comparison, async (name, scenario, round) => {
    const plan = planOf(client, name, scenario, round);
    if (round > 1) await prepare?.(plan);
    else await sleep(scenarios.findIndex(([other]) => other === name) * START_GAP_MS);
    return scenario.run(driver, { ...access, ...plan.target }).finally(() => driver.closeAll(plan.target.group));
  });
}
