import { Duplex } from "node:stream";
import { KIB } from "../../base/limits.ts";
import type { ByteSocket } from "../../server/listener/socket-port.ts";
import type { SimProcess } from "../kernel/sim-process.ts";
import type { Endpoint, EndpointOwner, StreamEnd } from "./endpoint.ts";
import type { StreamFrame } from "./http2-frames.ts";
import type { ChannelNetwork } from "./sim-channel.ts";

export type SocketNetwork = Pick<ChannelNetwork, "windowBytes" | "random" | "connect">;

/** A socket is the only stream of its connection. */
const STREAM = 1;
const SEGMENT_BYTES_MAX = 64 * KIB;
/** One in this many segments is cut at a random place, because TCP keeps no boundaries between writes. */
const CUT_ONE_IN = 4;

/** The owner of a connection without HTTP/2, whose only stream handles all events. */
export const SOCKET_OWNER: EndpointOwner = { onHeaders: () => false, onGoAway() {}, onPong() {}, onClosed() {} };

/** One side of a TCP connection, like a socket of node:net with `allowHalfOpen`. */
export class SimSocket extends Duplex implements ByteSocket, StreamEnd {
  bytesRead = 0;
  bytesWritten = 0;
  readonly #network: SocketNetwork;
  #endpoint: Endpoint | undefined;
  /** The buffer of the operating system: segments that have arrived, and `null` for the end of the other side. */
  readonly #arrived: (Buffer | null)[] = [];
  #isWanted = false;
  #hasEndArrived = false;
  #hasSentEnd = false;
  /** The bytes that were read since the other side last learned of it. */
  #unreportedBytes = 0;
  #creditBytes: number;
  #writing: { rest: Buffer; readonly done: (error?: Error) => void } | undefined;
  /** Sends what was written before the connection was open. */
  #whenConnected: (() => void) | undefined;
  #isConnected = false;

  /** The socket emits `connect` or `error`. Writes wait until then. */
  static connect(process: SimProcess, network: SocketNetwork, address: string): SimSocket {
    const socket = new SimSocket(network);
    network.connect(
      process,
      address,
      { ...SOCKET_OWNER, onCreated: (endpoint) => socket.#attach(endpoint) },
      (result) => {
        if (typeof result === "string") return void socket.destroy(socketError(result));
        if (socket.destroyed) return result.cut("reset");
        socket.#isConnected = true;
        socket.emit("connect");
        socket.#whenConnected?.();
        socket.#deliver();
      },
    );
    return socket;
  }

  static accept(network: SocketNetwork, endpoint: Endpoint): SimSocket {
    const socket = new SimSocket(network);
    socket.#attach(endpoint);
    socket.#isConnected = true;
    return socket;
  }

  private constructor(network: SocketNetwork) {
    // The default differs between versions of Node, and a seed must not.
    super({ allowHalfOpen: true, highWaterMark: SEGMENT_BYTES_MAX });
    this.#network = network;
    this.#creditBytes = network.windowBytes;
  }

  destroySoon(): void {
    if (this.writableFinished) this.destroy();
    else this.once("finish", () => this.destroy()).end();
  }

  received(frame: StreamFrame): boolean {
    if (frame.kind === "window") {
      this.#creditBytes += frame.bytes;
      this.#send();
      return true;
    }
    this.#hasEndArrived = frame.kind !== "message";
    this.#arrived.push(frame.kind === "message" ? frame.bytes : null);
    this.#deliver();
    return true;
  }

  /** After an orderly close of the other side, its bytes can still be read, and only writes fail. */
  dropped(): void {
    if (this.#hasEndArrived) this.#send();
    else this.destroy(socketError("read ECONNRESET"));
  }

  override _read(): void {
    this.#isWanted = true;
    this.#deliver();
  }

  override _write(bytes: Buffer, _encoding: BufferEncoding, done: (error?: Error) => void): void {
    this.#writing = { rest: bytes, done };
    if (this.#isConnected) this.#send();
    else this.#whenConnected = () => this.#send();
  }

  override _writev(chunks: { chunk: Buffer }[], done: (error?: Error) => void): void {
    this._write(Buffer.concat(chunks.map(({ chunk }) => chunk)), "binary", done);
  }

  override _final(done: () => void): void {
    const end = (): void => {
      this.#sendEnd();
      done();
    };
    if (this.#isConnected) end();
    else this.#whenConnected = end;
  }

  /** Like an operating system, resets the connection if bytes that have arrived were not read. */
  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    const endpoint = this.#endpoint;
    const writing = this.#writing;
    this.#writing = undefined;
    if (this.#isConnected && endpoint?.state === "open") {
      if (this.#arrived.some((bytes) => bytes !== null)) endpoint.cut("reset");
      else {
        this.#sendEnd();
        endpoint.forget(STREAM);
        endpoint.closeWhenIdle();
      }
    }
    writing?.done(error ?? socketError("write ECANCELED"));
    done(error);
  }

  #attach(endpoint: Endpoint): void {
    this.#endpoint = endpoint;
    endpoint.streams.set(STREAM, this);
  }

  #send(): void {
    const endpoint = this.#endpoint;
    const writing = this.#writing;
    if (endpoint === undefined || writing === undefined || !this.#isConnected || !endpoint.process.isAlive) return;
    while (endpoint.state === "open" && writing.rest.length > 0 && this.#creditBytes > 0) {
      const { random } = this.#network;
      const bytesMax = Math.min(writing.rest.length, this.#creditBytes, SEGMENT_BYTES_MAX);
      const length = random.oneIn(CUT_ONE_IN) ? 1 + random.below(bytesMax) : bytesMax;
      endpoint.send({ kind: "message", stream: STREAM, bytes: Buffer.from(writing.rest.subarray(0, length)) }, length);
      writing.rest = writing.rest.subarray(length);
      this.#creditBytes -= length;
      this.bytesWritten += length;
    }
    if (!endpoint.process.isAlive || (endpoint.state === "open" && writing.rest.length > 0)) return;
    this.#writing = undefined;
    writing.done(endpoint.state === "open" ? undefined : socketError("write EPIPE"));
  }

  #sendEnd(): void {
    if (!this.#hasSentEnd) this.#endpoint?.send({ kind: "half-close", stream: STREAM });
    this.#hasSentEnd = true;
  }

  #deliver(): void {
    while (this.#isConnected && this.#isWanted && !this.destroyed) {
      const bytes = this.#arrived.shift();
      if (bytes === undefined) break;
      this.bytesRead += bytes?.length ?? 0;
      this.#unreportedBytes += bytes?.length ?? 0;
      this.#isWanted = this.push(bytes);
    }
    if (this.#unreportedBytes < this.#network.windowBytes / 2) return;
    this.#endpoint?.send({ kind: "window", stream: STREAM, bytes: this.#unreportedBytes });
    this.#unreportedBytes = 0;
  }
}

/** Takes the code from a message such as `connect ECONNREFUSED host:1`. */
const socketError = (message: string): Error => Object.assign(new Error(message), { code: message.split(" ")[1] });
