/**
 * The classic protocol of a group, as a state machine without IO.
 *
 * | State | Waits for | Next |
 * | --- | --- | --- |
 * | Empty | a member | PreparingRebalance |
 * | PreparingRebalance | JoinGroup of all members, or the rebalance timeout | CompletingRebalance, or Empty; both begin a generation |
 * | CompletingRebalance | SyncGroup of the leader, and the storing of its assignment | Stable, or PreparingRebalance |
 * | Stable | a member that joins, leaves, expires or changes its protocols | PreparingRebalance |
 *
 * Cooperative rebalancing needs nothing more: its members keep their partitions while they join, and start a second
 * rebalance themselves.
 */
import { sumOf } from "../../../../../base/algorithms/sum-of.ts";
import type { Committer, Refusal } from "../kafka-groups-port.ts";
import { checkGroupBytes, checkJoin } from "./check-join.ts";
import type { ClassicEffect, SaveCause } from "./classic-effects.ts";
import type {
  JoinAnswer,
  Joined,
  JoinRequest,
  MemberName,
  MemberOfGeneration,
  MemberProfile,
  SavedGroup,
  SyncAnswer,
  SyncRequest,
} from "./classic-port.ts";
import { areSameProtocols, type Member, metadataFor, Roster, type Ticket } from "./roster.ts";

const NEVER = Number.POSITIVE_INFINITY;
/**
 * The time for which a new member may wait for its first generation. Its client has probably given up by then, and
 * joined again with another id.
 */
const NEW_MEMBER_MS = 300_000;
const SAVE_RETRY_MS = 1_000;
const REBALANCING = { refusal: "REBALANCE_IN_PROGRESS" } as const;
const UNKNOWN = { refusal: "UNKNOWN_MEMBER_ID" } as const;
const IDLE = { isNew: false, owesSync: false, joining: undefined, syncing: undefined } as const;

/** All times are on the monotonic clock. Every ticket gets exactly one answer among the effects. */
export class ClassicGroup {
  readonly roster = new Roster();
  state: "Empty" | "PreparingRebalance" | "CompletingRebalance" | "Stable" = "Empty";
  protocolType = "";
  protocol = "";
  generation = 0;
  #leader = "";
  readonly #initialDelayMs: number;
  #effects: ClassicEffect[] = [];
  /**
   * While the group prepares a rebalance, the time until which members may join. Afterwards, the time until which they
   * must ask for their assignments. In an empty group, the time at which a failed write is repeated.
   */
  #deadlineMs = NEVER;
  /** In the first rebalance of an empty group, the time up to which new members may postpone the deadline. */
  #gatherUntilMs: number | undefined;
  #isAssigned = false;
  /** The ids of the stored members that have sent nothing to this coordinator yet. */
  readonly #unheard: Set<string>;

  constructor({
    initialDelayMs,
    saved,
    nowMs,
  }: { readonly initialDelayMs: number; readonly saved: SavedGroup | undefined; readonly nowMs: number }) {
    this.#initialDelayMs = initialDelayMs;
    this.#unheard = new Set(saved?.members.map(({ memberId }) => memberId));
    if (saved === undefined) return;
    ({
      protocolType: this.protocolType,
      protocol: this.protocol,
      generation: this.generation,
      leader: this.#leader,
    } = saved);
    for (const { assignment, ...profile } of saved.members)
      this.roster.put({ profile, assignment, expiresMs: nowMs + profile.sessionTimeoutMs, ...IDLE });
    if (saved.members.length > 0) this.state = "Stable";
  }

  takeEffects(): ClassicEffect[] {
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }

