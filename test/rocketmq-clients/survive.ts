/** Sends and consumes each kind of message while the brokers are killed, and then checks the ledgers. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { ClientStage } from "../support/outside-clients/client-stage.ts";
import { WAIT_MS_MAX } from "../support/until.ts";
import type { Driver, Target } from "./driver.ts";
import { repeatAfterTimeout } from "./driver-process.ts";
import { LEDGERS, type Ledger } from "./ledgers.ts";
import { LONG_SECONDS, next } from "./scenarios/scenario.ts";

const MESSAGES_PER_STEP = 6;
const PAUSE_MS = 100;
const GROUP = "GID_Ledger";

interface ClientTraits {
  readonly address: string;
  /** The client takes minutes to replace a lost Telemetry stream, on which the checks of transactions arrive. */
  readonly needsNewChecker: boolean;
}

export async function survive(
  stage: ClientStage,
  driver: Driver,
  { address, needsNewChecker }: ClientTraits,
): Promise<void> {
  const targetOf = async (topic: string, partitions = 3): Promise<Target> => {
    await stage.quire.topic(topic).create({ partitions, timeoutMs: WAIT_MS_MAX });
    if (topic === "Fifo") await stage.quire.topic(topic).queue(GROUP).create({ order: "key" });
    return { address, topic, group: GROUP };
  };
  const held = await repeatAfterTimeout(3, async (round) => holdMessage(driver, await targetOf(`Held${round}`, 1)));
  const ledgers = new Map<string, Ledger>();
  for (const [topic, open] of Object.entries(LEDGERS))
    ledgers.set(topic, await open(driver, { ...(await targetOf(topic)), allowsCopies: true }));

  const stopSending = repeat([...ledgers.values()].map(({ send }) => send));
  const stopReceiving = repeat([...ledgers.values()].flatMap(({ receive }) => receive ?? []));
  try {
    await stage.killInTurn(new Set([held.topic, ...ledgers.keys()]), async () => {
      await Promise.all([...ledgers].map(([topic, ledger]) => untilProgress(stage, topic, ledger)));
    });
    await stopSending();
    if (needsNewChecker) await ledgers.get("Halves")?.addChecker?.();
    await repeatAfterTimeout(3, held.ack);
    await untilFinished(stage, held.topic);
    await stage.until(
      "all half messages are decided",
      async () => (await stage.quire.halfMessages().list("Halves")).messages.length === 0,
    );
    for (const [topic, ledger] of ledgers) await audit(stage, topic, ledger, () => untilFinished(stage, topic));
  } finally {
    await Promise.all([stopSending(), stopReceiving()]);
  }
}

/** Receives a message whose receipt handle must survive all failovers. */
async function holdMessage(driver: Driver, target: Target) {
  await (await driver.producer(target)).send({ body: "0" });
  const consumer = await driver.simple(target);
  const message = await next(consumer, LONG_SECONDS);
  return { topic: target.topic, ack: () => consumer.ack(message) };
}

/** Runs each step in a loop of its own. Returns a function that ends the loops, and throws their first error. */
export function repeat(steps: readonly (() => Promise<void>)[], pauseMs = PAUSE_MS): () => Promise<void> {
  let isRunning = true;
  const loops = Promise.allSettled(
    steps.map(async (step) => {
      for (; isRunning; await sleep(pauseMs)) await step();
    }),
  );
  return async () => {
    isRunning = false;
    for (const loop of await loops) if (loop.status === "rejected") throw loop.reason;
  };
}

export function untilProgress(stage: ClientStage, topic: string, { promised, delivered }: Ledger): Promise<void> {
  const before = promised.length;
  return stage.until(
    `new messages of ${topic} are delivered`,
    () => promised.slice(before).filter((n) => delivered.includes(n)).length >= MESSAGES_PER_STEP,
  );
}

const untilFinished = (stage: ClientStage, topic: string): Promise<void> =>
  stage.until(`the group has finished all messages of ${topic}`, async () => {
    const { waiting, delayed, blocked, running, retrying, dead, unreportedPartitions } = await stage.quire
      .topic(topic)
      .queue(GROUP)
      .describe();
    assert.equal(dead, 0, `${topic} has dead letters`);
    return waiting + delayed + blocked + running + retrying + unreportedPartitions === 0;
  });

/** Compares the ledger with the records of its topic, once `untilSettled` has resolved. */
export async function audit(
  stage: ClientStage,
  topic: string,
  { promised, delivered, check }: Ledger,
  untilSettled: () => Promise<void>,
): Promise<void> {
  await stage.until(`all acknowledged messages of ${topic} are delivered`, () =>
    promised.every((n) => delivered.includes(n)),
  );
  await untilSettled();
  const stored: number[] = [];
  for await (const { value } of stage.quire.topic<number>(topic).read({ to: "latest" })) stored.push(value);
  assert.deepEqual(
    [...promised, ...delivered].filter((n) => !stored.includes(n)),
    [],
    `${topic} has lost messages`,
  );
  check(stored);
  console.log(`${topic}: ${promised.length} promised, ${stored.length} stored, ${delivered.length} delivered`);
}
