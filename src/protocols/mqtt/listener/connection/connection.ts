import { QuireError } from "../../../../base/errors.ts";
import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.ts";
import type { AcceptedSocket, ProtocolConnection } from "../../../../server/listener/listener.ts";
import type { ListenerLimits } from "../../../../server/listener/listener-limits.ts";
import type { Delivery, Session, SessionClient, SessionClosing } from "../../service/session-port.ts";
import { type ClientPacket, type Connect, Head } from "../codec/packets.ts";
import { Code, isTransient, MqttRefusal } from "../reason-codes.ts";
import { closingOf, logIn, termsOf } from "./handshake.ts";
import { Input, type PacketHandler } from "./input.ts";
import type { MqttEdge } from "./mqtt-edge.ts";
import { Output } from "./output.ts";
import { Requests, type RequestsOwner } from "./requests.ts";
import { Sender } from "./sender.ts";
import { Transport } from "./transport.ts";

/**
 * `new` waits for CONNECT, `opening` and `closing` for the session, and `closed` for the client's end of the socket.
 */
type Phase = "new" | "login" | "opening" | "open" | "closing" | "closed" | "gone";

const KEEP_ALIVE_TOLERANCE = 1.5;
const CLIENT_GONE = new QuireError("CANCELLED", "the client has gone");

/** The life of one connection, from CONNECT to the closing of its session and its socket. */
export class Connection implements ProtocolConnection, SessionClient, PacketHandler, RequestsOwner {
  readonly #edge: MqttEdge;
  readonly #accepted: AcceptedSocket;
  readonly #transport: Transport;
  readonly #input: Input;
  readonly #output: Output;
  #sender: Sender | undefined;
  #session: Session | undefined;
  #requests: Requests | undefined;
  /** The signal of the call would stay in memory for the whole connection. */
  #opening: AbortController | undefined;
  #phase: Phase = "new";
  #phaseMs = 0;
  #keepAliveSeconds = 0;
  #isPersistent = false;
  /** The openings and closings of the session that are in progress. */
  #tasks = 0;
  /** The wish of a valid DISCONNECT. It holds whatever ends the connection afterwards. */
  #closing: SessionClosing | undefined;
  /** The first reason for which the broker closes the connection. */
  #error: unknown;

  constructor(edge: MqttEdge, accepted: AcceptedSocket) {
    this.#edge = edge;
    this.#accepted = accepted;
    this.#transport = new Transport(edge, accepted.socket);
    this.#input = new Input(edge, this.#transport, this);
    this.#output = new Output(edge, this.#transport, this);
    this.#transport.start(this.#input);
    accepted.socket.on("close", () => this.wake());
  }

  get lane(): Lane {
    return this.#accepted.session.lane;
  }

  get unsentBytes(): number {
    return this.#output.unsentBytes;
  }

  get isCongested(): boolean {
    return this.#output.isCongested;
  }

  get takesProperties(): boolean {
    return this.#sender?.version === 5;
  }

  get isStranger(): boolean {
    return this.#accepted.session.login.isStranger;
  }

  get takesPackets(): boolean {
    return this.#phase === "new" || (this.#phase === "open" && !this.#requests?.isFull && !this.#output.isBackedUp);
  }

  get isWaiting(): boolean {
    return this.#requests?.isWaiting ?? this.#phase !== "new";
  }

  handle(packet: ClientPacket, bytes: number): void {
    const { wire } = this.#edge.sessions;
    wire.packetsIn += 1;
    wire.bytesIn += bytes;
    if (packet.kind === "connect") this.#await(this.#open(packet));
    else if (packet.kind === "pingreq") {
      this.#sender?.pingresp();
      this.#session?.pinged();
    } else if (packet.kind === "disconnect") {
      this.#closing = closingOf(packet, this.#isPersistent, this.#edge.settings);
      this.#input.stop();
      this.proceed();
    } else this.#requests?.add(packet, bytes);
  }

