/** A producer and a consumer for each kind of message, and what the broker owes them. Bodies are rising numbers. */
import assert from "node:assert/strict";
import type { Driver, Target } from "./driver.ts";
import { ClientError } from "./driver-process.ts";
import { inSeconds } from "./scenarios/scenario.ts";

export interface Ledger {
  /** The messages that must arrive. */
  readonly promised: readonly number[];
  readonly delivered: readonly number[];
  send(): Promise<void>;
  receive?(): Promise<void>;
  addChecker?(): Promise<unknown>;
  /** Gets the records of the topic, in the order of each partition. */
  check(stored: readonly number[]): void;
}

const MESSAGE_GROUPS = 6;
const FAILED = Symbol();

/**
 * Any call may fail while a broker dies, but only an expired receipt handle may be reported as the client's mistake.
 */
async function attempt<Result>(call: Promise<Result>): Promise<Result | typeof FAILED> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    const isMistake = error.code !== undefined && error.code < 42_900 && error.code !== 40_013;
    if (isMistake) throw error;
    return FAILED;
  }
}

export const ascending = (numbers: Iterable<number>): number[] => [...numbers].sort((a, b) => a - b);
const countOf = (n: number, numbers: readonly number[]): number => numbers.filter((other) => other === n).length;

async function pushed(driver: Driver, target: Target): Promise<number[]> {
  const delivered: number[] = [];
  await driver.push(target, ({ body }) => {
    delivered.push(Number(body));
    return "SUCCESS";
  });
  return delivered;
}

async function normal(driver: Driver, target: Target): Promise<Ledger> {
  const [producer, consumer] = await Promise.all([driver.producer(target), driver.simple(target)]);
  const [promised, delivered, acked]: [number[], number[], number[]] = [[], [], []];
  let n = 0;
  return {
    promised,
    delivered,
    async send() {
      if ((await attempt(producer.send({ body: `${++n}` }))) !== FAILED) promised.push(n);
    },
    async receive() {
      const batch = await attempt(consumer.receive(10));
      for (const message of batch === FAILED ? [] : batch) {
        delivered.push(Number(message.body));
        if ((await attempt(consumer.ack(message))) !== FAILED) acked.push(Number(message.body));
      }
    },
    // Clients repeat a send whose answer is lost, so a number may have several records.
    check: (stored) =>
      assert.deepEqual(
        acked.filter((m) => countOf(m, acked) > countOf(m, stored)),
        [],
        "messages have returned after their ack",
      ),
  };
}

async function fifo(driver: Driver, target: Target): Promise<Ledger> {
  const [producer, delivered] = await Promise.all([driver.producer(target), pushed(driver, target)]);
  const promised: number[] = [];
  return {
    promised,
    delivered,
    async send() {
      const n = promised.length;
      if ((await attempt(producer.send({ body: `${n}`, messageGroup: `g${n % MESSAGE_GROUPS}` }))) !== FAILED)
        promised.push(n);
    },
    check(stored) {
      for (let group = 0; group < MESSAGE_GROUPS; group++) {
        // A message may be repeated, but not after its successor.
        const orderOf = (numbers: readonly number[]) =>
          numbers.filter((n) => n % MESSAGE_GROUPS === group).filter((n, at, all) => n !== all[at - 1]);
        const firsts = new Set(orderOf(stored));
        assert.deepEqual([...firsts], ascending(firsts), `message group ${group} is stored out of order`);
        assert.deepEqual(orderOf(delivered), orderOf(stored), `message group ${group} is delivered out of order`);
      }
    },
  };
}

async function delayed(driver: Driver, target: Target): Promise<Ledger> {
  const producer = await driver.producer(target);
  const [promised, delivered, early, duesMs]: [number[], number[], number[], number[]] = [[], [], [], []];
  await driver.push(target, ({ body }) => {
    const n = Number(body);
    delivered.push(n);
    if (Date.now() < (duesMs[n] ?? Infinity)) early.push(n);
    return "SUCCESS";
  });
  return {
    promised,
    delivered,
    async send() {
      const deliverAtMs = inSeconds(1);
      const n = duesMs.push(deliverAtMs) - 1;
      if ((await attempt(producer.send({ body: `${n}`, deliverAtMs }))) !== FAILED) promised.push(n);
    },
    check: () => assert.deepEqual(early, [], "messages have arrived before their time"),
  };
}

/**
 * Commits the even numbers, and rolls back the odd ones and those whose send has failed. Every third outcome is left to
 * the checker.
 */
async function halves(driver: Driver, target: Target): Promise<Ledger> {
  const outcomes: ("COMMIT" | "ROLLBACK")[] = [];
  const addChecker = () => driver.producer(target, ({ body }) => outcomes[Number(body)] ?? "UNKNOWN");
  const [producer, delivered] = await Promise.all([addChecker(), pushed(driver, target)]);
  const promised: number[] = [];
  return {
    promised,
    delivered,
    async send() {
      const n = outcomes.length;
      const receipt = await attempt(producer.send({ body: `${n}`, half: true }));
      const commits = receipt !== FAILED && n % 2 === 0;
      outcomes.push(commits ? "COMMIT" : "ROLLBACK");
      if (commits) promised.push(n);
      if (receipt !== FAILED && n % 3 !== 0)
        await attempt(commits ? producer.commit(receipt) : producer.rollback(receipt));
    },
    addChecker,
    check: (stored) => assert.deepEqual(ascending(stored), promised),
  };
}

/** By the name of their topic. */
export const LEDGERS = { Normal: normal, Fifo: fifo, Delayed: delayed, Halves: halves };
