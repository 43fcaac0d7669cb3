import { readInt64, writeInt64 } from "../../../base/algorithms/int64.ts";
import { assert, assertSafeInteger } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { type Offset, offset } from "../../../base/ids.ts";
import { endOffsetOf, type Frame } from "../../../base/records/frame.ts";
import { frameBytes } from "../../../base/records/frame-codec.ts";
import type { Scheduler } from "../../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced } from "../../../base/scheduler/sliced.ts";
import {
  EntryKind,
  type ReadDetail,
  type Replica,
  SLICED_SNAPSHOT_BYTES_MIN,
  type StateMachine,
} from "../../replica/replica-ports.ts";
import { decodeTrimEntry } from "../formats/trim-entry.ts";
import type { History } from "../tiers/state/history-of.ts";
import type { ModuleState, ModuleStates, PartitionModule, StateClass } from "./partition-module.ts";
import { decodeSnapshot, encodeSnapshot, newerSnapshot, type SnapshotSection } from "./partition-snapshot.ts";

const OFFSETS_SECTION = { tag: 1, version: 1 } as const;
const NO_STATES: readonly ModuleState[] = [];

const partsOf = (state: ModuleState): Buffer[] => state.encodeInParts?.() ?? [state.encode()];

/**
 * The state machine of a partition. It keeps the next offset and the log start offset; all other state belongs to
 * partition modules. The state object of a module is created at its first use. This saves memory, because a broker may
 * have ten thousand idle partitions.
 */
export class PartitionState implements StateMachine, ModuleStates {
  /** The size of the entries that this object has applied. It is not part of the replicated state. */
  appliedBytes = 0;
  readonly historyOf: ((replica: Replica) => History) | undefined;
  readonly #modules: readonly PartitionModule[];
  readonly #scheduler: Scheduler | undefined;
  /** The result of `prepareRestore`: the functions that adopt the decoded sections, by tag. */
  #prepared: { readonly snapshot: Buffer; readonly adopters: ReadonlyMap<number, () => void> } | undefined;
  #states = NO_STATES;
  #nextOffset = offset(0);
  #logStartOffset = offset(0);

  /** @param scheduler without one, large snapshots are written and read in one turn */
  constructor(modules: readonly PartitionModule[], historyOf?: (replica: Replica) => History, scheduler?: Scheduler) {
    this.#scheduler = scheduler;
    this.historyOf = historyOf;
    this.#modules = modules;
  }

  /** `apply` reads only the headers and record indexes of record batches. */
  get detail(): ReadDetail {
    return "outline";
  }

  get nextOffset(): Offset {
    return this.#nextOffset;
  }

  /** Returns the first offset that was not trimmed. It is at most `nextOffset`, and no entry lowers it. */
  logStartOffset(): Offset {
    return this.#logStartOffset;
  }

