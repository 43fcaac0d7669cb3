import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import type { Timer } from "../../../../base/ports.ts";
import { confirm } from "../../../../core/broker/partition/confirm-read.ts";
import { readableOffset } from "../../../../core/broker/readable-range.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import type { CountDropped } from "../../model/losses.ts";
import { mqttOf } from "../../state/mappings/mqtt-mappings.ts";
import { findRows, type NameRange } from "../../state/retained/find-rows.ts";
import { Indexer } from "../../state/retained/indexer.ts";
import { isLive, type Row } from "../../state/retained/name-table.ts";
import { type Copy, DELETED, messageOfValue } from "../../state/retained/retained-entry.ts";
import { retainedLimits } from "../../state/retained/retained-limits.ts";
import { RetainedStore } from "../../state/retained/retained-store.ts";
import { Sweeper } from "../../state/retained/sweeper.ts";
import { fencesBefore } from "../feed/fences-before.ts";
import type { Mappings, Source } from "../mappings-port.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { expected } from "../retrying.ts";
import type { Arrivals } from "./arrivals.ts";
import { inSteps, Mover } from "./mover.ts";
import {
  type AdoptRequest,
  fromSent,
  type PageAnswer,
  type PageRequest,
  RESTORED_MS,
  type RetainedCalls,
  type RetainedRecord,
  type RetainedUsage,
  toSent,
} from "./retained-calls.ts";

export interface RetainedParts {
  readonly routing: MqttRouting;
  readonly mappings: Mappings;
  readonly calls: RetainedCalls;
  readonly arrivals: Arrivals;
  readonly dropped: CountDropped;
}

type Task = "index" | "move" | "sweep";

const RETRY_MS = 1_000;

/**
 * The retained messages of a partition during one term in which this broker leads it. Answers `RetainedCalls`, and runs
 * the background tasks.
 */
export class LedSource {
  readonly store: RetainedStore;
  readonly indexer: Indexer;
  readonly #parts: RetainedParts;
  readonly #mover: Mover;
  readonly #sweeper: Sweeper;
  /** The tasks that wait or run. */
  readonly #tasks = new Map<Task, Timer>();
  readonly #failing = new Set<Task>();
  readonly #unwatch: () => void;
  #found: { readonly among: readonly Source[]; readonly source: Source | undefined } | undefined;
  #isClosed = false;

