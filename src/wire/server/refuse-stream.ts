/** Refuses calls below grpc-js, on the streams of HTTP/2. */
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { Socket } from "node:net";
import { QuireError } from "../../base/errors.ts";
import { toStatusObject } from "../status.ts";

/**
 * Answers with `error` unless an answer has begun. If nothing reads the stream, Node then closes it without waiting for
 * the client.
 */
export function refuseStream(stream: ServerHttp2Stream, error: QuireError): void {
  if (stream.headersSent || stream.closed || stream.destroyed) return;
  const { code, details, metadata } = toStatusObject(error);
  const status = { "grpc-status": code, "grpc-message": encodeURI(details), ...metadata.toHttp2Headers() };
  stream.respond({ ":status": 200, "content-type": "application/grpc+proto", ...status }, { endStream: true });
}

/**
 * Returns a function that answers every call on a connection with ENCRYPTION_REQUIRED. It keeps no request, and allows
 * few streams.
 */
export function plaintextRefuser(remedy: string): (socket: Socket) => void {
  const error = new QuireError("ENCRYPTION_REQUIRED", `this broker accepts only connections with TLS; ${remedy}`);
  const server = createServer({ maxSessionMemory: 1, settings: { maxConcurrentStreams: 16 } });
  server.on("stream", (stream: ServerHttp2Stream) => {
    stream.on("error", () => {});
    refuseStream(stream, error);
  });
  return (socket) => server.emit("connection", socket);
}
