import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { KIB, MIB } from "../../src/base/limits.ts";
import type { Topic } from "../../src/client/index.ts";

export const PARTITIONS = 2;
const VALUE_BYTES_MAX = 192 * KIB;
const SENDS_AT_ONCE = 8;
/** Random, so that no layer can compress the values. */
const NOISE = randomBytes(MIB + VALUE_BYTES_MAX);

function valueAt(partition: number, offset: number): Buffer {
  const number = offset * PARTITIONS + partition;
  const start = (number * 104_729) % MIB;
  return NOISE.subarray(start, start + 1 + ((number * 75_079) % VALUE_BYTES_MAX));
}

/**
 * Records whose key and value follow from their partition and offset, so that a ledger of any size is checked without
 * keeping it in memory.
 */
export class Ledger {
  acknowledgedBytes = 0;
  readBytes = 0;
  readonly #topic: Topic<Uint8Array>;
  readonly #ends = Array<number>(PARTITIONS).fill(0);

  constructor(topic: Topic<Uint8Array>) {
    this.#topic = topic;
  }

  /** Adds at least this many bytes, spread evenly over the partitions. */
  async write(bytes: number): Promise<void> {
    await Promise.all(this.#ends.map((_, partition) => this.#writeTo(partition, bytes / PARTITIONS)));
  }

  /** @throws AssertionError unless the topic has exactly the written records */
  async readBack(): Promise<void> {
    const next = this.#ends.map(() => 0);
    for await (const { partition, offset, key, value } of this.#topic.read({ from: "earliest", to: "latest" })) {
      assert.equal(`${partition}/${offset}`, `${partition}/${next[partition]}`);
      assert.equal(key, `${partition}/${offset}`);
      assert.ok(valueAt(partition, offset).equals(value), `record ${key} has other bytes than were sent`);
      next[partition] = offset + 1;
      this.readBytes += value.length;
    }
    assert.deepEqual(next, this.#ends);
  }

  async #writeTo(partition: number, bytes: number): Promise<void> {
    let sentBytes = 0;
    const send = async (): Promise<void> => {
      const offset = this.#ends[partition] ?? 0;
      const [key, value] = [`${partition}/${offset}`, valueAt(partition, offset)];
      this.#ends[partition] = offset + 1;
      sentBytes += value.length;
      const written = await this.#topic.send(value, { partition, key });
      assert.equal(written.offset, offset, `record ${key} was acknowledged at offset ${written.offset}`);
      this.acknowledgedBytes += value.length;
    };
    while (sentBytes < bytes) await Promise.all(Array.from({ length: SENDS_AT_ONCE }, send));
  }
}
