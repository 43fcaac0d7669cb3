import type { ReplicaSetId } from "../../base/ids.ts";

interface OpenReplica {
  readonly replicaSetId: ReplicaSetId;
  readonly highWatermark: number;
}

interface RecentParking {
  /** Monotonic. */
  readonly atMs: number;
  readonly wasEmpty: boolean;
}

/** Recognizes the replicas that were opened again soon after their parking. Each opening costs an election. */
export class Comebacks {
  /** Oldest first. */
  readonly #recent = new Map<ReplicaSetId, RecentParking>();
  readonly #cameBack = new WeakMap<OpenReplica, RecentParking>();

  noteParked(id: ReplicaSetId, parking: RecentParking): void {
    this.#recent.delete(id);
    this.#recent.set(id, parking);
  }

  noteOpen(replica: OpenReplica): void {
    const parking = this.#recent.get(replica.replicaSetId);
    if (parking === undefined) return;
    this.#recent.delete(replica.replicaSetId);
    this.#cameBack.set(replica, parking);
  }

  /** An opening after a parking before this time is no comeback. */
  forgetBefore(timeMs: number): void {
    for (const [id, { atMs }] of this.#recent) {
      if (atMs >= timeMs) return;
      this.#recent.delete(id);
    }
  }

  /** The first record of a new partition does not count, because it says nothing about the next one. */
  has(replica: OpenReplica): boolean {
    const parking = this.#cameBack.get(replica);
    return parking !== undefined && !(parking.wasEmpty && replica.highWatermark > 0);
  }
}
