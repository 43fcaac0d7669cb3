import fs from "node:fs/promises";
import path from "node:path";
import { Slots, withSlot } from "../../base/algorithms/slots.ts";
import { QuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { FolderStore } from "./folder-store.ts";
import { Patience } from "./patience.ts";
import { type ByteRange, listAll, type Store, type StoredFile } from "./store.ts";
import { BROKER_USE, storeError, type Verb, within } from "./store-use.ts";

export interface SharedFolderOptions {
  /**
   * A folder in the store that exists from the first object on. Its absence tells a bare mount point from missing
   * objects.
   */
  readonly landmark: string;
  /** Whether the caller knows that the landmark has been created. */
  readonly holdsObjects: () => boolean;
  readonly stopped: AbortSignal;
  readonly clock: Clock;
}

const PARTIAL = "partial";
/** Far above the time limit of a write, and above the usual differences between clocks. */
const PARTIAL_AGE_MS_MAX = 3_600_000;

/** The folder of a broker's store. It is often a network file system, which may hang, or not be mounted. */
export class SharedFolder implements Store {
  readonly name: string;
  readonly #files: FolderStore;
  readonly #options: SharedFolderOptions;
  /** A call that hangs keeps one of Node's four threads for files. The broker's own log needs the other two. */
  readonly #lanes = { read: { slots: new Slots(1), overdue: 0 }, other: { slots: new Slots(1), overdue: 0 } };
  readonly #patience: Patience;
  #hasSeenLandmark = false;
  #sweepAtMs = Number.NEGATIVE_INFINITY;

  constructor(folder: string, options: SharedFolderOptions) {
    this.name = folder;
    this.#files = new FolderStore(folder, BROKER_USE, PARTIAL);
    this.#options = options;
    this.#patience = new Patience(BROKER_USE, options.clock);
  }

  put(key: string, content: Buffer): Promise<void> {
    return this.#call("write", key, content.length, async () => {
      await this.#checkMount();
      await this.#sweep();
      await this.#files.put(key, content);
      await this.#checkMount();
    });
  }

  get(key: string, range?: ByteRange, into?: Buffer): Promise<Buffer | undefined> {
    return this.#call("read", key, 0, async () => {
      const content = await this.#files.get(key, range, into);
      if (content === undefined) await this.#checkMount();
      return content;
    });
  }

  async *pages(folder: string): AsyncIterable<StoredFile[]> {
    const pages = this.#files.pages(folder)[Symbol.asyncIterator]();
    for (;;) {
      const { done, value } = await this.#call("list", folder, 0, async () => {
        const next = await pages.next();
        await this.#checkMount();
        return next;
      });
      if (done) return;
      yield value;
    }
  }

  list(folder: string): Promise<StoredFile[]> {
    return listAll(this.pages(folder));
  }

  delete(key: string): Promise<void> {
    return this.#call("delete", key, 0, async () => {
      await this.#files.delete(key);
      await this.#checkMount();
      await this.#sweep();
    });
  }

  async #call<Result>(verb: Verb, key: string, bytes: number, run: () => Promise<Result>): Promise<Result> {
    const { clock, stopped } = this.#options;
    const lane = this.#lanes[verb === "read" ? "read" : "other"];
    const inTurn = async (signal: AbortSignal): Promise<Result> => {
      signal.addEventListener("abort", () => lane.overdue++);
      try {
        return await withSlot(lane.slots, () => (signal.aborted ? Promise.reject(signal.reason) : run()));
      } finally {
        if (signal.aborted) lane.overdue--;
      }
    };
    try {
      // Otherwise the calls behind one that hangs would pile up, with their contents.
      if (lane.overdue > 0) throw new Error("an earlier call has not ended");
      return await this.#patience.run(verb, bytes, ({ callMs }) => within(clock, callMs, stopped, inTurn));
    } catch (thrown) {
      if (thrown instanceof QuireError) throw thrown;
      const why = stopped.aborted
        ? "the broker is stopping"
        : `${(thrown as Error).message}; check the file system of tiering.store`;
      throw storeError(BROKER_USE, `cannot ${verb} ${path.join(this.name, key)}: ${why}`, thrown);
    }
  }

  async #checkMount(): Promise<void> {
    const landmark = path.join(this.name, this.#options.landmark);
    // The other lane may create the landmark during the check.
    const isExpected = this.#hasSeenLandmark || this.#options.holdsObjects();
    try {
      await fs.stat(landmark);
      this.#hasSeenLandmark = true;
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code !== "ENOENT") throw thrown;
      if (isExpected)
        throw storeError(
          BROKER_USE,
          `${landmark} is missing; mount the folder of tiering.store, or create ${landmark} if its content is lost`,
          thrown,
        );
    }
  }

  /** Deletes the files of writers that have crashed. */
  async #sweep(): Promise<void> {
    const { clock } = this.#options;
    if (clock.monotonicMs() < this.#sweepAtMs) return;
    this.#sweepAtMs = clock.monotonicMs() + PARTIAL_AGE_MS_MAX;
    for (const { key, modifiedMs } of await this.#files.list(PARTIAL))
      if (key.endsWith(".partial") && clock.wallMs() - modifiedMs > PARTIAL_AGE_MS_MAX) await this.#files.delete(key);
  }
}
