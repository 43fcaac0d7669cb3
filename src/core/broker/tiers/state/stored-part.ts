import { sumOf } from "../../../../base/algorithms/sum-of.ts";

/** Names an object with consecutive entries of a log, or a page, which lists such parts. */
export interface StoredPart {
  /** The name in the partition's folder. */
  readonly name: string;
  /** 0 for entries. A page is one level above its parts. */
  readonly level: number;
  /** The CRC-32 of the whole object or page. */
  readonly crc32: number;
  /** The log indexes of the first and the last entry. */
  readonly first: number;
  readonly last: number;
  readonly startOffset: number;
  readonly endOffset: number;
  /** The highest timestamp in the headers of its batches; -1 without any. */
  readonly maxTimestampMs: number;
  /** The cluster time by which all entries were accepted. Retention counts from it. */
  readonly endedMs: number;
  /** The size of the entries, and the number of objects that contain them. */
  readonly bytes: number;
  readonly objects: number;
  /** The size of the outline that follows the entries; 0 for a page. */
  readonly outlineBytes: number;
}

/** Returns the generation in the name of a part. */
export const generationOf = (name: string): number => Number(/_(\d+)-\d+-\d+\./.exec(name)?.[1] ?? 0);

/** Returns what a page of these parts covers. */
export function spanOf(parts: readonly StoredPart[]): Omit<StoredPart, "name" | "crc32"> {
  const [{ level, first, startOffset }, { last, endOffset }] = [parts[0], parts.at(-1)] as [StoredPart, StoredPart];
  const highest = (field: "maxTimestampMs" | "endedMs"): number => Math.max(...parts.map((part) => part[field]));
  const sizes = {
    bytes: sumOf(parts, (part) => part.bytes),
    objects: sumOf(parts, (part) => part.objects),
    outlineBytes: 0,
  };
  return {
    level: level + 1,
    first,
    last,
    startOffset,
    endOffset,
    maxTimestampMs: highest("maxTimestampMs"),
    endedMs: highest("endedMs"),
    ...sizes,
  };
}
