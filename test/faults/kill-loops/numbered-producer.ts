import { setTimeout as sleep } from "node:timers/promises";
import type { Topic } from "../../../src/client/index.ts";
import type { PlacedRecord } from "./check-deliveries.ts";
import { nowMs } from "./member-process.ts";

const RECORDS_PER_SEND = 5;
const RECORDS_IN_FLIGHT_MAX = 1_000;
const KEYS = 97;

/** Sends numbered records with keys, a few every `sendEveryMs`. */
export class NumberedProducer {
  readonly records: PlacedRecord[] = [];
  /** The time of each acknowledgement, by value. */
  readonly acknowledgedMs = new Map<string, number>();
  #isStopped = false;
  readonly #running: Promise<void>;

  constructor(topic: Topic<string>, name: string, sendEveryMs: number) {
    this.#running = this.#run(topic, name, sendEveryMs);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(topic: Topic<string>, name: string, sendEveryMs: number): Promise<void> {
    let inFlight: Promise<void>[] = [];
    for (let number = 0; !this.#isStopped;) {
      for (let at = 0; at < RECORDS_PER_SEND; at++)
        inFlight.push(this.#send(topic, `${name}-${number++}`, `key-${number % KEYS}`));
      await sleep(sendEveryMs);
      if (inFlight.length < RECORDS_IN_FLIGHT_MAX) continue;
      await Promise.all(inFlight);
      inFlight = [];
    }
    await Promise.all(inFlight);
  }

  /** A record that is refused does not count. */
  async #send(topic: Topic<string>, value: string, key: string): Promise<void> {
    const sent = await topic.send(value, { key }).catch(() => undefined);
    if (sent === undefined) return;
    this.records.push({ partition: sent.partition, offset: sent.offset, value });
    this.acknowledgedMs.set(value, nowMs());
  }
}
