import { hasOwner, hasReserve } from "../../../base/access/producer-owner.ts";
import { unreachable } from "../../../base/assert.ts";
import { limits, transactionLimits } from "../../../base/limits.ts";
import type { Frame } from "../../../base/records/frame.ts";
import type { TransactionId } from "../../../base/transaction-id.ts";
import { decodeSteps } from "../formats/steps-codec.ts";
import type { ModuleState } from "../partition/partition-module.ts";
import type { IdResult, IdStep, KafkaInstance, KafkaProducer } from "./id-steps.ts";

/** The highest of Kafka's epochs that a client gets. Clients treat the next one as an overflow. */
export const PRODUCER_EPOCH_MAX = 0x7ffe;
/**
 * From this epoch of transactions on, a new instance gets another producer id. Each instance can therefore run a
 * billion transactions.
 */
const EPOCH_RENEWED = 2 ** 30;

export interface KafkaTransaction extends TransactionId {
  /** The cluster time of its first step. */
  readonly sinceMs: number;
  participants: readonly number[];
  /** Absent while the transaction is open. */
  isCommitted?: boolean;
}

export interface TransactionalId extends KafkaProducer {
  readonly timeoutMs: number;
  readonly owner: string | undefined;
  /** The instance at whose own request this one was started. A retry of that request names it again. */
  readonly replaced: KafkaInstance | undefined;
  /** Set if that request has ended a transaction. `hasCommitted` is then its decision, until the next one begins. */
  readonly followsEnd?: true | undefined;
  /**
   * The epoch of this instance's first transaction. Kafka's sequences begin there, and continue through the later ones.
   */
  readonly firstEpoch: number;
  nextEpoch: number;
  /**
   * Set when the cluster aborts a transaction. The producer does not know of that, and would otherwise commit the rest
   * of it as a new one.
   */
  isFenced: boolean;
  /** Whether the last decision of this instance was a commit. */
  hasCommitted: boolean;
  /** The transaction that is open or lacks markers. It may be that of an earlier instance, with another producer id. */
  transaction: KafkaTransaction | undefined;
  usedMs: number;
}

/** The replicated state of Kafka's transactional ids in one coordinator. The README of this folder has the rules. */
export class TransactionalIds implements ModuleState {
  /** The longest unused first. */
  readonly all = new Map<string, TransactionalId>();
  /** The ids that have a transaction, by the producer id of the transaction. */
  readonly active = new Map<number, TransactionalId>();
  /** The results of the steps in the last applied entry, for the leader that has proposed it. */
  results: readonly IdResult[] = [];
  readonly #byProducerId = new Map<number, TransactionalId>();
  /** The number of ids of each owner. */
  readonly #owned = new Map<string | undefined, number>();

  get isEmpty(): boolean {
    return this.all.size === 0;
  }

  ofProducer(producerId: number): TransactionalId | undefined {
    return this.active.get(producerId) ?? this.#byProducerId.get(producerId);
  }

  /** Returns the id of a producer that may act, or why it may not. */
  find({ transactionalId, producerId, producerEpoch }: KafkaProducer): TransactionalId | "unknown" | "fenced" {
    const id = this.all.get(transactionalId);
    if (id?.producerId !== producerId) return "unknown";
    return id.producerEpoch !== producerEpoch || id.isFenced ? "fenced" : id;
  }

  /** Returns a transaction unless it is complete. */
  transaction({ producerId, epoch }: TransactionId): KafkaTransaction | undefined {
    const transaction = this.active.get(producerId)?.transaction;
    return transaction?.epoch === epoch ? transaction : undefined;
  }

  apply({ body, acceptedTimeMs }: Pick<Frame, "body" | "acceptedTimeMs">): void {
    this.results = decodeSteps<IdStep>(body).map((step) => this.#applyStep(step, acceptedTimeMs));
  }

  encode(): Buffer {
    // The keys are listed, because their order in memory depends on whether the replica has read a snapshot.
    return Buffer.from(JSON.stringify([...this.all.values()], SAVED_KEYS));
  }

  decode(content: Buffer): void {
    this.clear();
    for (const id of JSON.parse(content.toString()) as TransactionalId[]) this.#insert(id);
  }

  clear(): void {
    this.all.clear();
    this.active.clear();
    this.#byProducerId.clear();
    this.#owned.clear();
  }

  #applyStep(step: IdStep, nowMs: number): IdResult {
    switch (step.kind) {
      case "init":
        return this.#init(step, nowMs);
      case "add":
        return this.#add(step, nowMs);
      case "end":
        return this.#end(step, nowMs);
      case "end-epoch":
        return this.#endEpoch(step, nowMs);
      case "abort":
        return this.#abort(step);
      case "complete":
        return this.#complete(step);
      case "expire":
        for (const id of this.all.values())
          if (id.usedMs < step.beforeMs && id.transaction === undefined) this.#remove(id);
        return "done";
      default:
        return unreachable(step);
    }
  }

