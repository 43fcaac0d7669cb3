/** The parsers for the content of logs, which comes from a disk or from another broker. */

import { crc32 } from "../../src/base/algorithms/crc32.ts";
import { nodeId, offset, replicaId, replicaSetId } from "../../src/base/ids.ts";
import { PackedResults } from "../../src/base/queues/packed-results.ts";
import { decodeFrames, frameBytes, writeFrame } from "../../src/base/records/frame-codec.ts";
import { decodeFragments, type Fragment, FragmentTableWriter } from "../../src/core/broker/compaction/fragments.ts";
import { decodeStep, encodeStep } from "../../src/core/broker/compaction/pass-steps.ts";
import { encodeOrigins, readOrigins } from "../../src/core/broker/copies/state/copy-state.ts";
import { ByteReader } from "../../src/core/broker/formats/bytes.ts";
import { decodeJobIndex, encodeJobIndex, type IndexedJob } from "../../src/core/broker/formats/job-index.ts";
import { decodeMergedIndex, encodeMergedIndex } from "../../src/core/broker/formats/merged-index.ts";
import * as transactionSteps from "../../src/core/broker/formats/steps-codec.ts";
import { decodeTrimEntry, encodeTrimEntry } from "../../src/core/broker/formats/trim-entry.ts";
import {
  decodeGroupOffsetsEntry,
  encodeGroupOffsetsEntry,
} from "../../src/core/broker/group-offsets/group-offsets-entry.ts";
import { decodeProducersEntry, encodeProducersEntry } from "../../src/core/broker/producers/producers-entry.ts";
import { decodeCarriedRecords, encodeCarried } from "../../src/core/broker/queues/state/carried-entry.ts";
import * as queueSteps from "../../src/core/broker/queues/state/queue-steps.ts";
import { decodeConfiguration, encodeConfiguration } from "../../src/core/replica/configuration-codec.ts";
import {
  decodeFileHeader,
  encodeFileHeader,
  encodeGroup,
  GROUP_HEADER_BYTES,
  PART_BYTES,
  readFrames,
  readGroup,
} from "../../src/core/storage/journal/journal-codec.ts";
import { frames } from "../support/frames.ts";
import type { Target } from "./target.ts";

const someFrames = frames(1, 3, { versions: "mixed" });

function encodedFrames(): Buffer[] {
  const each = someFrames.map((frame) => {
    const bytes = Buffer.alloc(frameBytes(frame));
    writeFrame(bytes, 0, frame);
    return bytes;
  });
  return [...each, Buffer.concat(each)];
}

/** The positions are those in the table of `frame-codec.ts`. */
function resealFrames(bytes: Buffer, from = 0): void {
  for (let at = from; at + 100 <= bytes.length;) {
    const bodyAt = at + (bytes[at + 4] === 1 ? 100 : 128);
    if (bodyAt > bytes.length) return;
    const indexEnd = bodyAt + (bytes[at + 4] === 1 ? 0 : bytes.readUInt32LE(at + 108));
    const end = indexEnd + bytes.readUInt32LE(at + 12);
    if (indexEnd > bodyAt) bytes.writeUInt32LE(crc32(bytes.subarray(bodyAt, indexEnd)), at + 112);
    bytes.writeUInt32LE(crc32(bytes.subarray(indexEnd, end)), at + 8);
    bytes.writeUInt32LE(crc32(bytes.subarray(at, bodyAt - 4)), bodyAt - 4);
    at = end;
  }
}

function journalGroups(): Buffer[] {
  const bytes = Buffer.alloc(2_000);
  const parts = [1, 2].map((id) => ({
    replicaSetId: replicaSetId(id),
    replicaId: replicaId(id),
    frames: someFrames.slice(id),
  }));
  return [bytes.subarray(0, encodeGroup(bytes, 7, parts))];
}

function resealGroup(bytes: Buffer): void {
  if (bytes.length < GROUP_HEADER_BYTES) return;
  const tableEnd = GROUP_HEADER_BYTES + bytes.readUInt32LE(16) * PART_BYTES;
  bytes.writeUInt32LE(crc32(bytes.subarray(GROUP_HEADER_BYTES, tableEnd), crc32(bytes.subarray(0, 28))), 28);
  resealFrames(bytes, tableEnd);
}

function readJournalGroup(bytes: Buffer): unknown {
  const extent = readGroup(bytes, 0);
  return extent && readFrames(bytes, extent);
}

const job: IndexedJob = {
  position: 0,
  priority: 3,
  dueMs: 2 ** 40,
  expiresMs: 9,
  key: -5,
  tenant: 6,
  jobId: "id",
  uniqueUntilMs: 7,
  isDuplicate: false,
};
const carried = [10, 12].map((at) => ({
  offset: at,
  baseTimestampMs: 2 ** 40,
  acceptedMs: 3,
  job: at === 10 ? job : undefined,
  bytes: Buffer.from("record"),
}));
const voters = { voters: [1, 2, 3].map((id) => ({ replicaId: replicaId(id), nodeId: nodeId(id) })), w: 2, r: 2 };
const grant = { kind: "grant", group: 1, lease: 2, worker: "w", leaseMs: 500, offsets: [4, 5, 9] } as const;
const commit = { kind: "commit", group: "billing", generation: 2, offset: offset(9) } as const;

