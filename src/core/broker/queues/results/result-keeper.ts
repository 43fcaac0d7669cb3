import { QuireError } from "../../../../base/errors.ts";
import { resultLimits } from "../../../../base/queues/job-results.ts";
import { keepingOf } from "../../../../base/queues/queue-settings.ts";
import type { DispatcherGroup } from "../dispatch/dispatcher-group.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { GroupState } from "../state/group-state.ts";

export interface JobWaiter {
  /** Called once for each awaited job that has ended, possibly while an entry is applied. */
  ended(): void;
  /** This broker no longer leads the partition. */
  closed(): void;
}

/**
 * The leader's part of the finished jobs of one group and partition: writes the setting into the log, expires jobs, and
 * wakes the calls that wait.
 */
export class ResultKeeper {
  readonly #partition: LedQueuePartition;
  readonly #group: DispatcherGroup;
  readonly #state: GroupState;
  /** The setting after the steps that this leader has written. */
  #written: { readonly ms: number; readonly bytes: number } | undefined;
  #isSweeping = false;
  #waiters: Map<number, Set<JobWaiter>> | undefined;
  #waits = 0;

  constructor(partition: LedQueuePartition, group: DispatcherGroup, state: GroupState) {
    this.#partition = partition;
    this.#group = group;
    this.#state = state;
    this.#written = state.finished?.keeping;
    this.update();
  }

  /** Whether the group keeps the jobs that later steps finish. */
  get isKeeping(): boolean {
    return (this.#written?.ms ?? 0) > 0;
  }

  get isAwaited(): boolean {
    return this.#waits > 0;
  }

  /** Writes a changed setting, unless the log has a newer one than the metadata of this broker. */
  update(): void {
    const { id: group, settings } = this.#group.info;
    if (settings.keepFinishedMs === undefined) return;
    const queues = this.#partition.services.queues();
    const { keepFinishedMs: ms, keepFinishedBytes: bytes } = keepingOf(queues.group(group)?.settings ?? settings);
    const isSame = ms === (this.#written?.ms ?? 0) && (ms === 0 || bytes === this.#written?.bytes);
    if (isSame || queues.version < (this.#state.finished?.keeping.version ?? 0)) return;
    this.#written = { ms, bytes };
    this.#partition.writer.add({ kind: "keep-finished", group, ms, bytes, version: queues.version });
  }

  tick(nowMs: number): void {
    if (this.#isSweeping || this.#state.finished?.hasExpired(nowMs) !== true) return;
    this.#isSweeping = true;
    this.#partition.writer.addLater({ kind: "sweep-finished", group: this.#group.info.id, nowMs }, () => {
      this.#isSweeping = false;
    });
  }

  /** Tells a waiter when jobs end, until `unwatch`. The offsets must differ. @throws QuireError THROTTLED */
  watch(offsets: readonly number[], waiter: JobWaiter): void {
    const { topic, partition, writer } = this.#partition;
    if (this.#waits + offsets.length > resultLimits.waits) {
      const message =
        `${this.#waits} results of ${topic}/${partition} are awaited, and the limit is ${resultLimits.waits}; ` +
        "await fewer at once";
      throw new QuireError("THROTTLED", message, { details: { limit: resultLimits.waits }, retryAfterMs: 500 });
    }
    this.#waiters ??= new Map();
    this.#waits += offsets.length;
    for (const offset of offsets) {
      this.#waiters.getOrInsertComputed(offset, () => new Set<JobWaiter>()).add(waiter);
      if (!this.#state.isUnfinished(offset)) this.finished(offset);
    }
    // The success of a job may be lingering.
    writer.hurry();
  }

  unwatch(offsets: readonly number[], waiter: JobWaiter): void {
    for (const offset of offsets) {
      const waiters = this.#waiters?.get(offset);
      if (waiters?.delete(waiter) === true) this.#waits -= 1;
      if (waiters?.size === 0) this.#waiters?.delete(offset);
    }
  }

  finished(offset: number): void {
    const waiters = this.#waits === 0 ? undefined : this.#waiters?.get(offset);
    if (waiters === undefined) return;
    this.#waiters?.delete(offset);
    this.#waits -= waiters.size;
    for (const waiter of waiters) waiter.ended();
  }

  /** Any job may have ended. */
  cleared(): void {
    for (const offset of this.#waiters?.keys() ?? []) if (!this.#state.isUnfinished(offset)) this.finished(offset);
  }

  close(): void {
    for (const waiters of this.#waiters?.values() ?? []) for (const waiter of waiters) waiter.closed();
  }
}
