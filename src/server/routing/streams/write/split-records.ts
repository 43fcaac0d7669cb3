import type { PlainRecord } from "../../plain-record.ts";

/** More than the encoding adds to a record or a header. */
const OVERHEAD_BYTES = 16;

/** Returns parts of at most `bytesMax`, in order. A larger record is a part of its own. */
export function splitRecords<Item extends PlainRecord>(
  records: readonly Item[],
  bytesMax: number,
): { readonly first: number; readonly part: Item[] }[] {
  const parts: { first: number; part: Item[] }[] = [];
  let room = 0;
  records.forEach((record, first) => {
    // A code unit of a name takes at most three bytes.
    let bytes = OVERHEAD_BYTES + (record.key?.length ?? 0) + (record.value?.length ?? 0);
    for (const { key, value } of record.headers) bytes += OVERHEAD_BYTES + 3 * key.length + value.length;
    if (bytes > room) {
      parts.push({ first, part: [] });
      room = bytesMax;
    }
    parts.at(-1)?.part.push(record);
    room -= bytes;
  });
  return parts;
}
