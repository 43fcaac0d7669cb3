/**
 * The steps in the log of a coordinator. They are stored and sent as JSON, so their fields keep the names of release
 * 0.3.0: `seat` is the number of a connection, `parcel` a pending publish, `loans` are shared deliveries, and `ship`
 * and `shipped` begin and end a batch of the outbox.
 */
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { Grant } from "../../model/subscription.ts";
import type { RestoreStep } from "./backup/restore-steps.ts";

/** A record in a source. */
export interface Place {
  readonly source: ReplicaSetId;
  readonly offset: number;
}

/** An offset for each of some sources. */
export type Cut = readonly (readonly [source: ReplicaSetId, offset: number])[];

/**
 * Identifies the connection of a session, or of one of its shared subscriptions. A step with an evicted id has no
 * effect, which fences a replaced connection.
 */
export interface ConnectionId {
  /** Identifies one run of a broker: its node id, a colon and a random part. */
  readonly host: string;
  /** Never reused by its host. */
  readonly seat: number;
}

/** Identifies the device that a will belongs to, whatever its client id. */
export interface Device {
  /** A hash of the will's user, MQTT topic, retain flag and payload. */
  readonly key: string;
  /** The same without the payload, which may have a time. Only for a retained will. */
  readonly stateKey?: string;
  /** The latest cluster time at which the host has got the CONNECT. */
  readonly sinceMs: number;
}

/** A connection that is about to publish on the MQTT topic of its will. */
export interface Newcomer extends Device {
  readonly clientId: string;
}

/** A message that the coordinator has to append. */
export interface PendingPublish {
  readonly name: string;
  /** A `Records` message with one record, in base64. */
  readonly record: string;
  /** The `Author` whose permission is checked when a will is sent. */
  readonly caller?: unknown;
  /** Only for a will. */
  readonly device?: Device | undefined;
  /**
   * The timestamp of the connection's last retained message. The coordinator dates this one no earlier, because the
   * indexer would take it for a late copy.
   */
  readonly notBeforeMs?: number | undefined;
}

/** An incoming PUBLISH with QoS 2. */
export interface IncomingMessage {
  readonly packetId: number;
  readonly parcel: PendingPublish;
}

export interface Will extends PendingPublish {
  readonly delayMs: number;
}

/** A message that is bound to a packet id. */
export interface InflightMessage extends Place {
  /**
   * Rises with each in-flight message of a session, and determines the packet id. Steps name it, because a repeated
   * step could meet the next use of an id.
   */
  readonly serial: number;
  /** One for each subscription that this packet serves. */
  readonly grants: readonly Grant[];
  /** Set for a retained message, which outlives its offset. */
  readonly retainedName?: string;
  /** Set once PUBREC has arrived. Only PUBREL is repeated from then on. */
  isReleased?: true;
}

/** A message that a shared group has given to a member. */
export interface SharedDelivery extends Place {
  /** Rises with each shared delivery of a coordinator. */
  readonly serial: number;
  /** Set before a message with QoS 0 or 2 is sent. No other member gets it from then on. */
  isClaimed?: true;
}

/** The retained messages that a new subscription is still owed. */
export interface Scan {
  /** Changes with each page, so that a repeated step has no effect. */
  readonly serial: number;
  readonly filter: string;
  /** The sources that are left, with the offsets at which the subscription begins. */
  readonly cut: Cut;
  /** The progress in the first source. */
  readonly after: string;
  /** The mappings by which the sources were chosen. */
  readonly mappingsVersion: number;
}

export type ScanProgress = Pick<Scan, "cut" | "after" | "mappingsVersion">;

export type Subscribing = readonly [filter: string, grant: Grant, wantsRetained: boolean];

