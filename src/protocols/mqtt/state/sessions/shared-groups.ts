import { Fifo } from "../../../../base/algorithms/fifo.ts";
import type { Backlogs } from "./backlogs.ts";
import { ConnectionIndex } from "./connection-index.ts";
import { bytesOf, bytesOfFilter, type EvictionReason, type Ledger } from "./ledger.ts";
import type { Subscriber, Subscription } from "./match-list.ts";
import type { ConnectionId, Membership, Place, Refusal, SharedDelivery, StepOf } from "./steps.ts";

export interface Member {
  readonly group: SharedGroup;
  readonly clientId: string;
  readonly session: number;
  /** Whether the session outlives a failed host. */
  readonly isStored: boolean;
  epoch: number;
  seat: (ConnectionId & { readonly window: number }) | undefined;
  /** By serial, oldest first. */
  readonly deliveries: Map<number, SharedDelivery>;
}

/** The group collects messages also while all members are offline, like a subscription with QoS 1. */
const GROUP_GRANT = 1;

/**
 * The sessions that have subscribed to one `$share/GROUP/FILTER`. The group owns the backlog, so no message waits for
 * an offline member.
 *
 * A shared subscription is not a queue group. Queue groups are cluster metadata, are limited to 100 for each topic, and
 * hold back retention, none of which a SUBSCRIBE should cause.
 */
export class SharedGroup implements Subscriber {
  readonly subscription: Subscription;
  readonly members = new Map<string, Member>();
  /** The online members that have room, in the order of their turns. */
  readonly ready = new Set<Member>();
  /** The unclaimed shared deliveries of members that have gone. They precede the backlog. */
  readonly returned = new Fifo<Place>();
  /** Counts the messages that were taken from the backlog, so that the sources take turns. */
  turn = 0;
  online = 0;
  lost = 0;

  constructor(backlogs: Backlogs, filter: string) {
    this.subscription = backlogs.subscribe(this, filter, GROUP_GRANT);
  }

  get filter(): string {
    return this.subscription.list.filter;
  }

  get isOnline(): boolean {
    return this.online > 0;
  }
}

export class SharedGroups {
  readonly byFilter = new Map<string, SharedGroup>();
  readonly byConnection = new ConnectionIndex<Member>();
  readonly #ledger: Ledger;
  readonly #backlogs: Backlogs;

  constructor(ledger: Ledger, backlogs: Backlogs) {
    this.#ledger = ledger;
    this.#backlogs = backlogs;
  }

