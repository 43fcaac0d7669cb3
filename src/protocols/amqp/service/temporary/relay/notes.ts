/**
 * The protocol of the relay. A guest opens a link to an owner, sends requests for the owner's queues, and follows its
 * directory. Brokers of different releases exchange these notes as JSON, so changes must stay compatible.
 */

import type { NodeId } from "../../../../../base/ids.ts";
import type { Outcome } from "../../../../../server/routing/peer-outcome.ts";
import type { Packed } from "../../../model/packed.ts";
import type { AmqpQueueSpec } from "../../../model/topology.ts";
import type { Disposition, QueueCounts } from "../../amqp-queue.ts";
import type { ListedChannel, ListedConnection } from "../../listed-channels.ts";
import type { ListedConsumer } from "../../listed-consumers.ts";
import type { ExchangeBinding } from "../temporary-port.ts";

/** Requests for names have a link of their own, so that no backlog of messages delays a lease. */
export type Purpose = "queues" | "names";

/**
 * The id tells a queue from a later one of the same name. It is absent for a made name that the guest's copy does not
 * show.
 */
export interface QueueAddress {
  readonly key: string;
  readonly id?: number | undefined;
}

export type DeleteOptions = { readonly ifUnused: boolean; readonly ifEmpty: boolean };

/** The names that an owner holds and wants. */
export interface Claim {
  readonly start: string;
  /** Rises with each claim of this start. */
  readonly sequence: number;
  /** All names, or the difference to the previous claim, which the controller of `term` has answered. */
  readonly names:
    | { readonly held: readonly string[] }
    | { readonly term: number; readonly released: readonly string[] };
  readonly wanted: readonly string[];
}

/** `later`: another broker holds the name, or the controller does not know all claims yet. */
export type Verdict = "granted" | "stored" | "later";

export interface ClaimAnswer {
  readonly term: number;
  /** One for each wanted name. */
  readonly verdicts: readonly Verdict[];
  /** Held names that belong to another broker. */
  readonly lost: readonly string[];
}

export interface HeldNames {
  readonly start: string;
  /** Later claims have a higher sequence. */
  readonly sequence: number;
  readonly held: readonly string[];
}

type Exchange<Fields, Answer = void> = { readonly fields: Fields; readonly answer: Answer };
type AtQueue<Fields = unknown> = { readonly queue: QueueAddress } & Fields;

/** The notes of a guest, by kind. A source is a subscription or a getter, numbered by the guest. */
export type GuestNotes = {
  hello: Exchange<{ readonly from: NodeId; readonly lane: Purpose }>;
  /** The answer follows all changes that the owner has made so far. */
  ping: Exchange<unknown>;
  /** Carries one message for each delay. */
  publish: Exchange<
    AtQueue<{ readonly delays: readonly number[] }>,
    readonly (readonly [position: number, refusal: Outcome])[]
  >;
  consume: Exchange<
    AtQueue<Packed<{ source: number; description: string; exclusive: boolean; arguments: AmqpQueueSpec["arguments"] }>>
  >;
  /** Totals since `consume`: the deliveries that the guest has passed on, and those that it accepts. */
  credit: Exchange<{ readonly source: number; readonly passed: number; readonly limit: number }>;
  /** In the same step, `unsettled` is requeued, and the deliveries after `passed` are released. */
  cancel: Exchange<{ readonly source: number; readonly passed: number; readonly unsettled: readonly number[] }>;
  /** A delivery precedes the answer, which is the number of remaining messages, or null for an empty queue. */
  get: Exchange<AtQueue<{ readonly source: number }>, number | null>;
  settle: Exchange<{ readonly tags: readonly number[]; readonly disposition: Disposition }>;
  count: Exchange<AtQueue, QueueCounts>;
  countAll: Exchange<{ readonly vhost: string }, readonly (readonly [id: number, counts: QueueCounts])[]>;
  consumers: Exchange<{ readonly vhost: string | undefined }, readonly ListedConsumer[]>;
  channels: Exchange<{ readonly vhost: string | undefined }, readonly ListedChannel[]>;
  connections: Exchange<{ readonly ids: readonly string[] }, readonly ListedConnection[]>;
  purge: Exchange<AtQueue, number>;
  touch: Exchange<AtQueue, QueueCounts>;
  delete: Exchange<AtQueue<DeleteOptions>, number>;
  bind: Exchange<AtQueue<{ readonly binding: Packed<ExchangeBinding>; readonly isBound: boolean }>>;
  /** To the controller. The answer is null if it needs all names. */
  claim: Exchange<Claim, ClaimAnswer | null>;
  /** From the controller of `term`. The owner accepts no grant of an earlier one afterwards. */
  collect: Exchange<{ readonly term: number }, HeldNames>;
};

/** The notes of an owner. The directory comes first as a whole, between `begin` and `complete`, and then as changes. */
export type OwnerNotes = {
  begin: Exchange<{ readonly start: string }>;
  complete: Exchange<{ readonly newestId: number }>;
  queue: Exchange<{
    readonly id: number;
    readonly spec: Packed<AmqpQueueSpec>;
    readonly ownerConnection: string | undefined;
  }>;
  deleted: Exchange<{ readonly id: number }>;
  bound: Exchange<{ readonly id: number; readonly binding: Packed<ExchangeBinding>; readonly isBound: boolean }>;
  /** The answer confirms the earlier changes. */
  sync: Exchange<unknown>;
  /** Carries one message. */
  deliver: Exchange<{ readonly source: number; readonly tag: number; readonly redelivered: boolean }>;
};

export type Protocol = Record<string, Exchange<unknown, unknown>>;

export type Note<Notes extends Protocol, Kind extends keyof Notes = keyof Notes> = {
  [Each in Kind]: { readonly kind: Each } & Notes[Each]["fields"];
}[Kind];
