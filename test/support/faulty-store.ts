import type { LogIndex, ReplicaSetId } from "../../src/base/ids.ts";
import type { HardState } from "../../src/core/consensus/types.ts";
import type { PageChange, ReplicaRecord, ReplicaStore, Snapshot } from "../../src/core/storage/replica-store.ts";
import type { MemoryStore } from "./memory-store.ts";

/**
 * The replica store of one process. Writes reach the disk one after the other, each in a later turn, and are then
 * answered. When the process dies, the first few of the writes under way are on the disk, and none of them is answered.
 */
export class FaultyStore implements ReplicaStore {
  /** The store that the next process finds. */
  readonly disk: MemoryStore;
  readonly #turnsMax: () => number;
  #queue: (() => Promise<void>)[] = [];
  #isRunning = false;
  #isDead = false;
  /** When set, every write fails with this error. */
  failure: Error | undefined;

  /** @param turns returns the turns of the event loop that the next write takes */
  constructor(disk: MemoryStore, turns: () => number) {
    this.disk = disk;
    this.#turnsMax = turns;
  }

  /** Ends the process. `below` decides how many of the writes under way are on the disk. */
  async die(below: (bound: number) => number): Promise<void> {
    this.#isDead = true;
    for (const write of this.#queue.slice(0, below(this.#queue.length + 1))) await write();
  }

  lastWrite(): number {
    return 0;
  }

  watchWrites(): void {}

  replicas(): Promise<readonly ReplicaRecord[]> {
    return this.#read(() => this.disk.replicas());
  }

  createReplica(record: ReplicaRecord, initial: Snapshot): Promise<void> {
    return this.#write(() => this.disk.createReplica(record, initial));
  }

  saveReplica(record: ReplicaRecord): Promise<void> {
    return this.#write(() => this.disk.saveReplica(record));
  }

  removeReplica(id: ReplicaSetId): Promise<void> {
    return this.#write(() => this.disk.removeReplica(id));
  }

  hardState(id: ReplicaSetId): Promise<HardState> {
    return this.#read(() => this.disk.hardState(id));
  }

  saveHardState(id: ReplicaSetId, hardState: HardState): Promise<void> {
    return this.#write(() => this.disk.saveHardState(id, hardState));
  }

  snapshots(id: ReplicaSetId): Promise<readonly Snapshot[]> {
    return this.#read(() => this.disk.snapshots(id));
  }

  saveSnapshot(id: ReplicaSetId, snapshot: Snapshot, keep: readonly LogIndex[]): Promise<void> {
    return this.#write(() => this.disk.saveSnapshot(id, snapshot, keep));
  }

  largestSnapshotBytes(id: ReplicaSetId): number {
    return this.disk.largestSnapshotBytes(id);
  }

  hasLogPages(logKey: string): boolean {
    return this.disk.hasLogPages(logKey);
  }

  logPages(only?: string): Promise<ReadonlyMap<string, readonly Buffer[]>> {
    return this.#read(() => this.disk.logPages(only));
  }

  saveLogPages(logKey: string, changes: readonly PageChange[]): Promise<void> {
    return this.#write(() => this.disk.saveLogPages(logKey, changes));
  }

  get(key: string): Promise<Buffer | undefined> {
    return this.#read(() => this.disk.get(key));
  }

  put(key: string, value: Buffer): Promise<void> {
    return this.#write(() => this.disk.put(key, value));
  }

  verify(): AsyncIterable<never> {
    return this.disk.verify();
  }

  /** Waits for the writes under way, so that none reaches the disk after another process has opened it. */
  async close(): Promise<void> {
    while (this.#queue.length > 0 && !this.#isDead) await turn();
  }

  async #read<T>(read: () => Promise<T>): Promise<T> {
    await turn();
    if (this.#isDead) await never();
    return read();
  }

  #write(write: () => Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#queue.push(async () => {
        if (this.failure !== undefined) {
          reject(this.failure);
          return;
        }
        await write();
        if (!this.#isDead) resolve();
      });
      if (!this.#isRunning) void this.#run();
    });
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      for (let turns = this.#turnsMax(); turns > 0; turns--) await turn();
      if (this.#isDead) return;
      this.#queue.shift();
      await next();
    }
    this.#isRunning = false;
  }
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const never = (): Promise<never> => new Promise(() => undefined);
