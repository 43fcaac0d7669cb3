import { assert } from "../../../base/assert.js";
import { QuireError } from "../../../base/errors.js";
import type { Term } from "../../../base/ids.js";
import { KIB, limits } from "../../../base/limits.js";
import { type Committed, EntryKind } from "../../replica/replica-ports.js";
import type { LedPartition, ModuleLeadership, ModuleServices } from "../partition/partition-module.js";
import { storedTimeOf } from "../tiers/state/stored-time.js";
import { BatchTimes } from "./batch-times.js";
import { type GroupOffsetDecision, GroupOffsetTable } from "./group-offset-table.js";
import { encodeGroupOffsetsEntry, type GroupOffsetChange, groupOffsetChangeBytes } from "./group-offsets-entry.js";
import { isDeletedGroup } from "./group-owners.js";
import { RisingRate } from "./rising-rate.js";

/** The effect of a written change, and the term of its entry. */
export interface WrittenGroupOffset extends GroupOffsetDecision {
  readonly term: Term;
}

/** The changes of one `write` call, and the callback for their outcome. */
interface Waiting {
  readonly changes: readonly GroupOffsetChange[];
  readonly settled: (outcome: WrittenGroupOffset | Error) => void;
}

/** The limits of one entry. The changes of one `write` call always stay together, even if they exceed a limit. */
const ENTRY_CHANGES_MAX = 1_000;
const ENTRY_BYTES_MAX = 64 * KIB;
/** The maximum number of changes that wait while an entry is being committed. Further changes are refused. */
const WAITING_CHANGES_MAX = 10_000;

/**
 * Writes the offsets of consumer groups into the log of a partition that this broker leads. Proposes one entry at a
 * time. Changes that arrive in the meantime are combined in the next entry, which makes many commits cheap. When an
 * entry is applied, `GroupOffsetTable` decides which of its changes take effect.
 */
export class GroupOffsetWriter implements ModuleLeadership {
  readonly table: GroupOffsetTable;
  readonly times: BatchTimes;
  readonly #partition: LedPartition;
  readonly #services: ModuleServices;
  readonly #rates = new Map<string, RisingRate>();
  #waiting: Waiting[] = [];
  #waitingChanges = 0;
  #proposed: readonly Waiting[] = [];
  #isForgetting = false;

  constructor(partition: LedPartition, services: ModuleServices) {
    this.#partition = partition;
    this.#services = services;
    this.table = partition.states.stateOf(GroupOffsetTable);
    this.times = new BatchTimes(partition.replica.log, partition.states, (offset) =>
      storedTimeOf(partition.replica, offset),
    );
  }

