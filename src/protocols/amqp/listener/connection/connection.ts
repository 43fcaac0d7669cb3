import { QuireError } from "../../../../base/errors.ts";
import type { Timer } from "../../../../base/ports.ts";
import type { AcceptedSocket, ProtocolConnection } from "../../../../server/listener/listener.ts";
import { type ListenerLimits, SMALL_REQUEST_BYTES } from "../../../../server/listener/listener-limits.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import type { LimitCheck } from "../../service/usage-limits.ts";
import { FrameReader } from "../codec/frame-reader.ts";
import { type Frame, FrameType, PROTOCOL_HEADER } from "../codec/frames.ts";
import { readMethod } from "../codec/method-codec.ts";
import type { Method, MethodKind } from "../codec/methods.ts";
import { AmqpException, closeFieldsOf, REPLY_CODES, refusalOf, replyOf } from "../reply-codes.ts";
import type { AmqpEdge } from "./amqp-edge.ts";
import { type Agreed, Handshake } from "./handshake.ts";
import { headerRefusal } from "./header-refusal.ts";
import { InputMemory } from "./input-memory.ts";
import { Liveness, type Observed } from "./liveness.ts";
import { Output } from "./output.ts";
import { forced, VhostSession } from "./vhost-session.ts";

/** Some clients name the protocol as the specification 0-9 does. */
const OLDER_HEADER = Buffer.from("AMQP\x01\x01\x00\x09", "latin1");

/** One chunk of the socket can have 1,500 frames, which take several slices of the scheduler. */
const FRAMES_PER_STEP = 384;

const clientGone = new QuireError("CANCELLED", "the connection is closed");

/** One client's socket: reads frames only as fast as they are handled, and closes in order. */
export class Connection implements ProtocolConnection {
  readonly #edge: AmqpEdge;
  readonly #accepted: AcceptedSocket;
  readonly #reader = new FrameReader(SMALL_REQUEST_BYTES);
  readonly #output: Output;
  readonly #memory: InputMemory;
  readonly #liveness: Liveness;
  readonly #handshake: Handshake;
  #vhost: VhostSession | undefined;
  #state: Observed["state"] = "opening";
  #hasHeader = false;
  /** A login or another step for which all later frames wait. It never rejects. */
  #step: Promise<void> | undefined;
  /** The method that is being handled, for the reply to an error. */
  #cause: MethodKind | undefined;
  /** The broker's `connection.close`, until it is sent. */
  #refusal: Method<"connection.close"> | undefined;
  #refusalTimer: Timer | undefined;
  #hasClientClosed = false;
  #hasInputEnded = false;
  #isAdvancing = false;
  #isAwaitingTurn = false;
  #hasFailed = false;
  /** Whether nothing but the socket is left. */
  #isFinished = false;
  #hasEnded = false;

