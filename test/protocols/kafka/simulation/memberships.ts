/** The client's side of both group protocols. */
import { ErrorCode } from "../../../../src/protocols/kafka/protocol/error-codes.ts";
import { ConsumerGroupHeartbeatClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/consumer-group-heartbeat.ts";
import { HeartbeatClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/heartbeat.ts";
import { JoinGroupClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/join-group.ts";
import { LeaveGroupClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/leave-group.ts";
import { SyncGroupClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/sync-group.ts";
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
} from "../listener/consumer-protocol.ts";
import { errorCodeOf, REBALANCE_MS, type SimKafka } from "./sim-kafka.ts";

export const SESSION_MS = 6_000;
const HEARTBEAT_MS = 700;

export interface Owner {
  readonly assigned: Set<number>;
  /** Commits, if that is its habit and the partitions are not lost, and stops reading them. */
  revoke(partitions: readonly number[], how?: { readonly isLost: boolean }): Promise<void>;
}

/** Heartbeats run in the background, and the partitions change only in `settle`, between two polls. */
export abstract class Membership {
  memberId = "";
  generation = -1;
  protected readonly kafka: SimKafka;
  protected readonly owner: Owner;
  protected readonly groupId: string;
  /** When it sent the last request that has renewed its session. */
  protected renewedMs = Number.POSITIVE_INFINITY;
  protected isLost = false;

  constructor(kafka: SimKafka, groupId: string, owner: Owner) {
    this.kafka = kafka;
    this.groupId = groupId;
    this.owner = owner;
  }

  /** Whether the partitions may belong to another member (`rd_kafka_cgrp_session_timeout_check` of librdkafka). */
  get hasLapsed(): boolean {
    return this.isLost || this.kafka.nowMs - this.renewedMs > SESSION_MS;
  }

  async sendHeartbeats(): Promise<void> {
    while (this.kafka.isOpen) await this.kafka.life.pause(await this.heartbeat());
  }

  async settle(): Promise<void> {
    if (this.hasLapsed) {
      this.kafka.life.stage.count("Kafka members that lost their partitions");
      await this.owner.revoke([...this.owner.assigned], { isLost: true });
      this.isLost = false;
      this.renewedMs = Number.POSITIVE_INFINITY;
      this.forget();
    }
    await this.reconcile();
  }

  abstract leave(): Promise<unknown>;
  /** Returns the pause before the next one. */
  protected abstract heartbeat(): Promise<number>;
  protected abstract forget(): void;
  protected abstract reconcile(): Promise<void>;
}

export interface ClassicHabits {
  /** An eager member gives up all partitions, with their positions, before it joins. */
  readonly protocol: "eager" | "cooperative";
  /** KafkaJS does so (consumer/consumerGroup.js). Java's leader assigns by the metadata that it has. */
  readonly refreshesToAssign: boolean;
}

/** After `ConsumerCoordinator` of the Java client. */
export class ClassicMembership extends Membership {
  readonly #habits: ClassicHabits;
  #needsJoin = true;
  /** The number of partitions that it has assigned as the leader. It joins again when it learns of more. */
  #assignedFrom: number | undefined;

  constructor(kafka: SimKafka, groupId: string, owner: Owner, habits: ClassicHabits) {
    super(kafka, groupId, owner);
    this.#habits = habits;
  }

  leave(): Promise<unknown> {
    const request = { groupId: this.groupId, members: [{ memberId: this.memberId }] };
    return this.kafka.toCoordinator({ key: this.groupId }, LeaveGroupClient, request, errorCodeOf);
  }

  protected async heartbeat(): Promise<number> {
    if (this.#needsJoin) return HEARTBEAT_MS;
    const { kafka, groupId, memberId, generation } = this;
    const sentMs = kafka.nowMs;
    const request = { groupId, memberId, generationId: generation };
    const answer = await kafka.toCoordinator({ key: groupId }, HeartbeatClient, request, errorCodeOf);
    if (answer === undefined || generation !== this.generation) return 0;
    if (this.#succeeds(answer)) this.renewedMs = sentMs;
    return HEARTBEAT_MS;
  }

  protected forget(): void {
    this.#needsJoin = true;
  }

  protected async reconcile(): Promise<void> {
    const { kafka, groupId, owner } = this;
    this.#needsJoin ||= kafka.partitions > (this.#assignedFrom ?? kafka.partitions);
    if (!this.#needsJoin) return;
    const { protocol, refreshesToAssign } = this.#habits;
    if (protocol === "eager") await owner.revoke([...owner.assigned]);
    const ownedPartitions = [{ topic: kafka.topic, partitions: [...owner.assigned] }];
    const join = {
      groupId,
      memberId: this.memberId,
      sessionTimeoutMs: SESSION_MS,
      rebalanceTimeoutMs: REBALANCE_MS,
      protocolType: "consumer",
      protocols: [{ name: protocol, metadata: encodeSubscription({ topics: [kafka.topic], ownedPartitions }, 1) }],
    };
    const joined = await kafka.toCoordinator({ key: groupId }, JoinGroupClient, join, errorCodeOf);
    if (joined?.errorCode === ErrorCode.MEMBER_ID_REQUIRED) this.memberId = joined.memberId;
    if (joined === undefined || !this.#succeeds(joined)) return;
    const { memberId, generationId, members } = joined;
    this.memberId = memberId;
    this.generation = generationId;
    if (members.length > 0 && refreshesToAssign) await kafka.refresh({ isForced: true });
    this.#assignedFrom = members.length > 0 ? kafka.partitions : undefined;
    const owned = members.map(({ metadata }) => decodeSubscription(metadata)?.ownedPartitions[0]?.partitions ?? []);
    const assignments = assignSticky(kafka.partitions, owned).map((partitions, at) => ({
      memberId: members[at]?.memberId,
      assignment: encodeAssignment({ assignedPartitions: [{ topic: kafka.topic, partitions }] }),
    }));
    const sentMs = kafka.nowMs;
    const sync = { groupId, memberId, generationId, assignments };
    const synced = await kafka.toCoordinator({ key: groupId }, SyncGroupClient, sync, errorCodeOf);
    if (synced === undefined || !this.#succeeds(synced)) return;
    this.renewedMs = sentMs;
    const target = decodeAssignment(synced.assignment)?.assignedPartitions[0]?.partitions ?? [];
    const revoked = [...owner.assigned].filter((partition) => !target.includes(partition));
    await owner.revoke(revoked);
    for (const partition of target) owner.assigned.add(partition);
    this.#needsJoin = revoked.length > 0;
    if (revoked.length > 0) kafka.life.stage.count("cooperative handovers in Kafka groups");
  }

  #succeeds({ errorCode }: { readonly errorCode: number }): boolean {
    if (errorCode === ErrorCode.NONE) return true;
    this.#needsJoin = true;
    if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID) this.memberId = "";
    if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID || errorCode === ErrorCode.ILLEGAL_GENERATION) this.isLost = true;
    else if (errorCode !== ErrorCode.REBALANCE_IN_PROGRESS && errorCode !== ErrorCode.MEMBER_ID_REQUIRED)
      this.kafka.expectRetriable("a request of a classic member", errorCode);
    return false;
  }
}

/** Members keep their fair share. A partition that moves has no owner until its old one has given it up. */
function assignSticky(partitions: number, owned: readonly (readonly number[])[]): number[][] {
  const shares = owned.map((some) => some.slice(0, Math.ceil(partitions / owned.length)));
  for (let partition = 0; partition < partitions; partition++)
    if (!owned.some((some) => some.includes(partition)))
      shares.toSorted((a, b) => a.length - b.length)[0]?.push(partition);
  return shares;
}

/** KIP-848, after `ConsumerMembershipManager` of the Java client. */
export class NewMembership extends Membership {
  #target: readonly number[] = [];

  constructor(kafka: SimKafka, groupId: string, owner: Owner) {
    super(kafka, groupId, owner);
    this.memberId = kafka.life.random.uuid();
    this.generation = 0;
  }

  leave(): Promise<unknown> {
    this.isLost = true;
    const request = { groupId: this.groupId, memberId: this.memberId, memberEpoch: -1 };
    return this.kafka.toCoordinator({ key: this.groupId }, ConsumerGroupHeartbeatClient, request, errorCodeOf);
  }

  protected async heartbeat(): Promise<number> {
    const { kafka, groupId, memberId, generation } = this;
    if (this.isLost) return HEARTBEAT_MS;
    const sentMs = kafka.nowMs;
    const partitions = [...this.owner.assigned];
    const request = {
      groupId,
      memberId,
      memberEpoch: generation,
      rebalanceTimeoutMs: REBALANCE_MS,
      subscribedTopicNames: [kafka.topic],
      topicPartitions: partitions.length === 0 ? [] : [{ topicId: kafka.topicId, partitions }],
    };
    const answer = await kafka.toCoordinator({ key: groupId }, ConsumerGroupHeartbeatClient, request, errorCodeOf);
    if (answer === undefined || generation !== this.generation) return 0;
    const { errorCode, memberEpoch, assignment } = answer;
    if (errorCode === ErrorCode.NONE) {
      this.generation = memberEpoch;
      this.renewedMs = sentMs;
      if (assignment !== null) this.#target = assignment.topicPartitions[0]?.partitions ?? [];
      return answer.heartbeatIntervalMs;
    }
    if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID || errorCode === ErrorCode.FENCED_MEMBER_EPOCH) this.isLost = true;
    else kafka.expectRetriable("ConsumerGroupHeartbeat", errorCode);
    return HEARTBEAT_MS;
  }

  protected forget(): void {
    this.generation = 0;
    this.#target = [];
  }

  protected async reconcile(): Promise<void> {
    const revoked = [...this.owner.assigned].filter((partition) => !this.#target.includes(partition));
    if (revoked.length > 0) this.kafka.life.stage.count("handovers in new Kafka groups");
    await this.owner.revoke(revoked);
    for (const partition of this.#target) this.owner.assigned.add(partition);
  }
}
