import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import { queueLimits } from "../../../../base/limits.ts";
import { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import type { IndexedJob } from "../../formats/job-index.ts";
import { OffsetSet } from "../../formats/offset-set.ts";
import type { Places } from "../ids/places.ts";
import type { GroupState } from "./group-state.ts";

/** What a record with a job id does to the groups. */
export type IdEffect = Pick<IndexedJob, "replaces" | "skippedBy" | "replacesInherited">;

type Ranges = readonly (readonly [from: number, to: number])[];

export interface SavedIdEffects {
  readonly replaced: string;
  readonly deferred: [number, IdEffect][];
  readonly owed?: [number, Places][] | undefined;
}

/** Beyond this number, the oldest replaced records are forgotten, and a new group runs them. */
const REPLACED_MAX = queueLimits.marksPerPartition;

/** The replicated state of unique and replacing jobs in one partition. */
export class IdEffects {
  /** The replaced records that a group is still running, or that a new group would find. */
  readonly replaced = new OffsetSet();
  /** The effects that wait for the commit of their transaction, by the offset of their record. */
  readonly #deferred = new LazyMap<number, IdEffect>();
  /** The offsets that these effects replace. */
  readonly #doomed = new OffsetSet();
  /** By the offset of a committed record, the jobs of ancestors that it replaces, until these have applied that. */
  readonly #owed = new LazyMap<number, Places>();
  #firstOwed = Number.POSITIVE_INFINITY;

  constructor(saved?: SavedIdEffects) {
    if (saved === undefined) return;
    this.replaced.read(new ByteReader(Buffer.from(saved.replaced, "base64")));
    for (const [offset, effect] of saved.deferred) this.defer(offset, effect);
    for (const [offset, places] of saved.owed ?? []) this.owe(offset, places);
  }

  get isEmpty(): boolean {
    return this.replaced.size + this.#deferred.size + this.#owed.size === 0;
  }

  get owed(): ReadonlyMap<number, Places> {
    return this.#owed;
  }

  /** The lowest offset in `owed`, or infinity. */
  get firstOwed(): number {
    return this.#firstOwed;
  }

  owe(offset: number, places: Places): void {
    this.#owed.set(offset, places);
    this.#firstOwed = Math.min(this.#firstOwed, offset);
  }

  reported(offsets: readonly number[]): void {
    for (const offset of offsets) this.#owed.delete(offset);
    this.#firstOwed = [...this.#owed.keys()].reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
  }

  /** Whether an open transaction replaces the job if it commits. */
  isDoomed(offset: number): boolean {
    return this.#doomed.size > 0 && this.#doomed.has(offset);
  }

  deferredAt(offset: number): IdEffect | undefined {
    return this.#deferred.get(offset);
  }

  deferredIn(ranges: Ranges): [number, IdEffect][] {
    return [...this.#deferred].filter(([offset]) => ranges.some(([from, to]) => offset >= from && offset < to));
  }

  defer(offset: number, { replaces, skippedBy, replacesInherited }: IdEffect): void {
    this.#deferred.set(offset, { replaces, skippedBy, ...(replacesInherited && { replacesInherited }) });
    for (const earlier of replaces ?? []) this.#doomed.add(earlier);
  }

  /** Removes and returns the effects of a transaction that has ended. */
  take(ranges: Ranges): [number, IdEffect][] {
    const effects = this.deferredIn(ranges);
    for (const [offset, { replaces = [] }] of effects) {
      this.#deferred.delete(offset);
      for (const earlier of replaces) this.#doomed.delete(earlier);
    }
    return effects;
  }

  noteReplaced(offset: number): void {
    if (this.replaced.size >= REPLACED_MAX) this.replaced.delete(this.replaced.next(0));
    this.replaced.add(offset);
  }

  /** Finishes the replaced records in a new group. */
  begin(group: GroupState): void {
    const { replaced } = this;
    for (let from = replaced.next(0); Number.isFinite(from); from = replaced.next(replaced.nextGap(from)))
      group.finish(from, replaced.nextGap(from), "cancelled");
  }

  /** Forgets the records before the start of the log, except those that are carried. */
  trim(logStartOffset: number, nextNeeded: (offset: number) => number): void {
    for (let from = this.replaced.next(0); from < logStartOffset;) {
      const to = Math.min(nextNeeded(from), logStartOffset);
      if (from < to) this.replaced.delete(from, to);
      from = this.replaced.next(to + 1);
    }
  }

  save(): SavedIdEffects | undefined {
    if (this.isEmpty) return undefined;
    const writer = new ByteWriter();
    this.replaced.write(writer);
    return {
      replaced: writer.written.toString("base64"),
      deferred: [...this.#deferred],
      ...(this.#owed.size > 0 && { owed: [...this.#owed] }),
    };
  }
}
