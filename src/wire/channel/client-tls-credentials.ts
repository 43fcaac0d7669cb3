import { CallCredentials, ChannelCredentials, type experimental } from "@grpc/grpc-js";
import type { ClientHandshakes } from "./client-handshakes.ts";

/**
 * Lets grpc-js use `ClientHandshakes`. Its own credentials would not read their files for each connection, and would
 * lose the cause of a failed handshake.
 */
export class ClientTlsCredentials extends ChannelCredentials {
  readonly handshakes: ClientHandshakes;

  constructor(handshakes: ClientHandshakes) {
    super();
    this.handshakes = handshakes;
  }

  _isSecure(): boolean {
    return true;
  }

  /** grpc-js lets channels with equal credentials share a connection, and with it an identity. */
  _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  _createSecureConnector(): experimental.SecureConnector {
    const { handshakes } = this;
    let hasReachedPort = false;
    const connector: experimental.SecureConnector = {
      // Each attempt begins here. One that fails before TLS does not call `connect`.
      waitForReady: async () => {
        if (!hasReachedPort) handshakes.forget(connector);
        hasReachedPort = false;
      },
      connect: async (socket) => {
        hasReachedPort = true;
        return { socket: await handshakes.handshake(socket, connector), secure: true };
      },
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => handshakes.forget(connector),
    };
    return connector;
  }
}
