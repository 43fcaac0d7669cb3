import type { ReplicaSetId } from "../../base/ids.ts";
import type { StoredReplica } from "../storage/replica-store.ts";
import type { ParkedReplica, ParkedRows } from "./replica-ports.ts";

/** The replicas of this broker that are closed because they are idle. `server/parking` decides which ones. */
export class ParkedReplicas implements ParkedRows {
  /** Called when a parked replica must be opened, because another member or a repair needs it. */
  onNeeded: (id: ReplicaSetId) => void = () => undefined;
  readonly #rows = new Map<ReplicaSetId, ParkedReplica>();
  readonly #watchers: ((id: ReplicaSetId) => void)[] = [];

  get size(): number {
    return this.#rows.size;
  }

  get(id: ReplicaSetId): ParkedReplica | undefined {
    return this.#rows.get(id);
  }

  all(): Iterable<ParkedReplica> {
    return this.#rows.values();
  }

  watch(changed: (id: ReplicaSetId) => void): void {
    this.#watchers.push(changed);
  }

  add(row: ParkedReplica): void {
    this.#rows.set(row.replicaSetId, row);
    for (const changed of this.#watchers) changed(row.replicaSetId);
  }

  delete(id: ReplicaSetId): void {
    if (this.#rows.delete(id)) for (const changed of this.#watchers) changed(id);
  }
}

export const isParked = (record: StoredReplica): record is ParkedReplica => record.parking !== undefined;
