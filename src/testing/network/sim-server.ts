import type { ChannelOptions, ServerCredentials, ServiceDefinition, UntypedServiceImplementation } from "@grpc/grpc-js";
import { status as StatusCode } from "@grpc/grpc-js";
import type { QuireError } from "../../base/errors.ts";
import { toStatusObject } from "../../wire/status.ts";
import type { RpcServer, ServerConnection } from "../../wire/transport.ts";
import type { SimProcess } from "../kernel/sim-process.ts";
import type { Endpoint, EndpointOwner, HeadersFrame } from "./endpoint.ts";
import { describe, statusOf } from "./grpc-status.ts";
import { HEADERS_BYTES } from "./http2-frames.ts";
import { nextTick } from "./next-tick.ts";
import { type Handler, type Method, type ServerCall, StreamServerCall, UnaryServerCall } from "./server-call.ts";

/** A server that listens at an address. */
export interface Acceptor extends EndpointOwner {
  readonly process: SimProcess;
  /** Takes a new connection. */
  accept(endpoint: Endpoint): void;
}

/** The network as servers use it. */
export interface ServerNetwork {
  readonly windowBytes: number;
  /** Returns the port. @throws Error if the server cannot listen at the address */
  listen(process: SimProcess, address: string, server: Acceptor): number;
  unlisten(server: Acceptor): void;
  callStarted(call: ServerCall): void;
  callEnded(call: ServerCall): void;
}

const RECEIVE_BYTES_MAX = 4 * 1024 * 1024;

const bytesMax = (given: unknown, otherwise: number): number =>
  typeof given === "number" && given >= 0 ? given : otherwise;

/**
 * A gRPC server like those of `src/wire/server/grpc-server.ts`: it rejects malformed requests before they reach a
 * handler.
 */
export class SimServer implements Acceptor, RpcServer {
  readonly process: SimProcess;
  readonly #network: ServerNetwork;
  readonly #options: ChannelOptions;
  readonly #methods = new Map<string, { readonly method: Method; readonly handler: Handler }>();
  readonly #endpoints = new Map<Endpoint, SimServerConnection>();
  readonly #whenEmpty: (() => void)[] = [];
  #shutdown = false;
  #unknownMethodError: QuireError | undefined;
  #acceptedCount = 0;
  #accepted: ((connection: ServerConnection) => void) | undefined;

  constructor(process: SimProcess, network: ServerNetwork, options: ChannelOptions) {
    this.process = process;
    this.#network = network;
    this.#options = options;
  }

  get connections(): number {
    return this.#endpoints.size;
  }

  refuseUnknownMethods(error: QuireError | undefined): void {
    this.#unknownMethodError = error;
  }

  onConnection(accepted: (connection: ServerConnection) => void): void {
    this.#accepted = accepted;
  }