const fragment: Fragment = {
  baseOffset: 9,
  recordCount: 2,
  term: 3,
  acceptedMs: 2 ** 40,
  baseTimestampMs: 2 ** 40,
  maxTimestampMs: 2 ** 41,
  priority: 1,
  compression: 1,
  uncompressedBytes: 50,
  isHidden: true,
  recordIndex: Buffer.from("index"),
  body: Buffer.from("records"),
};

function encodedChunk(): Buffer {
  const table = new FragmentTableWriter();
  for (const each of [
    fragment,
    { ...fragment, baseOffset: 20, baseTimestampMs: 5, compression: 0, recordIndex: undefined } as const,
  ])
    table.add(each);
  const summary = { records: 2, hiddenBytes: 7, maxTimestampMs: 2 ** 41, newestMs: 2 ** 40 };
  const content = {
    summary,
    table: table.written,
    uncompressedBytes: 0,
    bodies: Buffer.concat([fragment.body, fragment.body]),
  };
  return encodeStep({
    pass: 4,
    sequence: 1,
    step: { kind: "chunk", from: 8, to: 30, wholeTo: 22, fragmentsFrom: 9, fragmentsTo: 22, ...content },
  });
}

function decodeCompactionStep(bytes: Buffer): unknown {
  const { step } = decodeStep(bytes);
  return step.kind === "chunk" ? decodeFragments(step.table, step.bodies) : step;
}

const part = { producerId: 7, producerEpoch: 1, baseSequence: 3, recordCount: 2 };
const passEnd = { kind: "end", cleanTo: 30, tombstonesTo: 9, hasTombstones: true, isPartial: false } as const;

const entry = (name: string, parse: Target["parse"], valid: Buffer): Target => ({
  name,
  parse,
  valid: () => [valid],
  refusals: ["LOG_CORRUPT", "UNSUPPORTED"],
});

export const logTargets: readonly Target[] = [
  { name: "frames", valid: encodedFrames, parse: decodeFrames, reseal: resealFrames, refusals: ["CORRUPT_BATCH"] },
  { name: "a journal group", valid: journalGroups, parse: readJournalGroup, reseal: resealGroup, refusals: [] },
  {
    name: "the header of a journal file",
    valid: () => [encodeFileHeader({ number: 2, follows: 1 })],
    parse: decodeFileHeader,
    refusals: [],
  },
  entry(
    "a configuration",
    decodeConfiguration,
    encodeConfiguration({ ...voters, learners: [], incoming: voters, basis: 4 }),
  ),
  entry("a trim entry", decodeTrimEntry, encodeTrimEntry(offset(5))),
  entry("a producers entry", decodeProducersEntry, encodeProducersEntry({ nowMs: 5, forgotten: [1, 2] })),
  entry(
    "an entry of group offsets",
    decodeGroupOffsetsEntry,
    encodeGroupOffsetsEntry({ nowMs: 5, changes: [commit, commit] }),
  ),
  entry(
    "a record index",
    decodeJobIndex,
    encodeJobIndex({ occurrence: { scheduleId: 1, timeMs: 2 }, jobs: [job, { ...job, position: 1, jobId: "" }] }),
  ),
  entry("the index of a merged batch", (bytes) => decodeMergedIndex(bytes, 4), encodeMergedIndex([part, part]).bytes),
  entry(
    "the index of a merged batch with jobs",
    (bytes) => decodeMergedIndex(bytes, 4),
    encodeMergedIndex([part, part], Buffer.of(1, 0, 0, 9)).bytes,
  ),
  entry("the origins of a copy", (bytes) => readOrigins(new ByteReader(bytes)), encodeOrigins(["first", "second"])),
  entry("carried records", decodeCarriedRecords, encodeCarried({ from: 8, to: 20 }, carried)),
  entry("a chunk of compaction", decodeCompactionStep, encodedChunk()),
  entry("the end of a pass of compaction", decodeCompactionStep, encodeStep({ pass: 4, sequence: 2, step: passEnd })),
  entry(
    "the end of a pass of compaction in an ancestor",
    decodeCompactionStep,
    encodeStep({ pass: 4, sequence: 2, step: { ...passEnd, passed: { offsets: { 2: 70 }, retainedSinceMs: 9 } } }),
  ),
  entry("steps of queue groups", queueSteps.decodeSteps, queueSteps.encodeSteps([grant, { kind: "drain", group: 1 }])),
  entry(
    "steps of queue groups with columns",
    queueSteps.decodeSteps,
    queueSteps.encodeSteps([
      { ...grant, tenants: [1, 2, 2 ** 40] },
      { kind: "settle", group: 1, lease: 2, ending: "done", results: PackedResults.of([Buffer.of(1), Buffer.of()]) },
    ]),
  ),
  entry(
    "steps of transactions",
    (bytes) => transactionSteps.decodeSteps<{ kind: string }>(bytes).map(({ kind }) => kind),
    transactionSteps.encodeSteps(['{"kind":"end","ids":[1]}']),
  ),
];