  constructor(edge: AmqpEdge, accepted: AcceptedSocket) {
    const { socket, session } = accepted;
    this.#edge = edge;
    this.#accepted = accepted;
    this.#output = new Output(socket, () => {
      this.#vhost?.channels.drained();
      this.#advance();
    });
    this.#memory = new InputMemory(edge.budget, this.#advance);
    this.#liveness = new Liveness(this.#output, this.#memory);
    this.#handshake = new Handshake({
      edge,
      session,
      send: (method) => this.#output.send(0, method),
      tuned: ({ frameMax, heartbeat }) => {
        this.#reader.payloadBytesMax = this.#output.frameMax = frameMax;
        this.#liveness.heartbeatMs = heartbeat * 1_000;
      },
      opened: (agreed) => this.#open(agreed),
    });
    socket.on("data", (chunk: Buffer) => {
      this.#liveness.silentMs = 0;
      this.#reader.add(chunk);
      this.#advanceInTurn();
    });
    socket.on("end", () => this.#inputEnded()).on("close", () => this.#inputEnded());
    socket.resume();
  }

  get unsentBytes(): number {
    return this.#output.unsentBytes;
  }

  get channels(): number {
    return this.#vhost?.channels.size ?? 0;
  }

  get isBlocked(): boolean {
    return this.#vhost?.holds.isBlocked ?? false;
  }

  inspect(elapsedMs: number, limits: ListenerLimits, hasTooMuchUnsent: boolean): void {
    const { socket } = this.#accepted;
    if (socket.destroyed) return;
    const isReading = !socket.isPaused() && !this.#hasInputEnded;
    const observed = { state: this.#state, isReading, isSlowed: this.#isSlowed, hasTooMuchUnsent };
    const refusal = this.#liveness.inspect(elapsedMs, limits, observed);
    if (refusal !== undefined) this.close(this.#state === "closed" ? undefined : refusal);
    else if (this.#state === "open") this.#vhost?.inspect(elapsedMs);
  }

  vhostDeleted(vhost: string): void {
    this.#vhost?.vhostDeleted(vhost);
  }

  drain(why: QuireError): void {
    this.#fail(forced(why.message), undefined);
  }

  /** A client whose login has ended gets the reason. It can do nothing meanwhile. */
  close(error?: Error): void {
    if (error instanceof QuireError) return this.#fail(error, undefined);
    if (error !== undefined) this.#report(error);
    this.#accepted.socket.destroy();
    this.#inputEnded();
  }

  #isClosing(): boolean {
    return this.#state === "closing" || this.#state === "closed";
  }

  get #isSlowed(): boolean {
    const { session, socket } = this.#accepted;
    if (this.#isAwaitingTurn) return true;
    return socket.isPaused() && (session.lane.isBehind || session.lane.appendBacklog() !== undefined);
  }

  /** Node reads up to 2 MiB from a socket in one turn, so each chunk waits for the lane, and the socket with it. */
  #advanceInTurn(): void {
    const { session, socket } = this.#accepted;
    if (!this.#isAwaitingTurn) {
      this.#isAwaitingTurn = true;
      session.lane.run(this.#takeTurn);
    }
    if (this.#isAwaitingTurn && this.#reader.unreadBytes > SMALL_REQUEST_BYTES) socket.pause();
  }

  readonly #takeTurn = (): void => {
    this.#isAwaitingTurn = false;
    this.#advance();
  };

  readonly #advance = (): void => {
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    const stop = this.#readFrames();
    const isStarved = stop === "starved";
    this.#vhost?.channels.flush();
    this.#isAdvancing = false;
    const { socket } = this.#accepted;
    // Reading a little further shows when the client has gone.
    if (!isStarved && this.#reader.unreadBytes > SMALL_REQUEST_BYTES) socket.pause();
    else if (socket.isPaused()) socket.resume();
    if (isStarved && this.#hasInputEnded) void this.#finish();
    else if (stop === "step is full") this.#advanceInTurn();
  };

  /** Returns why it has stopped. */
  #readFrames(): "starved" | "held" | "step is full" {
    for (let frames = 0; this.#mayRead(); frames++) {
      if (frames === FRAMES_PER_STEP) return "step is full";
      this.#cause = undefined;
      try {
        if (!(this.#hasHeader ? this.#readFrame() : this.#readHeader())) return "starved";
      } catch (error) {
        this.#fail(error, this.#cause);
      }
    }
    return "held";
  }

  #mayRead(): boolean {
    const memory = this.#memory;
    const isCovered = memory.cover();
    if (this.#isClosing()) return true;
    const isBehind =
      (memory.queuedBytes > 0 || this.#vhost?.holds.isHeld === true) && memory.pendingBytes > amqpLimits.readAheadBytes;
    return isCovered && !isBehind && this.#step === undefined && !this.#output.isBackedUp;
  }

  #readHeader(): boolean {
    const header = this.#reader.take(PROTOCOL_HEADER.length);
    if (header === undefined) return false;
    this.#hasHeader = true;
    if (header.equals(PROTOCOL_HEADER) || header.equals(OLDER_HEADER)) this.#handshake.start();
    else {
      this.#report(headerRefusal(header));
      this.#reader.discard();
      this.#output.raw(PROTOCOL_HEADER);
      void this.#finish();
    }
    return true;
  }

  #readFrame(): boolean {
    const frame = this.#reader.next();
    if (frame === undefined) return false;
    const { type, channel, bytes, start, end } = frame;
    if (this.#isClosing() && (channel !== 0 || type !== FrameType.method)) return true;
    const method = type === FrameType.method ? readMethod(bytes, start, end) : undefined;
    this.#cause = method?.kind;
    if (channel === 0 && method !== undefined) this.#receive(method);
    else if (channel !== 0 || type !== FrameType.heartbeat) this.#toChannel(frame, method);
    return true;
  }

  #toChannel(frame: Frame, method: Method | undefined): void {
    const { type, channel } = frame;
    const isContent = type === FrameType.header || type === FrameType.body;
    if (method === undefined && !isContent && type !== FrameType.heartbeat)
      throw new AmqpException("FRAME_ERROR", `a frame has the unknown type ${type}`);
    if (this.#vhost === undefined || channel === 0 || type === FrameType.heartbeat) {
      throw new AmqpException("UNEXPECTED_FRAME", `a frame of type ${type} is not expected on channel ${channel}`);
    }
    // These must not wait in a channel, which would not count their tables.
    if (method?.kind.startsWith("connection.") === true)
      throw new AmqpException("COMMAND_INVALID", `a client cannot send '${method.kind}' on a channel`);
    if (method?.kind === "channel.open") return this.#openChannel(this.#vhost, frame, method);
    this.#vhost.channels.receive(frame, method);
    const bytes = this.#memory.incompleteBytes;
    const limit = amqpLimits.incompleteBytes;
    if (bytes > limit)
      throw new AmqpException(
        "RESOURCE_ERROR",
        `incomplete messages have ${bytes} bytes; the limit is ${limit}; send fewer at a time`,
      );
  }

  #openChannel({ channels, user }: VhostSession, frame: Frame, method: Method<"channel.open">): void {
    const limited = this.#edge.routing.amqp.limits.toOpenChannel(user);
    if (limited === undefined) return channels.receive(frame, method);
    const open = (check: LimitCheck): void => {
      if (this.#isClosing()) return;
      const refusal = check();
      if (refusal !== undefined) throw new AmqpException("NOT_ALLOWED", refusal);
      channels.receive(frame, method);
    };
    this.#await(limited.then(open), method.kind);
  }

  #receive(method: Method): void {
    if (method.kind === "connection.close") return this.#clientCloses();
    if (this.#isClosing())
      return method.kind === "connection.close-ok" && this.#state === "closed" ? this.#output.close() : undefined;
    if (this.#vhost === undefined) return this.#await(this.#handshake.receive(method), method.kind);
    if (method.kind === "connection.update-secret") return this.#await(this.#vhost.updateSecret(method), method.kind);
    throw new AmqpException("CHANNEL_ERROR", `unexpected method '${method.kind}' on channel 0 of an open connection`);
  }

  #await(step: Promise<void> | undefined, cause: MethodKind): void {
    this.#step = step
      ?.catch((error: unknown) => this.#fail(error, cause))
      .then(() => {
        this.#step = undefined;
        this.#advance();
      });
  }

  #open(agreed: Agreed): void {
    if (this.#isClosing()) return;
    const edge = this.#edge;
    const output = this.#output;
    const memory = this.#memory;
    this.#vhost = new VhostSession({
      edge,
      session: this.#accepted.session,
      agreed,
      output,
      memory,
      fail: this.#fail,
      progressed: this.#advance,
    });
    this.#state = "open";
    output.send(0, { kind: "connection.open-ok" });
  }

  #clientCloses(): void {
    if (this.#hasClientClosed) return;
    this.#hasClientClosed = true;
    this.#vhost?.channels.mute();
    if (this.#isFinished) this.#sayLast();
    else void this.#finish();
  }

  readonly #fail = (error: unknown, cause: MethodKind | undefined): void => {
    if (!this.#isClosing() || !(error instanceof AmqpException)) this.#report(refusalOf(error));
    const reply = replyOf(error);
    // A channel has lost a message or an ack while the client waits for its close-ok.
    if (this.#state === "closing" && this.#hasClientClosed && reply.replyCode === REPLY_CODES.INTERNAL_ERROR)
      this.#refusal ??= { kind: "connection.close", ...closeFieldsOf(reply, cause) };
    if (this.#isClosing()) return;
    // A client without this capability takes the end of the socket for a refused login.
    const isSilent =
      cause === "connection.start-ok" &&
      this.#handshake.client?.capabilities.has("authentication_failure_close") === false;
    if (this.#hasHeader && !isSilent) this.#refusal = { kind: "connection.close", ...closeFieldsOf(reply, cause) };
    this.#refusalTimer = this.#edge.routing.clock.after(amqpLimits.closeWaitMs, () => this.#sendRefusal());
    void this.#finish();
  };

  #report(error: unknown): void {
    if (this.#hasFailed || error === undefined) return;
    this.#hasFailed = true;
    this.#accepted.failed(error);
  }

  #inputEnded(): void {
    this.#hasInputEnded = true;
    this.#accepted.session.cancel(clientGone);
    this.#vhost?.channels.mute();
    this.#vhost?.channels.resume();
    if (this.#isFinished) this.#leave();
    else this.#advance();
  }

  /**
   * Lets the channels finish what has arrived. The client gets its answer afterwards, so that it finds the results
   * through any broker.
   */
  async #finish(): Promise<void> {
    if (this.#isClosing()) return;
    this.#state = "closing";
    this.#accepted.session.cancel(clientGone);
    const ended = this.#vhost?.end();
    queueMicrotask(this.#advance);
    await this.#step;
    await ended;
    this.#memory.cover();
    this.#refusalTimer?.cancel();
    this.#isFinished = true;
    this.#sayLast();
  }

  #sendRefusal(): void {
    if (this.#refusal === undefined) return;
    this.#vhost?.channels.mute();
    this.#output.send(0, this.#refusal);
    this.#output.isClosed = true;
    this.#refusal = undefined;
    this.#state = "closed";
  }

  #sayLast(): void {
    this.#sendRefusal();
    const hasRefused = this.#output.isClosed;
    this.#state = "closed";
    if (this.#hasClientClosed) this.#output.confirmClose();
    if (this.#hasInputEnded) this.#leave();
    else if (this.#hasClientClosed || !hasRefused || this.#reader.isBroken) this.#output.end();
  }

  #leave(): void {
    if (!this.#accepted.socket.destroyed) return this.#output.close();
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#accepted.ended();
  }
}
