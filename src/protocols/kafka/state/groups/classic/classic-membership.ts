import { unreachable } from "../../../../../base/assert.ts";
import { QuireError } from "../../../../../base/errors.ts";
import { SessionTimer } from "../../../../../core/broker/groups/session-timer.ts";
import type { ChildWaits, WaitingMembers } from "../child-waits.ts";
import { type Reader, shortClientId } from "../fetch-progress.ts";
import type { Committer, KafkaGroupState, Refusal } from "../kafka-groups-port.ts";
import type { Membership, MembershipHost } from "../membership.ts";
import type { StoredMembership } from "../stored-group.ts";
import { joinGrowth } from "./check-join.ts";
import type { ClassicEffect, SaveCause } from "./classic-effects.ts";
import { ClassicGroup } from "./classic-group.ts";
import type {
  ClassicHead,
  ClassicMember,
  JoinAnswer,
  JoinRequest,
  MemberName,
  MemberOfGeneration,
  Opaque,
  SavedGroup,
  SyncAnswer,
  SyncRequest,
} from "./classic-port.ts";
import { assignedPartitions, subscribedTopics, withoutPartitions } from "./consumer-bytes.ts";
import { type Member, metadataFor, type Ticket } from "./roster.ts";

/**
 * A client id may have 32,767 bytes. A member id with all of them would not fit into a response, nor into the memory
 * that is counted for an expected member.
 */
const CLIENT_CHARACTERS_MAX = 100;

