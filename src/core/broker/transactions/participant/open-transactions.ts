import { unreachable } from "../../../../base/assert.ts";
import { QuireError } from "../../../../base/errors.ts";
import { type LogIndex, offset as toOffset } from "../../../../base/ids.ts";
import { resultBytesOf, resultLimits } from "../../../../base/queues/job-results.ts";
import { EntryKind } from "../../../../base/records/entry-kind.ts";
import { endOffsetOf, type Frame } from "../../../../base/records/frame.ts";
import { type TransactionId, transactionName } from "../../../../base/transaction-id.ts";
import { decodeSteps } from "../../formats/steps-codec.ts";
import { GroupOffsetTable } from "../../group-offsets/group-offset-table.ts";
import type { GroupOffsetChange } from "../../group-offsets/group-offsets-entry.ts";
import type { ModuleState, ModuleStates } from "../../partition/partition-module.ts";
import { QueueState } from "../../queues/state/queue-state.ts";
import type { JobsProgress } from "../transactions-port.ts";
import { AbortedOffsets } from "./aborted-offsets.ts";
import { CoordinatedOffsets } from "./coordinated-offsets.ts";
import type { HeldOffset, ParticipantResult, ParticipantStep } from "./participant-steps.ts";

/** The part of a transaction that is in one partition. */
export interface OpenTransaction extends TransactionId {
  /** The cluster time of its first entry. */
  readonly sinceMs: number;
  /** The offsets of its records, in rising order. */
  readonly ranges: [from: number, to: number][];
  offsets: readonly HeldOffset[];
  readonly jobs: JobsProgress[];
}

/**
 * Tells the leader what has changed. Its methods are called while an entry is applied, so they must not propose
 * entries.
 */
export interface ParticipantObserver {
  opened(transaction: OpenTransaction): void;
  ended(transaction: OpenTransaction): void;
}

const ACCEPTED: ParticipantResult = { kind: "accepted" };

/**
 * The transactions that are open in a partition. A transaction opens with its first batch or hold, and ends with a
 * marker.
 */
export class OpenTransactions implements ModuleState {
  /** By the name of the transaction. */
  readonly all = new Map<string, OpenTransaction>();
  /** The results of the steps in the last applied entry, for the leader that has proposed it. */
  results: readonly ParticipantResult[] = [];
  /** Set by the leader. It is not part of the state. */
  observer: ParticipantObserver | undefined;
  readonly #states: ModuleStates;
  /** The transactions with records, sorted by their first offsets. */
  readonly #withRecords = new Set<OpenTransaction>();
  /**
   * Those of them that the leader does not know to be committed, with the log indexes of their first batches. Not part
   * of the state: without that knowledge, readers only wait longer and read further ahead.
   */
  readonly #unreadable = new Map<OpenTransaction, LogIndex | undefined>();
  /** The transaction that holds an offset of each group. */
  readonly #holders = new Map<string, OpenTransaction>();
  #heldResults = new HeldResults();

  constructor(states: ModuleStates) {
    this.#states = states;
  }

  get isEmpty(): boolean {
    return this.all.size === 0;
  }

