import { without } from "../../../../base/algorithms/without.ts";
import type { DropReason } from "../../model/losses.ts";
import { ConnectionIndex } from "./connection-index.ts";
import type { Deliveries } from "./deliveries.ts";
import { DeviceIndex } from "./device-index.ts";
import { bytesOf, type EvictionReason, type Ledger } from "./ledger.ts";
import type { PublishOutbox } from "./publish-outbox.ts";
import type { IncomingMessage, Newcomer, Refusal, StepOf, Will } from "./steps.ts";
import { type Connection, StoredSession } from "./stored-session.ts";

/** The lives of the sessions of a coordinator: connections, wills, expiry, and incoming messages with QoS 2. */
export class SessionTable {
  readonly byClientId = new Map<string, StoredSession>();
  readonly byConnection = new ConnectionIndex<StoredSession>();
  readonly byDevice = new DeviceIndex<StoredSession>();
  readonly #ledger: Ledger;
  readonly #deliveries: Deliveries;
  readonly #outbox: PublishOutbox;

  constructor(ledger: Ledger, deliveries: Deliveries, outbox: PublishOutbox) {
    this.#ledger = ledger;
    this.#deliveries = deliveries;
    this.#outbox = outbox;
  }

  connect(step: StepOf<"connect">): Refusal | undefined {
    const { host, seat: connectionId, clientId, user, cleanStart, expiryMs, window, will } = step;
    const ledger = this.#ledger;
    if (this.byConnection.get(step) !== undefined) return undefined;
    this.expire(clientId);
    const former = this.byClientId.get(clientId);
    if (former?.isOpenTo(user) === false) return "other user";
    // A full coordinator still takes known devices and sessions that end with their connection, until these have
    // doubled its size.
    if (
      former === undefined && expiryMs > 0
        ? ledger.isFull
        : ledger.counts.bytes + ledger.counts.outboxBytes > 2 * ledger.limits.sessionBytes
    )
      return "full";
    const owesWill = former?.will !== undefined && (former.isOnline || !cleanStart);
    // A host that works has ended the former connection by now, and has sent its will. A client that returns from a
    // failed host has never been gone.
    if (former !== undefined) this.#evict(former, "taken over", false);
    if (cleanStart) this.delete(clientId);

    const epoch = ledger.nextSerial();
    const isPresent = this.byClientId.has(clientId);
    const session = this.byClientId.get(clientId) ?? this.create(clientId, epoch);
    session.user = user;
    session.expiryMs = expiryMs;
    this.#setWill(session, will);
    for (const subscription of session.subscriptions) if (subscription.isResting) subscription.skipBacklog();
    this.#setConnection(session, {
      host,
      seat: connectionId,
      epoch,
      window,
      ...(step.splitsOverlaps && { splitsOverlaps: true }),
      isPresent,
      owesWill,
      repeatsThrough: session.lastInflightSerial,
    });
    this.#deliveries.fill(session);
    return undefined;
  }

  create(clientId: string, serial: number): StoredSession {
    const session = new StoredSession(clientId, serial);
    this.byClientId.set(clientId, session);
    this.#ledger.counts.bytes += bytesOf(clientId);
    return session;
  }

  disconnect(session: StoredSession, will: boolean | "if owed", expiryMs = session.expiryMs): void {
    const sendsWill = will === "if owed" ? session.connection?.owesWill : will;
    this.#setConnection(session, undefined);
    session.expiryMs = expiryMs;
    if (!sendsWill) this.#setWill(session, undefined);
    if (session.will?.delayMs === 0) this.#sendWill(session);
    if (expiryMs === 0) this.#end(session, "session_ended");
    else this.#ledger.observer?.due(session.dueMs);
  }

  dateWill(session: StoredSession, notBeforeMs: number): void {
    if (session.will !== undefined) this.#setWill(session, { ...session.will, notBeforeMs });
  }

  abandon(host: string): void {
    for (const [, session] of this.byConnection.ofHost(host)) this.#evict(session, "abandoned", true);
  }

  /** Returns the sessions that have the newcomer's will from an earlier connection, with another client id. */
  replacedBy(newcomer: Newcomer): StoredSession[] {
    return [...this.byDevice.identical(newcomer)].filter(
      ({ clientId, will }) => clientId !== newcomer.clientId && (will?.device?.sinceMs ?? 0) < newcomer.sinceMs,
    );
  }

  /** Their connections stay, because they may be those of other devices. */
  replaceWills(newcomer: Newcomer): void {
    const replaced = this.replacedBy(newcomer);
    for (const session of replaced) this.#setWill(session, undefined);
    this.#ledger.drop("replaced_will", replaced.length, { by: newcomer.clientId });
  }

  expire(clientId: string): void {
    const session = this.byClientId.get(clientId);
    const { earliestMs } = this.#ledger.time;
    if (session === undefined) return;
    if (session.endMs <= earliestMs) return this.#end(session, "session_expired");
    if (session.dueMs <= earliestMs) this.#sendWill(session);
  }

  delete(clientId: string): Refusal | undefined {
    const session = this.byClientId.get(clientId);
    if (session === undefined) return "unknown";
    this.#evict(session, "deleted", true);
    if (this.byClientId.has(clientId)) this.#end(session, "session_ended");
    return undefined;
  }

  /**
   * The id and the message are stored in one step, so a repeated PUBLISH is recognised exactly if its message will be
   * appended.
   */
  receive(session: StoredSession, { packetId, parcel: pending }: IncomingMessage): Refusal | undefined {
    const { counts, limits } = this.#ledger;
    const connection = session.connection as Connection;
    if (session.received?.has(packetId)) return undefined;
    const hasTooManyIds =
      counts.receivedIds >= limits.receivedIds && (session.received?.size ?? 0) >= limits.receivedIdsWhenShort;
    if (counts.outboxBytes >= limits.outboxBytes || hasTooManyIds) connection.isRefused = true;
    if (connection.isRefused) return "full";
    session.received = (session.received ?? new Map()).set(
      packetId,
      this.#outbox.add(pending, session.clientId, packetId),
    );
    counts.receivedIds += 1;
    return undefined;
  }

  release(session: StoredSession, packetId: number): Refusal | undefined {
    if (!session.received?.has(packetId)) return "unknown";
    session.received = without(session.received, packetId);
    this.#ledger.counts.receivedIds -= 1;
    return undefined;
  }

  /** A refused message frees its id, so that its repetition is not acknowledged. */
  endBatch(step: StepOf<"shipped">): void {
    const entries = this.#outbox.endBatch(step);
    if (step.failure === undefined) return;
    for (const { clientId, packetId, serial, name } of entries) {
      const session = this.byClientId.get(clientId);
      if (session?.received?.get(packetId) === serial) this.release(session, packetId);
      if (packetId === 0) this.#ledger.drop(step.failure, 1, { clientId, name });
    }
  }

  #evict(session: StoredSession, why: EvictionReason, sendsWill: boolean): void {
    if (session.connection === undefined) return;
    this.#ledger.observer?.evicted(session.connection, why);
    this.disconnect(session, sendsWill);
  }

  #setConnection(session: StoredSession, connection: Connection | undefined): void {
    if (session.connection !== undefined) this.byConnection.delete(session.connection);
    if (connection !== undefined) this.byConnection.add(connection, session);
    session.connection = connection;
    session.queue = undefined;
    session.sinceMs = this.#ledger.time.latestMs;
    for (const subscription of session.subscriptions) subscription.list.put(subscription);
  }

  #setWill(session: StoredSession, will: Will | undefined): void {
    this.#ledger.counts.bytes += bytesOf(will) - bytesOf(session.will);
    this.byDevice.delete(session.will?.device, session);
    this.byDevice.add(will?.device, session);
    session.will = will;
  }

  #sendWill(session: StoredSession): void {
    if (session.will !== undefined) this.#outbox.add(session.will, session.clientId, 0);
    this.#setWill(session, undefined);
  }

  #end(session: StoredSession, reason: DropReason): void {
    const { counts } = this.#ledger;
    this.#sendWill(session);
    this.#deliveries.clear(session, reason);
    this.byClientId.delete(session.clientId);
    counts.bytes -= bytesOf(session.clientId);
    counts.receivedIds -= session.received?.size ?? 0;
  }
}
