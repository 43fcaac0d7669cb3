/**
 * Tells a handler on which connection its call has arrived. grpc-js passes no context to handlers, so the headers of
 * the call are the key.
 */
import type { Metadata } from "@grpc/grpc-js";
import { type ConnectionSecurity, PLAINTEXT } from "../tls/connection-security.ts";

const connections = new WeakMap<Metadata, ConnectionSecurity>();

export const connectionOf = (headers: Metadata): ConnectionSecurity => connections.get(headers) ?? PLAINTEXT;

export function setConnection(headers: Metadata, connection: ConnectionSecurity): void {
  connections.set(headers, connection);
}
