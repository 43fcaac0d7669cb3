import { isIP, type Socket } from "node:net";
import { connect, type TLSSocket } from "node:tls";
import type { QuireError } from "../../base/errors.ts";
import type { ChannelTls } from "../transport.ts";
import { type ClientTls, loadClientTls } from "./client-tls.ts";
import { certificateRefused, explainTlsError } from "./tls-failure.ts";

const HANDSHAKE_MS = 10_000;

/**
 * Establishes TLS for one channel of a client. Reads the files for each connection, and keeps the cause of a failure.
 */
export class ClientHandshakes implements ChannelTls {
  readonly #address: string;
  readonly #tls: ClientTls;
  /** The failure of the last attempt, for each connector. grpc-js has one for each IP address of the host. */
  readonly #failures = new Map<object, QuireError>();
  /** The open sockets, each with the client certificate that it has presented. */
  readonly #sockets = new Map<TLSSocket, string | undefined>();
  #lastCert: string | undefined;

  constructor(address: string, tls: ClientTls) {
    this.#address = address;
    this.#tls = tls;
  }

  /** Why the last attempt to connect has failed, if TLS was the cause. */
  get failure(): QuireError | undefined {
    return this.#failures.values().next().value;
  }

  renewCertificate(): boolean {
    const { cert } = loadClientTls(this.#tls);
    for (const [socket, presented] of this.#sockets) if (presented !== cert) socket.destroy();
    return cert !== this.#lastCert;
  }

  certificateRefusal(): QuireError | undefined {
    return this.#lastCert === undefined ? undefined : certificateRefused(this.#address, this.#lastCert);
  }

  forget(connector: object): void {
    this.#failures.delete(connector);
  }

  handshake(plain: Socket, connector: object): Promise<TLSSocket> {
    const { context, cert } = loadClientTls(this.#tls);
    const host = this.#tls.serverName ?? this.#address.replace(/:\d+$/, "").replace(/^\[|\]$/g, "");
    // RFC 6066 allows no IP address as a server name.
    const name = isIP(host) === 0 ? { host, servername: host } : { host };
    const socket = connect({
      ...name,
      socket: plain,
      secureContext: context,
      ALPNProtocols: ["h2"],
      rejectUnauthorized: true,
    });
    this.#sockets.set(socket, cert);
    this.#lastCert = cert;
    return new Promise((resolve, reject) => {
      // Without a limit, a broker that accepts the connection and then hangs would block the channel for ever.
      socket.setTimeout(HANDSHAKE_MS, () => socket.destroy());
      socket.once("secureConnect", () => {
        socket.setTimeout(0);
        this.#failures.delete(connector);
        resolve(socket);
      });
      // In TLS 1.3, the refusal of a client certificate arrives after `secureConnect`.
      socket.on("error", (error) => {
        const failure = explainTlsError(this.#address, error, cert);
        if (failure === undefined) this.#failures.delete(connector);
        else this.#failures.set(connector, failure);
        reject(error);
      });
      socket.once("close", () => {
        this.#sockets.delete(socket);
        reject(new Error("the connection was closed during the TLS handshake"));
      });
    });
  }
}