/** The steps that a host asks for. Repeating the unanswered ones in their order does no harm. */
export type HostRequest =
  | {
      readonly kind: "connect";
      readonly clientId: string;
      readonly user: string;
      readonly cleanStart: boolean;
      readonly expiryMs: number;
      readonly window: number;
      /** See `Connection.splitsOverlaps`. */
      readonly splitsOverlaps?: true;
      readonly will?: Will | undefined;
      /** The latest cluster time at which the host has got the CONNECT. Only the leader reads it. */
      readonly arrivedMs?: number;
    }
  /** `if owed` is for a connection without a CONNACK. Its will is sent only in place of one that it has cancelled. */
  | {
      readonly kind: "disconnect";
      readonly sendsWill: boolean | "if owed";
      readonly expiryMs?: number | undefined;
      /** The will's `notBeforeMs`. */
      readonly willNotBeforeMs?: number | undefined;
    }
  /** The leader replaces the host's cut with its own, which is not earlier, and adds the id of the request. */
  | {
      readonly kind: "subscribe";
      readonly filters: readonly Subscribing[];
      readonly cut: Cut;
      readonly mappingsVersion?: number;
      readonly request?: number;
    }
  | { readonly kind: "unsubscribe"; readonly filters: readonly string[] }
  /** Binds a page of retained messages. */
  | {
      readonly kind: "page";
      readonly filter: string;
      readonly scan: number;
      readonly source: ReplicaSetId;
      readonly found: readonly (readonly [name: string, offset: number])[];
      readonly rest: ScanProgress;
    }
  /** The serials of in-flight messages. */
  | {
      readonly kind: "acknowledge";
      readonly released: readonly number[];
      readonly finished: readonly number[];
      readonly lost: readonly number[];
    }
  /** `more` has further messages. A refused step may have stored some of its messages. */
  | ({ readonly kind: "receive"; readonly more?: readonly IncomingMessage[] | undefined } & IncomingMessage)
  /** A PUBREL. `more` has further ids. */
  | { readonly kind: "release"; readonly packetId: number; readonly more?: readonly number[] | undefined }
  /** Moves claimed shared deliveries into the member's session. */
  | { readonly kind: "adopt"; readonly filter: string; readonly loans: readonly SharedDelivery[] }
  | ({ readonly kind: "join"; readonly isStored: boolean; readonly window: number; readonly cut: Cut } & Membership)
  | { readonly kind: "claim" | "settle"; readonly loans: readonly number[] }
  /** A member that `stays` keeps its group alive, and its claimed shared deliveries. */
  | { readonly kind: "leave"; readonly stays: boolean };

/** A session in a shared group. The two numbers come from the session's coordinator. */
export interface Membership {
  readonly filter: string;
  readonly clientId: string;
  /** The epoch in which the session began. */
  readonly session: number;
  /** The epoch of the connection that has joined last. */
  readonly epoch: number;
}

/** The offsets that match a filter: the first offset and the length of each run. */
export type Matches = readonly [filter: string, runs: readonly number[]];

/**
 * The pending publishes that are being appended to one source. Each batch is the first batch of a new epoch, so the
 * partition recognises a repetition.
 */
export interface OutboxBatch {
  readonly source: ReplicaSetId;
  readonly parcels: readonly number[];
  readonly producerId: number;
  readonly epoch: number;
}

/** The steps that the leader takes by itself. */
export type LeaderStep =
  /** The first step of each entry, with the bounds of the cluster time. */
  | { readonly kind: "time"; readonly earliestMs: number; readonly latestMs: number }
  /** Has no effect. Its commit proves that the leader's state is current. */
  | { readonly kind: "confirm" }
  /**
   * Matches that are too many for one entry have several parts. They take effect with the last one, which has `next`.
   */
  | {
      readonly kind: "match";
      readonly source: ReplicaSetId;
      readonly part: number;
      readonly matches: readonly Matches[];
      readonly next?: number;
    }
  /** The fences in the ancestors of a source that a growth has added, oldest first. */
  | { readonly kind: "fences"; readonly source: ReplicaSetId; readonly fences: Cut }
  /** A source has lost its records before an offset. Without one, the source is deleted. */
  | { readonly kind: "trim"; readonly source: ReplicaSetId; readonly before?: number | undefined }
  /** Sends the wills and ends the sessions that are due. */
  | { readonly kind: "expire"; readonly clientIds: readonly string[] }
  /** Ends the connections of a host that has been silent for the grace period. */
  | { readonly kind: "abandon"; readonly host: string }
  /** Cancels the wills of the device's earlier connections. */
  | { readonly kind: "replace"; readonly newcomer: Newcomer }
  /** Ends a session for an administrator. */
  | { readonly kind: "delete"; readonly clientId: string }
  /** Removes an offline member whose session no longer has the subscription. */
  | ({ readonly kind: "expel" } & Membership)
  | RestoreStep
  /**
   * Begins a batch, unless it is empty. `receives` adds the messages that steps of the same entry have put into the
   * outbox, whose serials the leader cannot know yet. They are places among the messages of the entry's steps
   * `receive`, counted from 0.
   */
  | ({ readonly kind: "ship"; readonly receives?: readonly number[] } & OutboxBatch)
  /** Removes entries from the outbox, and ends the batch for `source`. */
  | {
      readonly kind: "shipped";
      readonly source?: ReplicaSetId;
      readonly parcels: readonly number[];
      readonly failure?: "denied" | "refused";
    };

export type HostStep = HostRequest & ConnectionId;
export type Step = HostStep | LeaderStep;
export type StepOf<Kind extends Step["kind"]> = Step & { readonly kind: Kind };

export const messagesOf = (step: StepOf<"receive">): readonly IncomingMessage[] => [step, ...(step.more ?? [])];

/** Why a step has had no effect. */
export type Refusal = "no seat" | "other user" | "full" | "unknown" | "in use";
