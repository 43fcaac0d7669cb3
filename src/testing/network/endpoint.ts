import { assert } from "../../base/assert.ts";
import type { SimProcess } from "../kernel/sim-process.ts";
import { FRAME_BYTES, type Frame, type StreamFrame } from "./http2-frames.ts";
import type { Link, NetworkContext } from "./link.ts";
import { Pipe, type PipeEnd } from "./pipe.ts";

/**
 * Why a connection ended. `dropped`: this side closed it. `reset`: it broke. `destroyed`: the server shut down at once.
 */
export type EndReason = "dropped" | "reset" | "destroyed";

/** One side of a call. */
export interface StreamEnd {
  /** Returns true if code of the process ran. */
  received(frame: StreamFrame): boolean;
  /** Called when the connection has ended. */
  dropped(why: EndReason): void;
}

export type HeadersFrame = Extract<Frame, { readonly kind: "headers" }>;

/** The channel or server that owns one side of a connection. */
export interface EndpointOwner {
  /** Called for the side that opens a connection, before any frame can arrive. */
  onCreated?(endpoint: Endpoint): void;
  onHeaders(endpoint: Endpoint, frame: HeadersFrame): boolean;
  onGoAway(endpoint: Endpoint): void;
  onPong(endpoint: Endpoint): void;
  /** Called after `dropped` of all its streams. */
  onClosed(endpoint: Endpoint): void;
}

/** One side of a connection with its streams. */
export class Endpoint implements PipeEnd {
  readonly process: SimProcess;
  /** The open streams by number. */
  readonly streams = new Map<number, StreamEnd>();
  /** The bytes of the messages and headers that this side has sent. */
  bytesSent = 0;
  readonly #context: NetworkContext;
  readonly #owner: EndpointOwner;
  readonly #ofProcess: Set<Endpoint>;
  #out: Pipe | undefined;
  #in: Pipe | undefined;
  #state: "open" | "closed" | "gone" = "open";
  #closing = false;
  #receivedWhileGone = false;
  #nextStream = 1;
  #other: Endpoint | undefined;

  /** `ofProcess` contains the endpoint while it is open, and after a power loss. */
  constructor(process: SimProcess, context: NetworkContext, owner: EndpointOwner, ofProcess: Set<Endpoint>) {
    this.process = process;
    this.#context = context;
    this.#owner = owner;
    this.#ofProcess = ofProcess;
    ofProcess.add(this);
  }

  /**
   * Connects the two sides of a new connection. `there` is the link from the client's host to the server's, `back` the
   * opposite one.
   */
  static connect(context: NetworkContext, client: Endpoint, server: Endpoint, there: Link, back: Link): void {
    const request = new Pipe(context, there, false, server, () => client.breakAfter(0));
    const response = new Pipe(context, back, true, client, () => server.breakAfter(0));
    client.#out = request;
    client.#in = response;
    server.#out = response;
    server.#in = request;
    client.#other = server;
    server.#other = client;
  }

  /** The other side of the connection. */
  get other(): Endpoint | undefined {
    return this.#other;
  }

  get state(): "open" | "closed" | "gone" {
    return this.#state;
  }

  /** Whether the connection closes after its last stream and takes no new ones. */
  get isClosing(): boolean {
    return this.#closing;
  }

  openStream(end: StreamEnd): number {
    const stream = this.#nextStream;
    this.#nextStream += 2;
    this.streams.set(stream, end);
    return stream;
  }

  /** Sends a frame. With `bytes`, for a message or the start of a call, it counts as an effect of the process. */
  send(frame: Frame, bytes = 0): void {
    if (this.#state !== "open") return;
    const out = this.#pipe();
    this.bytesSent += bytes;
    if (bytes === 0) {
      if (this.process.isAlive) out.send(frame, FRAME_BYTES);
    } else this.process.performEffect(() => out.send(frame, bytes));
  }

  received(frame: Frame): boolean {
    switch (frame.kind) {
      case "headers":
        return this.#owner.onHeaders(this, frame);
      case "go-away":
        this.#owner.onGoAway(this);
        return true;
      case "ping":
        this.send({ kind: "pong" });
        return false;
      case "pong":
        this.#owner.onPong(this);
        return false;
      case "finish":
        this.#break("dropped");
        return true;
      case "reset":
        this.#break("reset");
        return true;
      case "destroy":
        this.#break("destroyed");
        return true;
      default:
        return this.streams.get(frame.stream)?.received(frame) ?? false;
    }
  }

  receivedAfterEnd(isReset: boolean): void {
    if (this.#state === "gone") this.#receivedWhileGone = true;
    else if (!isReset) this.#pipe().send({ kind: "reset" }, FRAME_BYTES);
  }

  /** Removes a stream that has ended on this side. */
  forget(stream: number): void {
    this.streams.delete(stream);
    if (this.#closing) this.#closeIfIdle();
  }

  /** Closes the connection after its last stream. */
  closeWhenIdle(): void {
    this.#closing = true;
    this.#closeIfIdle();
  }

  /** Closes the connection at once. The other side receives the given frame. */
  cut(kind: "reset" | "destroy"): void {
    if (this.#state !== "open") return;
    this.send({ kind });
    this.#break("dropped");
  }

  /**
   * Breaks this side of the connection, for a fault or a timeout. The other side notices it when it next sends
   * something.
   */
  breakAfter(delayMs: number): void {
    this.#context.world.after(
      delayMs,
      "connection breaks",
      () => this.process.deliver(() => this.#break("reset")),
      this.process.kernel,
    );
  }

  /**
   * Ends the connection of a dead process. After a kill, the operating system resets it. After a power loss, the other
   * side gets no packet until the machine runs again.
   */
  died(death: "kill" | "power"): void {
    if (this.#state !== "open") return;
    this.#in?.clear();
    this.streams.clear();
    if (death === "power") {
      this.#state = "gone";
      this.#pipe().clear();
      return;
    }
    this.#state = "closed";
    this.#resetLater();
  }

  /**
   * Called when the machine runs again after a power loss. It does not know the connection and resets it if the other
   * side still uses it.
   */
  machineRestarted(): void {
    if (this.#state !== "gone") return;
    this.#state = "closed";
    if (this.#receivedWhileGone) this.#resetLater();
  }

  #resetLater(): void {
    const delayMs = this.#context.draw(this.#context.options.endSeenAfterMs);
    this.#context.world.after(delayMs, "end noticed", () => {
      if (this.#state === "closed") this.#pipe().send({ kind: "reset" }, FRAME_BYTES);
    });
  }

  #closeIfIdle(): void {
    if (this.#state !== "open" || this.streams.size > 0) return;
    this.send({ kind: "finish" });
    this.#break("dropped");
  }

  #break(why: EndReason): void {
    if (this.#state !== "open") return;
    this.#state = "closed";
    this.#ofProcess.delete(this);
    this.#in?.clear();
    const ends = [...this.streams.values()];
    this.streams.clear();
    for (const end of ends) end.dropped(why);
    this.#owner.onClosed(this);
  }

  #pipe(): Pipe {
    assert(this.#out !== undefined, "an endpoint is connected before it is used");
    return this.#out;
  }
}
