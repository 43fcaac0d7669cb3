import { QuireError } from "../../base/errors.ts";
import type { ReplicaSetId } from "../../base/ids.ts";
import type { ReplicaRecord, ReplicaStore, StoredReplica } from "../storage/replica-store.ts";

type Records = Map<ReplicaSetId, StoredReplica>;

/**
 * The replicas on this broker's disk. The list is kept in memory, because a starting broker looks up thousands of
 * replicas.
 */
export class KnownReplicas {
  readonly #store: Pick<ReplicaStore, "replicas" | "saveReplica">;
  #loading: Promise<Records> | undefined;
  #records: Records | undefined;

  constructor(store: Pick<ReplicaStore, "replicas" | "saveReplica">) {
    this.#store = store;
  }

  async get(id: ReplicaSetId): Promise<StoredReplica | undefined> {
    this.#loading ??= this.#load();
    return (await this.#loading).get(id);
  }

  async all(): Promise<Iterable<StoredReplica>> {
    this.#loading ??= this.#load();
    return (await this.#loading).values();
  }

  add({ replicaSetId, replicaId }: ReplicaRecord): void {
    this.#records?.set(replicaSetId, { replicaSetId, replicaId });
  }

  /** Changes a record in memory and on disk. */
  save(record: StoredReplica): Promise<void> {
    this.#records?.set(record.replicaSetId, record);
    return this.#store.saveReplica(record);
  }

  delete(id: ReplicaSetId): void {
    this.#records?.delete(id);
  }

  /** Corrects the list for one replica set. After a failed change, the list may differ from the store. */
  async refresh(id: ReplicaSetId): Promise<void> {
    const record = (await this.#store.replicas()).find(({ replicaSetId }) => replicaSetId === id);
    if (record === undefined) this.delete(id);
    else this.#records?.set(id, record);
  }

  async #load(): Promise<Records> {
    try {
      const records = await this.#store.replicas();
      this.#records = new Map(records.map((record) => [record.replicaSetId, record]));
      return this.#records;
    } catch (error) {
      this.#loading = undefined;
      throw error;
    }
  }
}

/**
 * Refuses to start a replica with a lower id than the one on disk. Replica ids are never used again and only increase,
 * so a lower id comes from old metadata. Starting that replica would delete newer data.
 */
export function refuseOlder({ replicaSetId, replicaId }: ReplicaRecord, known: ReplicaRecord | undefined): void {
  if (known === undefined || known.replicaId <= replicaId) return;
  throw new QuireError(
    "CONFLICT",
    `replica ${known.replicaId} of set ${replicaSetId} is on this disk; ` +
      `replica ${replicaId} is older and is not created again`,
    { details: { replicaSetId, replicaId, known: known.replicaId } },
  );
}
