/**
 * The message `Filter` within hand-written codecs. A `Filter` of `base/filters` is a valid message, and `normalFilter`
 * converts a message to it.
 */
import type { FilterMessage, Init } from "../messages/messages.ts";
import type { ProtoReader } from "../protobuf/proto-reader.ts";
import type { Sink } from "../protobuf/proto-writer.ts";
import { bytesField } from "../protobuf/tags.ts";

const Field = { key: bytesField(1), separator: bytesField(2), where: bytesField(3) } as const;

export function writeFilter(sink: Sink, tag: number, filter: Init<FilterMessage> | null | undefined): void {
  if (filter == null) return;
  sink.begin(tag);
  sink.string(Field.key, filter.key);
  sink.string(Field.separator, filter.separator);
  sink.string(Field.where, filter.where);
  sink.end();
}

export function readFilter(reader: ProtoReader): FilterMessage {
  const filter = { key: "", separator: "", where: "" };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Field.key) filter.key = reader.string();
    else if (tag === Field.separator) filter.separator = reader.string();
    else if (tag === Field.where) filter.where = reader.string();
    else reader.skip(tag);
  }
  return filter;
}