  #init(step: Extract<IdStep, { kind: "init" }>, nowMs: number): IdResult {
    const { transactionalId, timeoutMs, spareId, replaces, owner, isFair } = step;
    const known = this.all.get(transactionalId);
    if (known === undefined && !this.#makeRoom(step, nowMs)) return "full";
    if (known !== undefined && replaces !== undefined && !isSame(known, replaces)) {
      return isSame(known.replaced, replaces)
        ? { producerId: known.producerId, producerEpoch: known.producerEpoch, hasDecided: false }
        : "fenced";
    }
    const transaction = known?.transaction;
    const hasDecided = transaction !== undefined && transaction.isCommitted === undefined;
    if (hasDecided) transaction.isCommitted = false;
    // Every user can write with an id from an earlier release. A running producer keeps its id.
    const getsOwner =
      isFair && replaces === undefined && known !== undefined && !hasOwner(known.producerId) && hasOwner(spareId);
    const { nextEpoch, ...instance } = successorOf(getsOwner ? undefined : known, spareId);
    if (known !== undefined) this.#remove(known);
    const progress = {
      firstEpoch: nextEpoch,
      nextEpoch,
      isFenced: false,
      hasCommitted: false,
      transaction,
      usedMs: nowMs,
    };
    this.#insert({ transactionalId, ...instance, timeoutMs, owner, replaced: replaces, ...progress });
    return { ...instance, hasDecided };
  }

  #add(step: Extract<IdStep, { kind: "add" }>, nowMs: number): IdResult {
    const id = this.find(step);
    if (typeof id === "string") return id;
    if (id.transaction?.isCommitted !== undefined) return "busy";
    // Clients answer this with a new instance, which gets another producer id.
    if (id.transaction === undefined && id.nextEpoch >= limits.sequenceMax) return "unknown";
    const participants = [...new Set([...(id.transaction?.participants ?? []), ...step.participants])];
    if (participants.length > transactionLimits.participants) return "full";
    id.transaction ??= { producerId: id.producerId, epoch: id.nextEpoch++, sinceMs: nowMs, participants };
    id.transaction.participants = participants;
    this.active.set(id.producerId, id);
    this.#use(id, nowMs);
    return "done";
  }

  #end(step: Extract<IdStep, { kind: "end" }>, nowMs: number): IdResult {
    const id = this.find(step);
    if (typeof id === "string") return id;
    const { transaction } = id;
    if (transaction === undefined || transaction.isCommitted !== undefined)
      return step.commit === id.hasCommitted ? "done" : "contradicts";
    if (transaction.epoch > step.epochMax) return "contradicts";
    transaction.isCommitted = step.commit;
    id.hasCommitted = step.commit;
    this.#use(id, nowMs);
    return "decides";
  }

  /** Follows the table of states in Kafka's `TransactionCoordinator.endTransaction`. */
  #endEpoch(step: Extract<IdStep, { kind: "end-epoch" }>, nowMs: number): IdResult {
    const { commit, spareId } = step;
    const id = this.all.get(step.transactionalId);
    if (id === undefined) return "unknown";
    if (id.followsEnd && isSame(id.replaced, step)) {
      if (hasBegun(id)) return "fenced";
      if (commit !== id.hasCommitted) return "contradicts";
      return { producerId: id.producerId, producerEpoch: id.producerEpoch, hasDecided: false };
    }
    if (id.producerId !== step.producerId) return "unknown";
    // The producer of a transaction that the cluster has aborted may abort it too, and go on.
    if (id.producerEpoch !== step.producerEpoch || (id.isFenced && commit)) return "fenced";
    const open = id.transaction?.isCommitted === undefined ? id.transaction : undefined;
    // An abort needs no transaction, because a batch that was given up may still begin one with this epoch.
    if (commit && open === undefined && !(hasBegun(id) && id.hasCommitted)) return "contradicts";
    if (spareId === undefined && needsNewId(id)) return "busy";
    if (open !== undefined) open.isCommitted = commit;
    const { nextEpoch, ...instance } = successorOf(id, spareId ?? 0);
    this.#remove(id);
    this.#insert({
      ...id,
      ...instance,
      replaced: { producerId: id.producerId, producerEpoch: id.producerEpoch },
      followsEnd: true,
      firstEpoch: nextEpoch,
      nextEpoch,
      isFenced: false,
      hasCommitted: commit,
      usedMs: nowMs,
    });
    return { ...instance, hasDecided: open !== undefined };
  }

  #abort(name: TransactionId): IdResult {
    const id = this.ofProducer(name.producerId);
    // An abort marker may follow, so no later transaction may get this name.
    if (id?.producerId === name.producerId) id.nextEpoch = Math.max(id.nextEpoch, name.epoch + 1);
    const transaction = this.transaction(name);
    if (id === undefined || transaction === undefined || transaction.isCommitted !== undefined) return "done";
    transaction.isCommitted = false;
    id.hasCommitted = false;
    id.isFenced = true;
    return "decides";
  }

  #complete(name: TransactionId): IdResult {
    const id = this.active.get(name.producerId);
    if (id === undefined || this.transaction(name)?.isCommitted === undefined) return "done";
    id.transaction = undefined;
    this.active.delete(name.producerId);
    return "done";
  }

  /**
   * Returns whether there is room for another id. A user displaces no id of a user with fewer ids, and a user with few
   * ids may exceed the limit.
   *
   * Flink takes new ids for each checkpoint. Such ids are forgotten first, because a running producer stops when it
   * loses its id.
   */
  #makeRoom({ owner, isFair, isRoomy }: Extract<IdStep, { kind: "init" }>, nowMs: number): boolean {
    if (!isFair) return this.#makeRoomBeforeLevel9(nowMs);
    const { producersPerCoordinator, transactionalIdsPerCoordinator, producerIdleMs, producerReuseMs } =
      transactionLimits;
    const { size } = this.all;
    if (size < producersPerCoordinator) return true;
    if (isRoomy) {
      if (this.#displace(owner, nowMs - producerIdleMs, isOfSingleUse)) return true;
      if (size < transactionalIdsPerCoordinator) return true;
      if (this.#displace(owner, nowMs - producerReuseMs, isOfSingleUse)) return true;
    }
    if (this.#displace(owner, nowMs - producerIdleMs)) return true;
    const limit = isRoomy ? transactionalIdsPerCoordinator : producersPerCoordinator;
    return hasReserve({ size, owned: this.#countOf(owner), limit });
  }

  /** Forgets the longest unused id that was last used at `latestMs` or earlier. Returns whether there was one. */
  #displace(owner: string | undefined, latestMs: number, isEligible?: (id: TransactionalId) => boolean): boolean {
    const owned = this.#countOf(owner);
    for (const id of this.all.values()) {
      if (id.usedMs > latestMs) break;
      if (id.transaction !== undefined || isEligible?.(id) === false || this.#countOf(id.owner) < owned) continue;
      this.#remove(id);
      return true;
    }
    return false;
  }

  #makeRoomBeforeLevel9(nowMs: number): boolean {
    for (const id of this.all.values()) {
      if (
        this.all.size < transactionLimits.producersPerCoordinator ||
        id.usedMs + transactionLimits.producerIdleMs > nowMs
      )
        break;
      if (id.transaction === undefined) this.#remove(id);
    }
    return this.all.size < transactionLimits.producersPerCoordinator;
  }

  #countOf(owner: string | undefined): number {
    return this.#owned.get(owner) ?? 0;
  }

  #use(id: TransactionalId, nowMs: number): void {
    id.usedMs = nowMs;
    this.all.delete(id.transactionalId);
    this.all.set(id.transactionalId, id);
  }

  #insert(id: TransactionalId): void {
    this.all.set(id.transactionalId, id);
    this.#byProducerId.set(id.producerId, id);
    this.#owned.set(id.owner, this.#countOf(id.owner) + 1);
    if (id.transaction !== undefined) this.active.set(id.transaction.producerId, id);
  }

  #remove({ transactionalId, producerId, owner }: TransactionalId): void {
    if (this.#countOf(owner) > 1) this.#owned.set(owner, this.#countOf(owner) - 1);
    else this.#owned.delete(owner);
    this.all.delete(transactionalId);
    this.#byProducerId.delete(producerId);
  }
}

