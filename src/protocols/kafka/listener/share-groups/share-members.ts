import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { kafkaGroupLimits } from "../../../../base/limits.ts";
import type { Clock } from "../../../../base/ports.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import { memoryFull } from "../../state/groups/group-refusals.ts";
import type { KafkaGroupCoordinator } from "../../state/groups/kafka-group-coordinator.ts";
import { refuse } from "../admin/refusal.ts";
import { coordinatorOf } from "./share-group.ts";

interface ShareMember {
  readonly memberId: string;
  readonly rackId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly topics: readonly string[];
  /** Rises when the assignment changes. */
  readonly epoch: number;
  readonly assignmentDigest: string;
  /** By the monotonic clock. */
  readonly expiresMs: number;
}

const MEMBER_BYTES = 1_000;
const TOPIC_BYTES = 32;
const SWEEP_MS = 1_000;

const bytesOf = (member: ShareMember | undefined): number =>
  member === undefined
    ? 0
    : MEMBER_BYTES +
      member.clientId.length +
      (member.rackId?.length ?? 0) +
      sumOf(member.topics, ({ length }) => TOPIC_BYTES + length);

/** The members of the share groups at one coordinator, during its term. */
export class ShareMembers {
  static readonly #byCoordinator = new WeakMap<KafkaGroupCoordinator, ShareMembers>();
  readonly #clock: Clock;
  /** By group and worker. */
  readonly #groups = new Map<string, Map<string, ShareMember>>();
  #bytes = 0;
  #nextSweepMs = 0;

  /** @throws QuireError if this broker does not coordinate the group */
  static at(routing: Routing, group: string): ShareMembers {
    const coordinator = coordinatorOf(routing, group);
    const members = ShareMembers.#byCoordinator.getOrInsertComputed(coordinator, () => new ShareMembers(routing.clock));
    members.#sweep();
    return members;
  }

  private constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the members by worker. */
  of(group: string): ReadonlyMap<string, ShareMember> {
    return this.#groups.get(group) ?? new Map();
  }

  set(group: string, worker: string, member: ShareMember): void {
    const { membersPerGroup, memberBytesPerCoordinator } = kafkaGroupLimits;
    const members = this.#groups.get(group) ?? new Map<string, ShareMember>();
    if (!members.has(worker) && members.size >= membersPerGroup)
      refuse("GROUP_MAX_SIZE_REACHED", `the group has ${membersPerGroup} members, which is the limit; stop some`);
    const bytes = this.#bytes + bytesOf(member) - bytesOf(members.get(worker));
    if (bytes > memberBytesPerCoordinator) refuse(memoryFull.refusal, memoryFull.message ?? "");
    this.#bytes = bytes;
    this.#groups.set(group, members.set(worker, member));
  }

  delete(group: string, worker: string): void {
    const members = this.#groups.get(group);
    this.#bytes -= bytesOf(members?.get(worker));
    if (members?.delete(worker) === true && members.size === 0) this.#groups.delete(group);
  }

  #sweep(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#nextSweepMs) return;
    this.#nextSweepMs = nowMs + SWEEP_MS;
    for (const [group, members] of this.#groups)
      for (const [worker, { expiresMs }] of members) if (expiresMs <= nowMs) this.delete(group, worker);
  }
}
