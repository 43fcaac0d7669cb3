/** Puts the failures that gRPC itself reports into words for users. Its own texts describe its internals. */
import type { QuireError, Reason } from "../base/errors.ts";

const NO_CONNECTION = "no connection to the broker could be made";

/** The usual causes of a failed connection, by the text of grpc-js or the code of the operating system. */
const CAUSES: readonly (readonly [text: RegExp, cause: string])[] = [
  [/ECONNREFUSED/, "nothing listens at its address"],
  [/ETIMEDOUT|EHOSTUNREACH|ENETUNREACH/, "its machine does not answer"],
  [/Name resolution failed|Failed to parse|ENOTFOUND|EAI_AGAIN/, "its host name is not known"],
];

/**
 * Returns the message for a failed call without details from a broker. Returns undefined if `text` does not come from
 * gRPC, for example because a proxy or another port has answered with an explanation.
 */
export function describeFailure(text: string, reason: Reason): string | undefined {
  if (/^(No connection established|Name resolution failed|Failed to parse DNS|Subchannel not ready)/.test(text))
    return describeNoConnection(text);
  if (text.startsWith("Deadline exceeded")) return describeDeadline(text);
  if (text === "Cancelled on client") return "the call was cancelled";
  if (text === "Channel closed before call started") return "the connection to the broker was closed";
  const [, method] = /^The server does not implement the method (\S+)/.exec(text) ?? [];
  if (method !== undefined) return `the broker does not implement ${method}; check its release and its port`;
  const [, bytes, limit] = /message larger than max \((\d+) vs\.? (\d+)\)/.exec(text) ?? [];
  if (bytes !== undefined) return `a message has ${bytes} bytes; the limit is ${limit}`;
  const [, status] = /^Received HTTP status code (\d+)/.exec(text) ?? [];
  if (status !== undefined) return `the answer has the HTTP status ${status}; check the address and any proxy`;
  const isLost =
    /RST_STREAM|GOAWAY|ECONNRESET|EPIPE|socket hang up|^(Call cancelled|Connection dropped|Stream refused)/;
  const isUnwritten = /^(Write (error|failed)|Failed to start HTTP\/2|No status information)/;
  if (isLost.test(text) || isUnwritten.test(text) || (text === "" && reason === "BROKER_UNREACHABLE"))
    return "the connection to the broker was lost";
  if (text.startsWith("Bandwidth exhausted")) return "the connection to the broker is overloaded; send less at once";
  return undefined;
}

/** Whether a call of this process ended before its channel was connected. The broker has then not received it. */
export const wasNeverSent = ({ message, details }: QuireError): boolean =>
  typeof details["grpcStatus"] === "number" && message.startsWith(NO_CONNECTION);

function describeNoConnection(text: string): string {
  const [, place] = /(?:connect E[A-Z]+|for target dns:) ?([\w.:[\]-]*\w)/.exec(text) ?? [];
  // Any other cause comes from TLS or the operating system, and says what is wrong.
  const [, other] = /Last error: (?:Error: )?(.+?)\.?(?: Resolution note:.*)?$/s.exec(text) ?? [];
  const cause = CAUSES.find(([pattern]) => pattern.test(text))?.[1] ?? (other === "null" ? undefined : other);
  return `${NO_CONNECTION}${cause === undefined ? "" : `: ${cause.trim()}`}${place === undefined ? "" : ` (${place})`}`;
}

function describeDeadline(text: string): string {
  const [, seconds] = /after ([\d.]+)s/.exec(text) ?? [];
  const limit = seconds === undefined ? "in time" : `within ${Math.round(Number(seconds) * 1_000)} ms`;
  const isUnconnected = /waiting for (LB pick|name resolution)/i.test(text);
  return isUnconnected ? `the broker did not accept a connection ${limit}` : `the broker did not answer ${limit}`;
}
