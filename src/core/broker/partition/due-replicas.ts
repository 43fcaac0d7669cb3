import type { ReplicaSetId } from "../../../base/ids.ts";
import type { ClusterView } from "../../cluster/view.ts";
import type { Replica, WatchedReplicas } from "../../replica/replica-ports.ts";

export interface DueReplicasOptions {
  readonly replicas: WatchedReplicas;
  readonly view: Pick<ClusterView, "topic" | "watch">;
}

/**
 * The replicas that one periodic job has to visit, so that idle ones cost it nothing. A replica is due when it is new,
 * when it or its topic has changed, and when the job has asked for another visit.
 */
export class DueReplicas {
  readonly #replicas: WatchedReplicas;
  readonly #due = new Set<Replica>();
  /** The times of later visits, and a lower bound of them. */
  readonly #later = new Map<Replica, number>();
  #laterMsMin = Number.POSITIVE_INFINITY;
  readonly #removed = new WeakSet<Replica>();
  #isAllDue = true;

  constructor({ replicas, view }: DueReplicasOptions) {
    this.#replicas = replicas;
    replicas.watchAll({
      changed: (replica) => void this.#due.add(replica),
      removed: (replica) => {
        this.#removed.add(replica);
        this.#due.delete(replica);
        this.#later.delete(replica);
      },
    });
    view.watch(({ all, topics }) => {
      if (all) return this.addAll();
      for (const name of topics)
        for (const { replicaSetId } of view.topic(name)?.assignments ?? []) this.#addId(replicaSetId);
    });
  }

  /** Asks for a visit in the next round. */
  add(replica: Replica): void {
    if (!this.#removed.has(replica)) this.#due.add(replica);
  }

  /** Asks for a visit in the first round that begins at or after a time. Replaces the replica's former time. */
  addAt(replica: Replica, timeMs: number): void {
    if (this.#removed.has(replica)) return;
    this.#later.set(replica, timeMs);
    this.#laterMsMin = Math.min(this.#laterMsMin, timeMs);
  }

  addAll(): void {
    this.#isAllDue = true;
  }

  /** Returns the replicas of a round. They are no longer due. @param nowMs on the clock of `addAt` */
  take(nowMs = 0): readonly Replica[] {
    if (nowMs >= this.#laterMsMin) this.#addLater(nowMs);
    const due = [...(this.#isAllDue ? this.#replicas.all() : this.#due)];
    this.#isAllDue = false;
    this.#due.clear();
    return due;
  }

  #addId(id: ReplicaSetId): void {
    const replica = this.#replicas.get(id);
    if (replica !== undefined) this.#due.add(replica);
  }

  #addLater(nowMs: number): void {
    this.#laterMsMin = Number.POSITIVE_INFINITY;
    this.#later.forEach((timeMs, replica) => {
      if (timeMs > nowMs) this.#laterMsMin = Math.min(this.#laterMsMin, timeMs);
      else if (this.#later.delete(replica)) this.#due.add(replica);
    });
  }
}