  inputEnded(error: unknown): void {
    this.#report(error);
    if (this.#phase === "new" || this.#isConnecting) this.#shut(undefined);
    else this.proceed();
  }

  proceed(): void {
    if (this.#phase !== "open") return this.#leaveIfDone();
    try {
      this.#accepted.session.login.checkValid();
      this.#requests?.proceed();
      if (this.#input.isStopped && this.#requests?.arePassedOn) this.#shut(undefined);
    } catch (error) {
      this.#shut(error);
    }
  }

  wake(): void {
    this.#input.wake();
  }

  refuse(refusal: QuireError): void {
    this.#shut(refusal);
  }

  deliver(delivery: Delivery): boolean {
    return this.#sender?.publish(delivery, this.#edge.turn.encodings) ?? false;
  }

  release(packetId: number): void {
    this.#sender?.ack(Head.pubrel, packetId);
  }

  drained(): void {
    if (this.#phase !== "open") return;
    this.wake();
    this.#session?.drained();
  }

  end(why: QuireError): void {
    this.#shut(why);
    this.#sendLast();
  }

  drain(why: QuireError): void {
    if (this.#phase === "new") this.close();
    else if (why.reason === "SHUTTING_DOWN") this.#shut(why, "postpone");
    else this.end(new QuireError("CANCELLED", why.message));
  }

  close(error?: Error): void {
    this.#shut(error);
    this.#sendLast();
    this.#accepted.socket.destroy();
  }

  inspect(elapsedMs: number, limits: ListenerLimits, hasTooMuchUnsent: boolean): void {
    const phase = this.#phase;
    // Both input and output wait in the lane, and the client is not to blame for that.
    const blamedMs = this.lane.isBehind ? 0 : elapsedMs;
    if (phase !== "open") this.#phaseMs += phase === "closing" ? elapsedMs : blamedMs;
    if (phase === "closed") {
      if (this.#phaseMs > limits.stalledMs) this.close();
    } else if (phase === "closing") {
      if (this.#phaseMs > (this.#error === undefined ? limits.requestMs : limits.stalledMs)) this.#sendLast();
    } else if (phase === "new" && this.#phaseMs > limits.loginMs) {
      this.close(new ConnectionRefusal("too_slow", `the client did not send CONNECT within ${limits.loginMs} ms`));
    } else {
      const refusal =
        this.#silence(elapsedMs) ??
        this.#input.inspect(blamedMs, limits) ??
        this.#stall(blamedMs, hasTooMuchUnsent ? limits.stalledMs : limits.idleMs);
      if (refusal !== undefined) this.close(refusal);
    }
  }

  #silence(elapsedMs: number): ConnectionRefusal | undefined {
    const input = this.#input;
    const seconds = this.#keepAliveSeconds;
    // A pause of the broker is no silence of the client, unless the client causes it by not reading.
    const isListening =
      !input.isStopped &&
      !input.isWaitingInLane &&
      (this.#output.isBackedUp ? !this.lane.isBehind : this.takesPackets && !this.#transport.isPaused);
    input.silentMs = isListening ? input.silentMs + elapsedMs : 0;
    // The last packet may have come at the very end of the first period.
    if (seconds === 0 || input.silentMs - elapsedMs < KEEP_ALIVE_TOLERANCE * seconds * 1_000) return undefined;
    return new MqttRefusal(
      Code.keepAliveTimeout,
      "idle",
      `the client was silent for ${KEEP_ALIVE_TOLERANCE} times its keep-alive of ${seconds} s`,
    );
  }

  #stall(elapsedMs: number, limitMs: number): ConnectionRefusal | undefined {
    const output = this.#output;
    output.stalledMs = output.unsentBytes > 0 ? output.stalledMs + elapsedMs : 0;
    return output.stalledMs > limitMs
      ? new MqttRefusal(Code.quotaExceeded, "too_slow", `the client has not read for ${limitMs} ms`)
      : undefined;
  }

  async #open(connect: Connect): Promise<void> {
    const edge = this.#edge;
    const client = this.#accepted.session;
    const sender = new Sender(this.#output, this.#input.version, connect);
    this.#sender = sender;
    this.#enter("login");
    const terms = termsOf(connect, sender.version, edge);
    sender.checkAnswerFits(terms.connack);
    await logIn(client.login, connect, terms, this.#transport.foreignOrigin);
    // The logins of a fleet end together. A client that gives up during this wait costs no session.
    await client.lane.pace();
    if (this.#isShut()) return;
    this.#enter("opening");
    const call = client.call("Connect", { clientId: terms.request.clientId, timeoutMs: Number.POSITIVE_INFINITY });
    this.#opening = new AbortController();
    const session = await edge.sessions.open({ ...terms.request, call }, this, this.#opening.signal);
    this.#opening = undefined;
    // The session may have cancelled the will of a former connection.
    if (this.#isShut()) return session.close({ will: "send" });
    this.#session = session;
    this.#requests = new Requests(session, sender, this, edge.settings.receiveMax);
    this.#keepAliveSeconds = terms.keepAliveSeconds;
    this.#isPersistent = connect.sessionExpirySeconds > 0;
    this.#enter("open");
    sender.connack(session.isPresent && !connect.dialect.isMqtt31, terms.connack);
    session.start();
    this.wake();
  }

  /** Takes no more requests, and closes the session. The answers that it still gives precede the last packet. */
  #shut(error: unknown, will: SessionClosing["will"] = "send"): void {
    if (this.#phase === "closed" || this.#phase === "gone") return;
    this.#report(error);
    if (this.#phase === "closing") return;
    // The password of a client that has given up need not be checked, and its CONNECT must not replace its next
    // connection.
    if (this.#isConnecting) this.#accepted.session.cancel(CLIENT_GONE);
    this.#opening?.abort(CLIENT_GONE);
    this.#enter("closing");
    this.#input.stop();
    this.#requests?.dropHeld();
    if (this.#session === undefined) this.#sendLast();
    else this.#await(this.#session.close(this.#closing ?? { will }).then(() => this.#sendLast()));
  }

  #sendLast(): void {
    if (this.#phase !== "closing") return;
    this.#enter("closed");
    const error = this.#error;
    // A client that has not begun a CONNECT gets no CONNACK.
    const sender =
      this.#sender ?? (error instanceof MqttRefusal ? new Sender(this.#output, this.#input.version) : undefined);
    if (error !== undefined) {
      if (this.#session !== undefined) sender?.disconnect(error);
      // A transient failure gets no CONNACK, which both standards allow. MQTT.js 5.17 and Tahu's Sparkplug
      // client give up at a refusal, but all clients retry after a closed socket.
      else if (!isTransient(error)) sender?.refuseConnect(error);
    }
    this.#output.flush();
    this.#transport.end();
    this.wake();
  }

  #await(task: Promise<void>): void {
    this.#tasks += 1;
    void task
      .catch((error: unknown) => this.#shut(error))
      .then(() => {
        this.#tasks -= 1;
        this.#leaveIfDone();
      });
  }

  #leaveIfDone(): void {
    if (this.#phase !== "closed" || this.#tasks > 0 || !this.#accepted.socket.destroyed) return;
    this.#enter("gone");
    this.#accepted.ended();
  }

  #report(error: unknown): void {
    if (error === undefined || this.#error !== undefined) return;
    this.#error = error;
    this.#accepted.failed(error);
  }

  get #isConnecting(): boolean {
    return this.#phase === "login" || this.#phase === "opening";
  }

  #isShut(): boolean {
    return this.#phase === "closing" || this.#phase === "closed";
  }

  #enter(phase: Phase): void {
    this.#phase = phase;
    this.#phaseMs = 0;
  }
}
