/**
 * The scenario of all libraries. A driver takes `produce` or `consume`, the URLs of the brokers, and the name of a
 * durable queue, which it declares. It connects to one URL after the other, and prints:
 *
 * - `connected` for each connection;
 * - `acked N` when the message with the body N is confirmed;
 * - `again N` if the library may have sent that message twice;
 * - `read N R` before it acknowledges a message. R is 1 if the message is marked as redelivered.
 */
import assert from "node:assert/strict";
import type { Program } from "../support/outside-clients/program.ts";
import type { Stage } from "./stage.ts";

export const QUEUE = "orders";
const MESSAGES_PER_STEP = 20;

export type Driver = (stage: Stage, command: string, args: readonly string[]) => Program;

const numberOf = ([number]: readonly number[]): number => number ?? assert.fail("the line of a message has its number");

export async function survive(stage: Stage, driver: Driver): Promise<void> {
  const consumer = driver(stage, "consume", [stage.urlsFrom(3), QUEUE]);
  const producer = driver(stage, "produce", [stage.urlsFrom(2), QUEUE]);
  await killWhileFlowing(stage, producer, consumer, (killed) => {
    // The producer begins on broker 2, and the consumer on broker 3.
    if (killed === 1) assert.equal(producer.events("connected").length, 1, "the producer keeps its connection");
    if (killed <= 2) assert.equal(consumer.events("connected").length, 1, "the consumer keeps its connection");
  });
}

const numbers = (program: Program, word: string): number[] => program.events(word).map(numberOf);

export async function killWhileFlowing(
  stage: Stage,
  producer: Program,
  consumer: Program,
  check?: (killed: number) => void,
): Promise<void> {
  await killWithoutLoss(stage, QUEUE, { producer, consumer }, check);
  const repeated = new Set(numbers(producer, "again"));
  const firstDeliveries = consumer.events("read").filter(([, isRedelivered]) => isRedelivered !== 1);
  const unmarked = firstDeliveries.map(numberOf).filter((number) => !repeated.has(number));
  const doubled = unmarked.sort((a, b) => a - b).filter((number, at) => number === unmarked[at - 1]);
  assert.deepEqual(doubled, [], "no message arrives twice without redelivered");
}

/** `check` is called when the messages flow again without the killed broker. */
export async function killWithoutLoss(
  stage: Stage,
  topic: string,
  { producer, consumer }: { readonly producer: Program; readonly consumer: Program },
  check?: (killed: number) => void,
): Promise<void> {
  const untilRead = (confirmed: readonly number[]): Promise<void> =>
    stage.until(`${confirmed.length} confirmed messages are read`, () => {
      const read = new Set(numbers(consumer, "read"));
      return confirmed.every((number) => read.has(number));
    });
  await stage.killInTurn(new Set([topic]), async (killed) => {
    const before = numbers(producer, "acked").length;
    await stage.until(
      "further messages are confirmed",
      () => numbers(producer, "acked").length >= before + MESSAGES_PER_STEP,
    );
    await untilRead(numbers(producer, "acked"));
    if (killed !== undefined) check?.(killed);
  });
  await producer.kill();
  await untilRead(numbers(producer, "acked"));
}

export const SURVIVES =
  "no confirmed message is lost, and none is doubled without redelivered, while each broker is killed";
