import { isUtf8 } from "node:buffer";
import { KIB, limits } from "../../base/limits.ts";
import type { ReceivedRecord } from "../../client/index.ts";
import type { RecordDecoder } from "../../tools/registry/record-decoder.ts";
import type { Data, FoundRecord } from "./messages.ts";

/** The size up to which values in a list of records are parsed to find out whether they are JSON. */
const PARSED_BYTES = 64 * KIB;

/** The number of bytes that a preview shows of a key, of a value, and of all headers together. */
export const LIST_PREVIEW_BYTES = KIB;
export const WHOLE_PREVIEW_BYTES = limits.recordBytes;

const NONE: Data = { kind: "none", preview: "", bytes: 0 };
const TAB = 0x09;
const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const DELETE = 0x7f;

/**
 * Describes a key, a value or the value of a header.
 *
 * Text is valid UTF-8 without control characters other than tabs and line ends. JSON is an object or a list. Other JSON
 * values, such as `7` or `true`, are text, because most programs that write them mean text. If a value is larger than
 * 64 KiB and than its preview, only its first and last characters tell JSON from text. The text of JSON is never parsed
 * and written again, which would round its numbers.
 */
export function dataOf(bytes: Buffer | undefined, previewBytes: number): Data {
  if (bytes === undefined) return NONE;
  if (!isText(bytes)) return { kind: "binary", preview: bytes.toString("hex", 0, previewBytes), bytes: bytes.length };
  const preview = bytes.toString("utf8", 0, characterEnd(bytes, previewBytes));
  return { kind: isJson(bytes, Math.max(previewBytes, PARSED_BYTES)) ? "json" : "text", preview, bytes: bytes.length };
}

function isText(bytes: Buffer): boolean {
  if (!isUtf8(bytes)) return false;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at] ?? 0;
    if ((byte < 0x20 && byte !== TAB && byte !== LINE_FEED && byte !== CARRIAGE_RETURN) || byte === DELETE)
      return false;
  }
  return true;
}

/** Returns the last end of a UTF-8 character at or before `end`. */
function characterEnd(bytes: Buffer, end: number): number {
  if (end >= bytes.length) return bytes.length;
  let at = end;
  while (at > 0 && ((bytes[at] ?? 0) & 0xc0) === 0x80) at -= 1;
  return at;
}

function isJson(bytes: Buffer, parsedBytes: number): boolean {
  const first = bytes.toString("latin1", 0, 100).trimStart()[0];
  const last = bytes
    .toString("latin1", Math.max(0, bytes.length - 100))
    .trimEnd()
    .at(-1);
  if (!((first === "{" && last === "}") || (first === "[" && last === "]"))) return false;
  if (bytes.length > parsedBytes) return true;
  try {
    JSON.parse(bytes.toString());
    return true;
  } catch {
    return false;
  }
}

export function recordOf(
  { partition, offset, timestampMs, keyBytes, valueBytes, headers }: ReceivedRecord<unknown>,
  previewBytes: number,
  decoder?: RecordDecoder,
): FoundRecord {
  return {
    partition,
    offset,
    timestampMs,
    key: decodedData(keyBytes, previewBytes, decoder),
    value: decodedData(valueBytes, previewBytes, decoder),
    headers: headersOf(headers, previewBytes),
  };
}

function decodedData(bytes: Buffer | undefined, previewBytes: number, decoder: RecordDecoder | undefined): Data {
  const data = dataOf(bytes, previewBytes);
  const decoded = decoder?.decode(bytes);
  if (decoded === undefined) return data;
  const { schemaId } = decoded;
  if ("problem" in decoded) return { ...data, decoded: { schemaId, problem: decoded.problem } };
  return {
    ...data,
    decoded: { schemaId, format: decoded.format, data: dataOf(Buffer.from(decoded.json), previewBytes) },
  };
}

/** Returns the first headers, as many as fit into the preview. The value of the last one can be cut. */
function headersOf(headers: ReceivedRecord<unknown>["headers"], previewBytes: number): FoundRecord["headers"] {
  const shown: { name: string; value: Data }[] = [];
  let roomBytes = previewBytes;
  for (const { key, value, isNull } of headers) {
    roomBytes -= Buffer.byteLength(key);
    if (roomBytes < 0) break;
    shown.push({ name: key, value: dataOf(isNull ? undefined : value, roomBytes) });
    roomBytes = Math.max(0, roomBytes - value.length);
  }
  return shown;
}