  /**
   * Writes changes in one entry. `settled` is called once: with the effect of the last change, or with an error if the
   * changes were not written or their outcome is unknown. The returned function withdraws the changes if they are not
   * proposed yet. If it returns true, they are withdrawn, and `settled` is not called.
   *
   * @throws QuireError QUOTA_EXCEEDED, THROTTLED; nothing was written
   */
  write(changes: readonly GroupOffsetChange[], settled: (outcome: WrittenGroupOffset | Error) => void): () => boolean {
    const [{ group }] = changes as [GroupOffsetChange];
    this.checkRoom(group);
    if (this.#waitingChanges + changes.length > WAITING_CHANGES_MAX) throw this.#tooMany();
    const waiting: Waiting = { changes, settled };
    this.#waiting.push(waiting);
    this.#waitingChanges += changes.length;
    this.#pump();
    return () => this.#withdraw(waiting);
  }

  /** Removes the offsets of deleted groups from the partition's state, with one entry at a time. */
  tick(): void {
    const { view, groups } = this.#services;
    // While the metadata is incomplete, a missing group may still exist.
    if (!view.ready) return;
    for (const group of this.#rates.keys()) if (this.table.get(group) === undefined) this.#rates.delete(group);
    if (this.#isForgetting) return;
    const deleted: GroupOffsetChange[] = [];
    for (const [group, { generation }] of this.table.entries()) {
      if (isDeletedGroup(groups, group, generation)) deleted.push({ kind: "forget", group, generation });
    }
    const forgotten = deleted.slice(0, ENTRY_CHANGES_MAX);
    if (forgotten.length === 0 || this.#waitingChanges + forgotten.length > WAITING_CHANGES_MAX) return;
    this.#isForgetting = true;
    this.write(forgotten, () => {
      this.#isForgetting = false;
    });
  }

  /** Returns the recent commit rate of a group in records per second, as measured in this term. */
  rateOf(group: string): number {
    return (
      this.#rates.get(group)?.perSecond(this.table.get(group)?.offset ?? 0, this.#services.clock.monotonicMs()) ?? 0
    );
  }

  #pump(): void {
    while (this.#proposed.length === 0 && this.#waiting.length > 0) this.#propose(this.#takeNext());
  }

  #takeNext(): readonly Waiting[] {
    let count = 0;
    let changes = 0;
    let bytes = 0;
    for (const waiting of this.#waiting) {
      changes += waiting.changes.length;
      bytes += waiting.changes.reduce((sum, change) => sum + groupOffsetChangeBytes(change), 0);
      if (count > 0 && (changes > ENTRY_CHANGES_MAX || bytes > ENTRY_BYTES_MAX)) break;
      count += 1;
    }
    const next = this.#waiting.slice(0, count);
    this.#waiting = this.#waiting.slice(count);
    for (const waiting of next) this.#waitingChanges -= waiting.changes.length;
    return next;
  }

  #propose(together: readonly Waiting[]): void {
    this.#proposed = together;
    const body = encodeGroupOffsetsEntry({
      nowMs: this.#services.time.now().latestMs,
      changes: together.flatMap(({ changes }) => changes),
    });
    this.#partition.replica.propose({ kind: EntryKind.groupOffsets, body }, (outcome) => {
      this.#proposed = [];
      if (outcome instanceof Error) for (const { settled } of together) settled(outcome);
      else this.#applied(together, outcome);
      this.#pump();
    });
  }

  /**
   * Updates the commit rates, and reports the effects of an entry to the callers of `write`. Must run directly after
   * the entry was applied, because the next entry replaces `table.decisions`.
   */
  #applied(together: readonly Waiting[], { term }: Committed): void {
    const { decisions } = this.table;
    let last = -1;
    for (const { changes } of together) last += changes.length;
    assert(decisions.length === last + 1, "the outcome of an entry arrives before the next entry is applied");
    last = -1;
    for (const { changes, settled } of together) {
      last += changes.length;
      const decision = decisions[last] as GroupOffsetDecision;
      for (const { group } of changes) this.updateRate(group);
      settled({ ...decision, term });
    }
  }

  /** Must be called when the offset of a group may have moved. */
  updateRate(group: string): void {
    const offset = this.table.get(group)?.offset;
    if (offset === undefined) return;
    const nowMs = this.#services.clock.monotonicMs();
    const rate = this.#rates.get(group);
    if (rate === undefined) this.#rates.set(group, new RisingRate(offset, nowMs));
    else rate.update(offset, nowMs);
  }

  #withdraw(waiting: Waiting): boolean {
    const at = this.#waiting.indexOf(waiting);
    if (at < 0) return false;
    this.#waiting.splice(at, 1);
    this.#waitingChanges -= waiting.changes.length;
    return true;
  }

  /**
   * Refuses a new group if the partition has the maximum number of groups. Groups whose first change is not applied yet
   * count too.
   *
   * @throws QuireError QUOTA_EXCEEDED
   */
  checkRoom(group: string): void {
    if (this.table.get(group) !== undefined) return;
    const newcomers = new Set<string>();
    for (const { changes } of [...this.#proposed, ...this.#waiting])
      for (const change of changes) if (this.table.get(change.group) === undefined) newcomers.add(change.group);
    newcomers.delete(group);
    const limit = limits.groupsPerPartition;
    if (this.table.size + newcomers.size < limit) return;
    throw new QuireError(
      "QUOTA_EXCEEDED",
      `${this.#partition.name} keeps the offsets of ${limit} groups, which is the limit; ` +
        "delete groups that are not needed",
      {
        details: { limit },
        retryAfterMs: 1_000,
      },
    );
  }

  #tooMany(): QuireError {
    return new QuireError(
      "THROTTLED",
      `${WAITING_CHANGES_MAX} commits wait for ${this.#partition.name}, which is the limit; try again in a moment`,
      {
        details: { limit: WAITING_CHANGES_MAX },
        retryAfterMs: 100,
      },
    );
  }
}
