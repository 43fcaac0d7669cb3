import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import { type TransactionId, transactionName } from "../../../base/transaction-id.ts";
import type { TopicPartition } from "../../cluster/view.ts";
import type { Leadership, Replica } from "../../replica/replica-ports.ts";
import { confirm } from "../partition/confirm-read.ts";
import { RequestedSteps } from "../partition/requested-steps.ts";
import type { CommitPause } from "../transactions/coordinator/commit-pause.ts";
import { isForeign } from "../transactions/coordinator/coordinator-state.ts";
import { refusalOf } from "../transactions/coordinator/decision-errors.ts";
import type { TransactionServices } from "../transactions/transaction-services.ts";
import type { Ending, TransactionAnswer, TransactionRequest } from "../transactions/transactions-port.ts";
import { idRefusal, notInTransaction } from "./id-errors.ts";
import type { IdResult, IdStep, KafkaInstance, KafkaProducer, NewInstance } from "./id-steps.ts";
import { type KafkaTransaction, needsNewId, type TransactionalId, type TransactionalIds } from "./transactional-ids.ts";

/**
 * The interval at which timeouts are checked and delivered transactions are completed, while there are transactions.
 */
const TICK_MS = 250;
/** The time for which a request waits for the markers of the previous transaction. It covers an election. */
const MARKERS_MS_MAX = 3_000;
const CONFIRM_MS_MAX = 1_000;

/** The parts of a `Coordinator` that both kinds of transactions share. */
export interface CoordinatorHost {
  readonly at: TopicPartition;
  readonly replica: Replica;
  readonly state: TransactionalIds;
  readonly pause: CommitPause;
  readonly leadership: Leadership;
  /**
   * Repeats the markers of a decided transaction while this leader leads. Calls `done` when all participants have
   * written theirs.
   */
  sendMarkers(transaction: KafkaTransaction, done: () => void): void;
}

interface Delivery {
  isDone: boolean;
  readonly waiting: Set<() => void>;
}

/** Kafka's transactions in one partition of the coordinator topic, during one term in which this broker leads it. */
export class KafkaCoordinator {
  readonly #host: CoordinatorHost;
  readonly #state: TransactionalIds;
  readonly #services: TransactionServices;
  readonly #writer: RequestedSteps<IdStep, IdResult>;
  readonly #deliveries = new WeakMap<KafkaTransaction, Delivery>();
  /** The transactions for which a step of the tick is under way. */
  readonly #tended = new WeakSet<KafkaTransaction>();
  /** The monotonic time of the first tick of each transaction. Its date may come from a clock of the future. */
  readonly #firstSeenMs = new WeakMap<KafkaTransaction, number>();
  #writing = 0;
  #isTicking = false;

