import { assert } from "../../../../base/assert.ts";
import { QuireError } from "../../../../base/errors.ts";
import { replicaSetId, type Term } from "../../../../base/ids.ts";
import { transactionLimits } from "../../../../base/limits.ts";
import { EntryKind } from "../../../../base/records/entry-kind.ts";
import { type TransactionId, transactionName } from "../../../../base/transaction-id.ts";
import type { TopicPartition } from "../../../cluster/view.ts";
import type { Leadership, Replica } from "../../../replica/replica-ports.ts";
import { KafkaCoordinator } from "../../kafka-transactions/kafka-coordinator.ts";
import { TransactionalIds } from "../../kafka-transactions/transactional-ids.ts";
import { PartitionState } from "../../partition/partition-state.ts";
import { RequestedSteps } from "../../partition/requested-steps.ts";
import type { TransactionServices } from "../transaction-services.ts";
import type { NamedInstance, Registration, TransactionAnswer, TransactionRequest } from "../transactions-port.ts";
import { CommitPause } from "./commit-pause.ts";
import {
  type Committing,
  CoordinatorState,
  type CoordinatorStep,
  type Decision,
  isForeign,
  type RegisteredProducer,
} from "./coordinator-state.ts";
import { fenced, refusalOf } from "./decision-errors.ts";
import type { MarkerSender } from "./marker-sender.ts";

/** Completed transactions are forgotten together, at this interval. */
const COMPLETE_MS = 1_000;
const COMPLETED_PER_STEP = 5_000;

/** One partition of the coordinator topic during one term in which this broker leads it. */
export class Coordinator {
  readonly term: Term;
  readonly kafka: KafkaCoordinator;
  readonly #leadership: Leadership;
  readonly #kafkaIds: TransactionalIds;
  readonly #state: CoordinatorState;
  readonly #services: TransactionServices;
  readonly #markers: MarkerSender;
  readonly #writer: RequestedSteps<CoordinatorStep, Decision>;
  /** The names of the committed transactions whose markers are being sent, or were sent and are not forgotten yet. */
  readonly #delivering = new Set<string>();
  /** The producers whose connection has ended, each with the epoch that it would have used next. */
  readonly #lost = new WeakMap<RegisteredProducer, number>();
  readonly #completed: string[] = [];
  readonly #pause: CommitPause;
  /** The number of committed transactions that lack a marker, and the pauses that wait until there is none. */
  #undelivered = 0;
  readonly #awaitingDelivery = new Set<() => void>();

  constructor(at: TopicPartition, replica: Replica, services: TransactionServices, markers: MarkerSender) {
    assert(
      replica.machine instanceof PartitionState && replica.serving,
      "a coordinator is a partition that this broker serves",
    );
    const { leadership } = replica;
    this.term = leadership.term;
    this.#leadership = leadership;
    this.#state = replica.machine.stateOf(CoordinatorState);
    this.#services = services;
    this.#markers = markers;
    this.#pause = new CommitPause(services.deadlines);
    this.#writer = new RequestedSteps(
      { at, leadership, kind: EntryKind.coordinatorSteps, state: this.#state },
      services,
    );
    this.#deliverAll();
    this.#kafkaIds = replica.machine.stateOf(TransactionalIds);
    const host = { at, replica, state: this.#kafkaIds, pause: this.#pause, leadership };
    this.kafka = new KafkaCoordinator(
      {
        ...host,
        sendMarkers: (each, done) => this.#send(each, { commit: each.isCommitted === true, isAwaited: true }, done),
      },
      services,
    );
  }

  get isLed(): boolean {
    return this.#leadership.isLed;
  }

  /** @throws QuireError PRODUCER_FENCED */
  async register({ producerId, timeoutMs, description, named, owner }: Registration): Promise<Term> {
    const isReplaced = named !== undefined && named.epoch < (this.#services.producerEpoch(named.producerId) ?? 0);
    if (
      isReplaced ||
      (await this.#writer.write({
        kind: "register",
        producerId,
        timeoutMs,
        description,
        named,
        owner,
        isFair: true,
      })) === "fenced"
    )
      throw fenced(producerId);
    return this.term;
  }

