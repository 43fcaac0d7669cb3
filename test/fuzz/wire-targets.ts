/** The parsers for bytes from the network. */

import { decodePageToken, encodePageToken } from "../../src/api/page-token.ts";
import { jobToken, parseJobToken } from "../../src/api/queues/job-token.ts";
import { QuireError } from "../../src/base/errors.ts";
import { logIndex, nodeId, replicaId, replicaSetId, term } from "../../src/base/ids.ts";
import { Compression } from "../../src/base/records/record-batch.ts";
import { walkRecords } from "../../src/base/records/records-walk.ts";
import { checkBatch } from "../../src/core/broker/write/check-batch.ts";
import { completenessReportCodec, completenessRequestCodec } from "../../src/core/links/completeness-codec.ts";
import { decodePeerMessage, encodePeerMessage, partsOf } from "../../src/core/links/peer-message-codec.ts";
import { SnapshotAssembler } from "../../src/core/links/snapshot-assembler.ts";
import { recordCodec } from "../../src/node/record-codec.ts";
import { readBatch, readStatus, writeBatch, writeStatusFields } from "../../src/wire/codecs/batch-codec.ts";
import { fetchRequestCodec, fetchResponseCodec } from "../../src/wire/codecs/fetch-codec.ts";
import { FollowedRecordsEncoder } from "../../src/wire/codecs/follow-codec.ts";
import { produceRequestCodec, produceResponseCodec } from "../../src/wire/codecs/produce-codec.ts";
import { RecordsCursor, RecordsEncoder } from "../../src/wire/codecs/records-codec.ts";
import { subscribeRequestCodec, subscribeResponseCodec } from "../../src/wire/codecs/subscribe-codec.ts";
import { workResponseCodec } from "../../src/wire/codecs/work-codec.ts";
import { loadCodec } from "../../src/wire/compression/codecs.ts";
import { lz4FrameBytes } from "../../src/wire/compression/lz4-frame.ts";
import { uncompressLz4 } from "../../src/wire/compression/portable-lz4.ts";
import { uncompressBatch } from "../../src/wire/compression/uncompress-batch.ts";
import { type Codec, MalformedRequest } from "../../src/wire/method.ts";
import { ProtoReader } from "../../src/wire/protobuf/proto-reader.ts";
import { encode } from "../../src/wire/protobuf/proto-writer.ts";
import { produceService, transactionService } from "../../src/wire/services.ts";
import { fromStatus, toStatus } from "../../src/wire/status.ts";
import { envelope, snapshotEnvelope } from "../core/links/peer-arbitraries.ts";
import { batchOf } from "../support/batches.ts";
import * as fc from "../support/fast-check.ts";
import * as messages from "../wire/message-arbitraries.ts";
import { plainWorkRequestCodec } from "../wire/plain-work-codec.ts";
import { samples, type Target } from "./target.ts";

const ofCodec = <Message>(
  name: string,
  { encode: write, decode }: Codec<Message>,
  arbitrary: fc.Arbitrary<object>,
): Target => ({
  name,
  valid: async () => (await samples(arbitrary)).map((message) => write(message as never)),
  parse: decode,
  refusals: ["malformed"],
});

function ofRequest(
  name: string,
  method: typeof produceService.Append | typeof produceService.Send | typeof transactionService.Transact,
  arbitrary: fc.Arbitrary<object>,
): Target {
  const decode = (bytes: Buffer): object => {
    const request = method.requestDeserialize(bytes);
    if (request instanceof MalformedRequest) throw request.error;
    return request;
  };
  return { ...ofCodec(name, { encode: method.requestSerialize, decode }, arbitrary), refusals: ["INVALID_FIELD"] };
}

const throttled = (arbitrary: fc.Arbitrary<object>) =>
  arbitrary.map((message) => ({ ...message, throttle: { quota: "connections", limit: 9, delayMs: 300 } }));

