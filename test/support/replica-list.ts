import type { Replica, ReplicasWatcher, WatchedReplicas } from "../../src/core/replica/replica-ports.ts";

/** The replicas of a broker, whose changes the test reports. */
export class ReplicaList implements WatchedReplicas {
  readonly #replicas: Set<Replica>;
  readonly #watchers: ReplicasWatcher[] = [];

  constructor(replicas: Iterable<Replica> = []) {
    this.#replicas = new Set(replicas);
  }

  get(id: number): Replica | undefined {
    for (const replica of this.#replicas) if (replica.replicaSetId === id) return replica;
    return undefined;
  }

  all(): Iterable<Replica> {
    return this.#replicas;
  }

  watchAll(watcher: ReplicasWatcher): void {
    this.#watchers.push(watcher);
  }

  /** Adds the replica if it is new. */
  change(replica: Replica): void {
    this.#replicas.add(replica);
    for (const watcher of this.#watchers) watcher.changed(replica);
  }

  remove(replica: Replica): void {
    this.#replicas.delete(replica);
    for (const watcher of this.#watchers) watcher.removed(replica);
  }
}