  addService(service: ServiceDefinition, implementation: UntypedServiceImplementation): void {
    for (const [name, method] of Object.entries(service)) {
      const handler = implementation[name] ?? implementation[method.originalName ?? name];
      if (handler === undefined) continue;
      if (method.requestStream && !method.responseStream)
        throw new Error(`${method.path}: the simulation does not support client streams with one response`);
      if (this.#methods.has(method.path)) throw new Error(`Method handler for ${method.path} already provided.`);
      this.#methods.set(method.path, {
        method: method as Method,
        handler: handler.bind(implementation) as unknown as Handler,
      });
    }
  }

  bindAsync(
    address: string,
    _credentials: ServerCredentials,
    bound: (error: Error | null, port: number) => void,
  ): void {
    let port = 0;
    let error: Error | null = null;
    try {
      port = this.#network.listen(this.process, address, this);
    } catch (thrown) {
      error = new Error(describe(thrown));
    }
    nextTick(this.process, () => bound(error, port));
  }

  /** Stops taking calls. Calls `done` when all running calls have ended and all connections are closed. */
  tryShutdown(done: (error?: Error) => void): void {
    this.#network.unlisten(this);
    this.#shutdown = true;
    this.#whenEmpty.push(() => nextTick(this.process, () => done()));
    for (const connection of [...this.#endpoints.values()]) connection.close();
    this.#doneIfEmpty();
  }

  forceShutdown(): void {
    this.#network.unlisten(this);
    this.#shutdown = true;
    for (const connection of [...this.#endpoints.values()]) connection.destroy();
  }

  accept(endpoint: Endpoint): void {
    this.#acceptedCount += 1;
    const connection = new SimServerConnection(endpoint, this.#acceptedCount);
    this.#endpoints.set(endpoint, connection);
    this.#keepAlive(endpoint, connection);
    this.#accepted?.(connection);
  }

  onHeaders(endpoint: Endpoint, frame: HeadersFrame): boolean {
    const { stream, path } = frame;
    if (this.#shutdown || endpoint.isClosing) {
      endpoint.send({ kind: "refused", stream });
      return false;
    }
    const found = this.#methods.get(path);
    if (found === undefined) {
      const status =
        this.#unknownMethodError === undefined
          ? statusOf(StatusCode.UNIMPLEMENTED, `The server does not implement the method ${path}`)
          : toStatusObject(this.#unknownMethodError);
      endpoint.send({ kind: "trailers", stream, status }, HEADERS_BYTES);
      return false;
    }
    const { method, handler } = found;
    const options = {
      endpoint,
      peer: this.#endpoints.get(endpoint)?.address ?? "unknown",
      frame,
      method,
      handler,
      windowBytes: this.#network.windowBytes,
      sendBytesMax: bytesMax(this.#options["grpc.max_send_message_length"], Number.POSITIVE_INFINITY),
      receiveBytesMax: bytesMax(this.#options["grpc.max_receive_message_length"], RECEIVE_BYTES_MAX),
      ended: (call: ServerCall) => this.#network.callEnded(call),
    };
    const call =
      method.requestStream || method.responseStream ? new StreamServerCall(options) : new UnaryServerCall(options);
    if (!call.isOver) this.#network.callStarted(call);
    return method.requestStream;
  }

  onGoAway(): void {}

  onPong(): void {}

  onClosed(endpoint: Endpoint): void {
    this.#endpoints.get(endpoint)?.closed();
    this.#endpoints.delete(endpoint);
    this.#doneIfEmpty();
  }

  /** Only the reset that answers a ping ends a connection. Its timeout is not simulated. */
  #keepAlive(endpoint: Endpoint, connection: SimServerConnection): void {
    const periodMs = this.#options["grpc.keepalive_time_ms"];
    if (periodMs === undefined) return;
    const timer = this.process.clock.every(periodMs, () => {
      if (endpoint.streams.size > 0) endpoint.send({ kind: "ping" });
    });
    connection.onClose(() => timer.cancel());
  }

  #doneIfEmpty(): void {
    if (this.#endpoints.size > 0) return;
    for (const done of this.#whenEmpty.splice(0)) done();
  }
}

/** The server's side of a simulated gRPC connection. */
class SimServerConnection implements ServerConnection {
  readonly address: string;
  readonly isEncrypted = false;
  readonly traffic: ServerConnection["traffic"] = this;
  readonly #endpoint: Endpoint;
  readonly #closeListeners: (() => void)[] = [];

  /** @param port distinguishes the connections of one process to this server */
  constructor(endpoint: Endpoint, port: number) {
    this.#endpoint = endpoint;
    this.address = `${endpoint.other?.process.name}:${port}`;
  }

  /** Bytes count as read while they are still on their way. */
  get bytesRead(): number {
    return this.#endpoint.other?.bytesSent ?? 0;
  }

  get bytesWritten(): number {
    return this.#endpoint.bytesSent;
  }

  close(): void {
    this.#endpoint.send({ kind: "go-away" });
    this.#endpoint.closeWhenIdle();
  }

  destroy(): void {
    this.#endpoint.cut("destroy");
  }

  onClose(closed: () => void): void {
    this.#closeListeners.push(closed);
  }

  /** Called by the server when the endpoint has closed. */
  closed(): void {
    for (const listener of this.#closeListeners.splice(0)) listener();
  }
}
