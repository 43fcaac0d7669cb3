import { compileFilter, type RecordMatcher } from "../../../src/base/filters/compile-filter.ts";
import type { Filter } from "../../../src/base/filters/filter.ts";
import { type Content, type HeaderContent, RecordsEncoder } from "../../../src/wire/codecs/records-codec.ts";

/** Returns a `Records` message with one record. */
export function encoded(key: Content, headers: readonly HeaderContent[] = [], value: Content = "value"): Buffer {
  const encoder = new RecordsEncoder(64);
  encoder.append(key, value, -7, headers);
  return encoder.take();
}

export const matchesBody = (matcher: RecordMatcher, body: Buffer): boolean => matcher.matchesItem(body, 0, body.length);

export const matches = (filter: Filter, key: Content, headers: readonly HeaderContent[] = []): boolean =>
  matchesBody(compileFilter(filter), encoded(key, headers));
