import { Fifo } from "../../../../base/algorithms/fifo.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { CallOutflow } from "../../../../server/security/session-call.ts";
import { deliverable, needsProperties, WIDE_CHARACTER } from "../../model/deliverable.ts";
import { type DropReason, isRequested } from "../../model/losses.ts";
import type { StoredMessage } from "../../model/message.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import { type Grant, grantedQos, splitByIdentifier } from "../../model/subscription.ts";
import type { InflightMessage } from "../../state/sessions/steps.ts";
import { packetIdOf } from "../../state/sessions/stored-session.ts";
import { expected } from "../retrying.ts";
import type { LiveSubscriber } from "./broadcast.ts";
import { deliveryOf, remainingSeconds } from "./delivery-of.ts";
import { Outgoing } from "./outgoing.ts";
import { PacketWindow } from "./packet-window.ts";
import { retainedPage } from "./retained-page.ts";
import type { SessionParts } from "./session-parts.ts";

/** A message for many overlapping subscriptions takes the memory of several. */
const weightOf = (queued: Outgoing | (() => void)): number =>
  typeof queued === "function" ? 1 : 1 + (queued.grants.length >>> 3);

/** Sends the messages for one client in their order, as fast as its socket, its window and its quota allow. */
export class Sender implements LiveSubscriber {
  readonly window: PacketWindow;
  /** The retained messages that the coordinator is about to bind to packet ids. */
  page: readonly StoredMessage[] | undefined;
  /** The messages that retention or a limit has removed during this connection. */
  lost = 0;
  readonly #session: SessionParts;
  /** A function is called when its turn comes. */
  readonly #queue = new Fifo<Outgoing | (() => void)>();
  /** The live messages that wait for a SUBACK or for retained messages. */
  #held: Outgoing[] | undefined;
  #holds = 0;
  #weight = 0;
  #lastInflightSerial = 0;
  #isBusy = false;
  #outflow: CallOutflow | undefined;

  constructor(session: SessionParts) {
    this.#session = session;
    this.window = new PacketWindow(session);
  }

  /** The coordinator delivers QoS 1 and 2 to a stored session. */
  offer(source: ReplicaSetId, message: StoredMessage, grants: readonly Grant[]): void {
    const { isStored, client } = this.#session;
    if (isStored && message.qos > 0) return;
    if (grants.length > 1 && client.takesProperties)
      for (const copy of splitByIdentifier(grants)) this.#offerCopy(source, message, copy);
    else this.#offerCopy(source, message, grants);
  }

