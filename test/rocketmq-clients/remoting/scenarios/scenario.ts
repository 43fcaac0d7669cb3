import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../../../support/until.ts";
import { ClientError } from "../../driver-process.ts";
import type { Facts } from "../../scenarios/scenario.ts";
import type { RemotingClient } from "../clients.ts";
import type { Received, RemotingDriver, Subscription, Target } from "../driver.ts";

/** A program that does not know its broker or its client. It has a topic and a group of its own. */
export interface Scenario {
  /** Default: 1. */
  readonly queues?: number;
  readonly namespace?: string;
  readonly readsDeadLetters?: boolean;
  /** The clients that lack a call of this scenario. */
  readonly without?: readonly RemotingClient[];
  run(driver: RemotingDriver, target: Target): Promise<Facts>;
  /** The result on RocketMQ. */
  readonly expected: Facts;
}

/**
 * Listeners run side by side, and clients do not tell when they have noted a listener's result. This pause lets an
 * unwanted message show, and lets the client advance its offset.
 */
const SETTLE_MS = 1_500;

export type Arrival = Received & { readonly atMs: number };
export type Inbox = Awaited<ReturnType<typeof inboxOf>>;

export const bodiesOf = (messages: readonly Received[]): string[] => messages.map(({ body }) => body);

/** Starts a push consumer that keeps its messages. Its listener fails if `fails` is true. */
export async function inboxOf(
  driver: RemotingDriver,
  subscription: Subscription,
  fails: (message: Received) => boolean = () => false,
) {
  const messages: Arrival[] = [];
  const { close } = await driver.push(subscription, (message) => {
    messages.push({ ...message, atMs: Date.now() });
    return fails(message) ? "FAILURE" : "SUCCESS";
  });
  const all = (body: string): Arrival[] => messages.filter((message) => message.body === body);
  return {
    messages,
    close,
    all,
    first: (body: string): Arrival => all(body)[0] ?? assert.fail(`${body} has not arrived`),
    /** Waits for these bodies, and returns all that have arrived, sorted. */
    async until(...bodies: readonly string[]): Promise<string[]> {
      await until(
        () => bodies.every((body) => all(body).length > 0),
        `these messages arrive: ${bodies.join(", ").slice(0, 200)}`,
      );
      await sleep(SETTLE_MS);
      return bodiesOf(messages).sort();
    },
  };
}

/** Returns the error with which the call was refused, or undefined. */
export async function refusalOf(call: Promise<unknown>): Promise<ClientError | undefined> {
  try {
    await call;
    return undefined;
  } catch (error) {
    if (error instanceof ClientError && !error.isTimeout) return error;
    throw error;
  }
}
