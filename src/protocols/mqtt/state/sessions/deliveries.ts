import { without } from "../../../../base/algorithms/without.ts";
import type { DropReason } from "../../model/losses.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import { isShared } from "../../model/names.ts";
import { splitByIdentifier } from "../../model/subscription.ts";
import { BacklogQueue } from "./backlog-queue.ts";
import type { Backlogs } from "./backlogs.ts";
import { bytesOf, bytesOfFilter, type Ledger } from "./ledger.ts";
import type { InflightMessage, Refusal, ScanProgress, StepOf } from "./steps.ts";
import { packetIdOf, type StoredSession } from "./stored-session.ts";

type Unbound = Omit<InflightMessage, "serial">;

/** An in-flight message with many subscriptions or a long name counts as several. */
export const weightOf = ({ grants, retainedName = "" }: Unbound): number =>
  1 + (grants.length >>> 4) + (retainedName.length >>> 6);

/** The subscriptions of sessions, and the way of their messages from the backlog to the acknowledgement. */
export class Deliveries {
  readonly #ledger: Ledger;
  readonly #backlogs: Backlogs;

  constructor(ledger: Ledger, backlogs: Backlogs) {
    this.#ledger = ledger;
    this.#backlogs = backlogs;
  }

  /** A full coordinator leaves out new subscriptions. */
  subscribe(
    session: StoredSession,
    { filters, cut, mappingsVersion = 0, request }: Omit<StepOf<"subscribe">, "kind" | "host" | "seat">,
  ): void {
    const ledger = this.#ledger;
    if (session.connection !== undefined && request !== undefined) {
      if (session.connection.lastSubscribe === request) return;
      session.connection.lastSubscribe = request;
    }
    for (const [filter, grant, wantsRetained] of filters) {
      const known = session.shares?.get(filter) ?? session.subscriptionOf(filter);
      if (known !== undefined) known.grant = grant;
      else if (ledger.isFull) continue;
      else if (isShared(filter)) session.shares = (session.shares ?? new Map()).set(filter, { grant, adopted: 0 });
      else session.addSubscription(this.#backlogs.subscribe(session, filter, grant));
      if (known === undefined) ledger.counts.bytes += bytesOfFilter(filter);
      if (wantsRetained && !isShared(filter)) this.setScan(session, filter, { cut, after: "", mappingsVersion });
    }
  }

  /** In-flight messages continue, as the standard demands. */
  unsubscribe(session: StoredSession, filters: readonly string[], reason: DropReason): void {
    for (const filter of filters) {
      const subscription = session.subscriptionOf(filter);
      if (subscription !== undefined || session.shares?.has(filter)) this.#ledger.counts.bytes -= bytesOfFilter(filter);
      session.shares = without(session.shares, filter);
      if (subscription === undefined) continue;
      this.setScan(session, filter, undefined);
      this.#backlogs.unsubscribe(subscription, reason);
      session.removeSubscription(subscription);
    }
    this.fill(session);
  }

  page(session: StoredSession, { filter, scan: serial, source, found, rest }: StepOf<"page">): Refusal | undefined {
    const scan = session.scans?.get(filter);
    if (scan?.serial !== serial) return undefined;
    if (!hasIdsFor(session, found.length)) return "full";
    const grants = [session.subscriptionOf(scan.filter)?.grant ?? 0];
    const retained = found.map(([retainedName, offset]) => ({ source, offset, grants, retainedName }));
    this.#bind(session, retained);
    this.setScan(session, scan.filter, rest);
    this.fill(session, { followsScan: true });
    return undefined;
  }

  adopt(session: StoredSession, { filter, loans: deliveries }: StepOf<"adopt">): Refusal | undefined {
    const share = session.shares?.get(filter);
    if (share === undefined) return "unknown";
    if (!hasIdsFor(session, deliveries.length)) return "full";
    const fresh = deliveries.filter(({ serial }) => serial > share.adopted);
    share.adopted = fresh.at(-1)?.serial ?? share.adopted;
    const adopted = fresh.map(({ source, offset }) => ({ source, offset, grants: [share.grant] }));
    this.#bind(session, adopted);
    return undefined;
  }

  acknowledge(session: StoredSession, { released, finished, lost }: StepOf<"acknowledge">): void {
    for (const serial of released) {
      const inflight = inflightOf(session, serial);
      if (inflight !== undefined) inflight.isReleased = true;
    }
    for (const serial of lost) if (this.#finish(session, serial)) session.lost += 1;
    for (const serial of finished) this.#finish(session, serial);
    this.fill(session);
  }

  /**
   * Binds the next messages of the backlog. Every replica does so by itself, which saves a commit for each delivery.
   *
   * @param followsScan lets a large session ignore its retained messages in flight. Those of a hub that keeps
   *   subscribing would always fill the window
   */
  fill(session: StoredSession, { followsScan = false } = {}): void {
    const { connection, subscriptions, inflightMessages, scans, lastInflightSerial } = session;
    if (connection === undefined || scans !== undefined) return;
    const window = this.#ledger.isCrowded ? 1 : connection.window;
    const isLarge = session.subscriptionCount > mqttLimits.smallSession.subscriptions;
    let count = window - (inflightMessages?.size ?? 0);
    if (isLarge && followsScan && hasIdsFor(session, window * mqttLimits.copiesPerMessage))
      for (const { retainedName } of inflightMessages?.values() ?? []) if (retainedName !== undefined) count += 1;
    session.queue = isLarge ? (session.queue ?? new BacklogQueue(subscriptions)) : undefined;
    const taken =
      session.queue === undefined
        ? this.#backlogs.take(subscriptions, count, lastInflightSerial)
        : this.#backlogs.takeQueued(session.queue, count, lastInflightSerial);
    this.#bind(session, connection.splitsOverlaps ? taken.flatMap(copiesOf) : taken);
  }

  /** Removes the subscriptions and in-flight messages of an offline session. */
  clear(session: StoredSession, reason: DropReason): void {
    const filters = session.grants.map(([filter]) => filter);
    this.unsubscribe(session, filters, reason);
    const inflightMessages = [...(session.inflightMessages?.values() ?? [])];
    this.#ledger.drop(reason, inflightMessages.filter(({ isReleased }) => !isReleased).length, {
      clientId: session.clientId,
    });
    for (const { serial } of inflightMessages) this.#finish(session, serial);
  }

