import type { Server } from "node:http";
import type { Socket } from "node:net";
import type { Logger } from "../../base/ports.ts";
import { systemClock } from "../../base/system-ports.ts";
import { limitFailureLog } from "../../wire/tls/failure-log.ts";
import { type PortTls, TlsGate } from "../../wire/tls/tls-gate.ts";
import type { ProtocolGate } from "../../wire/wrong-port/protocol-gate.ts";
import type { ApiError } from "../api/messages.ts";

export type HttpsOptions = Pick<PortTls, "source" | "acceptsPlaintext">;

/** Connections that are not established then leave room for others within the server's limit. */
const CONNECTIONS_PER_STAGE = 48;

/** Makes `server` accept HTTPS. The socket of a request that has used it is a `TLSSocket`. */
export function serveHttps(
  server: Server,
  options: HttpsOptions,
  logger: Logger,
  protocolGate?: ProtocolGate,
): Pick<TlsGate, "close"> {
  const gate = new TlsGate({
    ...options,
    audience: "browsers",
    clock: systemClock,
    limits: { connectionsPerStage: CONNECTIONS_PER_STAGE },
    onFailure: limitFailureLog(systemClock, (fields) =>
      logger.info(fields, "refused a connection on the port for HTTP"),
    ),
    refusePlaintext: protocolGate?.before(refusePlaintext) ?? refusePlaintext,
    // The order of the server decides, so only gRPC clients get HTTP/2, in which they learn their port.
    ...(protocolGate && { protocols: ["http/1.1", "h2"] }),
  });
  gate.guard(server);
  return gate;
}

/**
 * Does not redirect, because a program would follow the redirect and continue to send its credentials without TLS
 * first.
 */
function refusePlaintext(socket: Socket): void {
  const error: ApiError = {
    reason: "ENCRYPTION_REQUIRED",
    message: "this broker accepts only connections with TLS; use https:// in place of http://",
  };
  const body = JSON.stringify(error);
  const headers = [
    "HTTP/1.1 400 Bad Request",
    "Content-Type: application/json; charset=utf-8",
    `Content-Length: ${body.length}`,
    "Connection: close",
  ];
  socket.resume().end(`${headers.join("\r\n")}\r\n\r\n${body}`);
}
