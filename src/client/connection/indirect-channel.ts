import type { EventEmitter } from "node:events";
import type { Metadata, StatusObject } from "@grpc/grpc-js";
import { GrpcStatus } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { DESTINATION_KEY } from "../../wire/forwarding.ts";
import { clusterService } from "../../wire/services.ts";
import type { Channel, ChannelTls, RpcClient } from "../../wire/transport.ts";

/**
 * A connection is kept for at least this time, because the failures of an election would otherwise cause a handshake
 * for every retry.
 */
const AGE_MS_MIN = 1_000;

export interface IndirectChannelOptions {
  /** The address that the broker advertises, which this client cannot reach. */
  readonly destination: string;
  /** Creates a channel to one of the addresses that this client can reach. */
  readonly dial: () => Channel;
  readonly clock: Clock;
}

interface Connection {
  readonly channel: Channel;
  readonly sinceMs: number;
  calls: number;
}

/**
 * The channel to one broker with `direct: false`. It connects to any broker and names the destination in a header, and
 * that broker passes the calls on.
 *
 * The broker in between may be cut off from the others, and still answer. After a failure, new calls therefore use a
 * new connection, which a load balancer gives to another broker. The calls in progress keep the old one.
 */
export class IndirectChannel implements Channel {
  readonly #options: IndirectChannelOptions;
  readonly #connections = new Set<Connection>();
  #current: Connection;
  #isSuspect = false;
  #isClosed = false;

  constructor(options: IndirectChannelOptions) {
    this.#options = options;
    this.#current = this.#connect();
  }

  get tls(): ChannelTls | undefined {
    return this.#current.channel.tls;
  }

  async ready(deadline: number): Promise<void> {
    const previous = this.#current;
    if (this.#isSuspect && !this.#isClosed && this.#options.clock.monotonicMs() - previous.sinceMs >= AGE_MS_MIN) {
      this.#isSuspect = false;
      this.#current = this.#connect();
      this.#closeIfUnused(previous);
    }
    const connection = this.#current;
    connection.calls += 1;
    try {
      await connection.channel.ready(deadline);
    } catch (thrown) {
      this.#ended(connection, true);
      throw thrown;
    }
    this.#ended(connection, false);
  }

  makeUnaryRequest = this.#passing("makeUnaryRequest");
  makeServerStreamRequest = this.#passing("makeServerStreamRequest");
  makeBidiStreamRequest = this.#passing("makeBidiStreamRequest");

  close(): void {
    this.#isClosed = true;
    for (const { channel } of this.#connections) channel.close();
    this.#connections.clear();
  }

  /** `wire/call.ts` always passes metadata and options, so the positions of the arguments are fixed. */
  #passing<Name extends keyof RpcClient>(name: Name): RpcClient[Name] {
    const metadataAt = name === "makeBidiStreamRequest" ? 3 : 4;
    return ((...values: unknown[]): EventEmitter => {
      const connection = this.#current;
      (values[metadataAt] as Metadata).set(DESTINATION_KEY, this.#options.destination);
      const call: EventEmitter = Reflect.apply(connection.channel[name], connection.channel, values);
      connection.calls += 1;
      // The broker in between answers WatchMetadata itself, and the client ends this stream in order to ask another
      // broker.
      const isWatch = values[0] === clusterService.WatchMetadata.path;
      return call.on("status", ({ code }: StatusObject) =>
        this.#ended(connection, isWatch || code === GrpcStatus.UNAVAILABLE || code === GrpcStatus.DEADLINE_EXCEEDED),
      );
    }) as RpcClient[Name];
  }

  #connect(): Connection {
    const connection = { channel: this.#options.dial(), sinceMs: this.#options.clock.monotonicMs(), calls: 0 };
    this.#connections.add(connection);
    return connection;
  }

  #ended(connection: Connection, hasFailed: boolean): void {
    connection.calls -= 1;
    if (connection === this.#current) this.#isSuspect ||= hasFailed;
    else this.#closeIfUnused(connection);
  }

  #closeIfUnused(connection: Connection): void {
    if (connection.calls === 0 && this.#connections.delete(connection)) connection.channel.close();
  }
}
