import type { Socket } from "node:net";
import { connect, createSecureContext, type SecureContext, type TLSSocket } from "node:tls";
import { CallCredentials, ChannelCredentials, type ChannelOptions, type experimental } from "@grpc/grpc-js";
import { limits } from "../base/limits.ts";
import type { Clock } from "../base/ports.ts";
import { EXPECTED_NODE, ON_TLS_HANDSHAKE } from "../wire/channel-options.ts";
import { certifiedNodeIds, securityOf } from "../wire/tls/connection-security.ts";
import { explainHandshake } from "../wire/tls/explain-failure.ts";
import type { ReportFailure } from "../wire/tls/failure-log.ts";
import { contextOptions, type MaterialSource, type TlsMaterial } from "../wire/tls/tls-material.ts";

export interface BrokerCredentialsOptions {
  readonly source: MaterialSource;
  readonly clock: Clock;
  readonly onFailure: ReportFailure;
}

const CLOSED_AFTER_HANDSHAKE =
  "the other broker closed the connection after the handshake; " +
  "its log says whether it has refused this broker's certificate";

/**
 * Mutual TLS for channels to other brokers. Each new connection uses the present material, also on a channel that is
 * older than a renewal.
 *
 * The node id in the certificate identifies the other side, not its host name: brokers move to addresses that their
 * certificates cannot know.
 */
export class BrokerCredentials extends ChannelCredentials {
  readonly #options: BrokerCredentialsOptions;
  #context: { readonly material: TlsMaterial; readonly secureContext: SecureContext } | undefined;

  constructor(options: BrokerCredentialsOptions) {
    super();
    this.#options = options;
  }

  _isSecure(): boolean {
    return true;
  }

  _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  _createSecureConnector(target: experimental.GrpcUri, options: ChannelOptions): experimental.SecureConnector {
    let isWanted = true;
    const report = (why: string): void => {
      if (isWanted) this.#options.onFailure(target.path, why);
    };
    const inHandshake = new Set<Socket>();
    return {
      connect: async (socket) => {
        inHandshake.add(socket);
        options[ON_TLS_HANDSHAKE]?.();
        try {
          const secured = await this.#handshake(socket, options[EXPECTED_NODE]);
          // With TLS 1.3, a server judges the client's certificate after the client has finished its handshake.
          secured.once("close", () => secured.bytesRead === 0 && report(CLOSED_AFTER_HANDSHAKE));
          return { socket: secured, secure: true };
        } catch (thrown) {
          report((thrown as Error).message);
          throw thrown;
        } finally {
          inHandshake.delete(socket);
        }
      },
      waitForReady: async () => {},
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy() {
        isWanted = false;
        for (const socket of inHandshake) socket.destroy();
      },
    };
  }

  /** Rejects with an explanation. grpc-js then closes `socket`. */
  #handshake(socket: Socket, expected: number | undefined): Promise<TLSSocket> {
    return new Promise((resolve, reject) => {
      const fail = (why: string): void => {
        timer.cancel();
        reject(new Error(why));
      };
      // grpc-js has no limit for a handshake, and a channel would wait for it forever.
      const timer = this.#options.clock.after(limits.tlsHandshakeMs, () =>
        fail(`the handshake did not end within ${limits.tlsHandshakeMs} ms`),
      );
      // Nothing is sent before `problemOf` has judged the certificate. Node's own check would compare host names.
      const verification = { rejectUnauthorized: false, checkServerIdentity: () => undefined };
      const secured = connect(
        { socket, secureContext: this.#secureContext(), ALPNProtocols: ["h2"], ...verification },
        () => {
          const problem = problemOf(secured, expected);
          if (problem !== undefined) return fail(problem);
          timer.cancel();
          resolve(secured);
        },
      );
      secured
        .on("error", (error) => fail(explainHandshake(error)))
        .once("close", () => fail("the connection was closed during the handshake"));
    });
  }

  #secureContext(): SecureContext {
    const { material } = this.#options.source;
    if (this.#context?.material !== material)
      this.#context = { material, secureContext: createSecureContext(contextOptions(material, material.ca)) };
    return this.#context.secureContext;
  }
}

function problemOf(socket: TLSSocket, expected: number | undefined): string | undefined {
  const security = securityOf(socket, "brokers");
  const { nodeId, certificateProblem = "the other side presented no certificate" } = security;
  if (nodeId === undefined) return certificateProblem;
  return expected === undefined || certifiedNodeIds(security).includes(expected)
    ? undefined
    : `the certificate is that of broker ${nodeId}, not of broker ${expected}; check the address`;
}
