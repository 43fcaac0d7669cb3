import { Fifo } from "../../../../base/algorithms/fifo.ts";
import type { QuireError } from "../../../../base/errors.ts";
import { shown } from "../../../../base/shown.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import { sizeProblem } from "../../model/names.ts";
import type { Session } from "../../service/session-port.ts";
import { type Ack, Head, type Publish, type Subscribe, type Unsubscribe } from "../codec/packets.ts";
import { packetLimits } from "../packet-limits.ts";
import { Code, codeOf, MqttRefusal, protocolError } from "../reason-codes.ts";
import type { Sender } from "./sender.ts";

type Request = Publish | Subscribe | Unsubscribe | Ack;

export interface RequestsOwner {
  /** Asks for a call of `proceed`. */
  wake(): void;
  /** Closes the connection, because no acknowledgement can carry the refusal, as for a message with QoS 0. */
  refuse(refusal: QuireError): void;
}

interface Answer {
  readonly head: number;
  readonly packetId: number;
  /** Undefined until the session has answered. */
  code: number | undefined;
  refusal: QuireError | undefined;
}

/**
 * Passes the requests of a connected client to its session, and answers them in their order. Acknowledgements and pings
 * overtake the requests that wait, within 32 KiB: the session may need them to go on, and a failover must not look like
 * a dead broker. Collections exist only from their first use, which keeps an idle connection small.
 */
export class Requests {
  readonly #session: Session;
  readonly #sender: Sender;
  readonly #owner: RequestsOwner;
  readonly #receiveMax: number;
  #held: { readonly request: Request; readonly bytes: number }[] | undefined;
  #heldBytes = 0;
  #awaited: "backlog" | "subscriptions" | undefined;
  #publishes: Fifo<Answer> | undefined;
  #releases: Fifo<Answer> | undefined;
  /** The ids of this connection's messages with QoS 2 that lack their PUBREL. Only in MQTT 5. */
  #unreleased: Set<number> | undefined;
  #aliases: Map<number, string> | undefined;

  constructor(session: Session, sender: Sender, owner: RequestsOwner, receiveMax: number) {
    this.#session = session;
    this.#sender = sender;
    this.#owner = owner;
    this.#receiveMax = receiveMax;
  }

  /** Whether the session may be closed without losing a request. */
  get arePassedOn(): boolean {
    return this.#held === undefined && this.#awaited !== "subscriptions";
  }

  get isWaiting(): boolean {
    return this.#held !== undefined || this.#isBlocked();
  }

  get isFull(): boolean {
    return this.#heldBytes > packetLimits.readAheadBytes || (this.#releases?.size ?? 0) >= this.#receiveMax;
  }

