import { InvariantError } from "../../base/assert.ts";
import { QuireError } from "../../base/errors.ts";
import { shown } from "../../base/shown.ts";
import { limitFailureLog } from "../../wire/tls/failure-log.ts";
import { type CloseReason, ConnectionRefusal } from "./connection-refusal.ts";
import type { ListenerPort, SocketProtocol } from "./listener.ts";
import type { SocketServerOptions } from "./socket-server.ts";

export type ReportClose = (host: string, error: unknown, clientId?: string) => void;

/** Returns "a Kafka" or "an AMQP". */
export const withArticle = (title: string): string => `${/^([aeiou]|MQTT)/i.test(title) ? "an" : "a"} ${title}`;

/**
 * Returns the function that logs and counts why the connections of one protocol are closed. A broken invariant stops
 * the process.
 */
export function closeReports(
  { repeats, name: portName, title }: ListenerPort,
  protocol: Pick<SocketProtocol, "closed">,
  { clock, logger, metrics, stuckClients }: Pick<SocketServerOptions, "clock" | "logger" | "metrics" | "stuckClients">,
): ReportClose {
  const name = repeats ?? portName;
  const logClose = limitFailureLog(clock, (fields) =>
    logger.warn(fields, `closed the connection of ${withArticle(title)} client`),
  );
  const logFault = limitFailureLog(clock, (fields) =>
    logger.error(fields, `unexpected failure of ${withArticle(title)} request`),
  );
  return (host, error, clientId) => {
    const broken = error instanceof QuireError ? error.cause : error;
    if (broken instanceof InvariantError) {
      clock.soon(() => {
        throw broken;
      });
    }
    if (error instanceof QuireError && (error.reason === "CANCELLED" || error.reason === "SHUTTING_DOWN")) return;
    const reason = closeReasonOf(error);
    metrics.counter("quire_connections_closed_total", { protocol: name, reason }).add();
    protocol.closed?.(reason);
    if (reason === "internal") logFault(host, String(error instanceof Error ? error.stack : error));
    else if (reason !== "idle" && reason !== "not_ready")
      logClose(host, (error as Error).message, clientId === undefined ? {} : { clientId });
    if (isLasting(error)) {
      const client = `the ${title} client ${clientId ? `${shown(clientId)} ` : ""}at ${host}`;
      const [why = "", ...remedy] = error.message.split("; ");
      stuckClients?.refused({
        key: `${client} ${reason}`,
        summary: `${client} connects again and again, and is closed because ${why}`,
        remedy: remedy.join("; ") || "correct the client",
      });
    }
  };
}

/** Whether a client that sends the same bytes again gets the same refusal. Failed logins have the audit log. */
function isLasting(error: unknown): error is Error {
  if (error instanceof QuireError) return error.retry === "never" && closeReasonOf(error) === "refused";
  return error instanceof ConnectionRefusal && (error.reason === "unsupported" || error.reason === "too_large");
}

function closeReasonOf(error: unknown): CloseReason {
  if (error instanceof ConnectionRefusal) return error.reason;
  if (!(error instanceof QuireError) || error.reason === "INTERNAL") return "internal";
  return error.status === "UNAUTHENTICATED" ? "login" : "refused";
}
