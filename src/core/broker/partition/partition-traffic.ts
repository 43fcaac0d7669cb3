import type { ReplicaSetId } from "../../../base/ids.ts";
import type { Frame } from "../../../base/records/frame.ts";

/**
 * The records that were written to a partition and sent from it to consumers, while this broker led it. The sizes are
 * those of the batches' bodies.
 */
export class PartitionTraffic {
  recordsIn = 0;
  bytesIn = 0;
  recordsOut = 0;
  bytesOut = 0;
}

/**
 * Counts the traffic of the partitions that this broker leads. Counting a batch costs a few additions. A partition
 * without traffic has no counter. The totals only rise, also when this broker loses the leadership and gets it again.
 */
export class TrafficCounters {
  readonly #partitions = new Map<ReplicaSetId, PartitionTraffic>();
  #changed = new Set<ReplicaSetId>();

  /** Counts a batch that a producer has written. */
  written(id: ReplicaSetId, records: number, bytes: number): void {
    const traffic = this.#of(id);
    traffic.recordsIn += records;
    traffic.bytesIn += bytes;
  }

  /** Counts batches that are sent to a consumer. */
  read(id: ReplicaSetId, batches: readonly Frame[]): void {
    for (const { batch, body } of batches) this.sent(id, batch.recordCount, body.length);
  }

  /** Counts records that are sent to a consumer or a worker. */
  sent(id: ReplicaSetId, records: number, bytes: number): void {
    const traffic = this.#of(id);
    traffic.recordsOut += records;
    traffic.bytesOut += bytes;
  }

  get(id: ReplicaSetId): PartitionTraffic | undefined {
    return this.#partitions.get(id);
  }

  all(): Iterable<readonly [ReplicaSetId, PartitionTraffic]> {
    return this.#partitions;
  }

  /** Returns the partitions that had traffic since the last call. */
  takeChanged(): ReadonlySet<ReplicaSetId> {
    const changed = this.#changed;
    this.#changed = new Set();
    return changed;
  }

  /** Discards the counter of a deleted partition. */
  forget(id: ReplicaSetId): void {
    this.#partitions.delete(id);
  }

  #of(id: ReplicaSetId): PartitionTraffic {
    this.#changed.add(id);
    return this.#partitions.getOrInsertComputed(id, () => new PartitionTraffic());
  }
}
