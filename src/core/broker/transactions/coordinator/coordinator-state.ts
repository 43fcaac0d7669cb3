import { unreachable } from "../../../../base/assert.ts";
import { transactionLimits } from "../../../../base/limits.ts";
import type { Frame } from "../../../../base/records/frame.ts";
import { type TransactionId, transactionName } from "../../../../base/transaction-id.ts";
import { decodeSteps } from "../../formats/steps-codec.ts";
import type { ModuleState } from "../../partition/partition-module.ts";
import { producersToForget } from "../../producers/producers-to-forget.ts";
import type { NamedInstance, Registration } from "../transactions-port.ts";

/** The steps in an entry of kind `coordinatorSteps`. */
export type CoordinatorStep =
  /**
   * With `isFair`, a full coordinator forgets producers of the users who have the most. Steps of earlier releases lack
   * it.
   */
  | ({ readonly kind: "register"; readonly isFair?: true | undefined } & Registration)
  /** Fences the producers of the earlier instances of a name. */
  | ({ readonly kind: "fence" } & NamedInstance)
  | ({
      readonly kind: "commit";
      readonly participants: readonly number[];
      readonly user?: string | undefined;
    } & TransactionId)
  | ({ readonly kind: "abort"; readonly user?: string | undefined } & TransactionId)
  /** Forgets committed transactions whose markers are in all their participants. */
  | { readonly kind: "complete"; readonly names: readonly string[] };

/**
 * - `commits`, `aborts`: this step has decided the transaction.
 * - `committed`, `aborted`: it was decided before.
 * - `fenced`: the producer commits nothing any more, and has not committed this transaction.
 * - `superseded`: the producer has committed a later transaction, and the outcome of this one is forgotten.
 * - `unknown`: the producer is not registered, or is forgotten.
 * - `foreign`: the producer belongs to another user, and the step has no effect.
 */
export type Decision =
  "foreign" | "done" | "commits" | "aborts" | "committed" | "aborted" | "fenced" | "superseded" | "unknown";

export interface RegisteredProducer extends Registration {
  /** All lower epochs are decided. */
  nextEpoch: number;
  /** The last committed epoch, or -1. */
  committedEpoch: number;
  isFenced: boolean;
  usedMs: number;
}

export interface Committing extends TransactionId {
  readonly participants: readonly number[];
}

interface Fence extends NamedInstance {
  readonly usedMs: number;
}

/**
 * The replicated state of a coordinator. Only a `commit` step commits a transaction, which then stays in `committing`
 * until all participants have their markers. Every other transaction that is open in a participant is therefore
 * undecided or aborted (presumed abort: Mohan and Lindsay, 1983). Forgetting a producer is safe, because an unknown
 * producer cannot commit.
 *
 * No entry begins a transaction. This saves a round of replication, and checking each first batch with the coordinator.
 * A late batch blocks readers only until its participant has asked (`OpenWatch`), for about 200 ms.
 */
export class CoordinatorState implements ModuleState {
  /** By id, the longest unused first. */
  readonly producers = new Map<number, RegisteredProducer>();
  /** By the name of the transaction. */
  readonly committing = new Map<string, Committing>();
  /** The results of the steps in the last applied entry, for the leader that has proposed it. */
  results: readonly Decision[] = [];
  /**
   * The newest instances of the names that were initialised recently, the oldest first. Later, the cluster metadata
   * alone refuses earlier instances.
   */
  readonly #fences = new Map<number, Fence>();

  get isEmpty(): boolean {
    return this.producers.size + this.committing.size + this.#fences.size === 0;
  }

