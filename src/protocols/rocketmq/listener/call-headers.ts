/** The headers that RocketMQ clients send with each call, apart from their credentials. */
import type { Metadata } from "@grpc/grpc-js";
import { Code, Refusal } from "./status.js";

/** The official clients join a host name, a process id, a counter and a time. */
const CLIENT_ID_LENGTH_MAX = 320;

/** @throws Refusal */
export function clientIdIn(headers: Metadata): string {
  const id = String(headers.get("x-mq-client-id")[0] ?? "");
  if (id !== "" && id.length <= CLIENT_ID_LENGTH_MAX) return id;
  throw new Refusal(
    Code.CLIENT_ID_REQUIRED,
    `the header x-mq-client-id has ${id.length} characters; ` +
      `send an id of 1 to ${CLIENT_ID_LENGTH_MAX} ASCII characters`,
  );
}

/** Returns the time of a call by its client's clock, as a text that sorts like the time. Empty without the header. */
export const sentAtIn = (headers: Metadata): string =>
  /^\d{8}T\d{6}/.exec(String(headers.get("x-mq-date-time")[0]))?.[0] ?? "";

export const languageIn = (headers: Metadata): string => String(headers.get("x-mq-language")[0] ?? "");

/**
 * Gives the resources of a decoded request the namespace of the call, unless they have one. The Node client sends its
 * namespace only as a header.
 */
export function withNamespace<Request extends object>(request: Request, headers: Metadata): Request {
  const namespace = String(headers.get("x-mq-namespace")[0] ?? "");
  if (namespace !== "") fill(request, namespace);
  return request;
}

function fill(message: object, namespace: string): void {
  if ("resourceNamespace" in message) message.resourceNamespace ||= namespace;
  for (const [field, value] of Object.entries(message)) {
    if (typeof value === "object" && value !== null && field !== "body" && field !== "userProperties")
      fill(value, namespace);
  }
}
