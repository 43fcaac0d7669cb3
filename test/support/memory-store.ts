import type { LogIndex, ReplicaSetId } from "../../src/base/ids.ts";
import { term } from "../../src/base/ids.ts";
import type { HardState } from "../../src/core/consensus/types.ts";
import type { PageChange, ReplicaRecord, ReplicaStore, Snapshot } from "../../src/core/storage/replica-store.ts";

/** The replica store in memory. It outlives the replicas of a test, as a disk does. */
export class MemoryStore implements ReplicaStore {
  readonly #records = new Map<ReplicaSetId, ReplicaRecord>();
  readonly #hardStates = new Map<ReplicaSetId, HardState>();
  readonly #snapshots = new Map<ReplicaSetId, Snapshot[]>();
  readonly #pages = new Map<string, Buffer[]>();
  readonly #values = new Map<string, Buffer>();

  async replicas(): Promise<readonly ReplicaRecord[]> {
    return [...this.#records.values()];
  }

  async createReplica({ replicaSetId, replicaId }: ReplicaRecord, initial: Snapshot): Promise<void> {
    this.#records.set(replicaSetId, { replicaSetId, replicaId });
    this.#snapshots.set(replicaSetId, [initial]);
  }

  async saveReplica(record: ReplicaRecord): Promise<void> {
    this.#records.set(record.replicaSetId, record);
  }

  async removeReplica(id: ReplicaSetId): Promise<void> {
    this.#records.delete(id);
    this.#hardStates.delete(id);
    this.#snapshots.delete(id);
  }

  async hardState(id: ReplicaSetId): Promise<HardState> {
    return this.#hardStates.get(id) ?? { term: term(0), votedFor: null };
  }

  async saveHardState(id: ReplicaSetId, hardState: HardState): Promise<void> {
    this.#hardStates.set(id, hardState);
  }

  async snapshots(id: ReplicaSetId): Promise<readonly Snapshot[]> {
    return [...(this.#snapshots.get(id) ?? [])].sort((a, b) => b.index - a.index);
  }

  async saveSnapshot(id: ReplicaSetId, snapshot: Snapshot, keep: readonly LogIndex[]): Promise<void> {
    const kept = (this.#snapshots.get(id) ?? []).filter(
      (old) => keep.includes(old.index) && old.index !== snapshot.index,
    );
    this.#snapshots.set(id, [...kept, snapshot]);
  }

  largestSnapshotBytes(id: ReplicaSetId): number {
    return Math.max(0, ...(this.#snapshots.get(id) ?? []).map(({ state }) => state.length));
  }

  hasLogPages(logKey: string): boolean {
    return this.#pages.has(logKey);
  }

  async logPages(_only?: string): Promise<ReadonlyMap<string, readonly Buffer[]>> {
    return new Map(this.#pages);
  }

  async saveLogPages(logKey: string, changes: readonly PageChange[]): Promise<void> {
    const pages: (Buffer | undefined)[] = [...(this.#pages.get(logKey) ?? [])];
    for (const { page, bytes } of changes) pages[page] = bytes && Buffer.from(bytes);
    const kept = pages.filter((page) => page !== undefined);
    if (kept.length === 0) this.#pages.delete(logKey);
    else this.#pages.set(logKey, kept);
  }

  async get(key: string): Promise<Buffer | undefined> {
    return this.#values.get(key);
  }

  async put(key: string, value: Buffer): Promise<void> {
    this.#values.set(key, value);
  }

  async *verify(): AsyncIterable<never> {}

  lastWrite(): number {
    return 0;
  }

  watchWrites(): void {}

  async close(): Promise<void> {}
}