async function bodies(): Promise<Buffer[]> {
  const record = fc.tuple(
    fc.option(messages.text, { nil: undefined }),
    messages.bytes,
    fc.integer(),
    fc.array(fc.record({ key: messages.text, value: messages.text }), { maxLength: 2 }),
  );
  return (await samples(fc.array(record, { minLength: 1, maxLength: 3 }))).map((records) => {
    const encoder = new RecordsEncoder();
    for (const fields of records) encoder.append(...fields);
    return encoder.take();
  });
}

function readRecords(body: Buffer): unknown {
  const cursor = new RecordsCursor(body);
  let largest: readonly unknown[] = [];
  while (cursor.next()) {
    const headers = cursor.headers();
    if (headers.length >= largest.length) largest = headers;
  }
  return largest;
}

/** A compressed body follows the size that its batch states, in four bytes. */
const compressed = (name: "gzip" | "lz4"): Target => ({
  name: `a batch compressed with ${name}`,
  async valid() {
    const codec = await loadCodec(name);
    const plain = [...(await bodies()).slice(0, 5), Buffer.alloc(70_000, "abc")];
    return await Promise.all(
      plain.map(async (body) =>
        Buffer.concat([Buffer.from(Int32Array.of(body.length).buffer), await codec.compress(body)]),
      ),
    );
  },
  parse: (bytes) =>
    uncompressBatch(
      "it",
      { compression: Compression[name], uncompressedBytes: bytes.length < 4 ? 0 : bytes.readInt32LE() },
      bytes.subarray(4),
    ),
  refusals: ["CORRUPT_BATCH"],
  // Twice the highest compression of the format, because the parts of the output are joined.
  memoryPerByte: 2 * (name === "gzip" ? 1_032 : 255),
});

function readPortableLz4(bytes: Buffer): Buffer {
  try {
    return uncompressLz4(bytes.subarray(4), 100_000);
  } catch (cause) {
    throw new QuireError("CORRUPT_BATCH", "the frame is refused", { cause });
  }
}

async function peerMessages(): Promise<Buffer[]> {
  const hello = {
    protocolVersion: 1,
    clusterId: "cluster",
    nodeId: 1,
    incarnation: "first",
    toNodeId: 2,
    peerAddress: "host:1",
    featureLevel: 5,
  };
  const leaderships = { full: true, leaderships: [{ replicaSetId: replicaSetId(1), term: term(2), leads: true }] };
  const envelopes = [...(await samples(envelope)), snapshotEnvelope(40)].map((each) => ({ envelopes: partsOf(each) }));
  return [...envelopes, { hello, leaderships, diskRoom: "low", wallMs: 1, notes: ["note"] } as const].map(
    encodePeerMessage,
  );
}

function receivePeerMessage(bytes: Buffer): unknown {
  const message = decodePeerMessage(bytes);
  const assembler = new SnapshotAssembler();
  for (const each of message.envelopes) if ("part" in each) assembler.accept(each);
  return message;
}

const leading = { committed: logIndex(3), voters: [replicaId(1), replicaId(2)], readQuorum: 2 };
const report = {
  own: [
    {
      replicaSetId: replicaSetId(1),
      replicaId: replicaId(2),
      term: term(3),
      match: logIndex(4),
      condition: "unknown",
      leading,
    },
  ],
  lagging: [
    { replicaSetId: replicaSetId(1), nodeId: nodeId(2), condition: "unknown", missing: { records: 1, bytes: 2 } },
  ],
};
const status = toStatus(
  new QuireError("THROTTLED", "wait", {
    details: { limit: 1 },
    retryAfterMs: 1_500,
    fields: [{ field: "a", description: "b" }],
  }),
);

