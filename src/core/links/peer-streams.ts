import type { ChannelOptions, ClientDuplexStream, ClientReadableStream, Metadata } from "@grpc/grpc-js";
import type { Caller } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { Clock, Metrics } from "../../base/ports.ts";
import { notConnected } from "../../base/refusals.ts";
import type { BrokerStream, BrokerStreamEvents, BrokerStreams } from "../../wire/broker-streams.ts";
import { openBidi, openServerStream } from "../../wire/call.ts";
import { EXPECTED_NODE, peerChannelOptions } from "../../wire/channel-options.ts";
import { forwardingHeaders } from "../../wire/forwarding.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { BidiMethod, ServerStreamMethod } from "../../wire/method.ts";
import { readOneAhead } from "../../wire/read-one-ahead.ts";
import { produceService } from "../../wire/services.ts";
import { fromGrpcError } from "../../wire/status.ts";
import type { Channel, Dial } from "../../wire/transport.ts";
import type { BrokerInfo, ClusterView } from "../cluster/view.ts";

/**
 * Finds a connection that has broken while the link to its broker stayed up. The timeout is long, because a ping waits
 * behind the records.
 */
const KEEPALIVE: ChannelOptions = { "grpc.keepalive_time_ms": 5_000, "grpc.keepalive_timeout_ms": 20_000 };

export interface PeerStreamsOptions {
  readonly dial: Dial;
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly view: Pick<ClusterView, "broker" | "isAlive" | "watch">;
  /** The receive window of each stream and each connection. Default: `limits.flowControlWindowBytes`. */
  readonly windowBytes?: number;
}

interface Connection {
  readonly to: BrokerInfo;
  readonly channel: Channel;
  /** Each function ends an open stream. */
  readonly streams: Set<(error: QuireError) => void>;
}

/**
 * Opens streams of the public API at the peer addresses of other brokers. Their connections are separate from those for
 * replication and for unary requests. Produce streams have their own, because large messages in both directions of one
 * connection can block each other for ever.
 */
export class PeerStreams implements BrokerStreams<BrokerInfo> {
  readonly #options: PeerStreamsOptions;
  readonly #connections = new Map<string, Connection>();
  readonly #unwatch: () => void;
  #isClosed = false;

  constructor(options: PeerStreamsOptions) {
    this.#options = options;
    this.#unwatch = options.view.watch(() => this.#dropLost());
  }

  open<Request, Response>(
    to: BrokerInfo,
    method: BidiMethod<Request, Response>,
    events: BrokerStreamEvents<Response>,
    caller?: Caller,
    headers?: Metadata,
  ): BrokerStream<Request> {
    return this.#open(to, method.path, events, (channel) =>
      openBidi(channel, method, { metadata: forwardingHeaders(caller, headers) }),
    );
  }

  openServerStream<Request, Response>(
    to: BrokerInfo,
    method: ServerStreamMethod<Request, Response>,
    request: Init<Request>,
    events: BrokerStreamEvents<Response>,
    caller?: Caller,
  ): Pick<BrokerStream<never>, "read" | "cancel"> {
    return this.#open(to, method.path, events, (channel) =>
      openServerStream(channel, method, request, { metadata: forwardingHeaders(caller) }),
    );
  }

  /** Ends all streams. */
  close(): void {
    this.#isClosed = true;
    this.#unwatch();
    for (const key of [...this.#connections.keys()]) this.#drop(key, stopping());
  }

  #open<Request, Response>(
    to: BrokerInfo,
    path: string,
    events: BrokerStreamEvents<Response>,
    start: (channel: Channel) => ClientReadableStream<Response>,
  ): BrokerStream<Request> {
    if (this.#isClosed) return this.#refuse(events, stopping());
    if (this.#isLost(to)) return this.#refuse(events, notConnected(to.nodeId));
    this.#options.metrics.counter("quire_requests_forwarded_total", { method: path }).add();
    const key = `${to.nodeId} ${path === produceService.Produce.path ? "writes" : "reads"}`;
    const connection = this.#connections.get(key) ?? this.#connect(key, to);
    const call = start(connection.channel) as ClientDuplexStream<Init<Request>, Response>;
    readOneAhead(call);
    let isHalfClosed = false;
    const isOpen = (): boolean => connection.streams.has(end);
    const cancel = (): void => {
      if (connection.streams.delete(end)) call.cancel();
    };
    const end = (error: QuireError | undefined): void => {
      if (!isOpen()) return;
      cancel();
      // A new channel connects at once. This one would fail its calls until its pause is over.
      if (
        error?.reason === "BROKER_UNREACHABLE" &&
        connection.streams.size === 0 &&
        this.#connections.get(key) === connection
      )
        this.#drop(key, error);
      events.ended(error);
    };
    connection.streams.add(end);
    call.on("data", (message: Response) => isOpen() && events.receive(message));
    call.on("error", (thrown: unknown) => end(fromGrpcError(thrown)));
    call.on("end", () => end(undefined));
    return {
      send: (message, sent) => void (isOpen() && !isHalfClosed && call.write(message, sent)),
      read: (isWanted) => void (isWanted ? call.resume() : call.pause()),
      halfClose: () => {
        if (isOpen() && !isHalfClosed) call.end();
        isHalfClosed = true;
      },
      cancel,
    };
  }

  #refuse(events: BrokerStreamEvents<never>, error: QuireError): BrokerStream<unknown> {
    const timer = this.#options.clock.after(0, () => events.ended(error));
    return { send() {}, read() {}, halfClose() {}, cancel: () => timer.cancel() };
  }

  #connect(key: string, to: BrokerInfo): Connection {
    const { dial, windowBytes = limits.flowControlWindowBytes } = this.#options;
    const channel = dial(to.peerAddress, {
      ...peerChannelOptions,
      ...KEEPALIVE,
      "grpc-node.flow_control_window": windowBytes,
      [EXPECTED_NODE]: to.nodeId,
    });
    const connection: Connection = { to, channel, streams: new Set() };
    this.#connections.set(key, connection);
    return connection;
  }

  #isLost({ nodeId, peerAddress }: BrokerInfo): boolean {
    const { view } = this.#options;
    return !view.isAlive(nodeId) || view.broker(nodeId)?.peerAddress !== peerAddress;
  }

  /** The link notices a frozen or cut-off broker long before a ping does. */
  #dropLost(): void {
    for (const [key, { to }] of [...this.#connections]) if (this.#isLost(to)) this.#drop(key, notConnected(to.nodeId));
  }

  #drop(key: string, error: QuireError): void {
    const connection = this.#connections.get(key);
    if (connection === undefined) return;
    this.#connections.delete(key);
    for (const end of [...connection.streams]) end(error);
    connection.channel.close();
  }
}

const stopping = (): QuireError =>
  new QuireError("SHUTTING_DOWN", "this broker is shutting down", { retryAfterMs: 100 });
