/**
 * The steps of a pass. A pass begins with an empty entry of kind `compactionBegin`, and each step is an entry of kind
 * `compactionStep`.
 *
 * Format (`formats/bytes.ts`): the version 1, the pass, the sequence, 0 for a chunk or 1 for the end, and then the
 * fields in the order of `encodeStep`.
 */

import { ByteReader, ByteWriter } from "../formats/bytes.ts";
import { corruptEntry } from "../formats/corrupt-entry.ts";
import { checkVersion } from "../formats/job-index.ts";
import { type ChunkSummary, readSummary, writeSummary } from "./chunk-directory.ts";

/** Replaces the records of a range of offsets with the remaining ones. */
export interface ChunkStep {
  readonly kind: "chunk";
  readonly from: number;
  readonly to: number;
  /** The end of the last batch whose records this chunk or earlier ones replace completely. At most `to`. */
  readonly wholeTo: number;
  /** The start of the first fragment and the end of the last one. Both are `from` if no record of the range remains. */
  readonly fragmentsFrom: number;
  readonly fragmentsTo: number;
  readonly summary: ChunkSummary;
  /** The descriptions of the fragments (`fragments.ts`). */
  readonly table: Buffer;
  /** The size of `bodies` before compression with gzip; 0 if they are not compressed. */
  readonly uncompressedBytes: number;
  readonly bodies: Buffer;
}

export interface EndStep {
  readonly kind: "end";
  /** See `PassState.cleanTo`. */
  readonly cleanTo: number;
  /** The offset before which the pass has removed all tombstones. */
  readonly tombstonesTo: number;
  /** Whether there are tombstones between the former `cleanTo` and the new one. */
  readonly hasTombstones: boolean;
  /** Whether the pass has left records to the next one, because its memory for keys was full. */
  readonly isPartial: boolean;
  /** Only in an ancestor. */
  readonly passed?: PassedStep | undefined;
}

interface PassedStep {
  /** By descendant: the offset before which its keys have replaced the records of this partition. */
  readonly offsets: Readonly<Record<number, number>>;
  /** The time from which the retention of tombstones has not passed yet. */
  readonly retainedSinceMs: number;
}

export interface NumberedStep {
  /** The log index of the entry that has begun the pass. */
  readonly pass: number;
  /** The number of earlier steps in the pass. */
  readonly sequence: number;
  readonly step: ChunkStep | EndStep;
}

const VERSION = 1;
const Kind = { chunk: 0, end: 1 } as const;

/** The result shares no memory with the step. */
export function encodeStep({ pass, sequence, step }: NumberedStep): Buffer {
  const writer = new ByteWriter();
  for (const value of [VERSION, pass, sequence, Kind[step.kind]]) writer.number(value);
  if (step.kind === "end") {
    for (const value of [step.cleanTo, step.tombstonesTo, Number(step.hasTombstones), Number(step.isPartial)])
      writer.number(value);
    if (step.passed !== undefined) writePassed(writer, step.passed);
    return writer.written;
  }
  for (const value of [step.from, step.to, step.wholeTo, step.fragmentsFrom, step.fragmentsTo, step.uncompressedBytes])
    writer.number(value);
  writeSummary(writer, step.summary);
  writer.bytes(step.table);
  writer.number(step.bodies.length);
  return Buffer.concat([writer.written, step.bodies]);
}

/**
 * Does not look into the table and the bodies of a chunk, which are slices of `body`.
 *
 * @throws QuireError UNSUPPORTED for a newer release; LOG_CORRUPT
 */
export function decodeStep(body: Buffer): NumberedStep {
  const reader = new ByteReader(body);
  checkVersion("an entry of compaction", reader.number(), VERSION);
  const pass = reader.number();
  const sequence = reader.number();
  const kind = reader.number();
  if (kind !== Kind.chunk && kind !== Kind.end)
    throw corruptEntry(`a step of compaction is of the unknown kind ${kind}`);
  return { pass, sequence, step: kind === Kind.chunk ? readChunk(reader) : readEnd(reader) };
}

function readChunk(reader: ByteReader): ChunkStep {
  const from = reader.number();
  const to = reader.number();
  const wholeTo = reader.number();
  const fragmentsFrom = reader.number();
  const fragmentsTo = reader.number();
  if (from >= to || wholeTo > to || fragmentsFrom < from || fragmentsTo < fragmentsFrom || fragmentsTo > to) {
    throw corruptEntry(
      `a chunk has the offsets ${from} to ${to}, fragments from ${fragmentsFrom} to ${fragmentsTo}, ` +
        `and is whole to ${wholeTo}`,
    );
  }
  return {
    kind: "chunk",
    from,
    to,
    wholeTo,
    fragmentsFrom,
    fragmentsTo,
    uncompressedBytes: reader.number(),
    summary: readSummary(reader),
    table: reader.bytes(),
    bodies: reader.bytes(),
  };
}

const readEnd = (reader: ByteReader): EndStep => ({
  kind: "end",
  cleanTo: reader.number(),
  tombstonesTo: reader.number(),
  hasTombstones: reader.number() === 1,
  isPartial: reader.number() === 1,
  ...(reader.hasMore && { passed: readPassed(reader) }),
});

function writePassed(writer: ByteWriter, { offsets, retainedSinceMs }: PassedStep): void {
  writer.number(Math.max(0, Math.floor(retainedSinceMs)));
  for (const [descendant, offset] of Object.entries(offsets)) {
    writer.number(Number(descendant));
    writer.number(offset);
  }
}

function readPassed(reader: ByteReader): PassedStep {
  const retainedSinceMs = reader.number();
  const offsets: [descendant: number, offset: number][] = [];
  while (reader.hasMore) offsets.push([reader.number(), reader.number()]);
  return { offsets: Object.fromEntries(offsets), retainedSinceMs };
}
