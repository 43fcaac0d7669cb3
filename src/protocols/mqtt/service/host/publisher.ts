import { Fifo } from "../../../../base/algorithms/fifo.ts";
import { QuireError } from "../../../../base/errors.ts";
import { KIB, limits } from "../../../../base/limits.ts";
import { jobOfExpiry } from "../../model/job-of-expiry.ts";
import type { Message } from "../../model/message.ts";
import { bytesOfRecord, recordOfMessage } from "../../model/message-record.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { IncomingMessage } from "../../state/sessions/steps.ts";
import { pendingPublishOf } from "../coordinator-notes.ts";
import type { ExchangeLink } from "../crossing/exchange-link.ts";
import { dropsDenied, isDenial } from "../drops-denied.ts";
import type { Source } from "../mappings-port.ts";
import { nameRefusal, preparedHome, propertiesRefusal, sizeRefusal, tooLarge } from "../message-checks.ts";
import { expected } from "../retrying.ts";
import { ExchangeWaitlist } from "./exchange-waitlist.ts";
import type { SessionParts } from "./session-parts.ts";
import type { WaitlistRecord, WaitlistWriter } from "./source-waitlists.ts";
import { CONTROL_PREFIX } from "./unserved-requests.ts";

interface Publish extends WaitlistRecord {
  readonly message: Message;
  /** 0 unless the QoS is 2. */
  readonly packetId: number;
  readonly done: (refusal?: QuireError) => void;
  isChecked: boolean;
  refusal: QuireError | undefined;
  /** The Quire topic, once the message is on its way there. */
  topic: string;
}

interface Release {
  readonly message?: undefined;
  readonly packetId: number;
  readonly done: (wasKnown: boolean) => void;
}

/** The approximate memory of a message without its bytes. */
const MESSAGE_BYTES = 700;
/** More PUBRELs than there are packet ids. */
const WAITING_MAX = 0x1_0000;
const RELEASES_PER_STEP = 1_000;
/** Messages share a step up to this much memory. */
const RECEIVE_BYTES_MAX = 64 * KIB;

/** Stores the messages of one connection in their order, and keeps the packet ids of those with QoS 2. */
export class Publisher implements WaitlistWriter {
  failure: QuireError | undefined;
  readonly #session: SessionParts;
  readonly #waiting = new Fifo<Publish | Release>();
  #isBlocked = false;
  #exchangeWaitlist: ExchangeWaitlist | undefined;
  /**
   * The unanswered requests to the waitlists and to the outbox. A message waits for those on the other way, which could
   * otherwise be stored after it.
   */
  #inWaitlists = 0;
  #inOutbox = 0;
  /**
   * The packet ids with an unanswered request. Each has at most one, so that repeated requests cannot store a message
   * twice.
   */
  #busyIds: Set<number> | undefined;
  /**
   * The ids that wait for PUBREL. A stored session needs this copy too: after a refused repetition, the client would
   * reuse an id that the coordinator has.
   */
  #receivedIds: Set<number> | undefined;
  /** The PUBRELs of the present read, which share a step of the coordinator. */
  #releases: Release[] | undefined;
  /** Likewise its messages for the outbox. Only one of the two lists exists at a time, which keeps their order. */
  #receives: { readonly publishes: Publish[]; bytes: number } | undefined;
  #retainedMs = 0;
  #bytes = 0;
  #waiters: { readonly isDue: () => boolean; readonly resolve: () => void }[] | undefined;

  constructor(session: SessionParts) {
    this.#session = session;
  }

  get isBusy(): boolean {
    return this.#bytes > 0 || this.#waiting.size > 0;
  }

  /** See `PendingPublish.notBeforeMs`. */
  get notBeforeMs(): number | undefined {
    return this.#retainedMs > 0 ? this.#retainedMs : undefined;
  }

