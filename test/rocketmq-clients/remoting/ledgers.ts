/** A producer and consumers for each kind of message, and what the broker owes them. Bodies are rising numbers. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { CLOCK_LAG_MS } from "../clock-lag.ts";
import { ClientError } from "../driver-process.ts";
import { ascending, type Ledger } from "../ledgers.ts";
import type { Outcome, Outgoing, Producer, Received, RemotingDriver, Target } from "./driver.ts";

export const QUEUES = 3;
/** An orderly listener takes this long, so that a second consumer of its queue would overlap with it. */
const WORK_MS = 40;
const FAILING_EVERY = 10;

/** Measures the longest time between two events with the same key. */
class Pauses {
  longestMs = 0;
  readonly #lastMs = new Map<number, number>();

  note(key = 0): void {
    const nowMs = performance.now();
    this.longestMs = Math.max(this.longestMs, nowMs - (this.#lastMs.get(key) ?? nowMs));
    this.#lastMs.set(key, nowMs);
  }
}

class Entries {
  readonly promised: number[] = [];
  readonly delivered: number[] = [];
  readonly sends = new Pauses();
  /** For each queue. */
  readonly deliveries = new Pauses();

  /** Any send may fail while a broker dies. Returns whether this one was acknowledged. */
  readonly attempt = async (producer: Producer, message: Outgoing): Promise<boolean> => {
    try {
      await producer.send(message);
    } catch (error) {
      if (error instanceof ClientError) return false;
      throw error;
    }
    this.sends.note();
    return true;
  };

  readonly accept = ({ body, queue, reconsumeTimes }: Received): "SUCCESS" => {
    this.delivered.push(Number(body));
    // A retry comes from another topic.
    if (reconsumeTimes === 0) this.deliveries.note(queue);
    return "SUCCESS";
  };
}

export interface RemotingLedger extends Ledger, Pick<Entries, "sends" | "deliveries"> {
  addConsumer?(): Promise<unknown>;
}

/** The first attempt of every tenth message fails, so retries must survive too. */
async function concurrent(driver: RemotingDriver, target: Target): Promise<RemotingLedger> {
  const entries = new Entries();
  const producer = await driver.producer(target);
  await driver.push(target, (message) =>
    Number(message.body) % FAILING_EVERY === 0 && message.reconsumeTimes === 0 ? "FAILURE" : entries.accept(message),
  );
  let n = 0;
  return {
    ...entries,
    async send() {
      if (await entries.attempt(producer, { body: `${++n}` })) entries.promised.push(n);
    },
    check() {},
  };
}

async function orderly(driver: RemotingDriver, target: Target): Promise<RemotingLedger> {
  const entries = new Entries();
  const producer = await driver.producer(target);
  const [busy, nextOffsets, faults] = [new Set<number>(), new Map<number, number>(), [] as string[]];
  const addConsumer = () =>
    driver.push({ ...target, orderly: true }, async (message) => {
      const { queue, offset } = message;
      const next = nextOffsets.get(queue) ?? 0;
      if (busy.has(queue)) faults.push(`queue ${queue} has two consumers at offset ${offset}`);
      // A new owner may repeat messages, but not skip one.
      if (offset > next) faults.push(`queue ${queue} jumps from offset ${next} to ${offset}`);
      nextOffsets.set(queue, Math.max(next, offset + 1));
      busy.add(queue);
      await sleep(WORK_MS);
      busy.delete(queue);
      return entries.accept(message);
    });
  await Promise.all([addConsumer(), addConsumer()]);
  return {
    ...entries,
    addConsumer,
    async send() {
      const n = entries.promised.length;
      if (await entries.attempt(producer, { body: `${n}`, queue: n % QUEUES })) entries.promised.push(n);
    },
    check(stored) {
      assert.deepEqual(faults, []);
      for (let queue = 0; queue < QUEUES; queue++) {
        for (const [what, numbers] of Object.entries({ stored, delivered: entries.delivered })) {
          const firsts = new Set(numbers.filter((n) => n % QUEUES === queue));
          assert.deepEqual([...firsts], ascending(firsts), `queue ${queue} is ${what} out of order`);
        }
      }
    },
  };
}

/** Delay level 1 and timers take turns. Both wait for a second. */
async function delayed(driver: RemotingDriver, target: Target): Promise<RemotingLedger> {
  const entries = new Entries();
  const producer = await driver.producer(target);
  const [early, duesMs]: [string[], number[]] = [[], []];
  await driver.push(target, (message) => {
    if (Date.now() < (duesMs[Number(message.body)] ?? Infinity)) early.push(message.body);
    return entries.accept(message);
  });
  return {
    ...entries,
    async send() {
      const deliverAtMs = Date.now() + 1_000;
      const isTimer = duesMs.length % 2 === 0;
      const n = duesMs.push(isTimer ? deliverAtMs : deliverAtMs - CLOCK_LAG_MS) - 1;
      const delay = isTimer ? { deliverAtMs } : { delayLevel: 1 };
      if (await entries.attempt(producer, { body: `${n}`, ...delay })) entries.promised.push(n);
    },
    check: () => assert.deepEqual(early, [], "messages have arrived before their time"),
  };
}

/**
 * Commits the even numbers, and rolls back the odd ones and those whose send has failed. Every fifth outcome is left to
 * the checker.
 */
async function halves(driver: RemotingDriver, target: Target): Promise<RemotingLedger> {
  const entries = new Entries();
  const outcomes: Outcome[] = [];
  const producer = await driver.producer(target, ({ body }) => outcomes[Number(body)] ?? "UNKNOWN");
  await driver.push(target, entries.accept);
  return {
    ...entries,
    async send() {
      const n = outcomes.length;
      const wanted = n % 2 === 0 ? "COMMIT" : "ROLLBACK";
      const isSent = await entries.attempt(producer, { body: `${n}`, local: n % 5 === 0 ? "UNKNOWN" : wanted });
      outcomes.push(isSent ? wanted : "ROLLBACK");
      if (outcomes[n] === "COMMIT") entries.promised.push(n);
    },
    check: (stored) => assert.deepEqual(ascending(stored), entries.promised),
  };
}

/** By the name of their topic. */
export const REMOTING_LEDGERS = { Concurrent: concurrent, Orderly: orderly, Delayed: delayed, Halves: halves };
