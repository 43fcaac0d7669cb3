import assert from "node:assert/strict";
import { until } from "../../support/until.ts";
import type { Driver, Received, SimpleConsumer, Target } from "../driver.ts";
import { ClientError } from "../driver-process.ts";
import type { GroupPlan, TopicPlan } from "../rocketmq-server.ts";

export type Facts = Readonly<Record<string, unknown>>;

/** A program that does not know its broker or its language. It has a topic and a group of its own. */
export interface Scenario {
  /** Default: NORMAL. */
  readonly type?: TopicPlan["type"];
  /** Default: 1, with which a last message shows that no earlier one is still to come. */
  readonly queues?: number;
  /** Settings that an operator gives the group beforehand. */
  readonly group?: Omit<GroupPlan, "name">;
  /** The number of further groups, GROUP_0 and so on, which RocketMQ must know beforehand. Default: 1. */
  readonly furtherGroups?: number;
  run(driver: Driver, target: Target): Promise<Facts>;
  /** The result on RocketMQ. */
  readonly expected: Facts;
}

/** An invisible time that never ends during a test. */
export const LONG_SECONDS = 3_600;

export const bodiesOf = (messages: readonly Received[]): string[] => messages.map(({ body }) => body);

/** Returns "OK", or the code with which the broker has refused the call. */
export async function outcomeOf(call: Promise<unknown>): Promise<number | "OK"> {
  try {
    await call;
    return "OK";
  } catch (error) {
    if (error instanceof ClientError && error.code !== undefined) return error.code;
    throw error;
  }
}

/** Receives and acknowledges messages until all of these bodies have arrived. */
export async function drain(consumer: SimpleConsumer, ...bodies: readonly string[]): Promise<Received[]> {
  const received: Received[] = [];
  await until(
    async () => {
      for (const message of await consumer.receive(LONG_SECONDS)) {
        received.push(message);
        await consumer.ack(message);
      }
      return bodies.every((body) => bodiesOf(received).includes(body));
    },
    `these messages arrive: ${bodies.join(", ").slice(0, 200)}`,
  );
  return received;
}

/** Receives the only visible message, and does not acknowledge it. */
export async function next(consumer: SimpleConsumer, invisibleSeconds = LONG_SECONDS): Promise<Received> {
  const received: Received[] = [];
  await until(async () => received.push(...(await consumer.receive(invisibleSeconds))) > 0, "a message arrives");
  assert.equal(received.length, 1, `expected one message: ${bodiesOf(received)}`);
  return received[0] ?? assert.fail();
}

export const inSeconds = (seconds: number): number => (Math.ceil(Date.now() / 1_000) + seconds) * 1_000;
