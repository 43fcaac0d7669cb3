import assert from "node:assert/strict";
import { test } from "node:test";
import type { MethodDefinition } from "@grpc/proto-loader";
import { fetchRequestCodec, fetchResponseCodec } from "../../../src/wire/codecs/fetch-codec.ts";
import { produceRequestCodec, produceResponseCodec } from "../../../src/wire/codecs/produce-codec.ts";
import { subscribeRequestCodec, subscribeResponseCodec } from "../../../src/wire/codecs/subscribe-codec.ts";
import { workRequestCodec, workResponseCodec } from "../../../src/wire/codecs/work-codec.ts";
import type { Codec } from "../../../src/wire/method.ts";
import { MalformedError } from "../../../src/wire/protobuf/proto-reader.ts";
import { produceService, transactionService } from "../../../src/wire/services.ts";
import * as fc from "../../support/fast-check.ts";
import { loadProto, publicProtoFiles } from "../../support/load-proto.ts";
import * as arbitraries from "../message-arbitraries.ts";
import { plainWorkRequestCodec } from "../plain-work-codec.ts";

interface Generated {
  readonly encode: (message: object) => Buffer;
  readonly decode: (bytes: Buffer) => object;
}
const definitions = loadProto(publicProtoFiles);

function generated(service: string, method: string, side: "request" | "response"): Generated {
  const definition = (definitions[`quire.v1.${service}`] as Record<string, MethodDefinition<object, object>>)[method];
  assert.ok(definition);
  return side === "request"
    ? { encode: definition.requestSerialize, decode: definition.requestDeserialize }
    : { encode: definition.responseSerialize, decode: definition.responseDeserialize };
}

/** The field `records` of a batch is called `body` in Quire. Everything else has the same name. */
function toProto(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(toProto);
  if (value === null || typeof value !== "object" || Buffer.isBuffer(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key === "body" ? "records" : key, toProto(item)]),
  );
}

/** Removes the properties that proto-loader adds for `optional` fields. */
function fromProto(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(fromProto);
  if (value === null || typeof value !== "object" || Buffer.isBuffer(value)) return value;
  const entries = Object.entries(value).filter(([key]) => !key.startsWith("_"));
  const result = Object.fromEntries(
    entries.map(([key, item]) => [key === "records" && "recordCount" in value ? "body" : key, fromProto(item)]),
  );
  return "baseTimestampMs" in result && !("crc32" in result) ? { ...result, crc32: undefined } : result;
}

function testCodec<T extends object>(
  name: string,
  codec: Codec<T>,
  generatedCodec: Generated,
  arbitrary: fc.Arbitrary<object>,
): void {
  test(`${name}: the hand-written codec and the generated one read and write the same`, async () => {
    await fc.assert(
      fc.property(arbitrary, (message) => {
        const encoded = codec.encode(message as never);
        assert.deepEqual(codec.decode(encoded), message, "the codec reads its own bytes");
        assert.deepEqual(fromProto(generatedCodec.decode(encoded)), message, "the generated codec reads them");
        assert.deepEqual(
          codec.decode(generatedCodec.encode(toProto(message) as object)),
          message,
          "the codec reads those of the generated codec",
        );
      }),
      { numRuns: 300 },
    );
  });

  test(`${name}: damaged bytes decode to a message or throw MalformedError, and unknown fields are skipped`, async () => {
    const damage = fc.array(fc.tuple(fc.nat(), fc.integer({ min: 0, max: 255 })), { maxLength: 6 });
    await fc.assert(
      fc.property(arbitrary, damage, fc.nat(), (message, changes, cut) => {
        const bytes = Buffer.from(codec.encode(message as never));
        for (const [at, byte] of changes) if (bytes.length > 0) bytes[at % bytes.length] = byte;
        checkDecoding(codec, bytes);
        checkDecoding(codec, bytes.subarray(0, cut % (bytes.length + 1)));
      }),
      { numRuns: 300 },
    );
    await fc.assert(
      fc.property(arbitrary, (message) => {
        const bytes = codec.encode(message as never);
        assert.deepEqual(codec.decode(Buffer.concat([unknownFields, bytes, unknownFields])), message);
      }),
      { numRuns: 50 },
    );
  });

  test(`${name}: random bytes decode to a message or throw MalformedError`, async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (random) => checkDecoding(codec, Buffer.from(random))),
      { numRuns: 1_000 },
    );
  });
}

function checkDecoding(codec: { decode(bytes: Buffer): object }, bytes: Buffer): void {
  try {
    codec.decode(bytes);
  } catch (thrown) {
    assert.ok(thrown instanceof MalformedError, `threw ${String(thrown)}`);
  }
}

