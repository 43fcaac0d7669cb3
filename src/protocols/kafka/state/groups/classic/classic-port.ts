/** The requests and answers of the classic protocol. */
import type { Refusal } from "../kafka-groups-port.ts";

/** Bytes that only members understand, in base64. Unlike a slice, a text does not keep its request in memory. */
export type Opaque = string;

export interface Protocol {
  readonly name: string;
  readonly metadata: Opaque;
}

export interface MemberName {
  readonly memberId: string;
  /** Names a static member, which keeps its assignment when it restarts. */
  readonly instanceId: string | null;
}

/** What a member says about itself when it joins. */
export interface MemberProfile extends MemberName {
  readonly clientId: string;
  readonly clientHost: string;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  /** In the order of the member's preference. */
  readonly protocols: readonly Protocol[];
}

/** `memberId` is empty for a new member. */
export interface JoinRequest extends MemberProfile {
  readonly protocolType: string;
  /**
   * Whether the client understands MEMBER_ID_REQUIRED. A client that repeats its first request then leaves no second
   * member behind.
   */
  readonly takesIdFirst: boolean;
  readonly canSkipAssignment: boolean;
}

export interface Joined {
  readonly memberId: string;
  readonly generation: number;
  readonly protocolType: string;
  readonly protocol: string;
  readonly leader: string;
  /** Tells a static leader that has restarted that the group keeps its assignment. */
  readonly skipAssignment: boolean;
  /** Empty except for the leader. */
  readonly members: readonly (MemberName & { readonly metadata: Opaque })[];
}

/** MEMBER_ID_REQUIRED has the new id. */
export type JoinAnswer = Joined | (Refusal & { readonly memberId?: string });

export interface MemberOfGeneration extends MemberName {
  readonly generation: number;
}

export interface SyncRequest extends MemberOfGeneration {
  /** Null in older versions. */
  readonly protocolType: string | null;
  readonly protocol: string | null;
  /** By member id. Only the leader's count. */
  readonly assignments: ReadonlyMap<string, Opaque>;
}

export type SyncAnswer =
  { readonly protocolType: string; readonly protocol: string; readonly assignment: Opaque } | Refusal;

/** The stored `head` of a classic group. */
export interface ClassicHead {
  readonly generation: number;
  readonly protocol: string;
  readonly leader: string;
}

/** A stored member. */
export interface ClassicMember extends MemberProfile {
  readonly assignment: Opaque;
}

export interface SavedGroup extends ClassicHead {
  readonly protocolType: string;
  readonly members: readonly ClassicMember[];
}
