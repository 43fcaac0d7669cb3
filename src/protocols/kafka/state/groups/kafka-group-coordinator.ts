import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { kafkaGroupLimits } from "../../../../base/limits.ts";
import { EntryKind } from "../../../../base/records/entry-kind.ts";
import { leaderUnknown } from "../../../../base/refusals.ts";
import type { TransactionId } from "../../../../base/transaction-id.ts";
import type { LeaderServices } from "../../../../core/broker/leader-services.ts";
import { confirm } from "../../../../core/broker/partition/confirm-read.ts";
import type { ModuleStates } from "../../../../core/broker/partition/partition-module.ts";
import { RequestedSteps } from "../../../../core/broker/partition/requested-steps.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import type { Leadership, Replica } from "../../../../core/replica/replica-ports.ts";
import { ChildWaits, type GrowthRequests, PROVISIONAL } from "./child-waits.ts";
import { ClassicMembership } from "./classic/classic-membership.ts";
import { ConsumerMembership } from "./consumer/consumer-membership.ts";
import { expirySteps } from "./expiry-steps.ts";
import { checkGroupId, memoryFull, stepTooLarge, storeFull, tooManyGroups } from "./group-refusals.ts";
import type { GroupStep, GroupStepResult, MembersChange } from "./group-steps.ts";
import type {
  Committer,
  GroupType,
  KafkaGroupDescription,
  KafkaGroupOffset,
  KafkaGroupSettings,
  KafkaGroupSummary,
  OffsetToCommit,
  Refusal,
} from "./kafka-groups-port.ts";
import type { Membership, MembershipClass, MembershipHost } from "./membership.ts";
import { offsetBytes } from "./stored-group.ts";
import { StoredGroups } from "./stored-groups.ts";

export interface KafkaGroupServices extends LeaderServices {
  readonly settings: KafkaGroupSettings;
  readonly growth: GrowthRequests;
}

const NO_OFFSET = { offset: -1, leaderEpoch: -1, metadata: "" } as const;

/**
 * The leader of a partition of `$groups`, during one term. Methods that write or confirm throw a QuireError if this
 * broker no longer leads, or if the outcome is unknown. Every request may be repeated.
 */
export class KafkaGroupCoordinator {
  readonly at: TopicPartition;
  readonly replica: Replica;
  readonly stored: StoredGroups;
  readonly #leadership: Leadership;
  readonly #services: KafkaGroupServices;
  readonly #writer: RequestedSteps<GroupStep, GroupStepResult>;
  /** Ahead of the stored members, which are therefore read only at the beginning of the term. */
  readonly #memberships = new Map<string, Membership>();

  constructor(at: TopicPartition, replica: Replica, states: ModuleStates, services: KafkaGroupServices) {
    this.at = at;
    this.replica = replica;
    this.stored = states.stateOf(StoredGroups);
    this.#leadership = replica.leadership;
    this.#services = services;
    this.#writer = new RequestedSteps(
      { at, leadership: this.#leadership, kind: EntryKind.kafkaGroupSteps, state: this.stored },
      services,
    );
    for (const [id, { membership }] of this.stored.groups) {
      const membershipClass = membership && membershipClasses[membership.type];
      if (membership !== undefined && membershipClass !== undefined)
        this.#memberships.set(id, new membershipClass(this.#host(id, membership.type), membership));
    }
  }

  get isLed(): boolean {
    return this.#leadership.isLed;
  }

  /** By group id. */
  get memberships(): ReadonlyMap<string, Membership> {
    return this.#memberships;
  }

  /** Returns the members of a group, unless the group is unknown or only has offsets. */
  membership(groupId: string): Membership | undefined {
    return this.#memberships.get(groupId);
  }

