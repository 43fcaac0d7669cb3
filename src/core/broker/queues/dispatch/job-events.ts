import { Fifo } from "../../../../base/algorithms/fifo.ts";
import { abortedOffsets, readableOffset } from "../../readable-range.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { JobEvent, JobEventKind, JobWatcher } from "../queues-port.ts";
import type { Excerpts } from "./excerpts.ts";
import type { JobFilter } from "./job-filter.ts";

/**
 * The maximum number of events that wait for a read from disk, and of the appended records for which events are made at
 * once.
 */
const WAITING_MAX = 20_000;
const EVENTS_PER_MESSAGE = 1_000;

type Details = Partial<Pick<JobEvent, "attempt" | "progress" | "error" | "dueMs">>;

/** Tells watchers what happens to the jobs of one group and partition, in order. Costs nothing while nobody watches. */
export class JobEvents {
  readonly #partition: LedQueuePartition;
  readonly #excerpts: Excerpts;
  readonly #watchers: ReadonlySet<JobWatcher>;
  readonly #filter: JobFilter;
  /** Events whose job id, and for new records whose due time, is not looked up yet. */
  readonly #waiting = new Fifo<JobEvent>();
  /** The offset of the next record that watchers have not been told of. */
  #next: number;
  #missed = 0;
  #isSending = false;

  constructor(partition: LedQueuePartition, excerpts: Excerpts, watchers: ReadonlySet<JobWatcher>, filter: JobFilter) {
    this.#partition = partition;
    this.#excerpts = excerpts;
    this.#watchers = watchers;
    this.#filter = filter;
    this.#next = readableOffset(partition.replica);
  }

  get isWatched(): boolean {
    return this.#watchers.size > 0;
  }

  /** Reports the records that were committed, and have passed the group's filter, since the last call. */
  appended(): void {
    const { end } = this.#filter;
    if (this.isWatched) {
      const aborted = abortedOffsets(this.#partition.replica);
      for (let offset = aborted.nextGap(this.#next); offset < end; offset = aborted.nextGap(offset + 1)) {
        if (!this.#filter.isActive || this.#filter.hasPassed(offset)) this.#push("waiting", offset, {});
      }
    }
    this.#next = Math.max(this.#next, end);
  }

  add(kind: JobEventKind, offset: number, details: Details = {}): void {
    if (!this.isWatched) return;
    if (offset >= this.#next) this.appended();
    this.#push(kind, offset, details);
  }

  #push(kind: JobEventKind, offset: number, { attempt = 0, progress = 0, error = "", dueMs = 0 }: Details): void {
    const { partition, services } = this.#partition;
    if (this.#waiting.size >= WAITING_MAX) this.#missed += 1;
    else
      this.#waiting.push({
        kind,
        partition,
        offset,
        jobId: "",
        timeMs: services.nowMs(),
        attempt,
        progress,
        error,
        dueMs,
      });
    if (this.#isSending) return;
    this.#isSending = true;
    services.clock.soon(() => void this.#send());
  }

  async #send(): Promise<void> {
    const { batches, state } = this.#partition;
    let events: JobEvent[] = [];
    for (let event = this.#waiting.shift(); event !== undefined; event = this.#waiting.shift()) {
      const { offset, kind, attempt } = event;
      const isNew = kind === "waiting" && attempt === 0;
      const needsIndex =
        state.jobIds.hasOffset(offset) || kind === "duplicate" || (isNew && state.marks.offsets.has(offset));
      const cached = batches.find(offset) ?? (isNew ? undefined : this.#excerpts.find(offset));
      // An event without its job id is better than none, so a failed read is ignored. The replica reports damage
      // itself.
      const batch = cached ?? (needsIndex ? await batches.load(offset).catch(() => undefined) : undefined);
      const job = batch?.job(batch.positionOf(offset));
      if (!(isNew && job?.isDuplicate === true))
        events.push(
          job === undefined
            ? event
            : { ...event, jobId: job.jobId, dueMs: isNew ? event.dueMs || job.dueMs : event.dueMs },
        );
      if (events.length < EVENTS_PER_MESSAGE && this.#waiting.size > 0) continue;
      for (const watcher of this.#watchers) watcher.events(events, this.#missed);
      events = [];
      this.#missed = 0;
    }
    this.#isSending = false;
  }
}
