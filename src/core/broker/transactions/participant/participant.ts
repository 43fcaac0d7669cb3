import { assert, unreachable } from "../../../../base/assert.ts";
import { QuireError, type Reason } from "../../../../base/errors.ts";
import { offset as toOffset } from "../../../../base/ids.ts";
import { EntryKind } from "../../../../base/records/entry-kind.ts";
import { coordinatorOf } from "../../../../base/topics/coordinator-topic.ts";
import { type TransactionId, transactionName } from "../../../../base/transaction-id.ts";
import type { TopicPartition } from "../../../cluster/view.ts";
import type { Leadership, Member, Replica } from "../../../replica/replica-ports.ts";
import { staleGeneration } from "../../group-offsets/group-owners.ts";
import type { LocalGroupOffsets } from "../../group-offsets/local-group-offsets.ts";
import { Admissions, type Admit } from "../../kafka-transactions/admissions.ts";
import type { KafkaWriter } from "../../kafka-transactions/id-steps.ts";
import { PartitionState } from "../../partition/partition-state.ts";
import { RequestedSteps } from "../../partition/requested-steps.ts";
import type { LocalQueues } from "../../queues/local-queues.ts";
import { reportedBy } from "../../queues/results/reported-by.ts";
import type { TransactionServices } from "../transaction-services.ts";
import type { AdmittedTransaction, Held, TransactionRequest } from "../transactions-port.ts";
import { type OpenTransaction, OpenTransactions, type ParticipantObserver } from "./open-transactions.ts";
import type { ParticipantResult, ParticipantStep } from "./participant-steps.ts";
import { offsetIsHeld, untilOffsetFree } from "./until-offset-free.ts";

export interface ParticipantServices extends TransactionServices {
  readonly groupOffsets: Pick<LocalGroupOffsets, "checkHold" | "offsetMoved">;
  readonly queues: Pick<LocalQueues, "dispatcher">;
  readonly opened: (participant: Participant) => void;
  /**
   * Called when a transaction with records ends, with the time for which it has held up the readers of one partition.
   */
  readonly heldUp: (ms: number) => void;
}

/** The time for which a transaction waits for another one that holds the same offset. */
const OFFSET_WAIT_MS = 500;
/** The errors by which a coordinator refuses a write of a Kafka producer. All others mean that it has not answered. */
const ID_REFUSALS: ReadonlySet<Reason> = new Set([
  "PRODUCER_FENCED",
  "PRODUCER_NOT_FOUND",
  "INVALID_TRANSACTION",
  "QUOTA_EXCEEDED",
]);

/** The transactions of one partition during one term in which this broker leads it. */
export class Participant implements ParticipantObserver {
  readonly at: TopicPartition;
  readonly replica: Replica;
  readonly leadership: Leadership;
  /** The monotonic time at which each open transaction has begun here. */
  readonly open = new Map<OpenTransaction, number>();
  readonly #services: ParticipantServices;
  readonly #state: OpenTransactions;
  readonly #writer: RequestedSteps<ParticipantStep, ParticipantResult>;
  #admissions: Admissions | undefined;