  join(step: StepOf<"join">): Refusal | undefined {
    const { host, seat: connectionId, window, session, epoch } = step;
    if (this.byConnection.get(step) !== undefined) return undefined;
    const former = this.#find(step);
    if (former === undefined && this.#ledger.isFull) return "full";
    if (former !== undefined && former.epoch > epoch) return "no seat";
    if (former !== undefined) this.#evict(former, "taken over", former.session === session);
    const member = this.#find(step) ?? this.addMember(step, step.isStored);
    member.epoch = epoch;
    this.connect(member, { host, seat: connectionId, window });
    this.#offerTo(member);
    return undefined;
  }

  /** Adds an offline member, and its group if that is missing. */
  addMember({ filter, clientId, session, epoch }: Membership, isStored: boolean): Member {
    const group = this.byFilter.get(filter) ?? new SharedGroup(this.#backlogs, filter);
    const member: Member = { group, clientId, session, isStored, epoch, seat: undefined, deliveries: new Map() };
    this.byFilter.set(filter, group);
    group.members.set(clientId, member);
    this.#ledger.counts.bytes += sizeOf(member);
    return member;
  }

  connect(member: Member, connectionId: NonNullable<Member["seat"]>): void {
    member.seat = connectionId;
    member.group.online += 1;
    this.byConnection.add(connectionId, member);
  }

  claim({ deliveries }: Member, serials: readonly number[]): void {
    for (const serial of serials) {
      const delivery = deliveries.get(serial);
      if (delivery !== undefined) delivery.isClaimed = true;
    }
  }

  settle(member: Member, serials: readonly number[]): void {
    for (const serial of serials) if (member.deliveries.delete(serial)) this.#ledger.counts.flights -= 1;
    this.#offerTo(member);
  }

  leave(member: Member, stays: boolean): void {
    const { group, deliveries, seat: connectionId } = member;
    if (connectionId !== undefined) {
      this.byConnection.delete(connectionId);
      group.online -= 1;
    }
    member.seat = undefined;
    group.ready.delete(member);
    const unclaimed = [...deliveries.values()].filter(({ isClaimed }) => !isClaimed);
    for (const { serial, source, offset } of unclaimed.reverse()) {
      deliveries.delete(serial);
      group.returned.unshift({ source, offset });
    }
    if (!stays) this.#remove(member);
    this.dispatch(group);
  }

  abandon(host: string): void {
    const members = this.byConnection.ofHost(host).map(([, member]) => member);
    for (const member of members) member.group.ready.delete(member);
    for (const member of members) this.#evict(member, "abandoned", member.isStored);
  }

  /** The epoch protects a member that has joined again since its session was asked. */
  expel(membership: Membership): void {
    const member = this.#find(membership);
    if (member?.epoch === membership.epoch && member.seat === undefined) this.leave(member, false);
  }

  /** Gives the next messages to the ready members in turn. */
  dispatch(group: SharedGroup): void {
    const ledger = this.#ledger;
    const given = new Map<Member, SharedDelivery[]>();
    // The iteration also visits the members that it adds again.
    for (const member of group.ready) {
      const place = group.returned.shift() ?? this.#takeFromBacklog(group);
      if (place === undefined) break;
      const delivery = { serial: ledger.nextSerial(), source: place.source, offset: place.offset };
      member.deliveries.set(delivery.serial, delivery);
      given.getOrInsert(member, []).push(delivery);
      group.ready.delete(member);
      if (this.#hasRoom(member)) group.ready.add(member);
    }
    for (const [{ seat: connectionId }, deliveries] of given)
      ledger.observer?.given(connectionId as ConnectionId, deliveries);
  }

  #takeFromBacklog(group: SharedGroup): Place | undefined {
    const [place] = this.#backlogs.take([group.subscription], 1, group.turn);
    if (place === undefined) return undefined;
    group.turn += 1;
    this.#ledger.counts.flights += 1;
    return place;
  }

  #hasRoom({ deliveries, seat: connectionId }: Member): boolean {
    return connectionId !== undefined && deliveries.size < (this.#ledger.isCrowded ? 1 : connectionId.window);
  }

  #offerTo(member: Member): void {
    if (this.#hasRoom(member)) member.group.ready.add(member);
    this.dispatch(member.group);
  }

  #find({ filter, clientId }: Membership): Member | undefined {
    return this.byFilter.get(filter)?.members.get(clientId);
  }

  #evict(member: Member, why: EvictionReason, stays: boolean): void {
    if (member.seat !== undefined) this.#ledger.observer?.evicted(member.seat, why);
    this.leave(member, stays);
  }

  /** The standard forbids giving claimed shared deliveries to another member. A group ends with its last member. */
  #remove(member: Member): void {
    const { group, clientId, deliveries } = member;
    const ledger = this.#ledger;
    group.members.delete(clientId);
    const isLast = group.members.size === 0;
    const lost = deliveries.size + (isLast ? group.returned.size : 0);
    group.lost += lost;
    ledger.drop("session_ended", lost, { clientId, filter: group.filter });
    ledger.counts.flights -= lost;
    ledger.counts.bytes -= sizeOf(member);
    if (!isLast) return;
    this.byFilter.delete(group.filter);
    this.#backlogs.unsubscribe(group.subscription, "session_ended");
  }
}

const sizeOf = ({ group, clientId }: Member): number => bytesOfFilter(group.filter) + bytesOf(clientId);