  #bind(session: StoredSession, messages: readonly Unbound[]): void {
    if (messages.length === 0) return;
    const inflightMessages = session.inflightMessages ?? new Map<number, InflightMessage>();
    session.inflightMessages = inflightMessages;
    const bound = messages.map((message): InflightMessage => {
      do session.lastInflightSerial += 1;
      while (inflightMessages.has(packetIdOf(session.lastInflightSerial)));
      const inflight = Object.assign(message, { serial: session.lastInflightSerial });
      inflightMessages.set(packetIdOf(inflight.serial), inflight);
      this.#ledger.counts.flights += weightOf(inflight);
      return inflight;
    });
    if (session.connection !== undefined) this.#ledger.observer?.given(session.connection, bound);
  }

  #finish(session: StoredSession, serial: number): boolean {
    const inflight = inflightOf(session, serial);
    if (inflight === undefined) return false;
    session.inflightMessages = without(session.inflightMessages, packetIdOf(serial));
    this.#ledger.counts.flights -= weightOf(inflight);
    return true;
  }

  /** A scan without sources has ended. */
  setScan(session: StoredSession, filter: string, progress: ScanProgress | undefined): void {
    const scan = progress?.cut.length ? { serial: this.#ledger.nextSerial(), filter, ...progress } : undefined;
    this.#ledger.counts.bytes += bytesOf(scan) - bytesOf(session.scans?.get(filter));
    session.scans =
      scan === undefined ? without(session.scans, filter) : (session.scans ?? new Map()).set(filter, scan);
  }
}

const copiesOf = (message: Unbound): Unbound | Unbound[] =>
  message.grants.length === 1 ? message : splitByIdentifier(message.grants).map((grants) => ({ ...message, grants }));

const hasIdsFor = ({ inflightMessages }: StoredSession, count: number): boolean =>
  (inflightMessages?.size ?? 0) + count <= mqttLimits.storedPacketIdMax;

function inflightOf({ inflightMessages }: StoredSession, serial: number): InflightMessage | undefined {
  const inflight = inflightMessages?.get(packetIdOf(serial));
  return inflight?.serial === serial ? inflight : undefined;
}
