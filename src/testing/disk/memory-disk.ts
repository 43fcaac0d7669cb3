import { MIB } from "../../base/limits.ts";
import type { Database, Databases } from "../../core/storage/database/database.ts";
import { openStoreIn } from "../../core/storage/database/level-store.ts";
import type { Files } from "../../core/storage/files.ts";
import type { OpenStore } from "../../core/storage/replica-store.ts";
import type { SimProcess } from "../kernel/sim-process.ts";
import { DiskImage } from "./disk-image.ts";
import { type Call, type Done, ImageFiles } from "./image-files.ts";

const CAPACITY_BYTES = 1024 * MIB;

/**
 * The disk of a broker in a test cluster. It outlives the broker's processes. Unlike the disk of the simulation, it has
 * no faults and takes no time.
 */
export class MemoryDisk {
  readonly #image = new DiskImage({ capacityBytes: CAPACITY_BYTES, sectorBytes: 4096 });
  readonly #databases = new Map<string, { readonly values: Map<string, Buffer>; openings: number }>();
  readonly #onWrite: () => void;

  constructor(onWrite: () => void) {
    this.#onWrite = onWrite;
  }

  portsOf(process: SimProcess): { readonly files: Files; readonly openStore: OpenStore } {
    const files = new MemoryFiles(this.#image, process, this.#onWrite);
    return { files, openStore: openStoreIn(this.#databasesOf(files)) };
  }

  #databasesOf(files: MemoryFiles): Databases {
    return {
      openings: (folder) => files.run(() => this.#databases.get(folder)?.openings ?? 0),
      open: (folder) =>
        files.run(() => {
          const database = this.#databases.getOrInsertComputed(folder, () => ({ values: new Map(), openings: 0 }));
          database.openings += 1;
          return databaseOf(database.values, files);
        }),
      remove: (folder) => files.run(() => void this.#databases.delete(folder)),
    };
  }
}

class MemoryFiles extends ImageFiles {
  protected readonly image: DiskImage;
  readonly #process: SimProcess;
  readonly #onWrite: () => void;

  constructor(image: DiskImage, process: SimProcess, onWrite: () => void) {
    super();
    this.image = image;
    this.#process = process;
    this.#onWrite = onWrite;
  }

  /** Carries out a call to a database as an event of the process. */
  run<T>(effect: () => T): Promise<T> {
    return new Promise((resolve) => this.#process.clock.soon(() => resolve(effect())));
  }

  protected carryOut<T>({ operation, effect }: Call<T>, done: Done<T>): void {
    this.#process.clock.soon(() => {
      if (operation === "write") this.#onWrite();
      let value: T;
      try {
        value = effect();
      } catch (error) {
        return done(error as Error);
      }
      done(null, value);
    });
  }
}

function databaseOf(values: Map<string, Buffer>, files: MemoryFiles): Database {
  const entries = (prefix: string): [string, Buffer][] =>
    [...values].filter(([key]) => key.startsWith(prefix)).sort(([a], [b]) => (a < b ? -1 : 1));
  return {
    get: (key) => files.run(() => values.get(key)),
    batch: (changes) =>
      files.run(() => {
        for (const change of changes) {
          if (change.type === "put") values.set(change.key, change.value);
          else values.delete(change.key);
        }
      }),
    async *entries(prefix) {
      yield* await files.run(() => entries(prefix));
    },
    close: async () => undefined,
  };
}
