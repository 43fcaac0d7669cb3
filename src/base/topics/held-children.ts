import { ancestorsOf, type GrownTopic } from "./growth.ts";

/**
 * The partitions that a reader must not read yet. A child is held until the reader has passed the fence in each
 * ancestor. The reader requests no records of a held child, so these cannot fill the buffers that its ancestors need.
 */
export class HeldChildren {
  readonly #held = new Set<number>();
  /** For each ancestor, the lowest fence for which a child waits. Infinity if that fence is not recorded. */
  readonly #awaited = new Map<number, number>();
  #lacksMetadata = false;

  get isEmpty(): boolean {
    return this.#held.size === 0;
  }

  /** Whether a held partition, or the offset of a fence before it, was unknown at the last `release`. */
  get lacksMetadata(): boolean {
    return this.#lacksMetadata;
  }

  has(partition: number): boolean {
    return this.#held.has(partition);
  }

  /** Holds any partition until the next `release` has checked it. */
  hold(partition: number): void {
    this.#held.add(partition);
  }

  /** Whether `release` is due because the reader has reached this position. It is also due after new metadata. */
  isDue(partition: number, position: number): boolean {
    const fence = this.#awaited.get(partition);
    return fence !== undefined && position >= fence;
  }

  /**
   * Returns the partitions that are no longer held.
   *
   * @param positionOf returns the next offset of the reader; infinity if it has finished or does not read the partition
   */
  release(topic: GrownTopic, positionOf: (partition: number) => number): number[] {
    const released: number[] = [];
    this.#awaited.clear();
    this.#lacksMetadata = false;
    for (const child of this.#held) {
      // Only the metadata that has a partition also has its growth.
      if (child >= topic.partitions) {
        this.#lacksMetadata = true;
        continue;
      }
      const ahead = ancestorsOf(topic, child).find(({ partition, fence }) => positionOf(partition) < (fence ?? NEVER));
      if (ahead === undefined) released.push(child);
      else {
        const { partition, fence } = ahead;
        this.#awaited.set(partition, Math.min(fence ?? NEVER, this.#awaited.get(partition) ?? NEVER));
        this.#lacksMetadata ||= fence === null;
      }
    }
    for (const child of released) this.#held.delete(child);
    return released;
  }
}

const NEVER = Number.POSITIVE_INFINITY;
