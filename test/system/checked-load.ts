import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Ledger, type ReadLine } from "../../scripts/demo/ledger.ts";
import type { ReceivedRecord, Topic } from "../../src/client/index.ts";
import { until } from "../support/until.ts";

const KEYS = 20;
const PAUSE_MS = 25;
const PER_PAUSE = 10;

/** Real time, or that of a simulation. */
interface Time {
  sleep(ms: number): Promise<void>;
  until(condition: () => boolean, what: string): Promise<void>;
}

/**
 * Sends numbered records at a constant rate while a test disturbs the brokers, and then checks the acknowledged
 * records.
 */
export class CheckedLoad implements AsyncDisposable {
  readonly #topic: Topic<Uint8Array>;
  readonly #time: Time;
  readonly #ledger = new Ledger();
  readonly #outcomes: Promise<void>[] = [];
  readonly #failures: string[] = [];
  /** The number of the last acknowledged record of each partition. */
  readonly #lastAcknowledged = new Map<number, number>();
  #next = 0;
  #stopped = false;
  readonly #running: Promise<void>;

  constructor(topic: Topic<Uint8Array>, time: Time = { sleep, until }) {
    this.#time = time;
    this.#topic = topic;
    this.#running = this.#run();
  }

  get acknowledged(): number {
    return this.#ledger.acknowledgedCount;
  }

  /** Waits until this many more records are acknowledged. `when` completes the error message. */
  async untilAcknowledged(when: string, more = 50): Promise<void> {
    const goal = this.acknowledged + more;
    await this.#time.until(() => this.acknowledged >= goal, `records are acknowledged ${when}`);
  }

  /** Waits until a partition acknowledges a record that is sent from now on. */
  async untilAcknowledgedIn(partition: number): Promise<void> {
    const first = this.#next;
    await this.#time.until(
      () => (this.#lastAcknowledged.get(partition) ?? -1) >= first,
      `partition ${partition} acknowledges a new record`,
    );
  }

  /** Stops sending and waits for every outcome. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
    await Promise.all(this.#outcomes);
  }

  /** Stops sending after a failed test. The client ends the open sends. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  /**
   * Checks that no send was refused, and that all acknowledged records are unchanged at their offsets, in order for
   * each key.
   *
   * @param topic the same topic of another client, if the sending one is closed
   */
  async check(topic = this.#topic): Promise<void> {
    const read: ReadLine[] = [];
    for await (const record of topic.read({ from: "earliest", to: "latest" })) read.push(lineOf(record));
    const verdict = this.#ledger.compare(read);
    assert.deepEqual(verdict.differences, []);
    assert.deepEqual(this.#failures, []);
    assert.equal(verdict.acknowledged, verdict.sent);
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      for (let sent = 0; sent < PER_PAUSE; sent++) this.#outcomes.push(this.#send(this.#next++));
      await this.#time.sleep(PAUSE_MS);
    }
  }

  async #send(number: number): Promise<void> {
    const key = `key-${number % KEYS}`;
    const bytes = Buffer.from(`record ${number} ${"x".repeat(number % 200)}`);
    this.#ledger.recordSent({ number, key, bytes });
    try {
      const place = await this.#topic.send(bytes, { key, headers: { number: String(number) } });
      this.#ledger.recordAcknowledged(number, place);
      this.#lastAcknowledged.set(place.partition, number);
    } catch (error) {
      this.#failures.push(`record ${number}: ${String(error)}`);
    }
  }
}

function lineOf(record: ReceivedRecord<Uint8Array>): ReadLine {
  const number = record.headers.find((header) => header.key === "number")?.value.toString() ?? "-1";
  const { partition, offset, key, valueBytes } = record;
  return { partition, offset, number: Number(number), key: key ?? "", bytes: valueBytes ?? Buffer.alloc(0) };
}