  /**
   * Returns the members of a group that a new member wants to join. Creates the group, or changes the type of an empty
   * one, if necessary.
   */
  open<Kind extends Membership>(
    groupId: string,
    type: GroupType,
    membershipClass: MembershipClass<Kind>,
  ): Kind | Refusal {
    const known = this.#memberships.get(groupId);
    if (known instanceof membershipClass) return known;
    if (known !== undefined && known.state !== "Empty") {
      return {
        refusal: "INCONSISTENT_GROUP_PROTOCOL",
        message: `the group has members with group.protocol=${known.type}; stop all of them first`,
      };
    }
    const refusal = checkGroupId(groupId) ?? this.#checkCount(groupId, "GROUP_MAX_SIZE_REACHED");
    if (refusal !== undefined) return refusal;
    known?.close();
    const membership = new membershipClass(this.#host(groupId, type), undefined);
    this.#memberships.set(groupId, membership);
    return membership;
  }

  /**
   * Checks the sender of a commit, or of a hold. The caller must write in the same turn of the event loop, so that no
   * rebalance comes in between.
   */
  checkCommit(groupId: string, committer: Committer): Refusal | undefined {
    const membership = this.#memberships.get(groupId);
    if (committer.generation < 0 && (membership === undefined || membership.state === "Empty"))
      return checkGroupId(groupId, { mayBeEmpty: true });
    return membership === undefined ? { refusal: "UNKNOWN_MEMBER_ID" } : membership.checkCommit(committer);
  }

  /** Stores all offsets or none. An offset may be lower than the one that it replaces. */
  commitOffsets(groupId: string, offsets: readonly OffsetToCommit[]): Promise<Refusal | undefined> {
    return this.#putOffsets({ kind: "commit", group: groupId, offsets, nowMs: this.#nowMs() });
  }

  /** Like `commitOffsets`, but the offsets count only when the marker of the transaction commits them. */
  holdOffsets(
    { producerId, epoch }: TransactionId,
    groupId: string,
    offsets: readonly OffsetToCommit[],
  ): Promise<Refusal | undefined> {
    const held = this.#putOffsets({ kind: "hold", producerId, epoch, group: groupId, offsets, nowMs: this.#nowMs() });
    // Markers have another writer, and must not overtake the hold.
    this.#writer.flush();
    return held;
  }

  /** Resolves when the state includes every commit that any coordinator has acknowledged before the call. */
  async confirm(): Promise<void> {
    await confirm(this.#services, this.at, this.replica);
    this.#checkLed();
  }

  /**
   * Waits for at most `waitMs` until the transactions that now hold offsets of a group have ended.
   *
   * @param wanted if given, only the offsets of these partitions count
   */
  async awaitHolders(groupId: string, wanted: readonly TopicPartition[] | undefined, waitMs: number): Promise<void> {
    const { view, clock } = this.#services;
    const ids = wanted && new Set(wanted.map((at) => view.partition(at)?.replicaSetId));
    const held = [...(this.stored.groups.get(groupId)?.held ?? [])].filter(([, offsets]) =>
      [...offsets.keys()].some((id) => ids?.has(id) ?? true),
    );
    if (held.length === 0) return;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        unwatch();
        timer.cancel();
        resolve();
      };
      const unwatch = this.replica.watch(() => {
        if (!this.isLed || !held.some(([name]) => this.stored.holders.has(name))) end();
      });
      const timer = clock.after(waitMs, end);
    });
    this.#checkLed();
  }

  /**
   * Returns the offsets of a group in the topics that exist. The answer is linearizable only if the same request has
   * called `confirm`.
   *
   * @param wanted if given, the offsets of other partitions may be left out
   * @throws QuireError NOT_READY if this broker does not know one of the group's partitions yet. Without its offset, a
   *   consumer would start at the wrong record.
   */
  offsets(groupId: string, wanted?: readonly TopicPartition[]): KafkaGroupOffset[] {
    const { view, isDeleted } = this.#services;
    const group = this.stored.groups.get(groupId);
    if (group === undefined) return [];
    const held = new Set([...group.held.values()].flatMap((some) => [...some.keys()]));
    const ids =
      wanted !== undefined && this.#knowsAllPartitions()
        ? wanted
            .flatMap((at) => view.partition(at)?.replicaSetId ?? [])
            .filter((id) => group.offsets.has(id) || held.has(id))
        : [...new Set([...group.offsets.keys(), ...held])];
    return ids.flatMap((id) => {
      const found = view.partitionOf(id);
      if (found === undefined && isDeleted(id)) return [];
      if (found === undefined)
        throw new QuireError(
          "NOT_READY",
          `broker ${view.self} does not know all topics of the group yet; try again in a moment`,
        );
      const { offset, leaderEpoch, metadata } = group.offsets.get(id) ?? NO_OFFSET;
      return {
        topic: found.topic.name,
        partition: found.partition.partition,
        offset,
        leaderEpoch,
        metadata: metadata === PROVISIONAL ? "" : metadata,
        isHeld: held.has(id),
      };
    });
  }

  /** Deletes offsets, whether or not a member needs them. */
  async deleteOffsets(groupId: string, partitions: readonly ReplicaSetId[]): Promise<void> {
    if (partitions.length > 0)
      await this.#write({ kind: "delete-offsets", group: groupId, partitions: [...new Set(partitions)] });
  }

  /** Deletes an empty group with its offsets. */
  async deleteGroup(groupId: string): Promise<Refusal | undefined> {
    const state = this.summary(groupId)?.state;
    if (state !== "Empty") return { refusal: state === undefined ? "GROUP_ID_NOT_FOUND" : "NON_EMPTY_GROUP" };
    this.#forget(groupId);
    await this.#write({ kind: "delete", group: groupId, ifUnused: false });
    return undefined;
  }

  list(): KafkaGroupSummary[] {
    return [...this.#groupIds()].flatMap((id) => this.summary(id) ?? []);
  }

  summary(groupId: string): KafkaGroupSummary | undefined {
    const membership = this.#memberships.get(groupId);
    if (membership !== undefined)
      return { groupId, type: membership.type, protocolType: membership.protocolType, state: membership.state };
    return this.stored.groups.has(groupId) ? { groupId, type: "classic", protocolType: "", state: "Empty" } : undefined;
  }

  describe(groupId: string): KafkaGroupDescription | undefined {
    const summary = this.summary(groupId);
    return (
      summary && {
        ...summary,
        ...(this.#memberships.get(groupId)?.describe() ?? { protocol: "", generation: 0, members: [] }),
      }
    );
  }

  /** Removes expired offsets, the offsets of deleted topics, and groups that have neither members nor offsets. */
  async expire(): Promise<void> {
    const { view, time, scheduler, settings, isDeleted } = this.#services;
    const topicOf = (id: ReplicaSetId): string | undefined => view.partitionOf(id)?.topic.name;
    const facts = { retentionMs: settings.offsetsRetentionMs, topicOf, isDeleted };
    const failures: unknown[] = [];
    const writes: Promise<unknown>[] = [];
    // The steps of a group are written in the turn in which they are decided, so that no member joins in between.
    await scheduler.background("housekeeping").each(this.stored.groups, ([id, group]) => {
      if (!this.isLed) return;
      const now = { nowMs: time.now().earliestMs, appliedIndex: this.replica.appliedIndex };
      for (const step of expirySteps(id, group, this.#memberships.get(id), { ...facts, ...now })) {
        if (step.kind === "delete") this.#forget(step.group);
        writes.push(this.#write(step).catch((thrown: unknown) => failures.push(thrown)));
      }
    });
    for (const [id, { isIdle }] of this.#memberships) if (isIdle && !this.stored.groups.has(id)) this.#forget(id);
    await Promise.all(writes);
    if (failures.length > 0) throw failures[0];
  }

  close(): void {
    for (const id of this.#memberships.keys()) this.#forget(id);
  }

  #host(groupId: string, type: GroupType): MembershipHost {
    const { view, clock, scheduler, random, logger, settings, growth } = this.#services;
    const save = (change: MembersChange): Promise<Refusal | undefined> => {
      const step = { kind: "members", group: groupId, type, nowMs: this.#nowMs(), ...change } as const;
      return this.#writeWithinLimits(step, Buffer.byteLength(JSON.stringify(step)), "GROUP_MAX_SIZE_REACHED");
    };
    const checkRoom = (more: number): Refusal | undefined =>
      more > 0 &&
      sumOf(this.#memberships.values(), ({ bytes }) => bytes) + more > kafkaGroupLimits.memberBytesPerCoordinator
        ? memoryFull
        : undefined;
    const stored = (id: ReplicaSetId) => this.stored.groups.get(groupId)?.offsets.get(id);
    const waits = new ChildWaits({
      groupId,
      view,
      clock,
      requests: growth,
      offsetOf: (id) => stored(id)?.offset,
      isProvisional: (id) => stored(id)?.metadata === PROVISIONAL,
      commit: (offsets) => this.commitOffsets(groupId, offsets),
      remove: (partitions) =>
        this.#write({ kind: "delete-offsets", group: groupId, partitions, throughIndex: this.replica.appliedIndex }),
    });
    return {
      groupId,
      view,
      waits,
      clock,
      lane: scheduler.background("groups"),
      random,
      logger: logger.child({ part: "kafka", group: groupId }),
      settings,
      save,
      checkRoom,
    };
  }

  async #putOffsets(step: GroupStep & { readonly kind: "commit" | "hold" }): Promise<Refusal | undefined> {
    if (step.offsets.length === 0) return undefined;
    this.#memberships.get(step.group)?.waits.beforeCommit();
    const refusal = "INVALID_COMMIT_OFFSET_SIZE";
    return (
      this.#checkCount(step.group, refusal) ??
      (await this.#writeWithinLimits(step, sumOf(step.offsets, offsetBytes), refusal))
    );
  }

  async #writeWithinLimits(step: GroupStep, bytes: number, refusal: Refusal["refusal"]): Promise<Refusal | undefined> {
    if (bytes > kafkaGroupLimits.stepBytes) return stepTooLarge(refusal, bytes);
    return (await this.#write(step)) === "full" ? storeFull(refusal) : undefined;
  }

  async #write(step: GroupStep): Promise<GroupStepResult> {
    this.#checkLed();
    return await this.#writer.write(step);
  }

  /**
   * Ids are assigned in rising order, so cluster metadata that knows the newest partition, or its deletion, knows the
   * others too.
   */
  #knowsAllPartitions(): boolean {
    const { view, isDeleted } = this.#services;
    const id = this.stored.newestPartition;
    return id === undefined || view.partitionOf(id) !== undefined || isDeleted(id);
  }

  #checkLed(): void {
    if (!this.isLed) throw leaderUnknown(this.#services.view.self, `${this.at.topic}/${this.at.partition}`);
  }

  #checkCount(groupId: string, refusal: Refusal["refusal"]): Refusal | undefined {
    const { groups } = this.stored;
    const { groupsPerCoordinator } = kafkaGroupLimits;
    if (
      groups.has(groupId) ||
      this.#memberships.has(groupId) ||
      groups.size + this.#memberships.size < groupsPerCoordinator
    )
      return undefined;
    return this.#groupIds().size < groupsPerCoordinator ? undefined : tooManyGroups(refusal);
  }

  #groupIds(): Set<string> {
    return new Set([...this.stored.groups.keys(), ...this.#memberships.keys()]);
  }

  #forget(groupId: string): void {
    this.#memberships.get(groupId)?.close();
    this.#memberships.delete(groupId);
  }

  #nowMs(): number {
    return Math.ceil(this.#services.time.now().latestMs);
  }
}

/** The classes with which a new leader continues the stored groups. */
const membershipClasses: { readonly [Type in GroupType]?: MembershipClass } = {
  classic: ClassicMembership,
  consumer: ConsumerMembership,
};