const SAVED_KEYS: (keyof TransactionalId | keyof KafkaTransaction)[] = [
  "transactionalId",
  "producerId",
  "producerEpoch",
  "timeoutMs",
  "owner",
  "replaced",
  "followsEnd",
  "firstEpoch",
  "nextEpoch",
  "isFenced",
  "hasCommitted",
  "usedMs",
  "transaction",
  "epoch",
  "sinceMs",
  "participants",
  "isCommitted",
];

const isSame = (a: KafkaInstance | undefined, b: KafkaInstance): boolean =>
  a?.producerId === b.producerId && a.producerEpoch === b.producerEpoch;

/** Whether the present instance has begun a transaction. */
export const hasBegun = ({ firstEpoch, nextEpoch }: TransactionalId): boolean => nextEpoch > firstEpoch;

const isOfSingleUse = ({ nextEpoch }: TransactionalId): boolean => nextEpoch <= 1;

/** Whether the next instance gets another producer id. */
export const needsNewId = ({ producerEpoch, nextEpoch }: TransactionalId): boolean =>
  producerEpoch >= PRODUCER_EPOCH_MAX || nextEpoch >= EPOCH_RENEWED;

const successorOf = (
  known: TransactionalId | undefined,
  spareId: number,
): KafkaInstance & { readonly nextEpoch: number } =>
  known === undefined || needsNewId(known)
    ? { producerId: spareId, producerEpoch: 0, nextEpoch: 0 }
    : { producerId: known.producerId, producerEpoch: known.producerEpoch + 1, nextEpoch: known.nextEpoch };
