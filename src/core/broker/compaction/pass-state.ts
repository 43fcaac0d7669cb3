import { EntryKind } from "../../../base/records/entry-kind.ts";
import type { Frame } from "../../../base/records/frame.ts";
import { frameBytes } from "../../../base/records/frame-codec.ts";
import type { ModuleState, ModuleStates } from "../partition/partition-module.ts";
import { QueueState } from "../queues/state/queue-state.ts";
import { AbortedOffsets } from "../transactions/participant/aborted-offsets.ts";
import { OpenTransactions } from "../transactions/participant/open-transactions.ts";
import { ChunkDirectory, chunkOf } from "./chunk-directory.ts";
import { type ChunkStep, decodeStep, type EndStep } from "./pass-steps.ts";

/** The maximum length of the lists in the state. Neighbours are merged beyond it. */
const LIST_LENGTH_MAX = 64;

interface RunningPass {
  readonly index: number;
  readonly term: number;
  /**
   * `QueueState.newestGroup` at the beginning. A later group needs records that the leader may have decided to remove.
   */
  readonly newestGroup: number;
  /** The sequence of the next step. */
  sequence: number;
  /** The end of the last chunk. */
  writtenTo: number;
}

/** A pass whose chunks may be in segments with batches that are not compacted yet. */
interface RecentPass {
  readonly index: number;
  /** The next offset of the log at the beginning. */
  readonly offset: number;
  /** The log index of the last chunk, the next offset of the log there, and the size of all chunks. */
  lastIndex: number;
  lastOffset: number;
  bytes: number;
}

/** The tombstones before `to` have had no earlier records of their keys since `sinceMs`. */
interface Tombstones {
  readonly to: number;
  readonly sinceMs: number;
}

/** The offset for a descendant that can replace no record any more. */
export const ALL_PASSED = Number.MAX_SAFE_INTEGER;

/** By descendant, and `RECOVERIES`. */
export type PassedOffsets = Readonly<Record<number, number>>;

/**
 * The key for the number of forced recoveries before a pass; absent for none. Partition 0 is no descendant, so earlier
 * releases keep this key and ignore it.
 */
export const RECOVERIES = 0;

/** The records of a descendant before `to` have had no earlier records of their keys here since `sinceMs`. */
export interface Passing {
  readonly to: number;
  readonly sinceMs: number;
}

interface Passes {
  cleanTo: number;
  endedMs: number;
  running: RunningPass | undefined;
  /** The first of the passes that were interrupted or partial, and the next offset of the log at its beginning. */
  unfinished: { readonly index: number; readonly offset: number } | undefined;
  isBehind: boolean;
  recent: RecentPass[];
  tombstones: Tombstones[];
  /** Oldest first. Only in an ancestor. */
  passed?: readonly { readonly offsets: PassedOffsets; readonly sinceMs: number }[];
}

const noPasses = (): Passes => ({
  cleanTo: 0,
  endedMs: 0,
  running: undefined,
  unfinished: undefined,
  isBehind: false,
  recent: [],
  tombstones: [],
});

/**
 * The replicated progress of compaction. Applies the steps of passes, and ignores those that no longer fit the
 * partition.
 */
export class PassState implements ModuleState {
  readonly #states: ModuleStates;
  #passes = noPasses();

  constructor(states: ModuleStates) {
    this.#states = states;
  }

  get isEmpty(): boolean {
    return this.#passes.recent.length === 0;
  }

  /** Consumers find at most one record of each key before this offset. */
  get cleanTo(): number {
    return this.#passes.cleanTo;
  }

  /** The cluster time at which the last pass has ended; 0 if none has. */
  get endedMs(): number {
    return this.#passes.endedMs;
  }

  /** Whether the last pass has not ended, or was partial. */
  get isBehind(): boolean {
    return this.#passes.isBehind;
  }

  /** The log index of the pass whose steps are accepted. */
  get runningPass(): number | undefined {
    return this.#passes.running?.index;
  }

