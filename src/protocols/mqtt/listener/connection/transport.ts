import type { WebSocket } from "ws";
import type { ByteSocket } from "../../../../server/listener/socket-port.ts";
import { malformed } from "../reason-codes.ts";
import type { MqttEdge } from "./mqtt-edge.ts";
import { upgrade } from "./web-socket.ts";

/** The first byte of `GET`. No packet begins with it. */
const HTTP_GET = 0x47;
const CONTROL_FRAME_HEAD_BYTES = 6;
const NORMAL_CLOSURE = 1000;

export interface Receiver {
  /** Takes bytes of packets. */
  add(bytes: Buffer): void;
  /** Follows each read of the socket. */
  arrived(socketBytes: number): void;
  /** No more bytes follow. It may be called again. */
  ended(error?: unknown): void;
}

/** Carries the bytes of packets on a socket, directly or in a WebSocket. The client's first byte decides. */
export class Transport {
  readonly socket: ByteSocket;
  /** The origin of a web page that must log in with a secret. */
  foreignOrigin: string | undefined;
  /** About how many bytes `ws` holds of an incomplete message. */
  unframedBytes = 0;
  readonly #edge: MqttEdge;
  /** The HTTP request so far. Undefined once the kind of transport is settled. */
  #request: string | undefined = "";
  #webSocket: WebSocket | undefined;
  #isPaused = false;

  constructor(edge: MqttEdge, socket: ByteSocket) {
    this.#edge = edge;
    this.socket = socket;
  }

  start(receiver: Receiver): void {
    const { socket } = this;
    const ended = (): void => {
      if (this.#webSocket !== undefined) return;
      // A reset leaves the bytes that a paused socket has read in its buffer.
      const rest: Buffer | null = socket.removeAllListeners("data").pause().read();
      if (rest !== null) receiver.add(rest);
      receiver.ended();
    };
    socket.on("data", (chunk: Buffer) => this.#received(chunk, receiver));
    socket.on("end", ended).on("close", ended).resume();
  }

  get isWebSocket(): boolean {
    return this.#webSocket !== undefined;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  set isPaused(isPaused: boolean) {
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    const source = this.#webSocket ?? this.socket;
    if (isPaused) source.pause();
    else source.resume();
  }

  /** @param isLast whether the bytes end a packet. Some clients expect whole packets in each message of WebSocket. */
  write(bytes: Buffer, isLast: boolean): void {
    if (!this.socket.writable) return;
    if (this.#webSocket === undefined) this.socket.write(bytes);
    else this.#webSocket.send(bytes, { fin: isLast });
  }

  /**
   * Ends the broker's direction. Closing a socket with unread input would reset it, and the client could lose the last
   * packets.
   */
  end(): void {
    this.#request = undefined;
    this.#webSocket?.close(NORMAL_CLOSURE);
    // `ws` would go on collecting a message, which no budget covers any more.
    if (this.#webSocket !== undefined) this.socket.removeAllListeners("data").on("data", () => {});
    this.socket.end();
  }

  #received(chunk: Buffer, receiver: Receiver): void {
    if (this.#webSocket !== undefined) this.unframedBytes += chunk.length;
    else if (this.#request === undefined || (this.#request === "" && chunk[0] !== HTTP_GET)) {
      this.#request = undefined;
      receiver.add(chunk);
      receiver.arrived(chunk.length);
    } else this.#upgrade(this.#request + chunk.toString("latin1"), receiver);
  }

  #upgrade(request: string, receiver: Receiver): void {
    try {
      const upgraded = upgrade(this.#edge, this.socket, request);
      this.#request = upgraded === undefined ? request : undefined;
      if (upgraded === undefined) return;
      this.foreignOrigin = upgraded.foreignOrigin;
      this.#follow(upgraded.webSocket, receiver);
      if (upgraded.rest.length > 0) this.socket.unshift(upgraded.rest);
    } catch (error) {
      receiver.ended(error);
    }
  }

  #follow(webSocket: WebSocket, receiver: Receiver): void {
    this.#webSocket = webSocket;
    const control = (data: Buffer): void => {
      this.unframedBytes = Math.max(0, this.unframedBytes - CONTROL_FRAME_HEAD_BYTES - data.length);
    };
    webSocket.on("ping", control).on("pong", control);
    webSocket.on("message", (data: Buffer, isBinary) => {
      this.unframedBytes = 0;
      if (isBinary) return receiver.add(data);
      webSocket.removeAllListeners("message");
      receiver.ended(malformed("the WebSocket has a text frame; MQTT needs binary frames"));
    });
    webSocket
      .on("error", (error) => receiver.ended(malformed(`the WebSocket is broken: ${error.message}`)))
      .on("close", () => receiver.ended());
    // This listener runs after that of `ws`, so all messages of one read are parsed together.
    this.socket.on("data", (chunk: Buffer) => receiver.arrived(chunk.length));
  }
}