  #offerCopy(source: ReplicaSetId, message: StoredMessage, grants: readonly Grant[]): void {
    const session = this.#session;
    if (session.hasEnded) return;
    const outgoing = new Outgoing(source, message.offset, grants);
    if (this.#holds === 0 && this.#queue.size === 0 && this.#maySend() && this.#send(outgoing, message)) return;
    const { memory } = session.host;
    // A queue may be as long as the free room, so the longest ones reach their limit first.
    const limit = Math.min(
      session.queuedMax,
      Math.max(mqttLimits.queuedWhenShort, mqttLimits.queuedPerBroker - memory.queued),
    );
    if (this.#weight >= limit) return this.#overflow(message, grants, limit);
    this.#count(weightOf(outgoing));
    (this.#held ?? this.#queue).push(outgoing);
  }

  /**
   * Ignores the in-flight messages that it has already. Released ones go first, because a PUBREL must not wait behind a
   * message for which the window has no room.
   */
  addInflight(inflightMessages: readonly InflightMessage[]): void {
    const fresh = inflightMessages.filter(({ serial }) => serial > this.#lastInflightSerial);
    this.#lastInflightSerial = fresh.at(-1)?.serial ?? this.#lastInflightSerial;
    for (const inflight of fresh.sort((a, b) => Number(b.isReleased === true) - Number(a.isReleased === true))) {
      const outgoing = new Outgoing(inflight.source, inflight.offset, inflight.grants);
      outgoing.inflight = inflight;
      outgoing.isRetained = inflight.retainedName !== undefined;
      outgoing.message = this.page?.find(
        ({ name, offset }) => offset === inflight.offset && name === inflight.retainedName,
      );
      this.window.expect(outgoing, packetIdOf(inflight.serial));
      this.add(outgoing);
    }
  }

  /** The caller bounds these messages. */
  add(next: Outgoing | (() => void)): void {
    if (this.#session.hasEnded) return typeof next === "function" ? next() : undefined;
    this.#count(weightOf(next));
    this.#queue.push(next);
    if (this.#queue.size === 1) this.pump();
  }

  /** Resolves when all earlier messages are sent, or the connection has ended. */
  turn(): Promise<void> {
    return new Promise((resolve) => this.add(() => resolve()));
  }

  /** Keeps live messages back until the matching `resume`. */
  hold(): void {
    this.#holds += 1;
    this.#held ??= [];
  }

  resume(): void {
    if (--this.#holds > 0) return;
    for (const outgoing of this.#held ?? []) this.#queue.push(outgoing);
    this.#held = undefined;
    this.pump();
  }

  pump(): void {
    if (this.#isBusy) return;
    const { routing } = this.#session.host;
    this.#isBusy = true;
    for (let next = this.#queue.at(0); next !== undefined && this.#session.isRunning; next = this.#queue.at(0)) {
      if (typeof next === "function") next();
      else if (next.awaits === "turn" && next.inflight?.isReleased) this.window.release(next, this.window.idFor(next));
      else if (next.awaits === "turn") {
        if (!this.#maySend()) break;
        const message = next.message === undefined ? routing.mqtt.cache.find(next) : next.message;
        if (message === undefined) return this.#load(next);
        if (!this.#send(next, message)) break;
      }
      if (this.#queue.shift() !== undefined) this.#count(-weightOf(next));
    }
    this.#isBusy = false;
  }

  /**
   * Counts the messages that end with the connection. Coordinators keep the in-flight messages and the shared
   * deliveries.
   */
  close(reason: DropReason): void {
    const { host, clientId } = this.#session;
    let lost = this.#held?.length ?? 0;
    this.#count(-this.#weight);
    this.#held = undefined;
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) {
      if (typeof next === "function") next();
      else if (next.inflight === undefined && next.settle === undefined && !next.isRetained) lost += 1;
    }
    host.routing.mqtt.dropped.count(reason, lost, { clientId });
    const { stalledAt } = this.window;
    if (stalledAt !== undefined && !this.#session.client.takesProperties) host.stalls.add(clientId, stalledAt);
    this.#outflow?.close();
    this.window.flush();
  }

  get queued(): number {
    return this.#queue.size + (this.#held?.length ?? 0);
  }

  /** Returns the number of the session's own messages from these sources that wait on this broker. */
  queuedIn(sources: ReadonlySet<ReplicaSetId>): number {
    const isOwn = (next: Outgoing | (() => void) | undefined): boolean =>
      typeof next === "object" && next.settle === undefined && sources.has(next.source);
    let count = this.#held?.filter(isOwn).length ?? 0;
    for (let at = 0; at < this.#queue.size; at++) if (isOwn(this.#queue.at(at))) count += 1;
    return count;
  }

  #count(weight: number): void {
    this.#weight += weight;
    this.#session.host.memory.queued += weight;
  }

  #maySend(): boolean {
    const { isRunning, client, call } = this.#session;
    if (!isRunning || client.isCongested) return false;
    if (this.#outflow === undefined && call.isLimited()) this.#outflow = call.outflow(() => this.pump());
    return this.#outflow?.isOpen() ?? true;
  }

  /** Returns false if the message must wait for the window. */
  #send(outgoing: Outgoing, message: StoredMessage | null): boolean {
    const { client, clientId, access, host } = this.#session;
    const { window } = this;
    // A retained message is only gone if a newer one has replaced it.
    if (message === null) return this.#skip(outgoing, 2, outgoing.isRetained ? undefined : "retention");
    const readable = deliverable(message);
    const delivery = deliveryOf(readable ?? message, outgoing.grants, clientId);
    const isRepeated = window.isRepeated(outgoing);
    if (delivery === undefined || (isRepeated && delivery.qos === 0)) return this.#skip(outgoing, 0, undefined);
    const { qos } = delivery;
    if (!access.mayReceive(message.name)) return this.#skip(outgoing, qos, "denied");
    if (readable === undefined || this.#isTooWide(outgoing, message))
      return this.#skip(outgoing, qos, "unreadable_name", message.name);
    const seconds = remainingSeconds(message, host.routing.time);
    // The standard lets no message expire whose delivery has begun.
    if (seconds === -1 && !isRepeated) return this.#skip(outgoing, qos, "message_expired");
    if (qos > 0 && window.isFullFor(qos)) return false;
    delivery.expirySeconds = seconds === -1 ? 0 : seconds;
    delivery.isDuplicate = isRepeated;
    delivery.retain ||= outgoing.isRetained;
    delivery.packetId = qos === 0 ? 0 : window.idFor(outgoing);
    if (!client.deliver(delivery)) return this.#skip(outgoing, qos, "too_large");
    if (readable.isShortened || (!client.takesProperties && needsProperties(message))) host.shortenedDeliveries.add();
    host.traffic.delivered[qos] += 1;
    // A shared delivery counts for its group.
    const topic = outgoing.settle === undefined ? host.topicOf(outgoing.source) : undefined;
    if (topic !== undefined) this.#session.log.delivered(topic, 1);
    this.#outflow?.sent(1, message.name.length + message.payload.length);
    if (qos === 0) window.finish(outgoing, "finished");
    else window.sent(outgoing, delivery.packetId, qos);
    return true;
  }

  #isTooWide(outgoing: Outgoing, { name }: StoredMessage): boolean {
    const { client, clientId, host } = this.#session;
    if (client.takesProperties || !WIDE_CHARACTER.test(name)) return false;
    return !host.routing.mqttBroker.config.emojiNames || host.stalls.blocks(clientId, outgoing);
  }

  /**
   * A client that has received a repeated message with QoS 2 still needs its PUBREL. It would otherwise ignore the next
   * message with that id.
   */
  #skip(outgoing: Outgoing, qosMax: number, reason: DropReason | undefined, messageName?: string): true {
    const { window } = this;
    if (reason !== undefined) this.#drop(reason, messageName);
    const mayHoldId =
      qosMax === 2 && window.isRepeated(outgoing) && outgoing.grants.some((grant) => grantedQos(grant) === 2);
    if (mayHoldId) window.release(outgoing, window.idFor(outgoing));
    else window.finish(outgoing, reason !== undefined && !isRequested(reason) ? "lost" : "finished");
    return true;
  }

  #overflow(message: StoredMessage, grants: readonly Grant[], limit: number): void {
    const { clientId } = this.#session;
    const qos = deliveryOf(message, grants, clientId)?.qos;
    if (qos !== undefined) this.#drop("slow_subscriber");
    if (qos === undefined || qos === 0) return;
    const remedy = "read faster, or use a persistent session, whose backlog stays on disk";
    this.#session.end(
      new QuireError(
        "BUFFER_FULL",
        `${limit} messages wait for this client, which is the limit (mqtt.queuedMax); ${remedy}`,
        { details: { limit } },
      ),
    );
  }

  #drop(reason: DropReason, messageName?: string): void {
    const { host, clientId } = this.#session;
    if (!isRequested(reason)) this.lost += 1;
    host.routing.mqtt.dropped.count(reason, 1, { clientId, messageName });
  }

  #load(outgoing: Outgoing): void {
    this.#read(outgoing).then(
      (message) => {
        outgoing.message = message ?? null;
        this.#isBusy = false;
        this.pump();
      },
      (thrown: unknown) => this.#session.end(expected(thrown)),
    );
  }

  async #read(outgoing: Outgoing): Promise<StoredMessage | undefined> {
    const { cache, mappings } = this.#session.host.routing.mqtt;
    const { offset, inflight } = outgoing;
    const source =
      inflight?.retainedName === undefined ? undefined : mappings.sources().find(({ id }) => id === outgoing.source);
    for (let after: string | undefined = ""; source !== undefined && after !== undefined;) {
      const page = await retainedPage(this.#session, {
        source,
        filter: inflight?.retainedName as string,
        before: Math.max(0, offset + 1),
        after,
        countMax: 1,
      });
      if (page.messages.length > 0) return page.messages[0];
      after = page.next;
    }
    return offset < 0 ? undefined : await cache.load(outgoing);
  }
}
