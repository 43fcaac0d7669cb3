/** A rolling upgrade under load and faults, and the rise of the feature level after it. */
import { features, NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import { type Quire, QuireError } from "../../../../src/client/index.ts";
import { violation } from "../../checkers/violation.ts";
import type { FeatureContext } from "../mix/feature.ts";
import type { SimBroker } from "../sim-broker.ts";
import type { Cast, Life, Stage } from "../stage/stage.ts";

const TOPIC = "levels";
const STEP_MS = 200;

interface Call {
  readonly name: string;
  readonly level: number;
  run(quire: Quire): Promise<unknown>;
}

/** Calls that need a feature level. Each may be repeated. */
const CALLS: readonly Call[] = [
  { name: "a queue group", level: features.queues.level, run: (quire) => quire.topic(TOPIC).queue("late").create() },
  {
    name: "a transaction",
    level: features.transactions.level,
    run: (quire) => quire.transaction((tx) => void tx.send(quire.topic(TOPIC), 1)),
  },
  {
    name: "a growth",
    level: features.growth.level,
    run: (quire) => quire.topic(TOPIC).update({ partitions: 2, keepOrder: true }),
  },
  { name: "a verification", level: features.verification.level, run: (quire) => quire.admin.startVerification() },
];

const RISE: Call = { name: "the rise", level: NEWEST_FEATURE_LEVEL, run: (quire) => quire.raiseFeatureLevel() };

/**
 * All brokers run today's code, and those of the earlier release only announce a lower level. The cluster thus uses the
 * formats and requests of that level, and brokers treat each other as older.
 */
export function upgrade(stage: Stage, { has }: FeatureContext): Cast {
  const firstLevel = stage.brokers[0]?.featureLevel ?? NEWEST_FEATURE_LEVEL;
  const newer = CALLS.filter(({ level }) => level > firstLevel);
  /** The steps outlast a crash of the client, and each is repeated until it succeeds. */
  const steps: (readonly [string, (life: Life) => Promise<unknown>])[] = [
    ["a topic", ({ quire }) => quire.topic(TOPIC).create({ partitions: 1, replicas: 3, ifNotExists: true })],
    ["a pause", ({ pause, random }) => pause(random.between(0, 3_000))],
    ...newer.map((call) => [`the refusal of ${call.name}`, (life: Life) => expectRefusal(life, call)] as const),
    ...stage.brokers.map(
      (broker) => [`broker ${broker.nodeId}`, (life: Life) => upgradeBroker(life, broker, has("operations"))] as const,
    ),
    ...[RISE, ...newer].map(({ name, run }) => [name, ({ quire }: Life) => run(quire)] as const),
    ["the end", async () => stage.count("rises of the level")],
  ];
  const upgrader = async (life: Life): Promise<void> => {
    const step = steps[0];
    if (step === undefined) return await life.pause(10_000);
    await step[1](life);
    // The process may have died, and its successor taken over.
    if (steps[0] === step) steps.shift();
  };
  return {
    // A client that sends all calls through one broker cannot connect below level 9.
    pioneers: { upgrader: { connect: { direct: true }, program: upgrader } },
    goals: () => [["the feature level rises, and its features work", () => steps.slice(0, 1).map(([name]) => name)]],
  };
}

/** @throws QuireError if a fault has hidden the answer; Violation */
async function expectRefusal({ quire, stage }: Life, { name, level, run }: Call): Promise<void> {
  const outcome = await run(quire).then(
    () => "it succeeds",
    (thrown: unknown) => thrown,
  );
  if (outcome instanceof QuireError) {
    const namesRemedy = outcome.message.includes(`${level}`) && outcome.message.includes("upgrade");
    if (outcome.reason === "FEATURE_LEVEL_UNSUPPORTED" && namesRemedy) return stage.count("refusals below a level");
    if (outcome.retry !== "never" || outcome.reason === "WRITE_OUTCOME_UNKNOWN") throw outcome;
  }
  const expected = `FEATURE_LEVEL_UNSUPPORTED, with level ${level} and the remedy`;
  throw violation("a feature of a higher level gets a clear refusal", name, expected, String(outcome));
}

/** @param mayLeave whether the broker may be no member, so that the level can rise without it */
async function upgradeBroker(life: Life, broker: SimBroker, mayLeave: boolean): Promise<void> {
  const { stage, pause } = life;
  // An earlier attempt that arrives late would raise the level after the last broker, which is no harm.
  const isLast = stage.brokers.findLast(({ isOff }) => !isOff) === broker;
  if (isLast && !mayLeave && broker.featureLevel < NEWEST_FEATURE_LEVEL && broker.isRunning)
    await expectRefusal(life, RISE);
  const { process } = broker;
  broker.featureLevel = NEWEST_FEATURE_LEVEL;
  // A broker that is starting may miss the signal.
  for (; process?.isAlive; await pause(STEP_MS)) broker.stop();
  broker.start();
  await pause(life.random.between(0, 1_000));
}
