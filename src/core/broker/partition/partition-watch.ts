import type { ReplicaSetId } from "../../../base/ids.ts";
import type { ClusterView, ViewChange } from "../../cluster/view.ts";
import type { Replica } from "../../replica/replica-ports.ts";

interface Watched {
  readonly replica: Replica;
  readonly callbacks: Set<() => void>;
  readonly unwatch: () => void;
}

/**
 * Calls callbacks when the high watermark, leader or log start of a partition changes, or when this broker removes or
 * replaces its replica. `Replica.watch` does not promise to report a removal, so this class also watches the cluster
 * view. All callbacks of a partition share one registration with its replica.
 */
export class PartitionWatch {
  readonly #replicaOf: (id: ReplicaSetId) => Replica | undefined;
  readonly #watched = new Map<ReplicaSetId, Watched>();
  readonly #unwatchView: () => void;

  constructor(view: ClusterView, replicaOf: (id: ReplicaSetId) => Replica | undefined) {
    this.#replicaOf = replicaOf;
    this.#unwatchView = view.watch((change) => this.#callReplaced(change));
  }

  /** Calls `changed` whenever the partition may have changed, until the returned function is called. */
  watch(replica: Replica, changed: () => void): () => void {
    const watched = this.#watchedOf(replica);
    // A new function for each call, so that the same `changed` can be registered twice.
    const callback = (): void => changed();
    watched.callbacks.add(callback);
    return () => {
      if (!watched.callbacks.delete(callback) || watched.callbacks.size > 0) return;
      watched.unwatch();
      if (this.#watched.get(replica.replicaSetId) === watched) this.#watched.delete(replica.replicaSetId);
    };
  }

  has(id: ReplicaSetId): boolean {
    return this.#watched.has(id);
  }

  /** Calls all callbacks, so that their owners notice that this broker is stopping. */
  close(): void {
    this.#unwatchView();
    for (const watched of [...this.#watched.values()]) callAll(watched);
  }

  #watchedOf(replica: Replica): Watched {
    const known = this.#watched.get(replica.replicaSetId);
    if (known !== undefined && known.replica === replica) return known;
    const callbacks = new Set<() => void>();
    const watched: Watched = { replica, callbacks, unwatch: replica.watch(() => callAll(watched)) };
    this.#watched.set(replica.replicaSetId, watched);
    if (known !== undefined) callAll(known);
    return watched;
  }

  /** `leaders` also has the replica sets that were deleted or moved. */
  #callReplaced({ all, leaders }: ViewChange): void {
    for (const id of all ? [...this.#watched.keys()] : leaders) {
      const watched = this.#watched.get(id);
      if (watched !== undefined && this.#replicaOf(id) !== watched.replica) callAll(watched);
    }
  }
}

/**
 * Iterates over a copy of the set. A callback may register again, and must then not be called a second time for the
 * same change.
 */
const callAll = ({ callbacks }: Watched): void => {
  for (const callback of [...callbacks]) if (callbacks.has(callback)) callback();
};
