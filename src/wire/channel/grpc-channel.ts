import * as grpc from "@grpc/grpc-js";
import { systemClock } from "../../base/system-ports.ts";
import { DESTROY_SOCKETS_MS } from "../channel-options.ts";
import { channelCredentials } from "../credentials.ts";
import type { Channel, Dial } from "../transport.ts";
import { abortableSockets } from "./abortable-sockets.ts";
import { ClientHandshakes } from "./client-handshakes.ts";
import { ClientTlsCredentials } from "./client-tls-credentials.ts";
import { channelClosed, unreachable } from "./connect-errors.ts";

const { READY, SHUTDOWN, TRANSIENT_FAILURE } = grpc.connectivityState;

class GrpcChannel extends grpc.Client implements Channel {
  readonly tls: ClientHandshakes | undefined;
  readonly #address: string;
  readonly #destroySockets: () => void;

  constructor(address: string, options: grpc.ChannelOptions, credentials: grpc.ChannelCredentials) {
    const delayMs: number | undefined = options[DESTROY_SOCKETS_MS];
    const sockets = new AbortController();
    const channel =
      delayMs === undefined ? { target: address, options } : abortableSockets(address, options, sockets.signal);
    super(channel.target, credentials, channel.options);
    this.#destroySockets = () => delayMs !== undefined && systemClock.after(delayMs, () => sockets.abort());
    this.tls = credentials instanceof ClientTlsCredentials ? credentials.handshakes : undefined;
    this.#address = address;
  }

  override close(): void {
    super.close();
    // grpc-js resolves an IP address in an immediate that `close` does not cancel. Its result opens the channel again,
    // which would then reconnect for ever.
    systemClock.soon(() => super.close());
    this.#destroySockets();
  }

  async ready(deadline: number): Promise<void> {
    const channel = this.getChannel();
    for (;;) {
      // With `true`, grpc-js would begin to connect even a closed channel, and never stop trying.
      if (channel.getConnectivityState(false) === SHUTDOWN) throw channelClosed();
      const state = channel.getConnectivityState(true);
      if (state === READY) return;
      if (state === TRANSIENT_FAILURE)
        throw this.tls?.failure ?? unreachable(this.#address, "the connection was refused or lost");
      await new Promise<void>((resolve, reject) => {
        channel.watchConnectivityState(state, deadline, (error) => {
          if (error === undefined || error === null) resolve();
          else reject(unreachable(this.#address, "no connection was made in time"));
        });
      });
    }
  }
}

export const dial: Dial = (address, options, tls) =>
  new GrpcChannel(
    address,
    options,
    tls === undefined ? channelCredentials() : new ClientTlsCredentials(new ClientHandshakes(address, tls)),
  );

/** Returns a `Dial` whose channels all use `credentials`. */
export const dialWith =
  (credentials: grpc.ChannelCredentials): Dial =>
  (address, options) =>
    new GrpcChannel(address, options, credentials);
