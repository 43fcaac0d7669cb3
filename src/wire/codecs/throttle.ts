/**
 * The notices with which a broker tells a client that a quota delays it: the message `Throttle` on streams, and
 * response headers for whole calls.
 */
import { Metadata } from "@grpc/grpc-js";
import type { Throttle } from "../../base/access/access.ts";
import type { Init } from "../messages/messages.ts";
import type { ProtoReader } from "../protobuf/proto-reader.ts";
import type { Sink } from "../protobuf/proto-writer.ts";
import { bytesField, varintField } from "../protobuf/tags.ts";

const Field = { quota: bytesField(1), limit: varintField(2), delayMs: varintField(3) } as const;
const Header = {
  quota: "quire-throttle-quota",
  limit: "quire-throttle-limit",
  delayMs: "quire-throttle-delay-ms",
} as const;
/** With this request header, a producer accepts responses without results. Otherwise each has at least one. */
const NOTICES_KEY = "quire-throttle-notices";

export function writeThrottle(sink: Sink, tag: number, throttle: Init<Throttle> | null | undefined): void {
  if (throttle == null) return;
  sink.begin(tag);
  sink.string(Field.quota, throttle.quota);
  sink.integer(Field.limit, throttle.limit);
  sink.integer(Field.delayMs, throttle.delayMs);
  sink.end();
}

export function readThrottle(reader: ProtoReader): Throttle {
  const throttle = { quota: "", limit: 0, delayMs: 0 };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Field.quota) throttle.quota = reader.string();
    else if (tag === Field.limit) throttle.limit = reader.integer();
    else if (tag === Field.delayMs) throttle.delayMs = reader.integer();
    else reader.skip(tag);
  }
  return throttle;
}

export function throttleHeaders({ quota, limit, delayMs }: Throttle): Metadata {
  const headers = new Metadata();
  headers.set(Header.quota, quota);
  headers.set(Header.limit, String(limit));
  headers.set(Header.delayMs, String(delayMs));
  return headers;
}

export function throttleInHeaders(headers: Metadata): Throttle | undefined {
  const [quota] = headers.get(Header.quota);
  if (quota === undefined) return undefined;
  return {
    quota: quota.toString(),
    limit: Number(headers.get(Header.limit)[0]),
    delayMs: Number(headers.get(Header.delayMs)[0]),
  };
}

export function noticeHeaders(): Metadata {
  const headers = new Metadata();
  headers.set(NOTICES_KEY, "1");
  return headers;
}

export const acceptsNotices = (headers: Metadata): boolean => headers.get(NOTICES_KEY).length > 0;