  constructor(host: CoordinatorHost, services: TransactionServices) {
    this.#host = host;
    this.#state = host.state;
    this.#services = services;
    this.#writer = new RequestedSteps(
      { at: host.at, leadership: host.leadership, kind: EntryKind.transactionalIds, state: host.state },
      services,
    );
    this.deliverAll();
    this.#schedule();
  }

  /**
   * Starts an instance. Resolves when no partition accepts anything from earlier ones.
   *
   * @throws QuireError PRODUCER_FENCED, CONFLICT, QUOTA_EXCEEDED
   */
  async init(instance: NewInstance): Promise<KafkaInstance> {
    const result = await this.#request({ kind: "init", ...instance, isFair: true, isRoomy: true });
    assert(typeof result === "object", "an accepted init step returns the instance");
    if (result.hasDecided) this.#count("aborted");
    await this.#untilDelivered(instance.transactionalId);
    return { producerId: result.producerId, producerEpoch: result.producerEpoch };
  }

  /**
   * Waits for the markers of the previous transaction, so that the client need not try again.
   *
   * @throws QuireError as `idRefusal`
   */
  async add(producer: KafkaProducer, participants: readonly number[]): Promise<void> {
    const previous =
      typeof this.#state.find(producer) === "string" ? undefined : await this.#untilDelivered(producer.transactionalId);
    // Both steps share an entry.
    await Promise.all([
      previous && this.#write({ kind: "complete", ...nameOf(previous) }),
      this.#request({ kind: "add", ...producer, participants }),
    ]);
  }

  /** Resolves when the decision is in the log. @throws QuireError as `idRefusal` */
  async end(producer: KafkaProducer, commit: boolean): Promise<void> {
    const epochMax = (this.#state.all.get(producer.transactionalId)?.nextEpoch ?? 0) - 1;
    if ((await this.#decide({ kind: "end", ...producer, commit, epochMax })) === "decides")
      this.#count(commit ? "committed" : "aborted");
  }

  /**
   * Like `end`, and returns the instance with which the producer goes on. Every request with the former epoch is
   * refused from then on.
   *
   * @param takeId returns an unused producer id of this coordinator
   * @throws QuireError as `idRefusal`, NOT_READY
   */
  async endEpoch(producer: KafkaProducer, commit: boolean, takeId: () => Promise<number>): Promise<KafkaInstance> {
    const known = this.#state.all.get(producer.transactionalId);
    const spareId = known !== undefined && needsNewId(known) ? await takeId() : undefined;
    const result = await this.#decide({ kind: "end-epoch", ...producer, commit, spareId });
    assert(typeof result === "object", "an accepted end-epoch step returns the instance");
    if (result.hasDecided) this.#count(commit ? "committed" : "aborted");
    return { producerId: result.producerId, producerEpoch: result.producerEpoch };
  }

  /**
   * Names the open transaction of a producer to one of its participants.
   *
   * @throws QuireError PRODUCER_FENCED, PRODUCER_NOT_FOUND, INVALID_TRANSACTION, and with `adds` as `add`
   */
  async admit(request: TransactionRequest<"admit">): Promise<TransactionAnswer<"admit">> {
    const { transactionalId, producerId, producerEpoch, participant, adds } = request;
    // A replaced leader could name a transaction that has ended, or refuse one that has begun. An applied step proves
    // the leadership too.
    if (adds === true && !isOpenIn(this.#state.all.get(transactionalId)?.transaction, participant))
      await this.add({ transactionalId, producerId, producerEpoch }, [participant]);
    else await confirm({ ...this.#services, confirmMsMax: CONFIRM_MS_MAX }, this.#host.at, this.#host.replica);
    const id = this.#state.find(request);
    if (typeof id === "string") throw idRefusal(id, transactionalId);
    const { transaction, firstEpoch } = id;
    if (!isOpenIn(transaction, participant)) throw notInTransaction(transactionalId);
    return { epoch: transaction.epoch, firstEpoch };
  }

  /** Returns the transactional ids with all acknowledged changes. @throws QuireError as `confirm` */
  async confirmedIds(): Promise<ReadonlyMap<string, Readonly<TransactionalId>>> {
    await confirm({ ...this.#services, confirmMsMax: CONFIRM_MS_MAX }, this.#host.at, this.#host.replica);
    return this.#state.all;
  }

  /**
   * Answers a participant. A transaction that is complete has had its markers, so whatever is open under its name has
   * come late.
   */
  async outcome(request: TransactionRequest<"outcome">): Promise<TransactionAnswer<"outcome">> {
    // This leader may have been replaced, or the name may belong to a transaction that has not begun.
    if (this.#state.transaction(request) === undefined) await this.#abort(request, "aborted");
    const transaction = this.#state.transaction(request);
    if (transaction === undefined) return "abort";
    if (transaction.isCommitted === undefined) return "open";
    return transaction.isCommitted && transaction.participants.includes(request.participant) ? "commit" : "abort";
  }

  /**
   * Aborts a transaction for an operator. Resolves with whether its commit came first.
   *
   * @throws QuireError PERMISSION_DENIED, INVALID_FIELD
   */
  async abort(request: Ending): Promise<boolean> {
    const id = this.#state.ofProducer(request.producerId);
    if (request.commit)
      throw new QuireError(
        "PERMISSION_DENIED",
        `transaction ${transactionName(request)} belongs to a Kafka producer; only that can commit it`,
      );
    if (isForeign(id, request.user)) throw refusalOf("foreign", request, undefined);
    const transaction = this.#state.transaction(request);
    if (transaction === undefined) throw refusalOf("superseded", request, undefined);
    await this.#abort(request, "aborted");
    return transaction.isCommitted === true;
  }

  /** Resolves when all steps that were written so far are applied, and their markers are on their way. */
  async settle(): Promise<void> {
    if (this.#writing > 0 || this.#state.active.size > 0) await this.#write({ kind: "expire", beforeMs: 0 });
    this.deliverAll();
  }

  deliverAll(): void {
    for (const { transaction } of this.#state.active.values()) this.#deliver(transaction);
  }

  async #abort(name: TransactionId, outcome: "aborted" | "timed_out"): Promise<void> {
    if ((await this.#write({ kind: "abort", ...nameOf(name) })) === "decides") this.#count(outcome);
    this.#deliver(this.#state.transaction(name));
  }

  async #decide(step: Extract<IdStep, { kind: "end" | "end-epoch" }>): Promise<IdResult> {
    const { pause } = this.#host;
    if (step.commit && pause.ended !== undefined) await pause.ended;
    if (step.commit) pause.admitted += 1;
    return await this.#request(step);
  }

  async #request(step: Extract<IdStep, { transactionalId: string }>): Promise<IdResult> {
    const result = await this.#write(step);
    if (typeof result === "string" && result !== "done" && result !== "decides")
      throw idRefusal(result, step.transactionalId);
    this.#deliver(this.#state.all.get(step.transactionalId)?.transaction);
    return result;
  }

  async #write(step: IdStep): Promise<IdResult> {
    this.#writing += 1;
    this.#schedule();
    try {
      return await this.#writer.write(step);
    } finally {
      this.#writing -= 1;
    }
  }

  /** Returns undefined unless the transaction is decided. */
  #deliver(transaction: KafkaTransaction | undefined): Delivery | undefined {
    if (transaction?.isCommitted === undefined) return undefined;
    const known = this.#deliveries.get(transaction);
    if (known !== undefined) return known;
    const delivery: Delivery = { isDone: false, waiting: new Set() };
    this.#deliveries.set(transaction, delivery);
    this.#host.sendMarkers(transaction, () => {
      delivery.isDone = true;
      for (const wake of delivery.waiting) wake();
    });
    return delivery;
  }

  /**
   * Resolves with the decided transaction of an id, if there is one, when all its markers are written.
   *
   * @throws QuireError CONFLICT
   */
  async #untilDelivered(transactionalId: string): Promise<KafkaTransaction | undefined> {
    const transaction = this.#state.all.get(transactionalId)?.transaction;
    const delivery = this.#deliver(transaction);
    if (delivery === undefined || delivery.isDone) return delivery && transaction;
    let wake = (): void => {};
    const late = (): QuireError => {
      delivery.waiting.delete(wake);
      return idRefusal("busy", transactionalId);
    };
    await this.#services.deadlines.within<void>(MARKERS_MS_MAX, late, (resolve) => {
      wake = resolve;
      delivery.waiting.add(wake);
    });
    return transaction;
  }

  #schedule(): void {
    if (this.#isTicking || !this.#host.leadership.isLed) return;
    if (this.#writing === 0 && this.#state.active.size === 0) return;
    this.#isTicking = true;
    this.#services.deadlines.add({ expire: () => this.#tick() }, TICK_MS);
  }

  #tick(): void {
    this.#isTicking = false;
    if (!this.#host.leadership.isLed) return;
    const { earliestMs } = this.#services.time.now();
    for (const id of this.#state.active.values()) void this.#tend(id, earliestMs);
    this.#schedule();
  }

  async #tend({ transaction, timeoutMs }: TransactionalId, nowMs: number): Promise<void> {
    if (transaction === undefined || this.#tended.has(transaction)) return;
    const delivery = this.#deliver(transaction);
    const monotonicMs = this.#services.clock.monotonicMs();
    const seenMs = this.#firstSeenMs.getOrInsert(transaction, monotonicMs);
    const openMs = Math.max(nowMs - transaction.sinceMs, monotonicMs - seenMs);
    const isDue = delivery === undefined ? openMs >= timeoutMs : delivery.isDone;
    if (!isDue) return;
    this.#tended.add(transaction);
    try {
      await (delivery === undefined
        ? this.#abort(transaction, "timed_out")
        : this.#write({ kind: "complete", ...nameOf(transaction) }));
    } catch (thrown) {
      // The next tick, or the next leader, tries again.
      if (!(thrown instanceof QuireError)) throw thrown;
    } finally {
      this.#tended.delete(transaction);
    }
  }

  #count(outcome: "committed" | "aborted" | "timed_out"): void {
    this.#services.metrics.counter("quire_transactions_total", { outcome }).add();
  }
}

const isOpenIn = (transaction: KafkaTransaction | undefined, participant: number): transaction is KafkaTransaction =>
  transaction !== undefined && transaction.isCommitted === undefined && transaction.participants.includes(participant);

const nameOf = ({ producerId, epoch }: TransactionId): TransactionId => ({ producerId, epoch });