/** Field 1000: a varint, a fixed64, bytes, a group with a field in it, a fixed32. */
const unknownFields = Buffer.from("c03eac02c13e0102030405060708c23e03aabbccc33e0801c43ec53e01020304", "hex");

testCodec(
  "ProduceRequest",
  produceRequestCodec,
  generated("ProduceService", "Produce", "request"),
  arbitraries.produceRequest,
);
testCodec(
  "ProduceResponse",
  produceResponseCodec,
  generated("ProduceService", "Produce", "response"),
  arbitraries.produceResponse,
);
testCodec("FetchRequest", fetchRequestCodec, generated("FetchService", "Fetch", "request"), arbitraries.fetchRequest);
testCodec(
  "FetchResponse",
  fetchResponseCodec,
  generated("FetchService", "Fetch", "response"),
  arbitraries.fetchResponse,
);
testCodec(
  "SubscribeRequest",
  subscribeRequestCodec,
  generated("FetchService", "Subscribe", "request"),
  arbitraries.subscribeRequest,
);
testCodec(
  "SubscribeResponse",
  subscribeResponseCodec,
  generated("FetchService", "Subscribe", "response"),
  arbitraries.subscribeResponse,
);
testCodec("WorkRequest", plainWorkRequestCodec, generated("QueueService", "Work", "request"), arbitraries.workRequest);
testCodec("WorkResponse", workResponseCodec, generated("QueueService", "Work", "response"), arbitraries.workResponse);

test("the numbers of a list may arrive packed, one by one, or both", () => {
  // One settlement with the offsets 1, then 2 and 3 packed, then 4.
  assert.deepEqual(
    workRequestCodec.decode(Buffer.from("1a082001220202032004", "hex")).settlements[0]?.offsets,
    [1, 2, 3, 4],
  );
});

test("the body of a batch is a slice of the message, not a copy", () => {
  const bytes = produceRequestCodec.encode({ batches: [{ topic: "t", batch: { body: Buffer.alloc(1_000, 7) } }] });
  const { batches } = produceRequestCodec.decode(bytes);
  assert.equal(batches[0]?.batch?.body.buffer, bytes.buffer);
  assert.equal(batches[0]?.batch?.body.length, 1_000);
});

test("a length beyond the message is refused without allocating it", () => {
  // The field `batches` with a length of 2^32 - 1 bytes.
  assert.throws(() => produceRequestCodec.decode(Buffer.from("0affffffff0f01", "hex")), /announces 4294967295 bytes/);
});

test("an int64 beyond 2^53 is refused", () => {
  const offset = Buffer.concat([Buffer.from([0x18]), Buffer.from("808080808080808001", "hex")]); // offset = 2^56
  assert.throws(() => fetchRequestCodec.decode(offset), MalformedError);
  assert.throws(() => fetchRequestCodec.decode(offset), /beyond ±\(2\^53 − 1\)/);
  const largest = fetchRequestCodec.decode(fetchRequestCodec.encode({ offset: Number.MAX_SAFE_INTEGER }));
  assert.equal(largest.offset, Number.MAX_SAFE_INTEGER);
});

test("a known field with another wire type is skipped like an unknown one", () => {
  // `topic`, a string, as a varint. Then `partition`.
  assert.deepEqual(
    fetchRequestCodec.decode(Buffer.from("08071003", "hex")),
    fetchRequestCodec.decode(Buffer.from("1003", "hex")),
  );
});

test("groups that are nested too deeply are refused", () => {
  const open = Buffer.from("c33e", "hex");
  assert.throws(
    () => fetchRequestCodec.decode(Buffer.concat(Array.from({ length: 10_000 }, () => open))),
    /nests groups too deeply/,
  );
});

for (const [service, name, method, arbitrary] of [
  ["ProduceService", "Append", produceService.Append, arbitraries.appendRequest],
  ["ProduceService", "Send", produceService.Send, arbitraries.sendRequest],
  ["TransactionService", "Transact", transactionService.Transact, arbitraries.transactRequest],
] as const) {
  test(`${name}: the hand-written decoder reads the same as the generated one`, async () => {
    const { encode, decode } = generated(service, name, "request");
    const withoutMarks = (message: object): unknown =>
      JSON.parse(JSON.stringify(message, (key, value) => (key.startsWith("_") ? undefined : value)));
    await fc.assert(
      fc.property(arbitrary as fc.Arbitrary<object>, (message) => {
        const bytes = Buffer.concat([unknownFields, encode(message)]);
        assert.deepEqual(withoutMarks(method.requestDeserialize(bytes)), withoutMarks(decode(bytes)));
      }),
    );
  });
}
