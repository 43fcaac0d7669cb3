import assert from "node:assert/strict";
import { test } from "node:test";
import * as grpc from "@grpc/grpc-js";
import type { MessageTypeDefinition } from "@grpc/proto-loader";
import { QuireError, REASONS, type Reason } from "../../src/base/errors.ts";
import { limits } from "../../src/base/limits.ts";
import { readStatus, writeStatusFields } from "../../src/wire/codecs/batch-codec.ts";
import { ProtoReader } from "../../src/wire/protobuf/proto-reader.ts";
import { encode } from "../../src/wire/protobuf/proto-writer.ts";
import { fromGrpcError, fromStatus, statusBytes, toServiceError, toStatus } from "../../src/wire/status.ts";
import * as fc from "../support/fast-check.ts";
import { loadProto } from "../support/load-proto.ts";
import { record, text } from "./message-arbitraries.ts";

const reason = fc.constantFrom(...(Object.keys(REASONS) as Reason[]));
const error = record({
  reason,
  message: text,
  details: fc.dictionary(text, fc.oneof(text, fc.integer()), { maxKeys: 5, noNullPrototype: true }),
  retryAfterMs: fc.option(fc.nat(10_000_000), { nil: undefined }),
  fields: fc.array(record({ field: text, description: text }), { maxLength: 3 }),
}).map(
  ({ reason: why, message, retryAfterMs, ...rest }) =>
    new QuireError(why, message, { ...rest, ...(retryAfterMs !== undefined && { retryAfterMs }) }),
);

const visible = (it: QuireError) => ({
  reason: it.reason,
  message: it.message,
  details: Object.fromEntries(Object.entries(it.details).map(([key, value]) => [key, String(value)])),
  retryAfterMs: it.retryAfterMs,
  fields: it.fields.map(({ field, description }) => ({ field, description })),
});

test("an error stays the same as a message and as a status", async () => {
  await fc.assert(
    fc.property(error, (original) => {
      assert.deepEqual(visible(fromStatus(toStatus(original))), visible(original));
      assert.deepEqual(visible(fromGrpcError(toServiceError(original))), visible(original));
    }),
    { numRuns: 300 },
  );
});

test("generated code reads the details of a status", () => {
  const definitions = loadProto(["google/rpc/status.proto", "google/rpc/error_details.proto"]);
  const decode = (name: string, value: Buffer) =>
    (definitions[`google.rpc.${name}`] as MessageTypeDefinition<object, object>).deserialize(value);
  const original = new QuireError("THROTTLED", "wait", {
    details: { limit: 7 },
    retryAfterMs: 1_250,
    fields: [{ field: "a.b", description: "is bad" }],
  });
  const status = decode("Status", encode(writeStatusFields, toStatus(original))) as {
    code: number;
    message: string;
    details: { type_url: string; value: Buffer }[];
  };
  assert.deepEqual([status.code, status.message], [8, "wait"]);
  const details = status.details.map(({ type_url: typeUrl, value }) => {
    const name = typeUrl.replace("type.googleapis.com/google.rpc.", "");
    return { name, value: decode(name, value) };
  });
  assert.deepEqual(JSON.parse(JSON.stringify(details)), [
    { name: "ErrorInfo", value: { metadata: { limit: "7" }, reason: "THROTTLED", domain: "quire" } },
    { name: "RetryInfo", value: { retryDelay: { seconds: 1, nanos: 250_000_000 } } },
    {
      name: "BadRequest",
      value: { fieldViolations: [{ field: "a.b", description: "is bad", reason: "", localizedMessage: null }] },
    },
  ]);
});

test("an unknown reason from a newer broker keeps its status, name and message", () => {
  const status = toStatus(new QuireError("NOT_LEADER", "m", { details: { a: 1 } }));
  const info = Buffer.from(status.details[0]?.value ?? []);
  info.write("NEW_REASON", info.indexOf("NOT_LEADER"));
  const error = fromStatus({
    code: 14,
    message: "m",
    details: [{ type_url: "type.googleapis.com/google.rpc.ErrorInfo", value: info }],
  });
  assert.equal(error.reason, "BROKER_UNREACHABLE");
  assert.deepEqual(error.details, { a: "1", reason: "NEW_REASON" });
});

test("a very long message with half a surrogate pair is cut and makes a valid trailer", () => {
  const error = toServiceError(
    new QuireError("INVALID_NAME", `\ud800${"é".repeat(100_000)}`, { details: { name: "x".repeat(100_000) } }),
  );
  assert.doesNotThrow(() => encodeURI(error.details));
  assert.ok(encodeURI(error.details).length < 8_000);
  assert.ok((error.metadata.get("grpc-status-details-bin")[0]?.length ?? 0) < 4_000);
});