  #isBlocked(): boolean {
    return this.#awaited !== undefined || (this.#publishes?.size ?? 0) >= this.#receiveMax;
  }

  /** @throws MqttRefusal */
  add(packet: Request, packetBytes: number): void {
    const request = this.#admit(packet);
    if (!this.#mustWait(request)) return this.#start(request);
    const bytes = packetBytes + packetLimits.requestOverheadBytes;
    this.#held ??= [];
    this.#held.push({ request, bytes });
    this.#heldBytes += bytes;
  }

  proceed(): void {
    while (!this.#isBlocked()) {
      const next = this.#takeHeld();
      if (next === undefined) return;
      if (next.kind === "subscribe") this.#subscribe(this.#joinedWith(next));
      else this.#start(next);
    }
  }

  dropHeld(): void {
    this.#held = undefined;
  }

  #takeHeld(): Request | undefined {
    const next = this.#held?.shift();
    if (this.#held?.length === 0) this.#held = undefined;
    this.#heldBytes -= next?.bytes ?? 0;
    return next?.request;
  }

  /**
   * Takes the SUBSCRIBEs that wait directly behind one, so that they share its commit. A repeated filter ends the run,
   * because it gets its retained messages again.
   */
  #joinedWith(first: Subscribe): Subscribe[] {
    const packets = [first];
    const filters = new Set(first.requests.map(({ filter }) => filter));
    for (let next = this.#held?.[0]?.request; next?.kind === "subscribe"; next = this.#held?.[0]?.request) {
      if (filters.size + next.requests.length > mqttLimits.smallSession.subscriptions) break;
      if (next.requests.some(({ filter }) => filters.has(filter))) break;
      for (const { filter } of next.requests) filters.add(filter);
      packets.push(this.#takeHeld() as Subscribe);
    }
    return packets;
  }

  #admit(request: Request): Request {
    if (this.#sender.version === 4) return request;
    if (request.kind === "publish") {
      if (request.message.qos > 0) this.#countReceived(request);
      return request.alias === undefined ? request : this.#resolve(request, request.alias);
    }
    if (request.kind === "pubrel") this.#unreleased?.delete(request.packetId);
    else if (request.kind === "subscribe") this.#sender.checkAnswerFits({}, request.requests.length);
    else if (request.kind === "unsubscribe") this.#sender.checkAnswerFits({}, request.filters.length);
    return request;
  }

  /**
   * Common clients ignore the Receive Maximum. They only wait while the broker owes answers, and are refused when
   * waiting cannot make room.
   */
  #countReceived({ packetId, message }: Publish): void {
    if (
      this.#unreleased !== undefined &&
      this.#unreleased.size >= this.#receiveMax &&
      !this.#unreleased.has(packetId)
    ) {
      const problem = `more than ${this.#receiveMax} messages are incomplete, which is the Receive Maximum (mqtt.receiveMax)`;
      throw new MqttRefusal(Code.receiveMaxExceeded, "refused", problem);
    }
    if (message.qos === 2) this.#unreleased = (this.#unreleased ?? new Set<number>()).add(packetId);
  }

  #resolve(publish: Publish, alias: number): Publish {
    const { aliases } = packetLimits;
    const { message } = publish;
    if (alias === 0 || alias > aliases)
      throw new MqttRefusal(
        Code.invalidAlias,
        "malformed",
        `the Topic Alias is ${alias}; it must be from 1 to ${aliases}`,
      );
    this.#aliases ??= new Map();
    if (message.name === "") {
      const name = this.#aliases.get(alias);
      if (name === undefined) throw protocolError(`the Topic Alias ${alias} has no topic name on this connection`);
      return { ...publish, message: { ...message, name } };
    }
    const problem = sizeProblem(message.name);
    if (problem !== undefined)
      throw new MqttRefusal(Code.invalidName, "too_large", `the topic name ${shown(message.name)} ${problem}`);
    this.#aliases.set(alias, message.name);
    return publish;
  }

  #mustWait({ kind, packetId }: Request): boolean {
    // A repeated PUBLISH would count as a new message behind its PUBREL.
    if (kind === "pubrel") return this.#held?.some(({ request }) => request.packetId === packetId) ?? false;
    return (kind === "publish" || kind === "subscribe" || kind === "unsubscribe") && this.isWaiting;
  }

  #start(request: Request): void {
    if (request.kind === "publish") this.#publish(request);
    else if (request.kind === "subscribe") this.#subscribe([request]);
    else if (request.kind === "unsubscribe") this.#unsubscribe(request);
    else if (request.kind === "pubrel") this.#release(request.packetId);
    else {
      const kind = request.kind === "pubrec" && request.code >= Code.unspecified ? "refusal" : request.kind;
      // Without PUBREL, the client would keep the id for ever.
      if (!this.#session.acknowledge(kind, request.packetId) && kind === "pubrec")
        this.#sender.ack(Head.pubrel, request.packetId, Code.unknownPacketId);
    }
  }

  #publish({ message, packetId }: Publish): void {
    let answer: Answer | undefined;
    if (message.qos > 0) {
      answer = { head: message.qos === 1 ? Head.puback : Head.pubrec, packetId, code: undefined, refusal: undefined };
      this.#publishes ??= new Fifo();
      this.#publishes.push(answer);
    }
    this.#session.publish(message, packetId, (refusal) => this.#published(answer, refusal));
    const backlog = this.#session.backlog();
    if (backlog === undefined) return;
    this.#awaited = "backlog";
    void backlog.then(() => this.#unblock());
  }

  #published(answer: Answer | undefined, refusal: QuireError | undefined): void {
    if (refusal !== undefined && (answer === undefined || this.#sender.version === 4))
      return this.#owner.refuse(refusal);
    if (answer === undefined) return;
    answer.code = refusal === undefined ? Code.success : codeOf("puback", refusal);
    answer.refusal = refusal;
    if (refusal !== undefined && answer.head === Head.pubrec) this.#unreleased?.delete(answer.packetId);
    this.#answer(this.#publishes);
  }

  #release(packetId: number): void {
    const answer: Answer = { head: Head.pubcomp, packetId, code: undefined, refusal: undefined };
    this.#releases ??= new Fifo();
    this.#releases.push(answer);
    this.#session.release(packetId, (wasKnown) => {
      answer.code = wasKnown ? Code.success : Code.unknownPacketId;
      this.#answer(this.#releases);
    });
  }

  #answer(answers: Fifo<Answer> | undefined): void {
    if (answers === undefined) return;
    if (answers.size >= this.#receiveMax) this.#owner.wake();
    for (let first = answers.at(0); first?.code !== undefined; first = answers.at(0)) {
      answers.shift();
      this.#sender.ack(first.head, first.packetId, first.code, first.refusal);
    }
  }

  #subscribe(packets: readonly Subscribe[]): void {
    this.#awaited = "subscriptions";
    const done: Parameters<Session["subscribe"]>[1] = (outcomes) => {
      const rest = [...outcomes];
      for (const { packetId, requests } of packets) this.#sender.suback(packetId, rest.splice(0, requests.length));
      this.#unblock();
    };
    this.#session.subscribe(
      packets.flatMap(({ requests }) => requests),
      done,
      packets.length,
    );
  }

  #unsubscribe({ packetId, filters }: Unsubscribe): void {
    this.#awaited = "subscriptions";
    this.#session.unsubscribe(filters, (haveExisted) => {
      this.#sender.unsuback(packetId, haveExisted);
      this.#unblock();
    });
  }

  #unblock(): void {
    this.#awaited = undefined;
    this.#owner.wake();
  }
}
