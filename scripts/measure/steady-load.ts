import { setTimeout as sleep } from "node:timers/promises";
import { bytes, type Consumer, type Quire, type Topic } from "../../src/client/index.js";

const PERIOD_MS = 10;
const VALUE = Buffer.alloc(1_000, "x");

/** The longest time between two events of the same partition. */
class Pauses {
  readonly #lastMs: number[];
  #longestMs = 0;

  constructor(partitions: number) {
    this.#lastMs = new Array<number>(partitions).fill(performance.now());
  }

  note(partition: number): void {
    const nowMs = performance.now();
    this.#longestMs = Math.max(this.#longestMs, nowMs - (this.#lastMs[partition] ?? nowMs));
    this.#lastMs[partition] = nowMs;
  }

  /** Returns the longest pause since the last call, including pauses that have not ended. */
  takeLongestMs(): number {
    const longestMs = Math.max(this.#longestMs, performance.now() - Math.min(...this.#lastMs));
    this.#longestMs = 0;
    return longestMs;
  }
}

/** Sends a hundred records of 1 KB a second to each partition of a topic, consumes them in a group, and measures the pauses of both. */
export class SteadyLoad {
  readonly acknowledgements: Pauses;
  readonly deliveries: Pauses;
  /** Failed sends, the failure of the consumer, and records that it received twice or not at all. */
  readonly errors: string[] = [];
  readonly #topic: Topic<Uint8Array>;
  readonly #nextOffsets: number[];
  readonly #consumer: Promise<Consumer>;
  readonly #sending: Promise<void>;
  #isStopped = false;

  constructor(quire: Quire, name: string, partitions: number) {
    this.#topic = quire.topic(name, { serializer: bytes });
    this.acknowledgements = new Pauses(partitions);
    this.deliveries = new Pauses(partitions);
    this.#nextOffsets = new Array<number>(partitions).fill(0);
    this.#consumer = this.#topic.consume("steady", ({ partition, offset }) => this.#received(partition, offset), { from: "earliest" });
    this.#consumer.then(({ done }) => done).catch((error: unknown) => this.errors.push(`consumer: ${String(error)}`));
    this.#sending = this.#send(partitions);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#sending;
    await (await this.#consumer).close();
  }

  async #send(partitions: number): Promise<void> {
    while (!this.#isStopped) {
      for (let partition = 0; partition < partitions; partition++) {
        this.#topic.send(VALUE, { partition }).then(
          () => this.acknowledgements.note(partition),
          (error: unknown) => this.errors.push(`send: ${String(error)}`),
        );
      }
      await sleep(PERIOD_MS);
    }
  }

  #received(partition: number, offset: number): void {
    const expected = this.#nextOffsets[partition];
    if (offset !== expected) this.errors.push(`consumer: partition ${partition} delivered offset ${offset} instead of ${expected}`);
    this.#nextOffsets[partition] = offset + 1;
    this.deliveries.note(partition);
  }
}
