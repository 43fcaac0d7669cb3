import { QuireError } from "../../../../base/errors.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import { abandonedRanges } from "../state/abandoned-jobs.ts";

/** The time without a worker after which the leader looks for waiting jobs, and the time between further looks. */
const LOOK_MS = 60_000;
/** The number of pages of marks that one step examines. Each step also examines all jobs with a history. */
const PAGES_PER_STEP = 256;
/** The number of times within `abandonAfterMs` at which the leader notes that the group is still unused. */
const NOTES = 32;

/**
 * Keeps a group that nobody works for from holding back retention for ever. A group with `abandonAfterMs` is abandoned
 * in a partition when jobs have waited there for that time while no worker has asked for any. This time is replicated,
 * so a new leader continues the count. A long time that no leader has seen does not count, because no worker could come
 * and nobody was warned: an outage of the cluster, or a jump of its clock.
 *
 * An abandoned group loses only the jobs that retention reaches. Deleting the group would make a returning worker
 * repeat finished jobs or skip recent ones.
 */
export class Abandonment {
  readonly #dispatcher: Dispatcher;
  /** `DispatcherOwner.visits` at the last tick. */
  #visits: number;
  /** The last time at which this leader has seen a worker, or else `#watchedFromMs`. */
  #usedMs = 0;
  /** The first and the last tick of the time that this leader has seen without a gap. */
  #watchedFromMs = 0;
  #tickedMs = 0;
  #lookedMs = 0;
  #isBusy = false;

  constructor(dispatcher: Dispatcher) {
    this.#dispatcher = dispatcher;
    this.#visits = dispatcher.group.visits;
  }

  /** Called every second. */
  tick(): void {
    const { group, state, partition } = this.#dispatcher;
    const nowMs = partition.services.nowMs();
    if (nowMs === 0) return;
    // The leaps of a test cluster's calendar stand for time in which it runs.
    if (
      this.#tickedMs === 0 ||
      (nowMs - this.#tickedMs >= LOOK_MS && partition.services.clock.calendar === undefined)
    ) {
      this.#watchedFromMs = nowMs;
      this.#usedMs = nowMs;
    }
    this.#tickedMs = nowMs;
    if (this.#isBusy) return;
    const isExempt = this.#afterMs === 0 || this.#isUsed;
    this.#visits = group.visits;
    if (isExempt) {
      this.#usedMs = nowMs;
      if (state.unusedSinceMs !== 0) void this.#run(() => this.#note(0, 0));
    } else if (Math.abs(nowMs - Math.max(this.#usedMs, this.#lookedMs)) >= LOOK_MS) {
      this.#lookedMs = nowMs;
      void this.#run(() => this.#look(nowMs));
    }
  }

  /** Discards the due jobs and the dead letters before `end` if the group is abandoned. */
  async release(end: number): Promise<void> {
    const { group, state, partition } = this.#dispatcher;
    const dueByMs = partition.services.nowMs();
    const sinceMs = state.unusedSinceMs;
    let discarded = 0;
    for (let from = 0; from < end && this.#isAbandoned(dueByMs);) {
      const { marks } = partition.state;
      const to = Math.min(end, marks.pages[marks.pageAt(from) + PAGES_PER_STEP]?.from ?? end);
      const step = { kind: "abandon", group: group.info.id, from, to, dueByMs } as const;
      if (abandonedRanges(state, marks, step).length > 0) discarded += (await partition.writer.write(step)).count;
      else if (to < end) await new Promise<void>((resolve) => partition.services.clock.soon(resolve));
      from = to;
    }
    if (discarded === 0) return;
    partition.services.logger.warn(
      {
        topic: partition.topic,
        partition: partition.partition,
        group: group.info.name,
        discarded,
        before: end,
        unusedMs: dueByMs - sinceMs,
      },
      "discarded the old jobs and dead letters of an abandoned queue group; start its workers, or delete it",
    );
  }

  get #afterMs(): number {
    return this.#dispatcher.group.info.settings.abandonAfterMs ?? 0;
  }

  get #isUsed(): boolean {
    const { group, state } = this.#dispatcher;
    return group.hasDemand || group.visits !== this.#visits || !state.isUnworked;
  }

  get #isOverdue(): boolean {
    const { unusedSinceMs, unusedUntilMs } = this.#dispatcher.state;
    return this.#afterMs > 0 && unusedUntilMs - unusedSinceMs >= this.#afterMs;
  }

  /** A leader that has just begun waits for the workers to connect. */
  #isAbandoned(nowMs: number): boolean {
    const hasWaited = this.#usedMs !== 0 && nowMs - this.#usedMs >= LOOK_MS;
    return this.#dispatcher.partition.isLed && hasWaited && !this.#isUsed && this.#isOverdue;
  }

  async #look(nowMs: number): Promise<void> {
    const { counter, state, partition } = this.#dispatcher;
    // Only time in which jobs wait counts, because some workers are started only then.
    const { waiting, oldestWaitingMs } = await counter.count();
    if (waiting === 0) await this.#note(0, 0);
    else if (state.unusedSinceMs === 0) await this.#note(Math.max(this.#usedMs, nowMs - oldestWaitingMs), nowMs);
    else if (!this.#isOverdue) await this.#extend(nowMs);
    // Carried records have expired already, and retention does not return to them in a partition without new entries.
    await this.release(partition.replica.logStartOffset);
  }

  /** A short gap since the last note counts, or frequent changes of the leader would stop the count. */
  async #extend(nowMs: number): Promise<void> {
    const { unusedSinceMs, unusedUntilMs } = this.#dispatcher.state;
    const periodMs = Math.max(LOOK_MS, this.#afterMs / NOTES);
    const gapMs = this.#watchedFromMs - unusedUntilMs;
    const sinceMs = Math.min(nowMs, unusedSinceMs + (gapMs > 2 * periodMs ? gapMs : 0));
    if (Math.abs(nowMs - unusedUntilMs) >= periodMs || nowMs - sinceMs >= this.#afterMs)
      await this.#note(sinceMs, nowMs);
  }

  async #note(sinceMs: number, untilMs: number): Promise<void> {
    const { group, state, partition } = this.#dispatcher;
    if (untilMs !== state.unusedUntilMs && partition.isLed)
      await partition.writer.write({ kind: "unused", group: group.info.id, sinceMs, untilMs });
  }

  async #run(task: () => Promise<void>): Promise<void> {
    this.#isBusy = true;
    try {
      await task();
    } catch (thrown) {
      // The log could not be read or written. The next look, or the next leader, tries again.
      if (!(thrown instanceof QuireError)) throw thrown;
    } finally {
      this.#isBusy = false;
    }
  }
}
