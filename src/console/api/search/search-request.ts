import { partitionOfKey } from "../../../base/algorithms/murmur2.ts";
import { partitionNotFound } from "../../../base/refusals.ts";
import type { GrownTopic } from "../../../base/topics/growth.ts";
import { Fields, refuseField } from "../fields.ts";
import type { RecordQuery } from "../messages.ts";
import { parseResumeToken, type ResumePoint } from "./resume-token.ts";

type FieldName = keyof RecordQuery;
const NAMES: readonly FieldName[] = ["partition", "from", "key", "allPartitions", "text", "limit", "scanMax", "resume"];
const FROM = "use newest, earliest, live, offset:NUMBER or time:MILLISECONDS";
/** The text becomes a regular expression, whose size is limited. The time to compare a record also grows with it. */
const TEXT_LENGTH_MAX = 1_000;

export type SearchStart =
  "newest" | "earliest" | "live" | { readonly offset: number } | { readonly timestampMs: number } | ResumePoint;

/** The checked parameters of a search. */
export interface SearchRequest {
  readonly start: SearchStart;
  readonly partition: number | undefined;
  readonly key: Buffer | undefined;
  readonly allPartitions: boolean;
  readonly text: string | undefined;
  readonly limit: number;
  readonly scanMax: number;
}

/** @throws QuireError INVALID_FIELD */
export function parseSearch(query: URLSearchParams): SearchRequest {
  const fields = Fields.ofQuery(query, NAMES);
  const key = fields.text("key");
  const resume = fields.text("resume");
  const partition = fields.wholeNumber("partition");
  const start = resume === undefined ? startOf(fields.text("from") ?? "newest") : parseResumeToken(resume);
  if (typeof start === "object" && "offset" in start && partition === undefined)
    refuseField("from", fields.text("from"), "name the partition too");
  const text = fields.text("text");
  if (text !== undefined && text.length > TEXT_LENGTH_MAX)
    fields.refuse("text", `use at most ${TEXT_LENGTH_MAX} characters`);
  return {
    start,
    partition,
    key: key === undefined ? undefined : Buffer.from(key),
    allPartitions: fields.flag("allPartitions") ?? false,
    text,
    limit: fields.wholeNumber("limit", { min: 1, max: 1_000 }) ?? 100,
    scanMax: fields.wholeNumber("scanMax", { min: 1 }) ?? 100_000,
  };
}

function startOf(from: string): SearchStart {
  if (from === "newest" || from === "earliest" || from === "live") return from;
  const [, kind, text] = /^(offset|time):(\d{1,16})$/.exec(from) ?? [];
  const number = Number(text);
  if (!Number.isSafeInteger(number)) return refuseField("from", from, FROM);
  return kind === "offset" ? { offset: number } : { timestampMs: number };
}

/** Returns the partitions to search, sorted. @throws QuireError PARTITION_NOT_FOUND */
export function partitionsOf(
  { partition, key, allPartitions }: SearchRequest,
  topic: string,
  { partitions: count, growths = [] }: GrownTopic,
): readonly number[] {
  if (partition !== undefined && partition >= count) throw partitionNotFound(topic, partition, count);
  if (partition !== undefined) return [partition];
  if (key === undefined || allPartitions) return Array.from({ length: count }, (_, at) => at);
  // The earlier records of a key are in the partitions that it had before each growth.
  const counts = [count, ...growths.flatMap(({ from, to }) => [from, to])];
  return [...new Set(counts.map((each) => partitionOfKey(key, each)))].sort((a, b) => a - b);
}