  constructor({ topic, partition }: TopicPartition, replica: Replica, services: ParticipantServices) {
    assert(
      replica.machine instanceof PartitionState && replica.serving,
      "a participant is a partition that this broker serves",
    );
    const state = replica.machine.stateOf(OpenTransactions);
    this.at = { topic, partition };
    this.replica = replica;
    this.leadership = replica.leadership;
    this.#services = services;
    this.#state = state;
    this.#writer = new RequestedSteps(
      { at: this.at, leadership: this.leadership, kind: EntryKind.transaction, state },
      services,
    );
    state.observer = this;
    // The timeout of a transaction does not begin again with each leader.
    const { earliestMs } = services.time.now();
    for (const transaction of state.all.values())
      this.opened(transaction, transaction.sinceMs === 0 ? 0 : Math.max(0, earliestMs - transaction.sinceMs));
  }

  get isLed(): boolean {
    return this.leadership.isLed;
  }

  /** An open transaction keeps the partition open by its state. A later term asks the coordinators again. */
  idleUntilMs(): number {
    return Number.POSITIVE_INFINITY;
  }

  opened(transaction: OpenTransaction, openMs = 0): void {
    if (!this.isLed) return;
    this.open.set(transaction, this.#services.clock.monotonicMs() - openMs);
    this.#services.opened(this);
  }

  ended(transaction: OpenTransaction): void {
    const sinceMs = this.open.get(transaction);
    this.open.delete(transaction);
    if (sinceMs === undefined || !this.isLed) return;
    if (transaction.ranges.length > 0) this.#services.heldUp(this.#services.clock.monotonicMs() - sinceMs);
    for (const { group } of transaction.offsets) this.#services.groupOffsets.offsetMoved(this.replica, group);
  }

  /**
   * Writes a marker even if the transaction does not seem to be open, because this leader may have been replaced.
   * Committed records become readable at once: the coordinator keeps its decision until the marker is written. If the
   * transaction holds nothing, only the readers of followers wait for the marker, so it lingers without them.
   */
  async mark({ producerId, epoch }: TransactionId, commit: boolean, isAwaited = false): Promise<void> {
    this.#admissions?.close({ producerId, epoch });
    const committed = commit ? this.#state.all.get(transactionName({ producerId, epoch })) : undefined;
    const transaction = committed !== undefined && this.#state.hasIdEffects(committed) ? undefined : committed;
    const isOver =
      !isAwaited && transaction !== undefined && transaction.offsets.length + transaction.jobs.length === 0;
    if (transaction !== undefined) this.#reveal(transaction, isOver);
    const { replica } = this;
    const hasReaders = ({ replicaId }: Member): boolean => replica.progressOf(replicaId)?.hasReaders === true;
    const mayLinger = isOver && !replica.configuration.voters.some(hasReaders);
    await this.#writer.write({ kind: "marker", producerId, epoch, commit }, { mayLinger });
  }

  /** Calls `admit` with the open transaction of a Kafka producer, possibly before it returns. See `Admissions`. */
  admit(producer: KafkaWriter, admit: Admit): void {
    this.#admissions ??= new Admissions((asking) => this.#askCoordinator(asking));
    this.#admissions.admit(producer, admit);
  }

  async #askCoordinator(producer: KafkaWriter): Promise<AdmittedTransaction | QuireError> {
    const question = {
      kind: "admit",
      ...coordinatorOf(producer.producerId),
      ...producer,
      participant: this.replica.replicaSetId,
    } as const;
    const answer = await (this.#services.askLeaders([question])[0] as Promise<AdmittedTransaction | QuireError>);
    const isAnswered = !(answer instanceof QuireError) || ID_REFUSALS.has(answer.reason);
    // In another term, the marker may have come and gone without this object.
    if (isAnswered && this.isLed) return answer;
    const why = answer instanceof QuireError ? answer.message : "the partition has had an election";
    return new QuireError(
      "NOT_READY",
      `${this.at.topic}/${this.at.partition} could not find the transaction; try again in a moment: ${why}`,
      {
        retryAfterMs: 20,
      },
    );
  }

  #reveal(transaction: OpenTransaction, hasEnded: boolean): void {
    this.#state.reveal(transaction);
    if (hasEnded) this.ended(transaction);
    this.replica.notifyWatchers();
  }

  /** @throws QuireError ALREADY_PROCESSED, NOT_READY, and the errors of a commit of the offset */
  async holdOffset(request: TransactionRequest<"hold-offset">): Promise<Held> {
    const { producerId, epoch, topic, partition, group, generation, offset, firstOffset } = request;
    const { groupOffsets, deadlines } = this.#services;
    const since = await groupOffsets.checkHold({ ...request, offset: toOffset(offset) }, this.replica);
    await untilOffsetFree(deadlines, this.replica, {
      topic,
      partition,
      group,
      waitMs: OFFSET_WAIT_MS,
      except: transactionName(request),
    });
    return this.#answer(
      await this.#writer.write({
        kind: "hold-offset",
        producerId,
        epoch,
        group,
        generation,
        since,
        offset,
        firstOffset,
      }),
      request,
    );
  }

  /** @throws QuireError GROUP_NOT_FOUND, NOT_READY */
  async holdJobs(request: TransactionRequest<"hold-jobs">): Promise<Held> {
    const { producerId, epoch, partition, group, lease, offsets } = request;
    const { writer } = this.#services.queues.dispatcher(group, partition).partition;
    // The grant of the lease may still wait for its entry, and must come first.
    writer.flush();
    if (writer.isStalled)
      throw new QuireError(
        "NOT_READY",
        `the leader of ${this.at.topic}/${partition} is changing; try again in a moment`,
        { retryAfterMs: 20 },
      );
    const reported = reportedBy({ ...request, outcome: "done" });
    const result = await this.#writer.write({
      kind: "hold-jobs",
      producerId,
      epoch,
      group,
      lease,
      offsets,
      ...reported,
    });
    return { participant: this.replica.replicaSetId, lost: result.kind === "lost" ? result.offsets : [] };
  }

  #answer(result: ParticipantResult, request: TransactionRequest<"hold-offset">): Held {
    const { topic, partition, group, firstOffset } = request;
    switch (result.kind) {
      case "accepted":
      case "lost":
        return { participant: this.replica.replicaSetId, lost: [] };
      case "busy":
        throw offsetIsHeld(request);
      case "stale":
        throw staleGeneration(request, result.generation);
      case "processed":
        throw new QuireError(
          "ALREADY_PROCESSED",
          `the transaction begins at offset ${firstOffset} of ${topic}/${partition}, ` +
            `but group ${group} has committed offset ${result.committed}; continue there`,
          { details: { topic, partition, group, committed: result.committed } },
        );
      default:
        return unreachable(result);
    }
  }
}
