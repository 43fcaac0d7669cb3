import type { ReceivedRecord } from "../../../client/index.ts";
import type { RecordDecoder } from "../../../tools/registry/record-decoder.ts";

export type RecordMatcher = (record: ReceivedRecord<unknown>) => boolean;

/** Returns a function that selects the records with this exact key and this text. */
export function recordMatcher(
  key: Buffer | undefined,
  text: string | undefined,
  decoder?: RecordDecoder,
): RecordMatcher {
  const hasText = text === undefined || text === "" ? () => true : textMatcher(text, decoder);
  if (key === undefined) return hasText;
  return (record) => record.keyBytes?.equals(key) === true && hasText(record);
}

/** Selects the records with a text in the key, the value, or a name or value of a header, without regard to case. */
function textMatcher(text: string, decoder: RecordDecoder | undefined): RecordMatcher {
  // In UTF-8, the bytes of other characters never look like ASCII. ASCII text is therefore found in bytes that are read
  // as Latin-1, which takes half the time.
  const isAscii = Buffer.byteLength(text) === text.length;
  const encoding = isAscii ? "latin1" : "utf8";
  const pattern = new RegExp(RegExp.escape(text), isAscii ? "i" : "iu");
  const contains = (bytes: Buffer | undefined): boolean => {
    const decoded = decoder?.decode(bytes);
    if (decoded !== undefined && "json" in decoded) return pattern.test(decoded.json);
    return bytes !== undefined && pattern.test(bytes.toString(encoding));
  };
  return ({ keyBytes, valueBytes, headers }) =>
    contains(valueBytes) ||
    contains(keyBytes) ||
    headers.some((header) => pattern.test(header.key) || contains(header.value));
}