  async fence({ producerId, epoch }: NamedInstance): Promise<void> {
    await this.#writer.write({ kind: "fence", producerId, epoch });
  }

  lost(producerId: number, user: string | undefined): void {
    const producer = this.#state.producers.get(producerId);
    if (producer !== undefined && !isForeign(producer, user)) this.#lost.set(producer, producer.nextEpoch);
  }

  describe(producerId: number): TransactionAnswer<"describe"> {
    const id = this.#kafkaIds.ofProducer(producerId);
    if (id !== undefined) return { description: id.transactionalId, timeoutMs: id.timeoutMs };
    const producer = this.#state.producers.get(producerId);
    return producer === undefined ? null : { description: producer.description, timeoutMs: producer.timeoutMs };
  }

  /**
   * Resolves with whether the transaction is committed.
   *
   * @throws QuireError TRANSACTION_ABORTED, PRODUCER_FENCED, PRODUCER_NOT_FOUND, INVALID_FIELD, PERMISSION_DENIED
   */
  async end(request: TransactionRequest<"end">): Promise<boolean> {
    const { producerId, epoch, commit, participants, user } = request;
    if (this.#kafkaIds.ofProducer(producerId) !== undefined) return await this.kafka.abort(request);
    const id = { producerId, epoch };
    this.#keepName(producerId);
    if (commit && this.#pause.ended !== undefined) await this.#pause.ended;
    if (commit) this.#pause.admitted += 1;
    if (commit && !this.#state.committing.has(transactionName(id))) this.#checkCommit(participants);
    const decision = await this.#decide(
      commit ? { kind: "commit", ...id, participants, user } : { kind: "abort", ...id, user },
      "aborted",
    );
    if (decision === "commits" || decision === "committed") return true;
    if (decision === "foreign") throw refusalOf(decision, id, undefined);
    if (decision === "superseded" || decision === "unknown") throw refusalOf(decision, id, undefined);
    this.#markers.abort(id, participants);
    if (commit) throw refusalOf(decision, id, this.#state.producers.get(producerId)?.timeoutMs);
    return false;
  }

  /**
   * Answers a participant. The state of a replaced leader is enough for a decision, because decisions never change. An
   * undecided transaction is aborted only through the log, which orders the abort and a concurrent commit.
   */
  async outcome(request: TransactionRequest<"outcome">): Promise<TransactionAnswer<"outcome">> {
    const { producerId, epoch, participant, openMs } = request;
    if (this.#kafkaIds.ofProducer(producerId) !== undefined) return await this.kafka.outcome(request);
    const name = transactionName({ producerId, epoch });
    const producer = this.#state.producers.get(producerId);
    const isDecided = this.#state.committing.has(name) || epoch < (producer?.nextEpoch ?? 0);
    const mayCommit = producer?.isFenced === false && openMs < producer.timeoutMs && this.#lost.get(producer) !== epoch;
    if (!isDecided && mayCommit) return "open";
    if (!isDecided) await this.#decide({ kind: "abort", producerId, epoch }, "timed_out");
    return this.#state.committing.get(name)?.participants.includes(participant) === true ? "commit" : "abort";
  }

  /**
   * Lets commits wait. Resolves when every earlier commit has its markers in all participants.
   *
   * @throws QuireError NOT_READY if that takes `pauseMs`
   */
  async pause(pauseMs: number): Promise<string> {
    this.#pause.begin(pauseMs);
    const token = await this.#confirmedToken();
    this.#deliverAll();
    if (this.#undelivered === 0) return token;
    let wake = (): void => {};
    const late = (): QuireError => {
      this.#awaitingDelivery.delete(wake);
      const message =
        `${this.#undelivered} committed transactions have waited for their partitions for ${pauseMs} ms; ` +
        "try again when all partitions have leaders";
      return new QuireError("NOT_READY", message, { retryAfterMs: 500 });
    };
    return await this.#services.deadlines.within<string>(pauseMs, late, (resolve) => {
      wake = () => resolve(token);
      this.#awaitingDelivery.add(wake);
    });
  }

  resume(): Promise<string> {
    const token = this.#confirmedToken();
    this.#pause.end();
    return token;
  }

  /**
   * Counts a transaction as a use of its producer's name. Its batches have another id, so the name would expire, and
   * the next instance would fence nothing.
   */
  #keepName(producerId: number): void {
    const named = this.#state.producers.get(producerId)?.named;
    if (named !== undefined) this.#services.producerEpoch(named.producerId);
  }

  /**
   * Returns the token of a pause after an empty step. The empty step follows all commits that the token counts, and
   * proves that no other leader has committed any.
   */
  async #confirmedToken(): Promise<string> {
    const token = `${this.term}.${this.#pause.admitted}`;
    await Promise.all([this.#writer.write({ kind: "complete", names: [] }), this.kafka.settle()]);
    return token;
  }

  async #decide(
    step: Extract<CoordinatorStep, { kind: "commit" | "abort" }>,
    ifAborts: "aborted" | "timed_out",
  ): Promise<Decision> {
    const decision = await this.#writer.write(step);
    if (decision === "commits" || decision === "aborts") {
      this.#services.metrics
        .counter("quire_transactions_total", { outcome: decision === "commits" ? "committed" : ifAborts })
        .add();
    }
    this.#deliver(step);
    return decision;
  }

  /** @throws QuireError NOT_READY, THROTTLED */
  #checkCommit(participants: readonly number[]): void {
    const { view, isDeleted } = this.#services;
    // The marker for a number that is no partition could never be delivered.
    const unknown = participants.map(replicaSetId).find((id) => view.partitionOf(id) === undefined && !isDeleted(id));
    if (unknown !== undefined) {
      throw new QuireError(
        "NOT_READY",
        `broker ${view.self} knows no participant ${unknown} yet; pass the numbers from the results, and try again`,
        {
          retryAfterMs: 20,
        },
      );
    }
    const limit = transactionLimits.committingPerCoordinator;
    if (this.#state.committing.size < limit) return;
    throw new QuireError(
      "THROTTLED",
      `${limit} committed transactions wait for partitions without a leader, which is the limit; ` +
        "try again when they are back",
      {
        details: { limit },
        retryAfterMs: 500,
      },
    );
  }

  #deliverAll(): void {
    for (const transaction of this.#state.committing.values()) this.#deliver(transaction);
  }

  #deliver(id: TransactionId): void {
    const name = transactionName(id);
    const transaction = this.#state.committing.get(name);
    if (transaction === undefined || this.#delivering.has(name)) return;
    this.#delivering.add(name);
    this.#send(transaction, { commit: true }, () => {
      if (this.#completed.push(name) === 1)
        this.#services.deadlines.add({ expire: () => this.#complete() }, COMPLETE_MS);
    });
  }

  #send(
    transaction: Committing,
    marker: { readonly commit: boolean; readonly isAwaited?: boolean },
    done: () => void,
  ): void {
    if (marker.commit) this.#undelivered += 1;
    this.#markers.deliver(transaction, marker, {
      isWanted: () => this.isLed,
      done: () => {
        done();
        if (!marker.commit || --this.#undelivered > 0) return;
        for (const wake of this.#awaitingDelivery) wake();
        this.#awaitingDelivery.clear();
      },
    });
  }

  #complete(): void {
    while (this.#completed.length > 0 && this.isLed) {
      const names = this.#completed.splice(0, COMPLETED_PER_STEP);
      // After a failure, the markers are sent again, and another step follows. `#deliverAll` also finds the commits
      // that were applied after their timeout.
      const next = (): void => {
        for (const name of names) this.#delivering.delete(name);
        if (this.isLed) this.#deliverAll();
      };
      this.#writer.write({ kind: "complete", names }).then(next, next);
    }
  }
}