export const wireTargets: readonly Target[] = [
  ofCodec("ProduceRequest", produceRequestCodec, messages.produceRequest),
  ofCodec("ProduceResponse", produceResponseCodec, throttled(messages.produceResponse)),
  ofCodec("FetchRequest", fetchRequestCodec, messages.fetchRequest),
  ofCodec("FetchResponse", fetchResponseCodec, messages.fetchResponse),
  ofCodec("SubscribeRequest", subscribeRequestCodec, messages.subscribeRequest),
  ofCodec("SubscribeResponse", subscribeResponseCodec, throttled(messages.subscribeResponse)),
  ofCodec("WorkRequest", plainWorkRequestCodec, messages.workRequest),
  ofCodec("WorkResponse", workResponseCodec, throttled(messages.workResponse)),
  ofRequest("AppendRequest", produceService.Append, messages.appendRequest),
  ofRequest("SendRequest", produceService.Send, messages.sendRequest),
  ofRequest("TransactRequest", transactionService.Transact, messages.transactRequest),
  ofCodec("a request for completeness", completenessRequestCodec, fc.array(fc.maxSafeNat())),
  ofCodec("a report of completeness", completenessReportCodec, fc.constant(report)),
  {
    name: "a status",
    valid: () => [encode(writeStatusFields, status)],
    parse: (bytes) => fromStatus(readStatus(new ProtoReader(bytes))),
    refusals: ["malformed"],
  },
  {
    name: "a record batch",
    valid: () =>
      [["a"], ["b", "c".repeat(200)]].map((values) => encode(writeBatch, batchOf(values, { crc32: undefined }))),
    parse: (bytes) => checkBatch(readBatch(new ProtoReader(bytes)), { recordBytesMax: 1_000, batchBytesMax: 50_000 }),
    refusals: ["malformed", "CORRUPT_BATCH", "INVALID_FIELD", "RECORD_TOO_LARGE", "BATCH_TOO_LARGE", "UNSUPPORTED"],
  },
  { name: "the top level of records", valid: bodies, parse: walkRecords, refusals: [] },
  { name: "records", valid: bodies, parse: readRecords, refusals: ["CORRUPT_BATCH"] },
  {
    name: "the layout of jobs",
    valid: bodies,
    // Nobody has checked the number of records that a compressed batch states.
    parse: (body) => recordCodec.layout(body, walkRecords(body)?.records ?? 1_000_000),
    refusals: ["CORRUPT_BATCH"],
  },
  {
    name: "the records of a Follow stream",
    valid: bodies,
    parse: (body) => {
      const place = { partition: 1, baseOffset: 1, baseTimestampMs: 1, recordCount: walkRecords(body)?.records ?? 3 };
      const records = new FollowedRecordsEncoder(body, place).advance(Number.POSITIVE_INFINITY);
      return records?.bytes.length;
    },
    refusals: ["CORRUPT_BATCH"],
  },
  compressed("gzip"),
  compressed("lz4"),
  {
    name: "the size of an LZ4 frame",
    valid: compressed("lz4").valid,
    parse: (bytes) => lz4FrameBytes(bytes.subarray(4), 0),
    refusals: [],
  },
  { ...compressed("lz4"), name: "an LZ4 frame without native code", parse: readPortableLz4 },
  {
    name: "a message between brokers",
    valid: peerMessages,
    parse: receivePeerMessage,
    refusals: ["malformed", "CORRUPT_BATCH", "LOG_CORRUPT"],
  },
  {
    name: "a page token",
    valid: () => [Buffer.from(encodePageToken({ after: "orders", prefix: "o" }), "base64url")],
    parse: (bytes) => decodePageToken(bytes.toString("base64url"), "o"),
    refusals: ["INVALID_PAGE_TOKEN"],
  },
  {
    name: "a job token",
    valid: () => [
      Buffer.from(jobToken({ group: 1, partition: 20, leaseId: 2 ** 30, offset: 400, cluster: "0a1b2c3d" })),
    ],
    parse: (bytes) => parseJobToken(bytes.toString(), "token"),
    refusals: ["INVALID_FIELD"],
  },
];
