/**
 * Reads the beginning of the opaque bytes of consumers, which is the same in all versions: an int16 version and a list
 * of topics. In an assignment, each topic has a list of partitions. Lists have an int32 length, names an int16 length,
 * and all numbers are big-endian.
 */
import { zeroedBuffer } from "../../../../../base/own-buffer.ts";
import type { TopicPartition } from "../../../../../core/cluster/view.ts";
import type { Opaque } from "./classic-port.ts";

/** Returns undefined if the bytes are not a subscription. */
export const subscribedTopics = (metadata: Opaque): string[] | undefined =>
  read(metadata, (from) => from.list(() => from.name()));

/** Returns undefined if the bytes are not an assignment. */
export const assignedPartitions = (assignment: Opaque): TopicPartition[] | undefined =>
  read(assignment, (from) =>
    from.list(() => {
      const topic = from.name();
      return from.list(() => ({ topic, partition: from.int(4) }));
    }),
  )?.flat();

/**
 * Returns an assignment without some partitions. What follows the topics is kept, and so is a topic that has no
 * partition left.
 */
export function withoutPartitions(assignment: Opaque, isRemoved: (at: TopicPartition) => boolean): Opaque {
  if (assignedPartitions(assignment)?.some(isRemoved) !== true) return assignment;
  const bytes = Buffer.from(assignment, "base64");
  const from = new Source(bytes);
  from.int(2);
  const topics = from.list(() => {
    const start = from.at;
    const topic = from.name();
    const name = bytes.subarray(start, from.at);
    const kept = from.list(() => from.int(4)).filter((partition) => !isRemoved({ topic, partition }));
    const numbers = zeroedBuffer(4 * (1 + kept.length));
    for (const [at, number] of [kept.length, ...kept].entries()) numbers.writeInt32BE(number, 4 * at);
    return [name, numbers];
  });
  return Buffer.concat([bytes.subarray(0, 2 + 4), ...topics.flat(), bytes.subarray(from.at)]).toString("base64");
}

function read<Value>(opaque: Opaque, readValue: (from: Source) => Value): Value | undefined {
  const from = new Source(Buffer.from(opaque, "base64"));
  from.int(2);
  const value = readValue(from);
  return from.isBroken ? undefined : value;
}

/** After the first error, it returns zeros and empty lists. */
class Source {
  readonly #bytes: Buffer;
  #at = 0;
  isBroken = false;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get at(): number {
    return this.#at;
  }

  int(size: 2 | 4): number {
    return this.#skip(size) ? this.#bytes.readIntBE(this.#at - size, size) : 0;
  }

  name(): string {
    const length = this.int(2);
    return this.#skip(length) ? this.#bytes.toString("utf8", this.#at - length, this.#at) : "";
  }

  list<Item>(readItem: () => Item): Item[] {
    const items: Item[] = [];
    for (let left = this.int(4); left > 0 && !this.isBroken; left--) items.push(readItem());
    return items;
  }

  #skip(length: number): boolean {
    this.isBroken ||= length < 0 || this.#at + length > this.#bytes.length;
    this.#at += length;
    return !this.isBroken;
  }
}
