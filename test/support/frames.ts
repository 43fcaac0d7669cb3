import { crc32 } from "../../src/base/algorithms/crc32.ts";
import { logIndex, offset, term } from "../../src/base/ids.ts";
import { EntryKind, type EntryKindCode } from "../../src/base/records/entry-kind.ts";
import { bodyFormatOf, type Frame } from "../../src/base/records/frame.ts";
import { plainHeader, type RecordIndex } from "../../src/base/records/record-batch.ts";

/** The versions of generated frames. `mixed`: by turns version 1, version 2, and version 2 with a record index. */
export type FrameVersions = "version 1" | "mixed";

export interface FrameSpec {
  readonly index: number;
  readonly term?: number;
  readonly baseOffset: number;
  /** Default 1; 0 makes a no-op. */
  readonly records?: number;
  readonly body?: Buffer | string;
  readonly timestampMs?: number;
  readonly kind?: EntryKindCode;
  /** Default `version 1`. */
  readonly versions?: FrameVersions;
}

export type Version1Fields = Pick<Frame, "index" | "term" | "kind" | "baseOffset" | "batch" | "body">;

/** Returns the frame of version 1 with these fields, which determine all others. */
export const version1Frame = ({ index, term: termOf, kind, baseOffset, batch, body }: Version1Fields): Frame => ({
  version: 1,
  index,
  term: termOf,
  kind,
  baseOffset,
  offsetSpan: batch.recordCount,
  acceptedTimeMs: 0,
  bodyFormat: bodyFormatOf(kind),
  isTransactional: false,
  batch,
  recordIndex: undefined,
  body,
});

const recordIndexOf = (text: string): RecordIndex => ({ bytes: Buffer.from(text), crc32: crc32(text) });

/** Returns every third frame unchanged, and the others as version 2 with the same records. */
const mixedFrame = (frame: Frame): Frame =>
  frame.index % 3 === 1
    ? frame
    : {
        ...frame,
        version: 2,
        acceptedTimeMs: 1_700_000_000_000 + frame.index,
        isTransactional: frame.index % 2 === 0,
        recordIndex: frame.index % 3 === 2 ? undefined : recordIndexOf(`record index ${frame.index}`),
      };

/** Returns a frame without an idempotent producer. */
export function frame({
  index,
  term: termOf = 1,
  baseOffset,
  records = 1,
  body = `body ${index}`,
  timestampMs = 1_000 + index,
  kind,
  versions,
}: FrameSpec): Frame {
  const bytes = typeof body === "string" ? Buffer.from(body) : body;
  const made = version1Frame({
    index: logIndex(index),
    term: term(termOf),
    kind: kind ?? (records === 0 ? EntryKind.noOp : EntryKind.records),
    baseOffset: offset(baseOffset),
    batch:
      records === 0
        ? plainHeader(bytes)
        : plainHeader(bytes, { recordCount: records, baseTimestampMs: timestampMs, maxTimestampMs: timestampMs }),
    body: bytes,
  });
  return versions === "mixed" ? mixedFrame(made) : made;
}

interface FramesOptions {
  readonly term?: number;
  readonly baseOffset?: number;
  readonly bodyBytes?: number;
  readonly versions?: FrameVersions;
}

/** Returns the frames `from` to `through`, one record each. The first one has the offset `baseOffset`. */
export function frames(from: number, through: number, options: FramesOptions = {}): Frame[] {
  const { term: termOf = 1, baseOffset = from - 1, bodyBytes, versions = "version 1" } = options;
  return Array.from({ length: through - from + 1 }, (_, i) =>
    frame({
      index: from + i,
      term: termOf,
      baseOffset: baseOffset + i,
      versions,
      ...(bodyBytes !== undefined && { body: Buffer.alloc(bodyBytes, `${termOf}.${from + i};`) }),
    }),
  );
}

/** Returns `frame` and `frames` for these versions. */
export const makerOf = (versions: FrameVersions): { readonly frame: typeof frame; readonly frames: typeof frames } => ({
  frame: (spec) => frame({ versions, ...spec }),
  frames: (from, through, options) => frames(from, through, { versions, ...options }),
});
