import { sumOf } from "../../../base/algorithms/sum-of.ts";
import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Offset, Term } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import { EntryKind } from "../../replica/replica-ports.ts";
import type { LedPartition, ModuleLeadership, ModuleServices } from "../partition/partition-module.ts";
import { StepWriter } from "../partition/step-writer.ts";
import { storedTimeOf } from "../tiers/state/stored-time.ts";
import { BatchTimes } from "./batch-times.ts";
import { type GroupOffsetDecision, GroupOffsetTable } from "./group-offset-table.ts";
import { encodeGroupOffsetsEntry, type GroupOffsetChange, groupOffsetChangeBytes } from "./group-offsets-entry.ts";
import { isDeletedGroup } from "./group-owners.ts";
import { RisingRate } from "./rising-rate.ts";

/** The effect of a written change, and the term of its entry. */
export interface WrittenGroupOffset extends GroupOffsetDecision {
  readonly term: Term;
}

/** The changes of one `write` call. They stay in one entry, even if they exceed its limits. */
type Changes = readonly GroupOffsetChange[];

const ENTRY_CHANGES_MAX = 1_000;
/** A change counts with at least this size, which also limits the number of changes in an entry. */
const CHANGE_BYTES_MIN = 64;
/** The maximum number of changes that wait while an entry is being committed. Further changes are refused. */
const WAITING_CHANGES_MAX = 10_000;
/** More would not fit into the row of a parked partition. */
const ASSUMED_MAX = 100;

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
  readonly #writer: StepWriter<Changes, WrittenGroupOffset>;
  /** By the name of the group, the least recently noted first. */
  #assumed: Map<string, Offset> | undefined;
  #waitingChanges = 0;
  #isForgetting = false;

  constructor(partition: LedPartition, services: ModuleServices) {
    this.#partition = partition;
    this.#services = services;
    this.table = partition.states.stateOf(GroupOffsetTable);
    this.times = new BatchTimes(partition.replica.log, partition.states, (offset) =>
      storedTimeOf(partition.replica, offset),
    );
    this.#writer = new StepWriter(partition.leadership, services.clock, {
      kind: EntryKind.groupOffsets,
      encode: (together) => this.#encode(together.flat()),
      results: (together, { term }) => this.#applied(together, term),
      sizeOf: (changes) => sumOf(changes, (change) => Math.max(CHANGE_BYTES_MIN, groupOffsetChangeBytes(change))),
      entrySize: ENTRY_CHANGES_MAX * CHANGE_BYTES_MIN,
      isOneAtATime: true,
      schedule: (propose) => propose(),
    });
  }

  /**
   * Writes changes in one entry. `settled` is called once: with the effect of the last change, or with an error if the
   * changes were not written or their outcome is unknown. The returned function withdraws the changes if they are not
   * proposed yet. If it returns true, they are withdrawn, and `settled` is not called.
   *
   * @throws QuireError QUOTA_EXCEEDED, THROTTLED; nothing was written
   */
  write(changes: Changes, settled: (outcome: WrittenGroupOffset | Error) => void): () => boolean {
    const [{ group }] = changes as [GroupOffsetChange];
    this.checkRoom(group);
    if (this.#waitingChanges + changes.length > WAITING_CHANGES_MAX) throw this.#tooMany();
    this.#waitingChanges += changes.length;
    this.#writer.add(changes, settled);
    return () => {
      const isWithdrawn = this.#writer.withdraw(changes);
      if (isWithdrawn) this.#waitingChanges -= changes.length;
      return isWithdrawn;
    };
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

  #encode(changes: Changes): Buffer {
    this.#waitingChanges -= changes.length;
    return encodeGroupOffsetsEntry({ nowMs: this.#services.time.now().latestMs, changes });
  }

  /** Updates the commit rates, and returns the effect of the last change of each `write` call. */
  #applied(together: readonly Changes[], term: Term): WrittenGroupOffset[] {
    const { decisions } = this.table;
    const count = sumOf(together, (changes) => changes.length);
    assert(decisions.length === count, "the outcome of an entry arrives before the next entry is applied");
    let last = -1;
    return together.map((changes) => {
      last += changes.length;
      for (const { group } of changes) this.updateRate(group);
      return { ...(decisions[last] as GroupOffsetDecision), term };
    });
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

  /**
   * Refuses a new group if the partition has the maximum number of groups. Groups whose first change is not applied yet
   * count too.
   *
   * @throws QuireError QUOTA_EXCEEDED
   */
  checkRoom(group: string): void {
    if (this.table.get(group) !== undefined) return;
    const newcomers = new Set<string>();
    for (const changes of this.#writer.unapplied)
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

  /** The offsets for whose lag the groups that store them elsewhere have last asked. */
  get assumedOffsets(): Offset[] {
    return [...new Set(this.#assumed?.values())];
  }

  noteAssumed(group: string, offset: Offset): void {
    this.#assumed ??= new Map();
    this.#assumed.delete(group);
    this.#assumed.set(group, offset);
    if (this.#assumed.size > ASSUMED_MAX) this.#assumed.delete(this.#assumed.keys().next().value as string);
  }

  /** The offsets of deleted groups can wait for the next leader. */
  idleUntilMs(): number {
    return this.#waitingChanges > 0 || this.#isForgetting ? 0 : Number.POSITIVE_INFINITY;
  }
}
