import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import { EntryKind } from "../../../../base/records/entry-kind.ts";
import type { Frame } from "../../../../base/records/frame.ts";
import { ChunkDirectory } from "../../compaction/chunk-directory.ts";
import { ByteReader, PartsWriter } from "../../formats/bytes.ts";
import { decodeJobIndex } from "../../formats/job-index.ts";
import { jobIndexOf } from "../../formats/merged-index.ts";
import type { ModuleState, ModuleStates } from "../../partition/partition-module.ts";
import { AbortedOffsets } from "../../transactions/participant/aborted-offsets.ts";
import type { JobsProgress } from "../../transactions/transactions-port.ts";
import { FlowEntries, type SavedFlowEntries } from "../flows/flow-entries.ts";
import type { FlowState } from "../flows/flow-state.ts";
import { FinishedStores } from "../results/finished-stores.ts";
import { discardAbandoned } from "./abandoned-jobs.ts";
import { CancelledJobs, type SavedCancelledJobs } from "./cancelled-jobs.ts";
import { decodeCarriedRange } from "./carried-entry.ts";
import { type CarriedPiece, pieceAt, withoutRange } from "./carried-pieces.ts";
import { forEachRange, forEachRun } from "./for-each-run.ts";
import type { GroupObserver } from "./group-observer.ts";
import { GroupState } from "./group-state.ts";
import { GroupSteps, noResult, type StepResult } from "./group-steps.ts";
import { IdEffects, type SavedIdEffects } from "./id-effects.ts";
import { JobIds } from "./job-ids.ts";
import { type Mark, Marks } from "./marks.ts";
import { applyIdEffect, noteJobs } from "./note-jobs.ts";
import { omitAborted } from "./omit-aborted.ts";
import { type AbandonStep, decodeSteps, type IndexAttachedStep, type QueueStep } from "./queue-steps.ts";
import { type ScheduledJob, ScheduledJobs } from "./scheduled-jobs.ts";
import { ServedGroupState, type ServedStep } from "./served-group-state.ts";

interface SavedState extends SavedFlowEntries {
  readonly newestGroup: number;
  readonly finished?: number[] | undefined;
  readonly schedulesVersion: number;
  readonly carriedTo: number;
  readonly pieces: CarriedPiece[];
  readonly occurrences: [number, number][];
  readonly scheduledJobs?: [number, ScheduledJob][];
  readonly groups: number[];
  readonly idEffects?: SavedIdEffects | undefined;
  readonly cancelled?: SavedCancelledJobs | undefined;
  readonly indexedTo?: number | undefined;
}

const ignoreTenant = (): void => undefined;

/** The replicated state of all queue groups and schedules in one partition. */
export class QueueState implements ModuleState {
  /** By the id of the group. */
  readonly groups = new Map<number, GroupState>();
  /** The time through which the occurrences of each schedule are appended or skipped, by its id. */
  readonly occurrences = new LazyMap<number, number>();
  readonly finished: FinishedStores = new FinishedStores(this);
  readonly scheduledJobs = new ScheduledJobs();
  marks = new Marks();
  jobIds = new JobIds();
  idEffects = new IdEffects();
  flowEntries: FlowEntries;
  cancelled = new CancelledJobs();
  /** Set by the leader. They are not part of the state. */
  readonly observers = new LazyMap<number, GroupObserver>();
  /** The results of the steps in the last applied entry, for the leader that has proposed it. */
  results: readonly StepResult[] = [];
  /**
   * The highest id of a group that has begun here. A leader with old cluster metadata therefore cannot begin a deleted
   * group again.
   */
  #newestGroup = 0;
  #schedulesVersion = 0;
  /** The offset after the last job of an `index-attached` step. */
  #indexedTo = 0;
  /** Every needed record before this offset is in a piece. */
  #carriedTo = 0;
  /** Sorted, and without overlaps. */
  #pieces: CarriedPiece[] = [];
  readonly #states: ModuleStates | undefined;

  constructor(states?: ModuleStates) {
    this.#states = states;
    this.flowEntries = new FlowEntries(states);
  }

