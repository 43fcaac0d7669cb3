/** The steps in an entry of kind `transactionalIds`. Each is checked when it is applied. */
import type { TransactionId } from "../../../base/transaction-id.ts";

/** A running Kafka producer, as its requests name it. One instance has many transactions. */
export interface KafkaInstance {
  readonly producerId: number;
  /** Kafka's epoch of 16 bits. It is not the epoch in the name of a transaction. */
  readonly producerEpoch: number;
}

export interface KafkaProducer extends KafkaInstance {
  readonly transactionalId: string;
}

/** A producer that writes to a participant. */
export interface KafkaWriter extends KafkaProducer {
  /** Whether the write adds its participant to the transaction, and begins one if none is open (KIP-890, part 2). */
  readonly adds?: boolean | undefined;
}

export interface NewInstance {
  readonly transactionalId: string;
  readonly timeoutMs: number;
  /** An unused producer id of this coordinator, for a transactional id that is new or has run out of epochs. */
  readonly spareId: number;
  /** Set by a running producer that only wants its next epoch (KIP-360). It must not fence a successor. */
  readonly replaces?: KafkaInstance | undefined;
  readonly owner?: string | undefined;
}

export type IdStep =
  /**
   * With `isFair`, a full coordinator keeps room for every user, and a producer id without an owner is replaced. With
   * `isRoomy`, it keeps more ids, and forgets those of a single use first. Steps of earlier releases lack them.
   */
  | ({ readonly kind: "init"; readonly isFair?: true | undefined; readonly isRoomy?: true | undefined } & NewInstance)
  /** Begins a transaction unless one is open, and adds participants to it. */
  | ({ readonly kind: "add"; readonly participants: readonly number[] } & KafkaProducer)
  /**
   * The decision of the producer. It has no effect on a transaction after `epochMax`, which has begun while the request
   * waited.
   */
  | ({ readonly kind: "end"; readonly commit: boolean; readonly epochMax: number } & KafkaProducer)
  /**
   * The decision of a producer that gets a new epoch with it. The epoch therefore names the transaction. `spareId` is
   * needed when the epochs have run out.
   */
  | ({ readonly kind: "end-epoch"; readonly commit: boolean; readonly spareId?: number | undefined } & KafkaProducer)
  /** Aborts a transaction without its producer: after its timeout, for an operator, or because it was never begun. */
  | ({ readonly kind: "abort" } & TransactionId)
  /** Forgets a decided transaction whose markers are in all its participants. */
  | ({ readonly kind: "complete" } & TransactionId)
  /** Forgets the ids without a transaction that were last used before this time. */
  | { readonly kind: "expire"; readonly beforeMs: number };

/**
 * - `decides`: this step has decided a transaction.
 * - `unknown`: the transactional id is unknown, or has another producer id.
 * - `fenced`: a newer instance has started, or the cluster has aborted a transaction of this one.
 * - `busy`: the previous transaction lacks markers.
 * - `contradicts`: the transaction was decided the other way, or none was begun.
 * - `full`: the coordinator has too many ids, or the transaction too many participants.
 */
export type IdRefusal = "unknown" | "fenced" | "busy" | "contradicts" | "full";
/** `hasDecided` says that the step that has started the instance has also decided a transaction. */
export type IdResult = "done" | "decides" | IdRefusal | (KafkaInstance & { readonly hasDecided: boolean });