  publish(message: Message, givenId: number, done: Publish["done"]): void {
    const { host, clientId, call, access } = this.#session;
    const record = recordOfMessage(message, clientId, this.#timestampOf(message));
    const bytes = bytesOfRecord(record);
    const packetId = message.qos === 2 ? givenId : 0;
    if (message.name.startsWith(CONTROL_PREFIX)) host.unserved.commanded(clientId, message.name);
    this.#count(bytes + MESSAGE_BYTES);
    this.#waiting.push({
      record,
      bytes,
      job: jobOfExpiry(message.properties.expirySeconds),
      writer: this,
      isAnswered: message.qos > 0,
      isPrompt: false,
      message,
      packetId,
      done,
      isChecked: !call.isLimited() && access.mayPublish(message.name),
      refusal: nameRefusal(message.name),
      topic: "",
    });
    this.#run();
  }

  release(packetId: number, done: Release["done"]): void {
    if (this.#waiting.size >= WAITING_MAX)
      return this.#session.end(
        new QuireError("THROTTLED", `more than ${WAITING_MAX} PUBRELs wait; send each only once`),
      );
    this.#waiting.push({ packetId, done });
    this.#run();
  }

  backlog(): Promise<void> | undefined {
    return this.#hasRoom(1) ? undefined : this.#until(() => this.#hasRoom(0.5));
  }

  /** Resolves when all messages so far have an outcome. */
  settled(): Promise<void> | undefined {
    this.#sendReleases();
    this.#sendReceives();
    return this.isBusy ? this.#until(() => !this.isBusy) : undefined;
  }

  /**
   * Refuses the messages that have not left this broker. The client repeats them elsewhere, and a late copy would
   * follow its newer ones, or its will.
   */
  giveUp(why: QuireError): void {
    this.failure ??= why;
    if (this.#inWaitlists > 0) this.#session.host.waitlists.purgeSoon();
  }

  written(record: WaitlistRecord, error: QuireError | undefined): void {
    this.#inWaitlists -= 1;
    this.#answered(record as Publish, error);
  }

  /** Notes the id of a stored message with QoS 2. */
  received(packetId: number): void {
    this.#receivedIds = (this.#receivedIds ?? new Set()).add(packetId);
  }

  #hasRoom(share: number): boolean {
    const isShort = this.#session.host.memory.publishingBytes > mqttLimits.publishingBytesPerBroker;
    return this.#waiting.size === 0 && this.#bytes <= (isShort ? 0 : share * mqttLimits.publishingBytes);
  }

  #until(isDue: () => boolean): Promise<void> {
    return new Promise((resolve) => (this.#waiters = [...(this.#waiters ?? []), { isDue, resolve }]));
  }

  #run(): void {
    for (
      let next = this.#waiting.at(0);
      next !== undefined && !this.#isBlocked && !this.#busyIds?.has(next.packetId);
      next = this.#waiting.at(0)
    ) {
      if (next.message === undefined) this.#release(this.#waiting.shift() as Release);
      else if (!next.isChecked) this.#check(next);
      else if (!this.#begin(next)) break;
    }
    const due = this.#waiters?.filter(({ isDue }) => isDue());
    if (due === undefined || due.length === 0) return;
    this.#waiters =
      due.length === this.#waiters?.length ? undefined : this.#waiters?.filter((waiter) => !due.includes(waiter));
    for (const { resolve } of due) resolve();
  }

  /**
   * Returns the cluster time, which never goes back between retained messages. The indexer would take the newer one for
   * a late copy from a broker that was cut off. For the same reason, it is not behind the coordinator, which dates the
   * messages with QoS 2.
   */
  #timestampOf({ retain }: Message): number {
    const { host, coordinatorOffsetMs } = this.#session;
    const nowMs = host.routing.time.now().latestMs;
    if (!retain) return nowMs;
    const coordinatorMs =
      coordinatorOffsetMs === undefined ? 0 : coordinatorOffsetMs + host.routing.clock.monotonicMs();
    this.#retainedMs = Math.max(this.#retainedMs, nowMs, Math.floor(coordinatorMs));
    return this.#retainedMs;
  }

  /**
   * Checks a message. The quota comes first, and so limits refused messages too. Its wait ends with the connection, and
   * the message is still stored then.
   */
  #check(publish: Publish): void {
    const { call, access } = this.#session;
    publish.isChecked = true;
    const turn = call.isLimited()
      ? call.turn({ requestsPerSecond: 1, recordsInPerSecond: 1, bytesInPerSecond: publish.bytes })
      : undefined;
    const permit = (): Promise<void> | undefined =>
      publish.refusal === undefined ? access.require("write", publish.message.name) : undefined;
    const waiting = turn === undefined ? permit() : turn.then(permit, permit);
    if (waiting !== undefined) this.#block(publish, waiting);
  }

  #block(publish: Publish, work: Promise<unknown>): void {
    this.#isBlocked = true;
    void work.catch(expected).then((outcome) => {
      if (outcome instanceof QuireError && outcome.reason === "PERMISSION_DENIED") publish.refusal = outcome;
      else if (outcome instanceof QuireError) this.#fail(outcome);
      this.#isBlocked = false;
      this.#run();
    });
  }

  /** Returns false if the message must wait. */
  #begin(publish: Publish): boolean {
    const { host, isStored, clientId, unsettledWill } = this.#session;
    const { message, record, bytes, packetId } = publish;
    const isRepeated = this.#receivedIds?.has(packetId) === true;
    if (isRepeated) publish.refusal = undefined;
    if (isRepeated || (publish.refusal ?? this.failure) !== undefined) {
      this.#waiting.shift();
      this.#finish(publish, this.failure);
      return true;
    }
    if (message.name === unsettledWill?.name) {
      this.#session.unsettledWill = undefined;
      this.#block(
        publish,
        host.routing.mqtt.coordinators.willOrder.afterEarlierWills({ ...unsettledWill.device, clientId }),
      );
      return false;
    }
    const needsOutbox = packetId !== 0 && isStored;
    const home = host.routing.mqtt.mappings.targetOf(message.name, record.key);
    if (home === undefined) this.#block(publish, preparedHome(host.routing, message.name));
    if (home === undefined || (needsOutbox ? this.#inWaitlists : this.#inOutbox) > 0) return false;
    publish.topic = home.topic;
    publish.refusal = sizeRefusal(host.routing, home, bytes) ?? largeRefusal(publish, needsOutbox);
    if (publish.refusal === undefined) this.#send(this.#waiting.shift() as Publish, needsOutbox ? undefined : home);
    return true;
  }

  #send(publish: Publish, source: Source | undefined): void {
    const { exchange } = this.#session.host.routing.mqtt;
    if (publish.packetId !== 0) this.#occupy(publish.packetId);
    if (source === undefined) this.#inOutbox += 1;
    else this.#inWaitlists += 1;
    if (exchange === undefined) this.#store(publish, source);
    else this.#cross(publish, source, exchange);
  }

  /**
   * Sends a message to the exchange, and then stores it. The queues come first, because a repeated message with QoS 2
   * is ignored once its id is stored.
   */
  #cross(publish: Publish, source: Source | undefined, exchange: ExchangeLink): void {
    this.#exchangeWaitlist ??= new ExchangeWaitlist(this.#session, exchange, this);
    this.#exchangeWaitlist.add(publish.message, ({ refusal, failure }) => {
      if ((refusal ?? failure) === undefined) return this.#store(publish, source);
      if (source === undefined) this.#inOutbox -= 1;
      else this.#inWaitlists -= 1;
      publish.refusal = refusal;
      this.#answered(publish, failure);
    });
  }

  #store(publish: Publish, source: Source | undefined): void {
    const { host } = this.#session;
    if (source !== undefined) return host.waitlists.add(source, publish);
    this.#sendReleases();
    const bytes = publish.bytes + MESSAGE_BYTES;
    if ((this.#receives?.bytes ?? 0) + bytes > RECEIVE_BYTES_MAX) this.#sendReceives();
    this.#receives ??= { publishes: [], bytes: 0 };
    this.#receives.bytes += bytes;
    const count = this.#receives.publishes.push(publish);
    if (count === 1) void Promise.resolve().then(() => this.#sendReceives());
  }

  /**
   * Sends messages to the session's coordinator. An error ends the connection. The next one learns which of the
   * messages are stored.
   */
  #sendReceives(): void {
    const { line, connectionId } = this.#session;
    const publishes = this.#receives?.publishes;
    if (publishes === undefined) return;
    this.#receives = undefined;
    const messages = publishes.map((publish) => incomingOf(publish, this.notBeforeMs));
    const [first, ...more] = messages as [IncomingMessage, ...IncomingMessage[]];
    line.ask(connectionId, { kind: "receive", ...first, more: more.length > 0 ? more : undefined }, (error) => {
      for (const publish of publishes) {
        this.#inOutbox -= 1;
        this.#answered(publish, error ?? undefined);
      }
    });
  }

  #release(release: Release): void {
    const { isStored } = this.#session;
    const { packetId, done } = release;
    const wasKnown = this.#receivedIds?.delete(packetId) ?? false;
    if (!isStored) return done(wasKnown);
    this.#occupy(packetId);
    this.#sendReceives();
    this.#releases ??= [];
    const count = this.#releases.push(release);
    if (count === RELEASES_PER_STEP) this.#sendReleases();
    else if (count === 1) void Promise.resolve().then(() => this.#sendReleases());
  }

  #sendReleases(): void {
    const { line, connectionId } = this.#session;
    const releases = this.#releases;
    if (releases === undefined) return;
    this.#releases = undefined;
    const [packetId, ...more] = releases.map((each) => each.packetId) as [number, ...number[]];
    line.ask(connectionId, { kind: "release", packetId, more: more.length > 0 ? more : undefined }, (outcome) => {
      for (const each of releases) this.#busyIds?.delete(each.packetId);
      // After a failover, the id may be unknown because the first attempt has released it. Clients take 0x92 for a
      // failure, and would publish again.
      if (outcome instanceof QuireError) this.#fail(outcome);
      else for (const { done } of releases) done(true);
      this.#run();
    });
  }

  #occupy(packetId: number): void {
    this.#busyIds = (this.#busyIds ?? new Set()).add(packetId);
  }

  #answered(publish: Publish, error: QuireError | undefined): void {
    this.#busyIds?.delete(publish.packetId);
    if ((error ?? publish.refusal) === undefined) {
      if (publish.packetId !== 0) this.received(publish.packetId);
      this.#session.log.wrote(publish.topic, 1);
    }
    this.#finish(publish, error);
    this.#run();
  }

  #finish({ bytes, message, refusal, done }: Publish, error: QuireError | undefined): void {
    const { host, clientId } = this.#session;
    const why = error ?? refusal;
    this.#count(-bytes - MESSAGE_BYTES);
    if (error === undefined && refusal !== undefined && this.#drops(message, refusal)) {
      host.routing.mqtt.dropped.count("denied_publish", 1, { clientId, why: refusal.message });
      return done();
    }
    // The publisher of QoS 0 gets no answer.
    if (why !== undefined && message.qos === 0)
      host.routing.mqtt.dropped.count("refused", 1, { clientId, why: why.message });
    if (error === undefined) done(refusal);
    else this.#fail(error);
  }

  /**
   * Whether a refused message is dropped, instead of ending the connection. A client repeats a message that has cost
   * its connection, and would never get to its next one.
   */
  #drops({ name, qos }: Message, refusal: QuireError): boolean {
    const { host, client } = this.#session;
    const getsReasonCode = qos > 0 && client.takesProperties;
    return isDenial(refusal, name) && !getsReasonCode && dropsDenied(host.routing);
  }

  #fail(error: QuireError): void {
    this.failure ??= error;
    this.#session.end(error);
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#session.host.memory.publishingBytes += bytes;
  }
}

function incomingOf({ packetId, message, record }: Publish, notBeforeMs: number | undefined): IncomingMessage {
  const parcel = pendingPublishOf(message.name, record);
  return { packetId, parcel: message.retain ? { ...parcel, notBeforeMs } : parcel };
}

/** The limits that a topic with large records does not raise. */
function largeRefusal({ bytes, message: { payload } }: Publish, needsOutbox: boolean): QuireError | undefined {
  if (needsOutbox && bytes > limits.batchBytes)
    return tooLarge(bytes, limits.batchBytes, "for QoS 2 in a persistent session; use QoS 1");
  return propertiesRefusal(bytes, payload);
}
