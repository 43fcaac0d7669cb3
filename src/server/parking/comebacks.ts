import type { ReplicaSetId } from "../../base/ids.js";

interface OpenReplica {
  readonly replicaSetId: ReplicaSetId;
}

/** Recognizes the replicas that were opened again soon after their parking. Each opening costs an election. */
export class Comebacks {
  /** The monotonic times of recent parkings, oldest first. */
  readonly #parkedMs = new Map<ReplicaSetId, number>();
  readonly #cameBack = new WeakSet<OpenReplica>();

  noteParked(id: ReplicaSetId, nowMs: number): void {
    this.#parkedMs.delete(id);
    this.#parkedMs.set(id, nowMs);
  }

  noteOpen(replica: OpenReplica): void {
    if (this.#parkedMs.delete(replica.replicaSetId)) this.#cameBack.add(replica);
  }

  /** An opening after a parking before this time is no comeback. */
  forgetBefore(timeMs: number): void {
    for (const [id, parkedMs] of this.#parkedMs) {
      if (parkedMs >= timeMs) return;
      this.#parkedMs.delete(id);
    }
  }

  has(replica: OpenReplica): boolean {
    return this.#cameBack.has(replica);
  }
}