  apply({ body, acceptedTimeMs }: Frame): void {
    this.results = decodeSteps<CoordinatorStep>(body).map((step) => this.#applyStep(step, acceptedTimeMs));
  }

  encode(): Buffer {
    return Buffer.from(
      JSON.stringify([[...this.producers.values()], [...this.committing.values()], [...this.#fences.values()]]),
    );
  }

  decode(content: Buffer): void {
    this.clear();
    const [producers, committing, fences] = JSON.parse(content.toString()) as [
      RegisteredProducer[],
      Committing[],
      Fence[],
    ];
    for (const producer of producers) this.producers.set(producer.producerId, producer);
    for (const transaction of committing) this.committing.set(transactionName(transaction), transaction);
    for (const fence of fences) this.#fences.set(fence.producerId, fence);
  }

  clear(): void {
    this.producers.clear();
    this.committing.clear();
    this.#fences.clear();
  }

  #applyStep(step: CoordinatorStep, nowMs: number): Decision {
    switch (step.kind) {
      case "register":
        return this.#register(step, nowMs);
      case "fence":
        this.#fence(step, nowMs);
        return "done";
      case "commit":
      case "abort":
        return this.#decide(step, nowMs);
      case "complete":
        for (const name of step.names) this.committing.delete(name);
        return "done";
      default:
        return unreachable(step);
    }
  }

  #register(
    { producerId, timeoutMs, description, named, owner, isFair }: Extract<CoordinatorStep, { kind: "register" }>,
    nowMs: number,
  ): Decision {
    if (named !== undefined && named.epoch < (this.#fences.get(named.producerId)?.epoch ?? 0)) return "fenced";
    if (this.producers.has(producerId)) return "done";
    if (isFair) this.#forgetOfLargestOwners(nowMs);
    makeRoom(this.producers, nowMs);
    this.producers.set(producerId, {
      producerId,
      timeoutMs,
      description,
      named,
      owner,
      nextEpoch: 0,
      committedEpoch: -1,
      isFenced: false,
      usedMs: nowMs,
    });
    return "done";
  }

  #forgetOfLargestOwners(nowMs: number): void {
    const { producersPerCoordinator: limit, producerIdleMs } = transactionLimits;
    const [oldest] = this.producers.values();
    if (this.producers.size < limit || (oldest?.usedMs ?? 0) + producerIdleMs <= nowMs) return;
    for (const { producerId } of producersToForget([...this.producers.values()], limit, ({ owner }) => owner))
      this.producers.delete(producerId);
  }

  #fence({ producerId, epoch }: NamedInstance, nowMs: number): void {
    const newest = Math.max(epoch, this.#fences.get(producerId)?.epoch ?? 0);
    this.#fences.delete(producerId);
    makeRoom(this.#fences, nowMs);
    this.#fences.set(producerId, { producerId, epoch: newest, usedMs: nowMs });
    for (const producer of this.producers.values())
      if (producer.named?.producerId === producerId && producer.named.epoch < newest) producer.isFenced = true;
  }

  #decide(step: Extract<CoordinatorStep, { kind: "commit" | "abort" }>, nowMs: number): Decision {
    const { producerId, epoch } = step;
    const producer = this.producers.get(producerId);
    if (isForeign(producer, step.user)) return "foreign";
    if (this.committing.has(transactionName(step)) || producer?.committedEpoch === epoch) return "committed";
    if (producer === undefined) return "unknown";
    if (epoch < producer.committedEpoch) return "superseded";
    if (producer.isFenced) return "fenced";
    if (epoch < producer.nextEpoch) return "aborted";
    producer.nextEpoch = epoch + 1;
    producer.usedMs = nowMs;
    this.producers.delete(producerId);
    this.producers.set(producerId, producer);
    if (step.kind === "abort") return "aborts";
    producer.committedEpoch = epoch;
    this.committing.set(transactionName(step), { producerId, epoch, participants: step.participants });
    return "commits";
  }
}

/** Readers see producer ids. Another user could otherwise commit a part of a transaction. */
export const isForeign = (producer: Pick<Registration, "owner"> | undefined, user: string | undefined): boolean =>
  user !== undefined && producer?.owner !== undefined && producer.owner !== user;

/** Removes the expired items, and the oldest one if the map is full. */
function makeRoom(items: Map<number, { readonly usedMs: number }>, nowMs: number): void {
  for (const [id, { usedMs }] of items) {
    if (items.size < transactionLimits.producersPerCoordinator && usedMs + transactionLimits.producerIdleMs > nowMs)
      return;
    items.delete(id);
  }
}
