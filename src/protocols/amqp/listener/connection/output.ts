import { ResponseWriter } from "../../../../server/listener/response-writer.ts";
import type { ByteSocket } from "../../../../server/listener/socket-port.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { FrameWriter } from "../codec/frame-writer.ts";
import type { Content, ContentMethod, Method } from "../codec/methods.ts";

/** The frames for one client. Those of one turn leave with one system call. */
export class Output {
  /** The time without output, and the time without progress of the client's reading. `Liveness` advances them. */
  quietMs = 0;
  stalledMs = 0;
  /** Set after the broker's last method. Later frames are dropped. */
  isClosed = false;
  readonly #socket: ByteSocket;
  readonly #writer: ResponseWriter;
  readonly #frames = new FrameWriter(amqpLimits.frameBytesMin);
  #isScheduled = false;
  #wasCongested = false;
  /** The bytes other than deliveries that were added during the present congestion. */
  #replyBytes = 0;
  #afterLastByte: (() => void) | undefined;

  /** @param drained called when a congestion has ended */
  constructor(socket: ByteSocket, drained: () => void) {
    this.#socket = socket;
    this.#writer = new ResponseWriter(socket);
    socket.on("drain", () => {
      this.stalledMs = 0;
      this.#flush();
      if (!this.#wasCongested || this.isCongested) return;
      this.#wasCongested = false;
      this.#replyBytes = 0;
      drained();
    });
  }

  set frameMax(bytes: number) {
    this.#frames.frameMax = bytes;
  }

  get unsentBytes(): number {
    return this.#socket.destroyed ? 0 : this.#frames.bytes + this.#writer.waitingBytes + this.#socket.writableLength;
  }

  /** Whether deliveries must wait. */
  get isCongested(): boolean {
    return this.unsentBytes > amqpLimits.unsentDeliveryBytes;
  }

  /**
   * Whether requests must wait. Deliveries do not count: a client with one thread reads no more of them until it has
   * written its acks and publishes.
   */
  get isBackedUp(): boolean {
    return this.#replyBytes > amqpLimits.unsentReplyBytes && !this.#socket.destroyed;
  }

  raw(bytes: Buffer): void {
    this.#frames.raw(bytes);
    this.#added(0);
  }

  heartbeat(): void {
    if (this.isClosed) return;
    this.#frames.heartbeat();
    this.#added(0);
  }

  send(channel: number, method: Method): void {
    if (this.isClosed) return;
    const before = this.#frames.bytes;
    this.#frames.method(channel, method);
    this.#added(this.#frames.bytes - before);
  }

  sendContent(channel: number, method: ContentMethod, content: Content): void {
    if (this.isClosed) return;
    const before = this.#frames.bytes;
    this.#frames.content(channel, method, content);
    this.#added(method.kind === "basic.deliver" ? 0 : this.#frames.bytes - before);
  }

  /** Sends `connection.close-ok`, which may also follow the broker's own `connection.close`. */
  confirmClose(): void {
    this.#frames.method(0, { kind: "connection.close-ok" });
    this.isClosed = true;
    this.#added(0);
  }

  /**
   * Ends the broker's direction after the last byte. Closing the socket with unread input would reset it, and the
   * client could lose the last frames.
   */
  end(): void {
    this.#afterLastByte ??= () => this.#socket.end();
    this.#flush();
  }

  /** Closes the socket after the last byte. */
  close(): void {
    this.#afterLastByte = () => this.#socket.destroySoon();
    this.#flush();
  }

  #added(replyBytes: number): void {
    this.quietMs = 0;
    if (this.isCongested) {
      this.#wasCongested = true;
      this.#replyBytes += replyBytes;
    }
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    process.nextTick(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isScheduled = false;
    const parts = this.#frames.take();
    if (this.#socket.destroyed) return;
    if (this.#socket.writable) this.#writer.write(parts);
    if (this.#writer.waitingBytes === 0) this.#afterLastByte?.();
  };
}