/** Runs a `ClassicGroup`: gives it the time, and carries out its effects. */
export class ClassicMembership implements Membership {
  readonly type = "classic";
  readonly waits: ChildWaits;
  readonly #host: MembershipHost;
  readonly #group: ClassicGroup;
  readonly #timer: SessionTimer;
  readonly #joins = new Map<Ticket, (answer: JoinAnswer) => void>();
  readonly #syncs = new Map<Ticket, (answer: SyncAnswer) => void>();
  #nextTicket = 0;
  #isClosed = false;
  assignedMs = Number.POSITIVE_INFINITY;
  /** The subscribed topics in a generation. */
  #subscribed: { readonly generation: number; readonly topics: Iterable<string> } | undefined;
  readonly #members: WaitingMembers = {
    owned: () => this.#group.roster.all().flatMap(({ assignment }) => assignedPartitions(assignment) ?? []),
    released: () => this.reassign("the group has passed the fence before a new partition"),
  };

  constructor(host: MembershipHost, stored: StoredMembership | undefined) {
    this.#host = host;
    this.waits = host.waits;
    this.#group = new ClassicGroup({
      initialDelayMs: host.settings.initialRebalanceDelayMs,
      saved: stored && savedGroupOf(stored),
      nowMs: this.#nowMs(),
    });
    this.#timer = new SessionTimer(host.clock, (nowMs, lateMs) => {
      this.#group.tick(nowMs, lateMs);
      this.#act();
      return this.#group.nextDueMs();
    });
    this.#act();
  }

  get protocolType(): string {
    return this.#group.protocolType;
  }

  get state(): KafkaGroupState {
    return this.#group.state;
  }

  get bytes(): number {
    return this.#group.roster.bytes;
  }

  get isIdle(): boolean {
    return this.state === "Empty" && this.#group.roster.expected.size === 0;
  }

  /** The request must have passed `checkJoinRequest`. */
  join(request: JoinRequest): Promise<JoinAnswer> {
    return new Promise((resolve) => {
      const refusal = this.#host.checkRoom(joinGrowth(this.#group.roster, request));
      if (refusal !== undefined) return resolve(refusal);
      const ticket = this.#nextTicket++;
      const newMemberId =
        request.memberId === ""
          ? `${request.instanceId ?? shortened(request.clientId)}-${this.#host.random.uuid()}`
          : "";
      this.#joins.set(ticket, resolve);
      this.#group.join(request, { ticket, newMemberId }, this.#nowMs());
      this.#act();
    });
  }

  /** Removes the held children from the leader's assignment. Clients do not check that each partition has an owner. */
  sync(request: SyncRequest): Promise<SyncAnswer> {
    if (!this.#holdsChildren || this.state !== "CompletingRebalance") return this.#sync(request);
    const withoutHeld = async (isChecked: boolean): Promise<SyncAnswer> => {
      if (this.#isClosed) return { refusal: "NOT_COORDINATOR" };
      // The leader joins again, and repeats its assignment.
      if (!isChecked) return { refusal: "REBALANCE_IN_PROGRESS" };
      const assignments = new Map(request.assignments);
      for (const [memberId, assignment] of assignments)
        assignments.set(
          memberId,
          withoutPartitions(assignment, (at) => this.waits.isHeld(at)),
        );
      return await this.#sync({ ...request, assignments });
    };
    const assigned = [...request.assignments.values()].flatMap((assignment) => assignedPartitions(assignment) ?? []);
    if (assigned.length === 0) return this.#sync(request);
    return this.waits.checkAssigned(assigned, this.#members)?.then(withoutHeld) ?? withoutHeld(true);
  }

  /** Kafka Streams fails if the partitions differ from the tasks in the rest of its assignment. */
  get #holdsChildren(): boolean {
    return this.protocolType === "consumer" && this.#group.protocol !== "stream";
  }

  #sync(request: SyncRequest): Promise<SyncAnswer> {
    return new Promise((resolve) => {
      const ticket = this.#nextTicket++;
      this.#syncs.set(ticket, resolve);
      this.#group.sync(request, ticket, this.#nowMs());
      this.#act();
    });
  }

  heartbeat(request: MemberOfGeneration): Refusal | undefined {
    if (this.#holdsChildren && this.state === "Stable") {
      const { generation } = this.#group;
      if (this.#subscribed?.generation !== generation)
        this.#subscribed = { generation, topics: this.subscribedTopics() ?? [] };
      void this.waits.check(this.#subscribed.topics, this.#members);
    }
    return this.#group.heartbeat(request, this.#nowMs());
  }

  reassign(why: string): void {
    if (this.#isClosed) return;
    this.#group.reassign(why, this.#nowMs());
    this.#act();
  }

  readers(clientId?: string): Reader[] {
    return (this.#holdsChildren ? this.#group.roster.all() : [])
      .filter(({ profile }) => clientId === undefined || shortClientId(profile.clientId) === clientId)
      .map((member) => {
        const { memberId, clientId, clientHost } = member.profile;
        const partitions = assignedPartitions(member.assignment) ?? [];
        return { memberId, clientId, clientHost, silentMs: this.#silentMs(member), partitions };
      });
  }

  leave(names: readonly MemberName[]): (Refusal | undefined)[] {
    const outcomes = this.#group.leave(names, this.#nowMs());
    this.#act();
    return outcomes;
  }

  checkCommit(committer: Committer): Refusal | undefined {
    return this.#group.checkCommit(committer, this.#nowMs());
  }

  subscribedTopics(): ReadonlySet<string> | undefined {
    const topics = this.#group.roster.all().map((member) => this.#topicsOf(member));
    return topics.every((some) => some !== undefined) ? new Set(topics.flat()) : undefined;
  }

  describe(): ReturnType<Membership["describe"]> {
    const { protocol, generation, roster } = this.#group;
    const hasPartitions = this.protocolType === "consumer" && this.state === "Stable";
    const members = roster.all().map((member) => {
      const { memberId, instanceId, clientId, clientHost, sessionTimeoutMs } = member.profile;
      const partitions = hasPartitions ? assignedPartitions(member.assignment) : undefined;
      return {
        memberId,
        instanceId,
        clientId,
        clientHost,
        topics: this.#topicsOf(member) ?? [],
        partitions: partitions ?? [],
        sessionTimeoutMs,
        silentMs: this.#silentMs(member),
      };
    });
    return { protocol, generation, members };
  }

  /** Returns the members with their opaque bytes. These and the protocol are empty unless the group is stable. */
  describeOpaque(): {
    readonly protocol: string;
    readonly members: readonly (ClassicMember & { readonly metadata: Opaque })[];
  } {
    const { protocol, roster, state } = this.#group;
    if (state !== "Stable")
      return {
        protocol: "",
        members: roster.all().map(({ profile }) => ({ ...profile, metadata: "", assignment: "" })),
      };
    return {
      protocol,
      members: roster
        .all()
        .map(({ profile, assignment }) => ({ ...profile, metadata: metadataFor(profile, protocol) ?? "", assignment })),
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.stop();
    for (const waiting of [this.#joins, this.#syncs]) {
      for (const resolve of waiting.values()) resolve({ refusal: "NOT_COORDINATOR" });
      waiting.clear();
    }
  }

  #silentMs({ profile, expiresMs }: Member): number {
    return Math.max(0, profile.sessionTimeoutMs - (expiresMs - this.#nowMs()));
  }

  #topicsOf({ profile }: Member): string[] | undefined {
    return this.protocolType === "consumer"
      ? subscribedTopics(metadataFor(profile, this.#group.protocol) ?? profile.protocols[0]?.metadata ?? "")
      : undefined;
  }

  #act(): void {
    for (const effect of this.#group.takeEffects()) this.#carryOut(effect);
    if (this.state === "Empty") this.waits.clear();
    this.assignedMs = this.state === "Stable" ? Math.min(this.assignedMs, this.#nowMs()) : Number.POSITIVE_INFINITY;
    this.#timer.arm(this.#group.nextDueMs());
  }

  #carryOut(effect: ClassicEffect): void {
    switch (effect.kind) {
      case "answer-join":
        return settle(this.#joins, effect.ticket, effect.answer);
      case "answer-sync":
        return settle(this.#syncs, effect.ticket, effect.answer);
      case "save":
        return void this.#save(effect.group, effect.cause);
      case "rebalance":
        return this.#host.logger.info(
          { generation: this.#group.generation, why: effect.why },
          "a Kafka group rebalances",
        );
      default:
        return unreachable(effect);
    }
  }

  async #save({ protocolType, members, ...head }: SavedGroup, cause: SaveCause): Promise<void> {
    const put = members.map(({ memberId, ...member }) => [memberId, member] as const);
    const refusal = await this.#host
      .save({ protocolType, head, put, remove: "others" })
      .catch((thrown: unknown): Refusal => {
        if (!(thrown instanceof QuireError)) throw thrown;
        return { refusal: thrown.retry === "refresh" ? "NOT_COORDINATOR" : "COORDINATOR_NOT_AVAILABLE" };
      });
    if (this.#isClosed) return;
    this.#group.saved(cause, refusal, this.#nowMs());
    this.#act();
  }

  #nowMs(): number {
    return this.#host.clock.monotonicMs();
  }
}

function settle<Answer>(waiting: Map<Ticket, (answer: Answer) => void>, ticket: Ticket, answer: Answer): void {
  waiting.get(ticket)?.(answer);
  waiting.delete(ticket);
}

/** Half a surrogate pair would not come back from the client as it was sent. */
const shortened = (clientId: string): string =>
  [...clientId.slice(0, 2 * CLIENT_CHARACTERS_MAX)].slice(0, CLIENT_CHARACTERS_MAX).join("");

const savedGroupOf = ({ protocolType, head, members }: StoredMembership): SavedGroup => ({
  protocolType,
  ...(JSON.parse(head) as ClassicHead),
  members: [...members].map(([memberId, json]) => Object.assign(JSON.parse(json) as ClassicMember, { memberId })),
});