  constructor(parts: RetainedParts, at: TopicPartition, replica: RetainedStore["replica"]) {
    const { routing, mappings, calls, dropped } = parts;
    this.#parts = parts;
    const moves = { onStoring: (key: string) => this.#mover.note(key), homeVersion: () => this.#mover.homeVersion };
    this.store = new RetainedStore({ local: routing.mqttBroker.retained, at, replica, dropped, ...moves });
    this.indexer = new Indexer(this.store, {
      firstOffset: () => this.source?.firstOffset ?? Number.POSITIVE_INFINITY,
      admits: ({ name, timestampMs }) => mappings.admits(at.topic, name, timestampMs),
      catchUp: () => mappings.catchUp(),
      dropped,
    });
    this.#mover = new Mover(this.store, parts);
    this.#sweeper = new Sweeper(
      this.store,
      async () => !(await Promise.all(this.#others().map(({ id }) => calls.settle(id, undefined)))).includes(false),
    );
    this.#unwatch = replica.watch(() => this.wake());
    this.wake();
  }

  /** Undefined if the partition is no source any more, and only hands over its messages. */
  get source(): Source | undefined {
    const among = this.#parts.mappings.sources();
    if (this.#found?.among !== among)
      this.#found = { among, source: among.find(({ id }) => id === this.store.replica.replicaSetId) };
    return this.#found.source;
  }

  /** Schedules the tasks that have work. */
  wake(): void {
    if (this.#isClosed || !this.store.isLed) return;
    const { lingerMs, sweepMs } = retainedLimits;
    if (this.indexer.position < readableOffset(this.store.replica))
      this.#schedule("index", lingerMs, () => this.indexer.reach());
    else if (this.indexer.needsCheckpoint) this.#schedule("index", lingerMs, () => this.indexer.step());
    if (this.#mover.homeVersion < 0) this.#schedule("move", 0, () => this.#mover.run());
    if (this.store.state.table.size > 0) this.#schedule("sweep", sweepMs, () => this.#sweeper.sweep());
  }

  close(): void {
    this.#isClosed = true;
    this.#unwatch();
    for (const timer of this.#tasks.values()) timer.cancel();
  }

  async pages(requests: readonly PageRequest[]): Promise<PageAnswer[]> {
    if (!(await this.#prepare(requests))) return requests.map(({ after }) => ({ copies: [], next: after }));
    const isShown = this.#showing();
    const entries = new Set<number>();
    let bytes = 0;
    const found = requests.map((request) => {
      const { before = Number.POSITIVE_INFINITY, countMax } = request;
      let count = 0;
      return findRows(this.store.state.table, request, (row) => {
        if (row.offset >= before || !isShown(row)) return "skip";
        const isFirst = entries.size === 0;
        bytes += row.bytes;
        const isFull =
          entries.add(row.index).size > retainedLimits.pageEntries ||
          bytes > retainedLimits.pageBytes ||
          count++ >= countMax;
        return isFull && !isFirst ? "stop" : "take";
      });
    });
    const copies = await this.store.read(found.flatMap(({ rows }) => rows));
    return found.map(({ rows, next }) => ({
      copies: copies
        .splice(0, rows.length)
        .filter(({ value }) => value.length > 0)
        .map(toSent),
      next,
    }));
  }

  async delete(range: NameRange): ReturnType<RetainedCalls["delete"]> {
    const { store } = this;
    if (!(await this.#prepare([range]))) return { count: 0, next: range.after };
    return await store.exclusively(async () => {
      const isShown = this.#showing();
      const { rows, next } = findRows(store.state.table, range, (row) => (isShown(row) ? "take" : "skip"));
      const nowMs = store.local.time.now().latestMs;
      const deletionOf = ({ key, acceptedMs }: Row) => ({
        key,
        acceptedMs: Math.max(nowMs, acceptedMs + 1),
        expiresMs: 0,
        value: DELETED,
      });
      return { count: rows.length === 0 ? 0 : await this.#add(rows.map(deletionOf)), next };
    });
  }

  async adopt({ copies, isRestore, fence = 0 }: AdoptRequest): ReturnType<RetainedCalls["adopt"]> {
    const { store } = this;
    await this.indexer.reach(Math.max(fence, readableOffset(store.replica)));
    return await store.exclusively(async () => {
      if (!copies.every(({ key }) => this.#mover.isHome(key))) return "elsewhere";
      for (const { key } of copies) this.#mover.keep(key);
      const { latestMs } = store.local.time.now();
      const newer = copies.map(fromSent).filter(({ key, acceptedMs }) => {
        const row = store.state.table.get(key);
        if (row === undefined || (isRestore && row.bytes === 0)) return true;
        if (row.offset >= 0 && row.offset < fence) return true;
        // A row from the future was written before the clocks were set back. A deletion may be 1 ms ahead.
        if (!isRestore && row.acceptedMs > latestMs + 1 && acceptedMs <= latestMs) return true;
        // Within one millisecond, a record of this partition wins, and otherwise the later arrival.
        return acceptedMs > row.acceptedMs || (acceptedMs === row.acceptedMs && row.offset < 0);
      });
      const bytes = sumOf(newer, ({ value }) => value.length);
      store.local.checkRoom(store.at, bytes, store.replica);
      // Even without a change, the commit shows that this broker still leads.
      return await this.#add(newer);
    });
  }

  /**
   * A restored message keeps the timestamp of its record. Of several records with that timestamp, it stems from the
   * last.
   */
  locate(records: readonly RetainedRecord[]): Promise<null> {
    const { store } = this;
    const byKey = new Map(records.map((record) => [record.key, record]));
    return store.exclusively(async () => {
      await this.#confirm();
      const rows = records.flatMap(({ key, offset }) => {
        const row = store.state.table.get(key);
        return row?.acceptedMs === RESTORED_MS && row.offset < offset ? row : [];
      });
      for (const some of inSteps(rows, ({ bytes }) => bytes)) {
        const located = (await store.read(some)).flatMap((copy) => {
          const { offset, timestampMs } = byKey.get(copy.key) as RetainedRecord;
          return copy.value.length > 0 &&
            messageOfValue(store.local.records, copy.value, offset)?.timestampMs === timestampMs
            ? { ...copy, offset }
            : [];
        });
        if (located.length > 0) await store.add(located);
      }
      return null;
    });
  }

  async settle(): Promise<boolean> {
    await this.#confirm();
    return await this.#isDoneSoon(this.indexer.reach().then(() => this.#mover.run()));
  }

  async usage(): Promise<RetainedUsage> {
    await this.#confirm();
    await this.indexer.reach();
    const { count, bytes } = this.store.state;
    return { count, bytes };
  }

  /**
   * Stores messages that are no records of this partition. Successive ones of a name get different negative offsets.
   */
  #add(copies: readonly Omit<Copy, "offset">[]): Promise<number> {
    const offset = -1 - this.store.state.progress.revision;
    return this.store.add(copies.map((copy) => ({ ...copy, offset }))).finally(() => this.wake());
  }

  /** Waits until the table has all messages that a request must see. Returns false if some are still on their way. */
  async #prepare(requests: readonly Pick<PageRequest, "filter" | "before">[]): Promise<boolean> {
    const { routing, arrivals } = this.#parts;
    const ends = requests.flatMap(({ before }) => before ?? []);
    const needsAll = ends.length < requests.length;
    if (needsAll) await this.#confirm();
    await this.indexer.reach(needsAll ? undefined : Math.max(...ends));
    if (ends.some((end) => end > 0) && !(await this.#hasHandedOver())) return false;
    const { version, former } = mqttOf(routing.view);
    const haveArrived =
      former.length === 0 ||
      (await arrivals.from([...new Set(requests.flatMap(({ filter }) => this.#others(filter)))]));
    this.store.check();
    return haveArrived && version === mqttOf(routing.view).version;
  }

  /**
   * After a growth, writers send a name's records to a descendant of its home. A scan passes the descendant first, and
   * waits here. It would otherwise get an old value from the home, and the new one neither there nor live.
   */
  async #hasHandedOver(): Promise<boolean> {
    if (this.#mover.homeVersion >= 0 || fencesBefore(this.#parts.routing.view, this.store.at).length === 0) return true;
    return await this.#isDoneSoon(this.#mover.run());
  }

  /** Only the home of a name shows its message. A stray may be older than what subscribers have got from there. */
  #showing(): (row: Row) => boolean {
    const { earliestMs } = this.store.local.time.now();
    return (row) => isLive(row, earliestMs) && (this.#mover.homeVersion >= 0 || this.#mover.isHome(row.key));
  }

  #others(filter?: string): Source[] {
    const { mappings } = this.#parts;
    return (filter === undefined ? mappings.sources() : mappings.sourcesOf(filter)).filter(
      ({ id }) => id !== this.store.replica.replicaSetId,
    );
  }

  #confirm(): Promise<void> {
    return confirm(this.store.local, this.store.at, this.store.replica);
  }

  #isDoneSoon(work: Promise<void>): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const timer = this.store.local.clock.after(retainedLimits.moveWaitMs, () => resolve(false));
      void work.then(() => resolve(true), reject).finally(() => timer.cancel());
    });
  }

  #schedule(task: Task, delayMs: number, work: () => Promise<void>): void {
    if (this.#tasks.has(task)) return;
    const timer = this.store.local.clock.after(
      delayMs + (this.#failing.has(task) ? RETRY_MS : 0),
      () => void this.#run(task, work),
    );
    this.#tasks.set(task, timer);
  }

  async #run(task: Task, work: () => Promise<void>): Promise<void> {
    try {
      await work();
      this.#failing.delete(task);
    } catch (thrown) {
      const { reason, message: why } = expected(thrown);
      const isNews = !this.#failing.has(task) && !this.#isClosed && this.store.isLed && reason !== "NOT_READY";
      this.#parts.routing.mqttBroker.logger[isNews ? "warn" : "debug"](
        { ...this.store.at, reason, why },
        `could not ${task} retained messages; trying again`,
      );
      this.#failing.add(task);
    }
    this.#tasks.delete(task);
    this.wake();
  }
}