  /** Returns the time of the next call to `tick`. Heartbeats and commits only postpone it. */
  nextDueMs(): number {
    return Math.min(this.#deadlineMs, ...this.roster.expected.values(), ...this.roster.all().map(expiryOf));
  }

  /** @param newMemberId the id for a member that has none */
  join(
    request: JoinRequest,
    { ticket, newMemberId }: { readonly ticket: Ticket; readonly newMemberId: string },
    nowMs: number,
  ): void {
    const { protocolType, takesIdFirst, canSkipAssignment, ...profile } = request;
    const refusal = checkJoin(this.roster, this.protocolType, request);
    const former = this.roster.ofInstance(profile.instanceId);
    if (refusal !== undefined) this.#answer(ticket, refusal);
    else if (profile.memberId !== "") {
      if (profile.instanceId === null && this.roster.expected.delete(profile.memberId))
        this.#add(profile, protocolType, ticket, nowMs);
      else this.#rejoin(profile, ticket, nowMs);
    } else if (former !== undefined)
      this.#replace(former, { ...profile, memberId: newMemberId }, { ticket, canSkipAssignment }, nowMs);
    else if (profile.instanceId === null && takesIdFirst) {
      this.roster.expected.set(newMemberId, nowMs + profile.sessionTimeoutMs);
      this.#answer(ticket, { refusal: "MEMBER_ID_REQUIRED", memberId: newMemberId });
    } else this.#add({ ...profile, memberId: newMemberId }, protocolType, ticket, nowMs);
    this.#advance(nowMs);
  }

  sync(request: SyncRequest, ticket: Ticket, nowMs: number): void {
    const member = this.#checkSync(request);
    if ("refusal" in member) return void this.#effects.push({ kind: "answer-sync", ticket, answer: member });
    // The client has given up its earlier request.
    this.#answerSync(member, REBALANCING, nowMs);
    member.syncing = ticket;
    member.owesSync = false;
    if (this.state === "Stable") this.#answerSync(member, this.#assignmentOf(member), nowMs);
    else if (request.memberId === this.#leader && !this.#isAssigned) this.#assign(request, nowMs);
  }

  heartbeat(request: MemberOfGeneration, nowMs: number): Refusal | undefined {
    const member = this.#current(request);
    if ("refusal" in member) return member;
    renew(member, nowMs);
    return this.state === "PreparingRebalance" ? REBALANCING : undefined;
  }

  /** Asks the members for a new assignment, unless one is still to come. */
  reassign(why: string, nowMs: number): void {
    if (this.state === "Stable" || (this.state === "CompletingRebalance" && this.#isAssigned))
      this.#rebalance(why, nowMs);
  }

  /** Returns one outcome for each name. An administrator removes a static member by its instance id alone. */
  leave(names: readonly MemberName[], nowMs: number): (Refusal | undefined)[] {
    const outcomes = names.map((name) => {
      if (this.roster.expected.delete(name.memberId)) return undefined;
      const member =
        name.memberId === "" ? (this.roster.ofInstance(name.instanceId) ?? UNKNOWN) : this.roster.identify(name);
      if ("refusal" in member) return member;
      this.#remove(member, "has left", nowMs);
      return undefined;
    });
    this.#advance(nowMs);
    return outcomes;
  }

  /**
   * Members may commit while the group prepares a rebalance, because they do so before they give up their partitions.
   */
  checkCommit(committer: Committer, nowMs: number): Refusal | undefined {
    const { memberId, instanceId, generation, isTransactional } = committer;
    // Older transactional producers do not name the member.
    if (generation < 0 && memberId === "" && instanceId === null) return isTransactional ? undefined : UNKNOWN;
    const member = this.#current(committer);
    if ("refusal" in member) return member;
    if (isTransactional) return undefined;
    if (this.state === "CompletingRebalance") return REBALANCING;
    renew(member, nowMs);
    return undefined;
  }

  /** Reports the outcome of a `save` effect. The group may have moved on since. */
  saved(cause: SaveCause, refusal: Refusal | undefined, nowMs: number): void {
    if (cause.kind === "assigned" && this.state === "CompletingRebalance" && this.generation === cause.generation)
      this.#distribute(refusal, nowMs);
    // No member causes another write, and offsets do not expire while the stored group has members.
    if (cause.kind === "emptied" && this.state === "Empty" && refusal?.refusal === "COORDINATOR_NOT_AVAILABLE")
      this.#deadlineMs = nowMs + SAVE_RETRY_MS;
    if (cause.kind !== "replaced" || this.state !== "Stable") return;
    const member = this.roster.get(cause.memberId);
    if (member?.joining !== cause.ticket) return;
    const joined = this.#joined(member);
    // A leader that cannot skip the assignment must not learn that it leads, because a stable group would ignore its
    // new assignment.
    const answer = cause.canSkipAssignment
      ? { ...joined, skipAssignment: joined.leader === cause.memberId }
      : { ...joined, leader: cause.leader, members: [] };
    this.#answerJoin(member, refusal ?? answer, nowMs);
  }

  /**
   * Ends what has timed out.
   *
   * @param lateMs the time for which the broker could not receive requests, which is not held against members
   */
  tick(nowMs: number, lateMs = 0): void {
    const { roster } = this;
    this.#deadlineMs += lateMs;
    for (const member of roster.all()) member.expiresMs += lateMs;
    for (const [memberId, expiresMs] of roster.expected) if (expiresMs <= nowMs) roster.expected.delete(memberId);
    for (const member of roster.all())
      if (expiryOf(member) <= nowMs) this.#remove(member, "has sent no heartbeat within its session timeout", nowMs);
    if (this.state !== "PreparingRebalance" && this.#deadlineMs <= nowMs) {
      this.#deadlineMs = NEVER;
      if (this.state === "Empty") this.#save({ kind: "emptied" });
      for (const member of roster.all())
        if (member.owesSync)
          this.#remove(member, "has not asked for its assignment within the rebalance timeout", nowMs);
    }
    this.#advance(nowMs);
  }

  #add(profile: MemberProfile, protocolType: string, ticket: Ticket, nowMs: number): void {
    this.protocolType = protocolType;
    this.roster.put({
      ...IDLE,
      profile,
      assignment: "",
      expiresMs: nowMs + NEW_MEMBER_MS,
      isNew: true,
      joining: ticket,
    });
    this.#rebalance(`member ${profile.memberId} has joined`, nowMs);
    if (this.#gatherUntilMs !== undefined)
      this.#deadlineMs = Math.min(this.#gatherUntilMs, nowMs + this.#initialDelayMs);
  }

  #rejoin(profile: MemberProfile, ticket: Ticket, nowMs: number): void {
    const member = this.#identify(profile, { mayBeNewer: true });
    if ("refusal" in member) return this.#answer(ticket, member);
    const isChanged = !areSameProtocols(member.profile.protocols, profile.protocols);
    // The leader of a stable group joins to assign again, for example because a topic has more partitions. Any other
    // unchanged member has lost an answer.
    const isRepeated =
      !isChanged &&
      (this.state === "CompletingRebalance" || (this.state === "Stable" && profile.memberId !== this.#leader));
    if (isRepeated) return this.#answer(ticket, this.#joined(member));
    this.#answerJoin(member, REBALANCING, nowMs);
    this.roster.put({ ...member, profile: { ...profile, instanceId: member.profile.instanceId }, joining: ticket });
    this.#rebalance(`member ${profile.memberId} has joined again`, nowMs);
  }

  /** Gives the place of a static member to its new process. */
  #replace(
    former: Member,
    profile: MemberProfile,
    how: { readonly ticket: Ticket; readonly canSkipAssignment: boolean },
    nowMs: number,
  ): void {
    const leader = this.#leader;
    this.#dismiss(former, { refusal: "FENCED_INSTANCE_ID" }, nowMs);
    this.roster.put({ ...former, profile, isNew: false, joining: how.ticket });
    if (leader === former.profile.memberId) this.#leader = profile.memberId;
    // While a rebalance completes, the leader may assign to the former id.
    if (this.state !== "Stable" || this.roster.chooseProtocol() !== this.protocol)
      this.#rebalance(`static member ${profile.instanceId} has restarted`, nowMs);
    else this.#save({ kind: "replaced", memberId: profile.memberId, leader, ...how });
  }

  #remove(member: Member, why: string, nowMs: number): void {
    this.#dismiss(member, UNKNOWN, nowMs);
    this.#rebalance(`member ${member.profile.memberId} ${why}`, nowMs);
  }

  #dismiss(member: Member, refusal: Refusal, nowMs: number): void {
    this.#answerJoin(member, refusal, nowMs);
    this.#answerSync(member, refusal, nowMs);
    this.roster.delete(member);
  }

  #rebalance(why: string, nowMs: number): void {
    if (this.state === "PreparingRebalance") return;
    for (const member of this.roster.all()) {
      this.#answerSync(member, REBALANCING, nowMs);
      member.owesSync = false;
    }
    this.#deadlineMs = nowMs + this.roster.rebalanceTimeoutMs();
    this.#gatherUntilMs = this.state === "Empty" ? this.#deadlineMs : undefined;
    this.state = "PreparingRebalance";
    this.#effects.push({ kind: "rebalance", why });
  }

  /** Begins the next generation if nobody is to be waited for any longer. */
  #advance(nowMs: number): void {
    const { roster } = this;
    if (this.state !== "PreparingRebalance") return;
    const absent = roster.all().filter(({ joining }) => joining === undefined);
    const isWaiting = absent.length > 0 || roster.expected.size > 0 || this.#gatherUntilMs !== undefined;
    if (isWaiting && roster.size > 0 && nowMs < this.#deadlineMs) return;
    // A static member stays until its session ends.
    for (const member of absent) if (member.profile.instanceId === null) this.#dismiss(member, UNKNOWN, nowMs);
    this.#gatherUntilMs = undefined;
    this.#deadlineMs = roster.size === 0 ? NEVER : nowMs + roster.rebalanceTimeoutMs();
    const leader = [roster.get(this.#leader), ...roster.all()].find((member) => member?.joining !== undefined);
    if (leader === undefined && roster.size > 0) return;
    this.generation += 1;
    this.protocol = roster.chooseProtocol();
    this.#leader = leader?.profile.memberId ?? "";
    this.#isAssigned = false;
    this.state = leader === undefined ? "Empty" : "CompletingRebalance";
    if (leader === undefined) this.#save({ kind: "emptied" });
    for (const member of roster.all()) {
      member.isNew = false;
      member.owesSync = true;
      this.#answerJoin(member, this.#joined(member), nowMs);
    }
  }

  #assign({ assignments }: SyncRequest, nowMs: number): void {
    const assigned = this.roster
      .all()
      .map((member) => ({ ...member, assignment: assignments.get(member.profile.memberId) ?? "" }));
    const bytesOf = (members: readonly Member[]): number => sumOf(members, ({ assignment }) => assignment.length);
    const refusal = checkGroupBytes(this.roster, bytesOf(assigned) - bytesOf(this.roster.all()));
    if (refusal !== undefined) return this.#distribute(refusal, nowMs);
    for (const member of assigned) this.roster.put(member);
    this.#isAssigned = true;
    this.#save({ kind: "assigned", generation: this.generation });
  }

  #distribute(refusal: Refusal | undefined, nowMs: number): void {
    for (const member of this.roster.all()) this.#answerSync(member, refusal ?? this.#assignmentOf(member), nowMs);
    if (refusal === undefined) this.state = "Stable";
    else this.#rebalance("the assignment could not be stored", nowMs);
  }

  #save(cause: SaveCause): void {
    const { protocolType, protocol, generation } = this;
    // With only the chosen protocol, the next coordinator would refuse a new member that shares another one with the
    // group.
    const members = this.roster.all().map(({ profile, assignment }) => ({ ...profile, assignment }));
    this.#effects.push({
      kind: "save",
      group: { protocolType, protocol, generation, leader: this.#leader, members },
      cause,
    });
  }

  #current(request: MemberOfGeneration): Member | Refusal {
    const member = this.#identify(request, { mayBeNewer: request.generation > this.generation });
    return "refusal" in member || request.generation === this.generation ? member : { refusal: "ILLEGAL_GENERATION" };
  }

  /**
   * A static member that restarts during a rebalance gets its new id before that is stored. The next coordinator may
   * thus know only the former id. It lets the member join again, because a fenced client stops for good.
   */
  #identify(name: MemberName, { mayBeNewer }: { readonly mayBeNewer: boolean }): Member | Refusal {
    const member = this.roster.identify(name);
    if (!("refusal" in member)) {
      this.#unheard.delete(name.memberId);
      return member;
    }
    const stored = this.roster.ofInstance(name.instanceId);
    return mayBeNewer && stored !== undefined && this.#unheard.has(stored.profile.memberId) ? UNKNOWN : member;
  }

  #checkSync(request: SyncRequest): Member | Refusal {
    const member = this.#current(request);
    if ("refusal" in member) return member;
    const fits =
      (request.protocolType ?? this.protocolType) === this.protocolType &&
      (request.protocol ?? this.protocol) === this.protocol;
    if (!fits) return { refusal: "INCONSISTENT_GROUP_PROTOCOL" };
    return this.state === "PreparingRebalance" ? REBALANCING : member;
  }

  #joined({ profile: { memberId } }: Member): Joined {
    const { generation, protocolType, protocol } = this;
    const members = (memberId === this.#leader ? this.roster.all() : []).map(({ profile }) => {
      return {
        memberId: profile.memberId,
        instanceId: profile.instanceId,
        metadata: metadataFor(profile, protocol) ?? "",
      };
    });
    return { memberId, generation, protocolType, protocol, leader: this.#leader, skipAssignment: false, members };
  }

  #assignmentOf({ assignment }: Member): SyncAnswer {
    return { protocolType: this.protocolType, protocol: this.protocol, assignment };
  }

  #answer(ticket: Ticket, answer: JoinAnswer): void {
    this.#effects.push({ kind: "answer-join", ticket, answer });
  }

  /** This and `#answerSync` renew the session, because a member sends no heartbeats while it waits. */
  #answerJoin(member: Member, answer: JoinAnswer, nowMs: number): void {
    if (member.joining === undefined) return;
    this.#answer(member.joining, answer);
    member.joining = undefined;
    renew(member, nowMs);
  }

  #answerSync(member: Member, answer: SyncAnswer, nowMs: number): void {
    if (member.syncing === undefined) return;
    this.#effects.push({ kind: "answer-sync", ticket: member.syncing, answer });
    member.syncing = undefined;
    renew(member, nowMs);
  }
}

function renew(member: Member, nowMs: number): void {
  if (!member.isNew) member.expiresMs = nowMs + member.profile.sessionTimeoutMs;
}

const expiryOf = ({ isNew, joining, syncing, expiresMs }: Member): number =>
  isNew || (joining === undefined && syncing === undefined) ? expiresMs : NEVER;
