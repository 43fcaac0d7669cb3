/**
 * The interface between a coordinator and the protocols by which members join. The offsets of a group belong to the
 * coordinator, whatever its protocol is.
 */

import type { Clock, Logger, Random } from "../../../../base/ports.ts";
import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import type { ClusterView } from "../../../../core/cluster/view.ts";
import type { ChildWaits } from "./child-waits.ts";
import type { Readers } from "./fetch-progress.ts";
import type { MembersChange } from "./group-steps.ts";
import type {
  Committer,
  GroupType,
  KafkaGroupDescription,
  KafkaGroupSettings,
  KafkaGroupState,
  Refusal,
} from "./kafka-groups-port.ts";
import type { StoredMembership } from "./stored-group.ts";

/** The members of one group, in the memory of its coordinator during one term. */
export interface Membership extends Readers {
  readonly type: GroupType;
  readonly protocolType: string;
  /** `Empty` exactly if the group has no members. It may then be deleted, or change its type. */
  readonly state: KafkaGroupState;
  /** An estimate of the memory that the members take. Must be cheap. */
  readonly bytes: number;
  /** Whether the group is empty, and expects no member either. */
  readonly isIdle: boolean;
  readonly waits: ChildWaits;
  /**
   * Returns the topics whose offsets must be kept. Undefined if they are unknown, which keeps all offsets. Not called
   * for an empty group.
   */
  subscribedTopics(): ReadonlySet<string> | undefined;
  /** Not called for a commit without a generation to an empty group, which is always accepted. */
  checkCommit(committer: Committer): Refusal | undefined;
  /** Checks the sender of an OffsetFetch that names a member. */
  checkFetch?(member: { readonly memberId: string; readonly epoch: number }): Refusal | undefined;
  describe(): Pick<KafkaGroupDescription, "protocol" | "generation" | "members">;
  /**
   * Stops all timers, and answers waiting requests with NOT_COORDINATOR. Called when the term ends, and when the group
   * is deleted or changes its type.
   */
  close(): void;
}

/** What a coordinator offers to one `Membership`. */
export interface MembershipHost {
  readonly groupId: string;
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly lane: Lane;
  readonly random: Random;
  /** Its lines name the group. */
  readonly logger: Logger;
  readonly settings: KafkaGroupSettings;
  readonly waits: ChildWaits;
  /**
   * Stores a change. Changes are applied in the order of the calls, and those of one turn of the event loop share an
   * entry. Resolves with a refusal if a limit has prevented the change.
   *
   * @throws QuireError if this broker no longer leads, or if the outcome is unknown
   */
  save(change: MembersChange): Promise<Refusal | undefined>;
  /** Returns a refusal unless the coordinator's memory has room for this many more bytes of members. */
  checkRoom(bytes: number): Refusal | undefined;
}

/** `stored` is what the former leader has saved for a group of this type; undefined for a new group. */
export type MembershipClass<Kind extends Membership = Membership> = new (
  host: MembershipHost,
  stored: StoredMembership | undefined,
) => Kind;
