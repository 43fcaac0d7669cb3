/**
 * An entry of kind `carriedRecords` contains every record of a range of offsets that queue groups still need.
 *
 * Format (`bytes.ts`): the version 1, the range, the number of records, their offsets as differences, a record index
 * whose positions count these records, and for each record its base timestamp, the time of its acceptance and its
 * bytes. An unreadable record has no bytes.
 */
import { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { checkVersion, decodeJobIndex, encodeJobIndex, type IndexedJob } from "../../formats/job-index.ts";

export interface CarriedRecord {
  readonly offset: number;
  readonly baseTimestampMs: number;
  readonly acceptedMs: number;
  readonly job: IndexedJob | undefined;
  /** The record as a `Records` message of its own. */
  readonly bytes: Buffer;
}

export interface CarriedRange {
  readonly from: number;
  readonly to: number;
  readonly offsets: readonly number[];
}

const VERSION = 1;

export function encodeCarried(
  { from, to }: Pick<CarriedRange, "from" | "to">,
  records: readonly CarriedRecord[],
): Buffer {
  const writer = new ByteWriter();
  for (const value of [VERSION, from, to, records.length]) writer.number(value);
  records.forEach(({ offset }, at) => writer.number(offset - (records[at - 1]?.offset ?? from)));
  writer.bytes(
    encodeJobIndex({
      occurrence: undefined,
      jobs: records.flatMap(({ job }, position) => (job === undefined ? [] : { ...job, position })),
    }),
  );
  for (const { baseTimestampMs, acceptedMs, bytes } of records) {
    writer.number(baseTimestampMs);
    writer.number(acceptedMs);
    writer.bytes(bytes);
  }
  return writer.written;
}

/** @throws QuireError UNSUPPORTED for the entry of a newer release */
export const decodeCarriedRange = (body: Buffer): CarriedRange => readRange(new ByteReader(body));

export function decodeCarriedRecords(body: Buffer): CarriedRecord[] {
  const reader = new ByteReader(body);
  const { offsets } = readRange(reader);
  const jobs = new Map(decodeJobIndex(reader.bytes()).jobs.map((job) => [job.position, job]));
  return offsets.map((offset, at) => ({
    offset,
    job: jobs.get(at),
    baseTimestampMs: reader.number(),
    acceptedMs: reader.number(),
    bytes: reader.bytes(),
  }));
}

function readRange(reader: ByteReader): CarriedRange {
  checkVersion("an entry with carried records", reader.number(), VERSION);
  const from = reader.number();
  const to = reader.number();
  const offsets: number[] = [];
  for (let left = reader.number(); left > 0; left--) offsets.push((offsets.at(-1) ?? from) + reader.number());
  return { from, to, offsets };
}