  /**
   * A pass need not move the chunks after this log index, because they do not keep the log from being cut where the
   * work has begun.
   */
  get freshAfter(): number {
    return this.#passes.unfinished?.index ?? Number.POSITIVE_INFINITY;
  }

  /** Oldest first. Contains at least the last pass. */
  get recent(): readonly Readonly<RecentPass>[] {
    return this.#passes.recent;
  }

  /**
   * Returns the offset before which all tombstones have been the only records of their keys since `timeMs`; 0 if there
   * are no such tombstones. The result is at most `passedTo`.
   */
  tombstonesTo(timeMs: number, passedTo = ALL_PASSED): number {
    return this.#passes.tombstones.findLast(({ to, sinceMs }) => sinceMs <= timeMs && to <= passedTo)?.to ?? 0;
  }

  /**
   * Returns how far the passes have read the keys of a descendant, oldest first. Offsets from before the last forced
   * recovery count as 0, because the descendant may have lost its end, and have other records there now.
   */
  passings(descendant: number, recoveries: number): readonly Passing[] {
    return (this.#passes.passed ?? []).map(({ offsets, sinceMs }) => {
      const to = offsets[descendant] ?? 0;
      return { to: to === ALL_PASSED || (offsets[RECOVERIES] ?? 0) === recoveries ? to : 0, sinceMs };
    });
  }

  apply(entry: Frame, logStartOffset: number): void {
    if (entry.kind === EntryKind.compactionBegin) return this.#begin(entry, logStartOffset);
    const { pass, sequence, step } = decodeStep(entry.body);
    const { running } = this.#passes;
    if (running?.index !== pass) return;
    const isNext =
      running.term === entry.term && running.sequence === sequence && running.newestGroup === this.#newestGroup;
    running.sequence += 1;
    if (!isNext || !this.#fits(step, running, entry, logStartOffset)) this.#passes.running = undefined;
    else if (step.kind === "end") this.#end(step, entry);
    else this.#addChunk(step, running, entry, logStartOffset);
  }

  encode(): Buffer {
    // The order of the fields is fixed here, because a decoded state lacks those that are undefined.
    return Buffer.from(JSON.stringify({ ...noPasses(), ...this.#passes }));
  }

  decode(content: Buffer): void {
    this.#passes = JSON.parse(content.toString()) as Passes;
  }

  clear(): void {
    this.#passes = noPasses();
  }

  get #directory(): ChunkDirectory {
    return this.#states.stateOf(ChunkDirectory);
  }

  get #newestGroup(): number {
    return this.#states.find(QueueState)?.newestGroup ?? 0;
  }

  #begin({ index, term, baseOffset: offset }: Frame, logStartOffset: number): void {
    const passes = this.#passes;
    const { compactedTo } = this.#directory;
    // An interrupted pass may have left the first part of a batch.
    this.#directory.replace(compactedTo, Number.POSITIVE_INFINITY);
    passes.running = { index, term, newestGroup: this.#newestGroup, sequence: 0, writtenTo: 0 };
    passes.unfinished ??= { index, offset };
    passes.isBehind = true;
    const all = [...passes.recent, { index, offset, lastIndex: index, lastOffset: offset, bytes: 0 }];
    passes.recent = all.filter(
      (_, at) => (all[at + 1]?.offset ?? Number.POSITIVE_INFINITY) > Math.max(compactedTo, logStartOffset),
    );
    if (passes.recent.length > LIST_LENGTH_MAX) mergeClosest(passes.recent);
  }

  #fits(
    step: ChunkStep | EndStep,
    { writtenTo }: RunningPass,
    { baseOffset: nextOffset }: Frame,
    logStartOffset: number,
  ): boolean {
    const replacedTo = Math.max(this.#directory.compactedTo, logStartOffset);
    if (step.kind === "end") return step.cleanTo <= replacedTo && step.tombstonesTo <= this.cleanTo;
    const end = Math.min(nextOffset, this.#states.find(OpenTransactions)?.firstNeededOffset() ?? nextOffset);
    return step.from <= Math.max(replacedTo, writtenTo) && step.to <= end;
  }

  #addChunk(
    { from, to, wholeTo, fragmentsFrom, fragmentsTo, summary }: ChunkStep,
    running: RunningPass,
    entry: Frame,
    logStartOffset: number,
  ): void {
    const directory = this.#directory;
    const bytes = frameBytes(entry);
    running.writtenTo = to;
    const pass = this.#passes.recent.at(-1) as RecentPass;
    pass.lastIndex = entry.index;
    pass.lastOffset = entry.baseOffset;
    pass.bytes += bytes;
    directory.replace(
      from,
      to,
      fragmentsFrom === fragmentsTo
        ? undefined
        : chunkOf({ from: fragmentsFrom, to: fragmentsTo, index: entry.index, bytes }, summary),
    );
    directory.trimmed(logStartOffset);
    directory.compactedTo = Math.max(directory.compactedTo, wholeTo);
    directory.lastIndex = entry.index;
    // Chunks contain no aborted records.
    this.#states.find(AbortedOffsets)?.offsets.delete(0, directory.compactedTo);
  }

  /** Of the earlier offsets, it keeps those that release tombstones now, and those that will do so next. */
  #notePassed({ offsets, retainedSinceMs }: NonNullable<EndStep["passed"]>, sinceMs: number): void {
    const { passed = [] } = this.#passes;
    const released = passed.findLastIndex((each) => each.sinceMs <= retainedSinceMs);
    this.#passes.passed = [
      ...passed.slice(Math.max(0, released), released + 2),
      { offsets: { ...passed.at(-1)?.offsets, ...offsets }, sinceMs },
    ];
  }

  #end({ cleanTo, tombstonesTo, hasTombstones, isPartial, passed }: EndStep, { acceptedTimeMs }: Frame): void {
    const passes = this.#passes;
    if (passed !== undefined) this.#notePassed(passed, acceptedTimeMs);
    passes.running = undefined;
    passes.cleanTo = Math.max(passes.cleanTo, cleanTo);
    passes.endedMs = acceptedTimeMs;
    passes.isBehind = isPartial;
    // Under constant load all passes may be partial. Their chunks must then be moved too, or the log could never be cut
    // after them.
    if (!isPartial || cleanTo >= (passes.unfinished?.offset ?? 0)) passes.unfinished = undefined;
    passes.tombstones = passes.tombstones.filter(({ to }) => to > tombstonesTo);
    if (!hasTombstones) return;
    passes.tombstones.push({
      to: passes.cleanTo,
      sinceMs: Math.max(acceptedTimeMs, passes.tombstones.at(-1)?.sinceMs ?? 0),
    });
    if (passes.tombstones.length > LIST_LENGTH_MAX) passes.tombstones.splice(mostCrowded(passes.tombstones), 1);
  }
}

/**
 * Merges the two neighbours that span the fewest entries, but never the running pass. An item that took part in every
 * merge would never leave the list, and retention would subtract its long deleted chunks from the size of the
 * partition.
 */
function mergeClosest(recent: RecentPass[]): void {
  const spans = recent.slice(2).map(({ index }, before) => index - (recent[before] as RecentPass).index);
  const at = spans.indexOf(Math.min(...spans));
  const [first, second] = recent.slice(at) as [RecentPass, RecentPass];
  recent.splice(at, 2, {
    ...first,
    lastIndex: second.lastIndex,
    lastOffset: second.lastOffset,
    bytes: first.bytes + second.bytes,
  });
}

/**
 * Returns the position of the item whose neighbours are closest in time. Without this item, its tombstones wait for the
 * time of the next one.
 */
function mostCrowded(list: readonly Tombstones[]): number {
  const spans = list.slice(2).map(({ sinceMs }, before) => sinceMs - (list[before] as Tombstones).sinceMs);
  return spans.indexOf(Math.min(...spans)) + 1;
}