  get isEmpty(): boolean {
    if (!this.idEffects.isEmpty || this.flowEntries.backlog !== undefined || this.cancelled.changes > 0) return false;
    return (
      this.#newestGroup + this.#schedulesVersion + this.#carriedTo === 0 &&
      this.marks.offsets.size + this.jobIds.size + this.occurrences.size === 0
    );
  }

  /** Undefined until the partition gets a job of a flow. */
  get flows(): FlowState | undefined {
    return this.flowEntries.flows;
  }

  get newestGroup(): number {
    return this.#newestGroup;
  }

  /**
   * A `QueuesView` below this version may contain a schedule whose last occurrence is forgotten. A leader that ran it
   * would repeat all occurrences.
   */
  get schedulesVersion(): number {
    return this.#schedulesVersion;
  }

  get pieces(): readonly CarriedPiece[] {
    return this.#pieces;
  }

  pieceOf(offset: number): CarriedPiece | undefined {
    return pieceAt(this.#pieces, offset);
  }

  /**
   * Returns the first offset at or after `offset` whose record must be kept: it is marked, or unfinished or a dead
   * letter in some group.
   */
  nextNeeded(offset: number): number {
    let next = this.marks.offsets.next(offset);
    for (const group of this.groups.values())
      next = Math.min(next, group.nextUnfinished(offset), group.dead.offsets.next(offset));
    return next;
  }

  /**
   * Whether some group may still deliver the record. Without groups this is true, because the first group may begin
   * with it.
   */
  isAwaited(offset: number): boolean {
    for (const group of this.groups.values()) if (group.isUnfinished(offset)) return true;
    return this.groups.size === 0 && !this.idEffects.replaced.has(offset);
  }

  /** Whether a `sweep` step with this `dueByMs` keeps the mark. */
  keepsMark({ offset, isDelayed, timeMs }: Mark, dueByMs: number | undefined): boolean {
    return dueByMs === undefined || this.groups.size > 0 ? this.isAwaited(offset) : isDelayed && timeMs > dueByMs;
  }

  /**
   * Returns whether a job id must be kept: for its deduplication, or to find its job. Dead letters count with
   * `keepsDead`.
   */
  keepsJobId(
    nowMs: number,
    logStartOffset: number,
    keepsDead = false,
  ): (offset: number, uniqueUntilMs: number) => boolean {
    // Without groups, a compacted topic would otherwise keep all job ids for ever.
    const start = Math.max(logStartOffset, this.#compactedTo);
    const isKeptRecord = (offset: number): boolean => offset >= start || this.nextNeeded(offset) === offset;
    const groups = keepsDead ? [...this.groups.values()] : [];
    return (offset, uniqueUntilMs) =>
      uniqueUntilMs > nowMs ||
      (this.isAwaited(offset) && isKeptRecord(offset)) ||
      groups.some(({ dead }) => dead.offsets.has(offset));
  }

  firstNeededOffset(logStartOffset: number): number {
    return this.nextNeeded(Math.max(logStartOffset, this.#carriedTo));
  }

  oldestNeededIndex(): number {
    return this.#pieces.reduce((oldest, { index }) => Math.min(oldest, index), Number.POSITIVE_INFINITY);
  }

  apply(entry: Frame, logStartOffset: number): void {
    this.finished.beginEntry(entry.acceptedTimeMs);
    if (entry.kind === EntryKind.queueSteps)
      this.results = decodeSteps(entry.body).map((step) => this.#applyStep(step, entry, logStartOffset) ?? noResult());
    else if (entry.kind === EntryKind.carriedRecords) this.#applyCarried(entry, logStartOffset);
    else this.#applyIndex(entry);
  }

  /**
   * Returns the jobs that a transaction cannot hold, because their lease does not have them or another transaction
   * holds them.
   */
  unholdable({ group: id, lease: leaseId, offsets }: JobsProgress): number[] {
    const group = this.groups.get(id);
    const lease = group?.leases.get(leaseId);
    return offsets.filter(
      (offset) => lease === undefined || lease.find(offset) < 0 || group?.held.has(offset) === true,
    );
  }

  /** Keeps jobs in their lease until `settleHeld`. No step can settle them meanwhile. */
  hold({ group, offsets }: JobsProgress): void {
    forEachRun(offsets, (from, to) => this.groups.get(group)?.held.add(from, to));
  }

  /** Ends the lease of held jobs, because their transaction has ended with `entry`. */
  settleHeld({ group, lease, offsets, ...reported }: JobsProgress, ending: "done" | "postponed", entry: Frame): void {
    forEachRun(offsets, (from, to) => this.groups.get(group)?.held.delete(from, to));
    this.#applyStep({ kind: "settle", group, lease, offsets, ending, ...(ending === "done" && reported) }, entry, 0);
  }

  /**
   * Forgets aborted or removed records. No group has begun them, because groups wait for open transactions like all
   * readers.
   */
  omit(from: number, to: number): void {
    for (const group of this.groups.values()) group.omit(from, to);
    this.flows?.remove(from, to);
    if (this.marks.offsets.next(from) < to) this.marks.sweep(from, to, () => false);
  }

  /** Frees the job ids of a transaction that has ended with `entry`, or lets them take effect. */
  settleIds(ranges: readonly (readonly [from: number, to: number])[], isCommitted: boolean, entry: Frame): void {
    const effects = this.idEffects.take(ranges);
    if (isCommitted) for (const [offset, effect] of effects) applyIdEffect(this, offset, effect, entry);
    else for (const [from, to] of ranges) this.jobIds.abort(from, to);
    if (effects.length > 0) for (const observer of this.observers.values()) observer.idsSettled();
  }

  trimmed(logStartOffset: number): void {
    this.cancelled.trim(logStartOffset);
    this.idEffects.trim(logStartOffset, (offset) => this.nextNeeded(offset));
  }

  encode(): Buffer {
    return Buffer.concat(this.encodeInParts());
  }

  encodeInParts(): Buffer[] {
    const writer = new PartsWriter();
    const saved: SavedState = {
      newestGroup: this.#newestGroup,
      finished: this.finished.groups,
      schedulesVersion: this.#schedulesVersion,
      carriedTo: this.#carriedTo,
      pieces: this.#pieces,
      occurrences: [...this.occurrences],
      ...(this.scheduledJobs.size > 0 && { scheduledJobs: [...this.scheduledJobs] }),
      groups: [...this.groups.keys()],
      idEffects: this.idEffects.save(),
      ...this.flowEntries.save(),
      cancelled: this.cancelled.save(),
      indexedTo: this.#indexedTo || undefined,
    };
    writer.text(JSON.stringify(saved));
    for (const part of [this.marks, this.jobIds, ...this.groups.values(), this.finished, this.flowEntries])
      part.write(writer);
    return writer.parts;
  }

  decode(content: Buffer): void {
    this.clear();
    const reader = new ByteReader(content);
    const saved = JSON.parse(reader.text()) as SavedState;
    this.#newestGroup = saved.newestGroup;
    this.#schedulesVersion = saved.schedulesVersion;
    this.#carriedTo = saved.carriedTo;
    this.#pieces = saved.pieces;
    for (const [schedule, timeMs] of saved.occurrences) this.occurrences.set(schedule, timeMs);
    for (const [schedule, job] of saved.scheduledJobs ?? []) this.scheduledJobs.set(schedule, job);
    this.marks.read(reader);
    this.jobIds.read(reader);
    this.idEffects = new IdEffects(saved.idEffects);
    this.cancelled = new CancelledJobs(saved.cancelled);
    this.#indexedTo = saved.indexedTo ?? 0;
    for (const id of saved.groups) this.#addGroup(id, GroupState.read(reader));
    this.finished.read(reader, saved.finished);
    this.flowEntries.read(reader, saved);
  }

  clear(): void {
    this.groups.clear();
    this.occurrences.clear();
    this.scheduledJobs.clear();
    this.marks = new Marks();
    this.jobIds = new JobIds();
    this.idEffects = new IdEffects();
    this.flowEntries = new FlowEntries(this.#states);
    this.cancelled = new CancelledJobs();
    this.#indexedTo = 0;
    this.#newestGroup = 0;
    this.#schedulesVersion = 0;
    this.#carriedTo = 0;
    this.#pieces = [];
  }

  #addGroup(id: number, group: GroupState): void {
    group.onFinish = (from, to, how) => how !== "done" && this.flows?.failing(id, group, from, to, how);
    this.groups.set(id, group);
  }

  get #compactedTo(): number {
    return this.#states?.find(ChunkDirectory)?.compactedTo ?? 0;
  }

  #applyIndex(entry: Frame): void {
    const index = jobIndexOf(entry);
    if (index === undefined) return;
    const { occurrence, jobs } = decodeJobIndex(index, ignoreTenant);
    if (occurrence !== undefined) this.occurrences.set(occurrence.scheduleId, occurrence.timeMs);
    if (occurrence !== undefined) this.scheduledJobs.appended(occurrence.scheduleId, entry.baseOffset);
    noteJobs(this, jobs, entry);
  }

  #indexAttached({ rows, baseOffset, acceptedTimeMs }: IndexAttachedStep, term: Frame["term"]): void {
    const jobs = decodeJobIndex(Buffer.from(rows, "base64")).jobs.filter(
      ({ position }) => baseOffset + position >= this.#indexedTo,
    );
    for (const { position } of jobs) this.#indexedTo = baseOffset + position + 1;
    for (const observer of this.observers.values()) observer.cleared();
    this.flowEntries.applyStep({ kind: "flow-backlog" }, this.marks, acceptedTimeMs);
    noteJobs(this, jobs, { term, baseOffset, acceptedTimeMs, isTransactional: false });
  }

  #applyStep(
    step: QueueStep,
    { term, acceptedTimeMs: timeMs, baseOffset: nextOffset }: Frame,
    logStartOffset: number,
  ): StepResult | undefined {
    const stepsOf = (id: number, group: GroupState): GroupSteps =>
      new GroupSteps(group, {
        term,
        timeMs,
        nextOffset,
        observer: this.observers.get(id),
        replaced: this.idEffects.replaced,
      });
    switch (step.kind) {
      case "begin":
        if (step.group > this.#newestGroup) this.#begin(step, logStartOffset, nextOffset);
        return undefined;
      case "end":
        this.cancelled.end(step.group);
        this.groups.delete(step.group);
        return void this.flowEntries.groupNames.ended(step.group, nextOffset);
      case "pass-schedule":
        this.occurrences.set(step.schedule, Math.max(this.occurrences.get(step.schedule) ?? 0, step.throughMs));
        this.scheduledJobs.passed(step);
        return undefined;
      case "end-schedule":
        this.scheduledJobs.delete(step.schedule);
        this.occurrences.delete(step.schedule);
        this.#schedulesVersion = Math.max(this.#schedulesVersion, step.version);
        return undefined;
      case "sweep":
        this.marks.sweep(step.from, step.to, (mark) => this.keepsMark(mark, step.dueByMs));
        this.#dropUnneededPieces();
        return undefined;
      case "sweep-ids":
        this.jobIds.sweep(this.keepsJobId(step.nowMs, logStartOffset, step.keepsDead));
        return undefined;
      case "replace": {
        const entry = { term, acceptedTimeMs: timeMs, baseOffset: nextOffset, isTransactional: false };
        const replaces = step.offsets.filter((offset) => offset < nextOffset);
        return void applyIdEffect(this, nextOffset - 1, { replaces }, entry);
      }
      case "replaced-inherited":
        return void this.idEffects.reported(step.offsets);
      case "omit":
        forEachRange(step.offsets, (from, to) =>
          this.omit(from, Math.min(to, step.areAborted ? nextOffset : this.#compactedTo)),
        );
        return undefined;
      case "purge":
        for (const [id, group] of this.groups) stepsOf(id, group).purge(Math.min(step.before, nextOffset));
        this.marks.sweep(0, step.before, () => false);
        this.#dropUnneededPieces();
        return undefined;
      case "keep-finished":
      case "sweep-finished":
      case "import-finished":
        return { ...noResult(), count: this.finished.apply(step) };
      case "unused": {
        const group = this.groups.get(step.group);
        if (group === undefined) return undefined;
        group.unusedSinceMs = step.sinceMs;
        group.unusedUntilMs = step.untilMs;
        return undefined;
      }
      case "serve-amqp":
      case "join":
      case "leave":
      case "horizon":
      case "close":
        return this.#applyServed(step);
      case "flow-ends":
      case "flow-forget":
      case "flow-backlog":
      case "flow-mark":
      case "flow-load":
      case "name-group":
      case "import-flows":
        return void this.flowEntries.applyStep(step, this.marks, timeMs);
      case "index-attached":
        return void (step.end === nextOffset && this.#indexAttached(step, term));
      case "abandon":
        return this.#abandon({ ...step, to: Math.min(step.to, nextOffset) });
      default: {
        const group = this.groups.get(step.group);
        if (group === undefined) return { ...noResult(), refused: "offsets" in step ? [...(step.offsets ?? [])] : [] };
        const steps = stepsOf(step.group, group);
        const result = "keptAs" in step ? this.cancelled.record(step, group, nextOffset, steps) : steps.apply(step);
        this.flows?.stepped(step, result);
        return result;
      }
    }
  }

  #applyServed(step: ServedStep): StepResult | undefined {
    const group = this.groups.get(step.group);
    if (group === undefined) return undefined;
    group.served ??= new ServedGroupState();
    return { ...noResult(), count: Number(group.served.apply(step)) };
  }

  #abandon(step: AbandonStep): StepResult {
    const group = this.groups.get(step.group);
    const count = group === undefined ? 0 : discardAbandoned(group, this.marks, step);
    if (count > 0) this.observers.get(step.group)?.cleared();
    return { ...noResult(), count };
  }

  #begin(
    { group: id, isOrdered, from, offset = 0, keptAs }: Extract<QueueStep, { kind: "begin" }>,
    logStartOffset: number,
    nextOffset: number,
  ): void {
    const group = new GroupState(isOrdered, from === "latest" ? nextOffset : logStartOffset);
    if (from === "earliest") {
      // Marked records before the start of the log were carried forward, and the new group gets them too.
      const { offsets } = this.marks;
      for (let start = offsets.next(0); start < logStartOffset; start = offsets.next(offsets.nextGap(start))) {
        group.reopen(start, Math.min(offsets.nextGap(start), logStartOffset));
      }
      // Pieces of records that are still in the log lack what only the new group needs.
      this.#pieces = withoutRange(this.#pieces, logStartOffset, Number.POSITIVE_INFINITY);
      this.#carriedTo = Math.min(this.#carriedTo, logStartOffset);
    }
    if (offset > 0) group.omit(0, Math.min(offset, nextOffset));
    omitAborted(group, this.#states?.find(AbortedOffsets), { logStartOffset, nextOffset });
    this.#addGroup(id, group);
    this.idEffects.begin(group);
    if (keptAs !== undefined) this.cancelled.begin(keptAs, id, group);
    this.jobIds.resetLookups();
    this.#newestGroup = id;
  }

  /** Ignores an entry that lacks a needed record, because a group has begun since the leader collected them. */
  #applyCarried({ body, index }: Frame, logStartOffset: number): void {
    const { from, to, offsets } = decodeCarriedRange(body);
    const contained = new Set(offsets);
    for (let offset = this.nextNeeded(from); offset < to; offset = this.nextNeeded(offset + 1))
      if (!contained.has(offset)) return;
    if (this.firstNeededOffset(logStartOffset) >= from) this.#carriedTo = Math.max(this.#carriedTo, to);
    this.#pieces = withoutRange(this.#pieces, from, to);
    this.#pieces.push({ from, to, index, recordBytes: Math.ceil(body.length / Math.max(1, offsets.length)) });
    this.#pieces.sort((a, b) => a.from - b.from);
    this.#dropUnneededPieces();
  }

  #dropUnneededPieces(): void {
    this.#pieces = this.#pieces.filter(({ from, to }) => this.nextNeeded(from) < to);
  }
}
