import * as grpc from "@grpc/grpc-js";
import { QuireError } from "../base/errors.js";
import { ClientTlsCredentials } from "./client-tls-credentials.js";
import { channelCredentials } from "./credentials.js";
import type { Channel, Dial } from "./transport.js";

const { READY, SHUTDOWN, TRANSIENT_FAILURE } = grpc.connectivityState;

class GrpcChannel extends grpc.Client implements Channel {
  readonly tls: ClientTlsCredentials | undefined;
  readonly #address: string;

  constructor(address: string, options: grpc.ChannelOptions, credentials: grpc.ChannelCredentials) {
    super(address, credentials, options);
    this.tls = credentials instanceof ClientTlsCredentials ? credentials : undefined;
    this.#address = address;
  }

  async ready(deadline: number): Promise<void> {
    const channel = this.getChannel();
    for (;;) {
      const state = channel.getConnectivityState(true);
      if (state === READY) return;
      if (state === SHUTDOWN) throw new QuireError("CANCELLED", "the channel was closed");
      if (state === TRANSIENT_FAILURE) throw this.tls?.failure ?? unreachable(this.#address, "the connection was refused or lost");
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
  new GrpcChannel(address, options, tls === undefined ? channelCredentials() : new ClientTlsCredentials(address, tls));

const unreachable = (address: string, why: string): QuireError =>
  new QuireError("BROKER_UNREACHABLE", `broker at ${address} cannot be reached: ${why}`, { details: { address } });

/** Returns a `Dial` whose channels all use `credentials`. */
export const dialWith =
  (credentials: grpc.ChannelCredentials): Dial =>
  (address, options) =>
    new GrpcChannel(address, options, credentials);
