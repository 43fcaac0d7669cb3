import { mqttOf } from "../../state/mappings/mqtt-mappings.ts";
import { nameOf, type Row } from "../../state/retained/name-table.ts";
import { retainedLimits } from "../../state/retained/retained-limits.ts";
import type { RetainedStore } from "../../state/retained/retained-store.ts";
import { fencesBefore } from "../feed/fences-before.ts";
import type { Mappings, Source } from "../mappings-port.ts";
import type { RetainedParts } from "./led-source.ts";
import { toSent } from "./retained-calls.ts";

/** With more strays, a walk through the table finds them. */
const NOTED_MAX = 10_000;

export const homeOfKey = (mappings: Mappings, key: string): Source | undefined =>
  mappings.homeOf(nameOf(key), Buffer.from(key, "latin1"));

/** Divides items into parts of about `stepBytes`. */
export function* inSteps<Item>(items: readonly Item[], bytesOf: (item: Item) => number): Generator<Item[]> {
  for (let start = 0, end = 0; start < items.length; start = end) {
    for (
      let bytes = 0;
      end < items.length && end - start < retainedLimits.sliceRows && bytes < retainedLimits.stepBytes;
      end++
    )
      bytes += bytesOf(items[end] as Item);
    yield items.slice(start, end);
  }
}

/**
 * Hands strays, the rows whose home is another partition, to that partition. A row is removed only after its home has
 * committed it.
 */
export class Mover {
  readonly #store: RetainedStore;
  readonly #parts: RetainedParts;
  /** The version of the mappings by which all strays are in `#noted`, or -1. */
  #walkedVersion: number;
  readonly #noted = new Set<string>();
  #overflows = 0;
  /** The keys that are on their way. */
  #leaving = new Set<string>();
  #running: Promise<unknown> = Promise.resolve();
  #waiting: Promise<void> | undefined;

  constructor(store: RetainedStore, parts: RetainedParts) {
    this.#store = store;
    this.#parts = parts;
    this.#walkedVersion = store.state.table.size === 0 ? this.#version : store.state.progress.homeVersion;
  }

  /** See `Progress.homeVersion`. */
  get homeVersion(): number {
    return this.#noted.size === 0 && this.#walkedVersion === this.#version ? this.#version : -1;
  }

  get #version(): number {
    return mqttOf(this.#parts.routing.view).version;
  }

  isHome(key: string): boolean {
    return homeOfKey(this.#parts.mappings, key)?.id === this.#store.replica.replicaSetId;
  }

  note(key: string): void {
    if (this.isHome(key)) return;
    if (this.#noted.size < NOTED_MAX) this.#noted.add(key);
    else {
      this.#overflows++;
      this.#walkedVersion = -1;
    }
  }

  /**
   * Cancels the removal of a row that has come back. If the mappings are changed back during a move, both partitions
   * would otherwise remove it.
   */
  keep(key: string): void {
    this.#leaving.delete(key);
  }

  /** Moves the strays that exist at the time of the call. Calls share their work. @throws QuireError */
  run(): Promise<void> {
    if (this.homeVersion >= 0) return Promise.resolve();
    this.#waiting ??= this.#running.then(() => {
      this.#waiting = undefined;
      const outcome = this.#moveAll();
      this.#running = Promise.allSettled([outcome]);
      return outcome;
    });
    return this.#waiting;
  }

  async #moveAll(): Promise<void> {
    const store = this.#store;
    const version = this.#version;
    const overflows = this.#overflows;
    const strayOf = (key: string): Row | undefined => (this.isHome(key) ? undefined : store.state.table.get(key));
    // A row that was noted by the earlier mappings may still await its commit.
    await this.#move(await store.exclusively(async () => [...this.#noted].flatMap((key) => strayOf(key) ?? [])));
    if (this.#walkedVersion !== version) {
      for await (const rows of store.slices(({ key }) => !this.isHome(key))) await this.#move(rows);
      if (overflows === this.#overflows) this.#walkedVersion = version;
    }
    await store.exclusively(async () => {
      for (const key of this.#noted) if (strayOf(key) === undefined) this.#noted.delete(key);
      if (store.state.table.size > 0 && this.homeVersion > store.state.progress.homeVersion) await store.write([]);
    });
  }

  async #move(strays: readonly Row[]): Promise<void> {
    const store = this.#store;
    const { routing, mappings, calls } = this.#parts;
    const fences = new Map(fencesBefore(routing.view, store.at).filter(([, fence]) => Number.isFinite(fence)));
    if (strays.some(({ key }) => homeOfKey(mappings, key) === undefined)) await mappings.prepare();
    for (const rows of inSteps(strays, ({ key, bytes }) => key.length + bytes)) {
      this.#leaving = new Set(rows.map(({ key }) => key));
      const handovers = [...Map.groupBy(await store.read(rows), ({ key }) => homeOfKey(mappings, key)?.id)].map(
        async ([home, copies]) => {
          const isOther = home !== undefined && home !== store.replica.replicaSetId;
          const outcome = isOther
            ? await calls.adopt(home, { copies: copies.map(toSent), isRestore: false, fence: fences.get(home) })
            : "elsewhere";
          if (outcome === "elsewhere") throw store.notReady("the mappings have changed");
        },
      );
      await Promise.all(handovers);
      await store.exclusively(async () => {
        const gone = new Set(rows.filter((row) => this.#leaving.has(row.key) && this.#isUnchanged(row)));
        for (const row of rows) if (!gone.has(row)) this.note(row.key);
        await store.write([...gone].map(({ key }) => key));
      });
    }
  }

  /** Unlike the place of its value, the offset of a row stays when it is carried forward. */
  #isUnchanged({ key, offset }: Row): boolean {
    return this.#store.state.table.get(key)?.offset === offset;
  }
}
