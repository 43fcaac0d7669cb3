/**
 * Runs a short scenario once to count its steps, and then again for each step, with a fault at that step. A step is the
 * arrival of a packet or the end of a disk sync. The runs are identical up to their fault, because they have the same
 * seed.
 */
import assert from "node:assert/strict";
import { relative } from "node:path";
import type { CreateTopicOptions } from "../../../src/client/index.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

export interface StepFault {
  /**
   * `kill` ends the broker's process. `cut off` blocks its packets to and from the other brokers; its clients still
   * reach it.
   */
  readonly action: "kill" | "cut off";
  readonly victim: "accepting broker" | "controller" | "coordinator" | "leader";
}

export const STEP_FAULTS: readonly StepFault[] = [
  { action: "kill", victim: "leader" },
  { action: "kill", victim: "accepting broker" },
  { action: "cut off", victim: "leader" },
  { action: "cut off", victim: "accepting broker" },
];

export interface EveryStepOptions extends StepFault {
  /** The distance between the steps that get the fault. With `TEST_THOROUGH=1`, it is 1. */
  readonly stride: number;
  /** The time from the fault until the broker starts again or its links work again. Default: 5 s. */
  readonly repairAfterMs?: number | "never";
  readonly topic?: CreateTopicOptions;
  readonly listeners?: readonly string[];
  /** The number of steps, if a run without a fault has counted them already. */
  readonly steps?: number | undefined;
  /** Gets the number of steps, and of those that have had the fault. */
  readonly report?: (counts: { readonly steps: number; readonly tried: number }) => void;
}

export interface StepRun {
  readonly scenario: Scenario;
  /** A TypeScript client, for example to read the topic in the end. */
  readonly client: ScenarioClient;
  /** The leader of the topic's first partition before the fault. */
  readonly leader: SimBroker;
  /** Another broker, to which the script connects. */
  readonly accepting: SimBroker;
  /** The third broker. The script chooses ids that it coordinates. */
  readonly coordinator: SimBroker;
  /**
   * Runs `work`, whose steps count. Resolves when `work` has ended and the fault is repaired. A script calls it once.
   */
  underFault<T>(work: () => Promise<T>): Promise<T>;
}

const STEP_KINDS: ReadonlySet<string> = new Set(["packet", "sync", "sync-folder", "write-database"]);

/**
 * Runs `script` without a fault, and then with the fault at every `stride`-th step. `TEST_STEP=N` runs only step N.
 */
export async function atEveryStep(options: EveryStepOptions, script: (run: StepRun) => Promise<void>): Promise<void> {
  const { TEST_STEP: only, TEST_THOROUGH: thorough } = process.env;
  if (only !== undefined) return void (await runWithFault(options, Number(only), script));
  const steps = options.steps ?? (await runWithFault(options, 0, script));
  const stride = thorough === "1" ? 1 : options.stride;
  const first = Math.ceil(stride / 2);
  assert.ok(steps >= first, `the scenario has ${steps} steps, too few for a stride of ${stride}`);
  for (let step = first; step <= steps; step += stride) {
    assert.ok(
      (await runWithFault(options, step, script)) >= step,
      `the run reaches step ${step} of ${steps}, like the run without a fault`,
    );
  }
  options.report?.({ steps, tried: Math.floor((steps - first) / stride) + 1 });
}

/** Returns the number of steps. Steps count from 1, so a run with `faultStep` 0 has no fault. */
export async function runWithFault(
  options: EveryStepOptions,
  faultStep: number,
  script: (run: StepRun) => Promise<void>,
): Promise<number> {
  let steps = 0;
  const prepare = async (scenario: Scenario, client: ScenarioClient): Promise<void> => {
    await scenario.until(() => scenario.leader);
    const { leader, brokers, world } = scenario;
    const [accepting, coordinator] = brokers.filter((broker) => broker !== leader);
    assert.ok(leader !== undefined && accepting !== undefined && coordinator !== undefined);
    const { controller = leader } = scenario;
    const victim = { leader, controller, coordinator, "accepting broker": accepting }[options.victim];
    const underFault = async <T>(work: () => Promise<T>): Promise<T> => {
      let repaired: Promise<void> | undefined;
      world.afterEvent = (_actor, kind) => {
        if (STEP_KINDS.has(kind) && ++steps === faultStep) repaired = inject(scenario, victim, options);
      };
      const result = await work();
      world.afterEvent = () => undefined;
      await repaired;
      return result;
    };
    await script({ scenario, client, leader, accepting, coordinator, underFault });
  };
  await Scenario.run(prepare, options.topic, { listeners: options.listeners ?? [] }).catch((cause: unknown) => {
    const fault =
      faultStep === 0 ? "without a fault" : `after "${options.action}" of the ${options.victim} at step ${faultStep}`;
    const file = process.argv[1]?.endsWith(".test.ts") === true ? relative(".", process.argv[1]) : "test/PATH.test.ts";
    throw new Error(
      `the scenario fails ${fault}: ${cause}\nreplay: TEST_STEP=${faultStep} node --enable-source-maps ${file}`,
      { cause },
    );
  });
  return steps;
}

/** Injects the fault at once, and resolves after its repair. */
async function inject(
  scenario: Scenario,
  victim: SimBroker,
  { action, repairAfterMs = 5 * SECOND_MS }: EveryStepOptions,
): Promise<void> {
  const { faults } = scenario.network;
  const others = scenario.brokers.filter((broker) => broker !== victim).map(({ machine }) => machine.name);
  if (action === "kill") victim.process?.die();
  else faults.isolate(victim.machine.name, others);
  if (repairAfterMs === "never") return;
  await scenario.sleep(repairAfterMs);
  if (action === "kill") victim.start();
  else faults.heal();
}
