/**
 * Reads the beginning of the opaque bytes of consumers, which is the same in all versions: an int16 version and a list
 * of topics. In an assignment, each topic has a list of partitions. Lists have an int32 length, names an int16 length,
 * and all numbers are big-endian.
 */
import type { TopicPartition } from "../../../../../core/cluster/view.js";
import type { Opaque } from "./classic-port.js";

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