  /** Returns the first offset of the open transactions, or infinity. `trim` entries stop there. */
  firstNeededOffset(): number {
    return firstOffsetOf(this.#withRecords.values().next().value);
  }

  /** Returns the offset at which readers stop, or infinity. */
  firstUnreadableOffset(): number {
    return this.#unreadable.size === 0 ? Number.POSITIVE_INFINITY : firstOffsetOf(this.#unreadable.keys().next().value);
  }

  /**
   * Returns the log index of the batch at which readers stop. Undefined if there is none, or if its transaction comes
   * from a snapshot.
   */
  firstUnreadableIndex(): LogIndex | undefined {
    return this.#unreadable.values().next().value;
  }

  /** Returns the transaction of a record, unless it has ended or is known to be committed. */
  uncommittedAt(offset: number): OpenTransaction | undefined {
    if (offset < this.firstUnreadableOffset()) return undefined;
    return [...this.#unreadable.keys()].find(({ ranges }) =>
      ranges.some(([from, to]) => offset >= from && offset < to),
    );
  }

  /**
   * Whether the marker of a transaction finishes jobs because of their ids. Queue groups must not see its records
   * before that.
   */
  hasIdEffects({ ranges }: OpenTransaction): boolean {
    return (this.#states.find(QueueState)?.idEffects.deferredIn(ranges).length ?? 0) > 0;
  }

  /** Lets readers pass a transaction that its coordinator has committed, before the marker is in the log. */
  reveal(transaction: OpenTransaction): void {
    this.#unreadable.delete(transaction);
  }

  /** Returns the transaction that holds an offset of a consumer group. */
  holderOf(group: string): TransactionId | undefined {
    return this.#holders.get(group);
  }

  apply(entry: Frame, logStartOffset: number): void {
    if (entry.kind === EntryKind.records) this.#addBatch(entry);
    else if (entry.kind === EntryKind.kafkaGroupSteps) this.#openHolders(entry);
    else
      this.results = decodeSteps<ParticipantStep>(entry.body).map((step) =>
        this.#applyStep(step, entry, logStartOffset),
      );
  }

  encode(): Buffer {
    return Buffer.from(JSON.stringify([...this.all.values()]));
  }

  decode(content: Buffer): void {
    this.clear();
    const saved = JSON.parse(content.toString()) as OpenTransaction[];
    for (const transaction of saved) {
      this.all.set(transactionName(transaction), transaction);
      for (const { group } of transaction.offsets) this.#holders.set(group, transaction);
      for (const jobs of transaction.jobs) this.#states.stateOf(QueueState).hold(jobs);
      for (const jobs of transaction.jobs) this.#heldResults.add(jobs);
    }
    for (const transaction of saved
      .filter(({ ranges }) => ranges.length > 0)
      .sort((a, b) => firstOffsetOf(a) - firstOffsetOf(b)))
      this.#noteRecords(transaction);
  }

  clear(): void {
    this.all.clear();
    this.#withRecords.clear();
    this.#unreadable.clear();
    this.#holders.clear();
    this.#heldResults = new HeldResults();
  }

  #addBatch(entry: Frame): void {
    const transaction = this.#open({ producerId: entry.batch.producerId, epoch: entry.batch.producerEpoch }, entry);
    const last = transaction.ranges.at(-1);
    if (last?.[1] === entry.baseOffset) last[1] = endOffsetOf(entry);
    else transaction.ranges.push([entry.baseOffset, endOffsetOf(entry)]);
    if (last === undefined) this.#noteRecords(transaction, entry.index);
  }

  /** Kafka's groups keep their held offsets themselves, and have already applied the entry. */
  #openHolders(entry: Frame): void {
    const groups = this.#states.find(CoordinatedOffsets);
    if (groups === undefined)
      throw new QuireError(
        "UNSUPPORTED",
        `entry ${entry.index} belongs to Kafka's groups, which this build lacks; run a build with Kafka`,
      );
    for (const holder of groups.newHolders) this.#open(holder, entry);
  }

