import type { ReplicaSetId } from "../../base/ids.ts";

/** Runs the tasks of one replica set one after the other, because its log must not be opened while it is removed. */
export class ReplicaTasks {
  readonly #last = new Map<ReplicaSetId, Promise<unknown>>();

  has(id: ReplicaSetId): boolean {
    return this.#last.has(id);
  }

  add<T>(id: ReplicaSetId, task: () => Promise<T>): Promise<T> {
    const before = this.#last.get(id) ?? Promise.resolve();
    return this.track(id, before.catch(() => undefined).then(task));
  }

  /** Lets later tasks wait for one that has begun. The set must have no other. */
  track<T>(id: ReplicaSetId, running: Promise<T>): Promise<T> {
    const done = running.finally(() => {
      if (this.#last.get(id) === done) this.#last.delete(id);
    });
    this.#last.set(id, done);
    return done;
  }

  async settled(): Promise<void> {
    await Promise.allSettled(this.#last.values());
  }
}