  firstBatchOffset(): Offset {
    let first: number = this.#logStartOffset;
    for (const state of this.#states) first = Math.max(first, state.firstBatchOffset?.() ?? first);
    return offset(first);
  }

  oldestNeededIndex(): number {
    return Math.min(...this.#states.map((state) => state.oldestNeededIndex?.() ?? Number.POSITIVE_INFINITY));
  }

  storedThrough(): number {
    let through = 0;
    for (const state of this.#states) through = state.storedThrough?.() ?? through;
    return through;
  }

  find<State extends ModuleState>(stateClass: abstract new (states: ModuleStates) => State): State | undefined {
    for (const state of this.#states) if (state instanceof stateClass) return state;
    return undefined;
  }

  stateOf<State extends ModuleState>(stateClass: StateClass<State>): State {
    const known = this.find(stateClass);
    if (known !== undefined) return known;
    const state = new stateClass(this);
    this.#states = [...this.#states, state];
    return state;
  }

  /** Whether the partition has a state object of this module, even an empty one. */
  hasStateOf({ stateClass }: PartitionModule): boolean {
    return this.find(stateClass) !== undefined;
  }

  /** Whether all modules with state here allow the partition to be parked. */
  get mayPark(): boolean {
    return this.#modules.every(({ mayPark, stateClass }) => mayPark || this.find(stateClass)?.isEmpty !== false);
  }

  apply(frame: Frame): void {
    this.appliedBytes += frameBytes(frame) + (frame.omittedBytes ?? 0);
    switch (frame.kind) {
      case EntryKind.records:
        this.#applyBatch(frame);
        return;
      case EntryKind.gap:
        this.#nextOffset = endOffsetOf(frame);
        this.#applyToModules(frame);
        return;
      case EntryKind.trim:
        this.#trim(decodeTrimEntry(frame.body));
        return;
      case EntryKind.noOp:
      case EntryKind.configuration:
        return;
      default:
        this.#applyToModules(frame);
    }
  }

  /** Sets the offsets of a new state whose records are in an object store. */
  beginAt({ logStartOffset, nextOffset }: { readonly logStartOffset: Offset; readonly nextOffset: Offset }): void {
    this.#logStartOffset = logStartOffset;
    this.#nextOffset = nextOffset;
  }

  blank(): Buffer {
    return new PartitionState(this.#modules).snapshot();
  }

  snapshot(): Buffer {
    return encodeSnapshot(this.#sections(partsOf));
  }

  snapshotLater(): (() => Promise<Buffer>) | undefined {
    const scheduler = this.#scheduler;
    if (scheduler === undefined) return undefined;
    const large = new Map(this.#states.map((state) => [state, state.encodeInSlices?.()]));
    if ([...large.values()].every((slices) => slices === undefined)) return undefined;
    const captured = this.#sections((state) => large.get(state) ?? partsOf(state));
    return async () => {
      const lane = scheduler.background("checkpoints");
      const sections: SnapshotSection<Buffer | Buffer[]>[] = [];
      for (const { content, ...head } of captured)
        sections.push({ ...head, content: Array.isArray(content) ? content : await runSliced(lane, content) });
      return encodeSnapshot(sections);
    };
  }

  #sections<Content>(encode: (state: ModuleState) => Content): SnapshotSection<Content | Buffer[]>[] {
    const offsets = Buffer.allocUnsafe(16);
    writeInt64(offsets, 0, this.#nextOffset);
    writeInt64(offsets, 8, this.#logStartOffset);
    const sections: SnapshotSection<Content | Buffer[]>[] = [{ ...OFFSETS_SECTION, content: [offsets] }];
    for (const { stateClass, section } of this.#modules) {
      const state = this.find(stateClass);
      if (state !== undefined && !state.isEmpty) sections.push({ ...section, content: encode(state) });
    }
    return sections;
  }

  prepareRestore(snapshot: Buffer): Promise<void> | undefined {
    if (this.#scheduler === undefined || snapshot.length < SLICED_SNAPSHOT_BYTES_MIN) return undefined;
    // After a failure, `restore` reads the snapshot again, and throws.
    return runSliced(this.#scheduler.replication, this.#prepare(snapshot)).catch(() => undefined);
  }

  *#prepare(snapshot: Buffer): Sliced<void> {
    const adopters = new Map<number, () => void>();
    for (const { tag, version, content } of decodeSnapshot(snapshot)) {
      const module = this.#modules.find(({ section }) => section.tag === tag && section.version >= version);
      // Other modules get no state object yet, because that would be visible before the restore.
      if (module?.stateClass.prototype.decodeInSlices === undefined) continue;
      const slices = this.stateOf(module.stateClass).decodeInSlices?.(content, version);
      if (slices !== undefined) adopters.set(tag, yield* slices);
    }
    if (adopters.size > 0) this.#prepared = { snapshot, adopters };
  }

  /**
   * Replaces the state with that of a snapshot. An empty buffer restores the initial state.
   *
   * @throws QuireError UNSUPPORTED for a format or section that this broker does not know, because skipping a section
   *   would lose its state
   */
  restore(snapshot: Buffer): void {
    const adopters = this.#prepared?.snapshot === snapshot ? this.#prepared.adopters : undefined;
    this.#prepared = undefined;
    this.#nextOffset = offset(0);
    this.#logStartOffset = offset(0);
    // The state objects are cleared and not replaced, because requests that began while this replica was the leader may
    // still use them.
    for (const state of this.#states) state.clear();
    if (snapshot.length === 0) return;
    for (const section of decodeSnapshot(snapshot)) {
      const adopt = adopters?.get(section.tag);
      if (adopt === undefined) this.#restoreSection(section);
      else adopt();
    }
    assert(this.#logStartOffset <= this.#nextOffset, "the log starts at or before the next offset");
  }

  #trim(before: Offset): void {
    // Leaders never propose a trim beyond the high watermark. Even if one did, the log start offset must not exceed the
    // next offset.
    let start = Math.min(before, this.#nextOffset);
    for (const state of this.#states) start = Math.min(start, state.firstNeededOffset?.(this.#logStartOffset) ?? start);
    if (start <= this.#logStartOffset) return;
    this.#logStartOffset = offset(start);
    for (const state of this.#states) state.trimmed?.(this.#logStartOffset);
  }

  #applyBatch(frame: Frame): void {
    assert(
      frame.baseOffset === this.#nextOffset,
      () => `entry ${frame.index} begins at offset ${frame.baseOffset}; the next offset is ${this.#nextOffset}`,
    );
    this.#nextOffset = endOffsetOf(frame);
    for (const { isChangedBy, stateClass } of this.#modules)
      if (isChangedBy?.(frame) === true) this.stateOf(stateClass).apply(frame, this.#logStartOffset);
  }

  #applyToModules(frame: Frame): void {
    const { index, kind } = frame;
    const modules = this.#modules.filter(({ entryKinds }) => entryKinds.includes(kind));
    if (modules.length === 0) {
      throw new QuireError(
        "UNSUPPORTED",
        `entry ${index} is of kind ${kind}, which this version does not know; run the version that wrote it`,
        {
          details: { index, kind },
        },
      );
    }
    for (const { stateClass } of modules) this.stateOf(stateClass).apply(frame, this.#logStartOffset);
  }

  #restoreSection({ tag, version, content }: SnapshotSection): void {
    const module = this.#modules.find(({ section }) => section.tag === tag);
    const known = tag === OFFSETS_SECTION.tag ? OFFSETS_SECTION : module?.section;
    if (known === undefined)
      throw newerSnapshot(`partition snapshot has a section ${tag} that this broker does not know`);
    if (version > known.version) {
      throw newerSnapshot(
        `section ${tag} of a partition snapshot has version ${version}, ` +
          `this broker knows versions up to ${known.version}`,
      );
    }
    if (module !== undefined) {
      this.stateOf(module.stateClass).decode(content, version);
      return;
    }
    assert(content.length === 16, "the section of offsets has 16 bytes");
    this.#nextOffset = readOffset(content, 0);
    this.#logStartOffset = readOffset(content, 8);
  }
}

/** Returns the state of a module in the replica of a partition, if the module was used there. */
export const findState = <State extends ModuleState>(
  { machine }: Pick<Replica, "machine">,
  stateClass: StateClass<State>,
): State | undefined => (machine instanceof PartitionState ? machine.find(stateClass) : undefined);

const readOffset = (from: Buffer, at: number): Offset =>
  offset(assertSafeInteger(readInt64(from, at), "offset in a snapshot"));