  #noteRecords(transaction: OpenTransaction, firstIndex?: LogIndex): void {
    this.#withRecords.add(transaction);
    this.#unreadable.set(transaction, firstIndex);
  }

  #open({ producerId, epoch }: TransactionId, { acceptedTimeMs }: Frame): OpenTransaction {
    const name = transactionName({ producerId, epoch });
    const known = this.all.get(name);
    if (known !== undefined) return known;
    const transaction: OpenTransaction = {
      producerId,
      epoch,
      sinceMs: acceptedTimeMs,
      ranges: [],
      offsets: [],
      jobs: [],
    };
    this.all.set(name, transaction);
    this.observer?.opened(transaction);
    return transaction;
  }

  #applyStep(step: ParticipantStep, entry: Frame, logStartOffset: number): ParticipantResult {
    switch (step.kind) {
      case "hold-offset":
        return this.#holdOffset(step, entry);
      case "hold-jobs":
        return this.#holdJobs(step, entry);
      case "marker": {
        const transaction = this.all.get(transactionName(step));
        if (transaction !== undefined) this.#end(transaction, step.commit, entry, logStartOffset);
        return ACCEPTED;
      }
      default:
        return unreachable(step);
    }
  }

  #holdOffset(step: Extract<ParticipantStep, { kind: "hold-offset" }>, entry: Frame): ParticipantResult {
    const { group, generation, since, offset, firstOffset = Number.POSITIVE_INFINITY } = step;
    const table = this.#states.stateOf(GroupOffsetTable);
    const holder = this.#holders.get(group);
    if (holder !== undefined && holder !== this.all.get(transactionName(step))) return { kind: "busy" };
    this.#changeOffset({ kind: "claim", group, generation, since }, entry);
    const { generation: newest = generation, offset: committed = 0 } = table.get(group) ?? {};
    if (newest > generation) return { kind: "stale", generation: newest };
    if (committed > firstOffset) return { kind: "processed", committed };
    const transaction = this.#open(step, entry);
    // A request that was delayed must not replace a later one.
    const highest = Math.max(offset, transaction.offsets.find((held) => held.group === group)?.offset ?? 0);
    transaction.offsets = [
      ...transaction.offsets.filter((held) => held.group !== group),
      { group, generation, offset: highest },
    ];
    this.#holders.set(group, transaction);
    return ACCEPTED;
  }

  #holdJobs(step: Extract<ParticipantStep, { kind: "hold-jobs" }>, entry: Frame): ParticipantResult {
    const { group, lease } = step;
    const queues = this.#states.stateOf(QueueState);
    const earlier =
      this.all.get(transactionName(step))?.jobs.filter((jobs) => jobs.group === group && jobs.lease === lease) ?? [];
    const held = new Set(earlier.flatMap(({ offsets }) => offsets));
    const jobs = {
      group,
      lease,
      offsets: step.offsets.filter((offset) => !held.has(offset)),
      ...this.#heldResults.of(step, held),
    };
    if (jobs.offsets.length === 0) return ACCEPTED;
    const lost = queues.unholdable(jobs);
    if (lost.length > 0) return { kind: "lost", offsets: lost };
    queues.hold(jobs);
    this.#heldResults.add(jobs);
    this.#open(step, entry).jobs.push(jobs);
    return ACCEPTED;
  }

  #end(transaction: OpenTransaction, isCommitted: boolean, entry: Frame, logStartOffset: number): void {
    this.#states.find(QueueState)?.finished.beginEntry(entry.acceptedTimeMs);
    this.all.delete(transactionName(transaction));
    this.#withRecords.delete(transaction);
    this.#unreadable.delete(transaction);
    for (const held of transaction.offsets) {
      this.#holders.delete(held.group);
      if (isCommitted) this.#commitOffset(held, entry);
    }
    for (const jobs of transaction.jobs)
      this.#states.stateOf(QueueState).settleHeld(jobs, isCommitted ? "done" : "postponed", entry);
    for (const jobs of transaction.jobs) this.#heldResults.delete(jobs);
    this.#states.find(CoordinatedOffsets)?.endTransaction(transaction, isCommitted, entry.index);
    if (!isCommitted && transaction.ranges.length > 0) this.#abortRecords(transaction, logStartOffset);
    this.#states.find(QueueState)?.settleIds(transaction.ranges, isCommitted, entry);
    this.observer?.ended(transaction);
  }

  /**
   * Commits an offset that a transaction has held. The offset counts even if the partition has a new owner meanwhile,
   * because the records of the transaction count. The new owner has waited for it.
   */
  #commitOffset({ group, generation, offset }: HeldOffset, entry: Frame): void {
    const newest = this.#states.stateOf(GroupOffsetTable).get(group)?.generation ?? generation;
    this.#changeOffset({ kind: "commit", group, generation: newest, offset: toOffset(offset) }, entry);
  }

  #changeOffset(change: GroupOffsetChange, { acceptedTimeMs, baseOffset }: Frame): void {
    this.#states.stateOf(GroupOffsetTable).applyChanges({ nowMs: acceptedTimeMs, changes: [change] }, baseOffset);
  }

  #abortRecords({ ranges }: OpenTransaction, logStartOffset: number): void {
    const { offsets } = this.#states.stateOf(AbortedOffsets);
    offsets.delete(0, logStartOffset);
    for (const [from, to] of ranges) {
      offsets.add(from, to);
      this.#states.find(QueueState)?.omit(from, to);
    }
  }
}

const firstOffsetOf = (transaction: OpenTransaction | undefined): number =>
  transaction?.ranges[0]?.[0] ?? Number.POSITIVE_INFINITY;

const NO_ROOM =
  `the open transactions of the partition held ${resultLimits.heldBytesPerPartition} bytes of results, ` +
  "which is the limit; commit more often";

/** Bounds the results that wait in a partition for the end of their transactions. */
class HeldResults {
  #bytes = 0;

  /** Returns the results to keep for the jobs that are not `held` yet, or the reason why they have none. */
  of(
    { offsets, results: all, error }: JobsProgress,
    held: ReadonlySet<number>,
  ): Pick<JobsProgress, "results" | "error"> {
    if (all === undefined) return error === undefined ? {} : { error };
    if (this.#bytes >= resultLimits.heldBytesPerPartition) return { error: NO_ROOM };
    return { results: all.filter((_, at) => !held.has(offsets[at] as number)) };
  }

  add(jobs: JobsProgress): void {
    this.#bytes += resultBytesOf(jobs);
  }

  delete(jobs: JobsProgress): void {
    this.#bytes -= resultBytesOf(jobs);
  }
}