test("the largest error fits into the 8 KiB of trailers that clients accept, and keeps its reason", () => {
  const long = "é".repeat(1_000);
  const details = Object.fromEntries(Array.from({ length: 50 }, (_, i) => [`${i}${long}`, long]));
  const fields = Array.from({ length: 50 }, () => ({ field: long, description: long }));
  const original = new QuireError("INVALID_FIELD", long, { details, fields, retryAfterMs: 1 });
  const error = toServiceError(original);
  const inBase64 = error.metadata.get("grpc-status-details-bin")[0]?.toString("base64") ?? "";
  assert.ok(encodeURI(error.details).length + inBase64.length < 7_500);
  assert.ok(statusBytes(toStatus(original)) <= limits.errorBytes);
  assert.equal(fromGrpcError(error).reason, "INVALID_FIELD");
});

test("an error without details becomes a QuireError with a reason", () => {
  const grpcError = (code: number, details: string) =>
    Object.assign(new Error(`${code} ${details}`), { code, details, metadata: new grpc.Metadata() });
  const reasonOf = (thrown: unknown) => fromGrpcError(thrown).reason;
  assert.equal(
    reasonOf(grpcError(14, "No connection established. Last error: connect ECONNREFUSED 127.0.0.1:1")),
    "BROKER_UNREACHABLE",
  );
  assert.equal(
    reasonOf(grpcError(13, "Received RST_STREAM with code 2 (Internal server error)")),
    "BROKER_UNREACHABLE",
  );
  assert.equal(reasonOf(grpcError(4, "Deadline exceeded after 0.1s")), "DEADLINE");
  assert.equal(reasonOf(grpcError(1, "Cancelled on client")), "CANCELLED");
  assert.equal(reasonOf(grpcError(12, "The server does not implement the method /x/Y")), "UNSUPPORTED");
  assert.equal(reasonOf(new TypeError("x is not a function")), "INTERNAL");
  assert.equal(reasonOf("a string"), "INTERNAL");
  const original = new QuireError("DISK_FULL", "full");
  assert.equal(fromGrpcError(original), original);
});

test("no error repeats the text of gRPC, and other explanations are kept", () => {
  const noConnection = "no connection to the broker could be made";
  const lost = "the connection to the broker was lost";
  const cases: readonly (readonly [code: number, text: string, message: string])[] = [
    [
      14,
      "No connection established. Last error: Error: connect ECONNREFUSED 127.0.0.1:1. Resolution note: ",
      `${noConnection}: nothing listens at its address (127.0.0.1:1)`,
    ],
    [14, "No connection established. Last error: null. Resolution note: ", noConnection],
    [14, "Name resolution failed for target dns:b1:9701", `${noConnection}: its host name is not known (b1:9701)`],
    [4, "Deadline exceeded after 1.002s,remote_addr=10.0.0.1:9701", "the broker did not answer within 1002 ms"],
    [4, "Deadline exceeded after 0.1s,Waiting for LB pick", "the broker did not accept a connection within 100 ms"],
    [4, "Deadline exceeded", "the broker did not answer in time"],
    [13, "Received RST_STREAM with code 2 (Internal server error)", lost],
    [1, "Call cancelled", lost],
    [14, "Connection dropped", lost],
    [14, "read ECONNRESET", lost],
    [1, "Cancelled on client", "the call was cancelled"],
    [8, "Received message larger than max (9 vs 5)", "a message has 9 bytes; the limit is 5"],
  ];
  for (const [code, details, message] of cases) {
    const error = fromGrpcError(Object.assign(new Error(`${code} CODE: ${details}`), { code, details }));
    assert.deepEqual([error.message, error.cause, error.details], [message, undefined, { grpcStatus: code }]);
  }
  const details = "no healthy upstream";
  assert.equal(fromGrpcError(Object.assign(new Error(details), { code: 14, details })).message, details);
});

test("an error with unreadable details keeps its status", () => {
  const metadata = new grpc.Metadata();
  metadata.set("grpc-status-details-bin", Buffer.from([0xff, 0xff]));
  const error = fromGrpcError(Object.assign(new Error("14 x"), { code: 14, details: "x", metadata }));
  assert.equal(error.reason, "BROKER_UNREACHABLE");
  assert.throws(() => readStatus(new ProtoReader(Buffer.from([0xff, 0xff]))));
});
