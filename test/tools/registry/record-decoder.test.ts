import assert from "node:assert/strict";
import { test } from "node:test";
import avro from "avsc";
import protobuf from "protobufjs";
import { registryAddress } from "../../../src/tools/registry/fetch-schema.ts";
import { RecordDecoder } from "../../../src/tools/registry/record-decoder.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { framed, startRegistry } from "./mock-registry.ts";

const avroOf = (schema: unknown, more = {}) => ({ schema: JSON.stringify(schema), ...more });
const recordOf = (name: string, fields: object) => ({
  type: "record",
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});

function decoderAt(url: string) {
  const clock = new FakeClock();
  const decoder = new RecordDecoder(registryAddress(url, "url"), clock);
  const decode = async (valueBytes: Buffer) => {
    await decoder.prepare([{ keyBytes: undefined, valueBytes }]);
    const decoded = decoder.decode(valueBytes);
    return decoded && ("json" in decoded ? decoded.json : decoded.problem);
  };
  return { clock, decode };
}

test("an Avro record shows its values, with all digits, and with the types of other subjects", async () => {
  const customer = recordOf("shop.Customer", { name: "string" });
  const price = { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 };
  const fields = {
    customer: ["null", "shop.Customer"],
    tags: { type: "map", values: { type: "array", items: "int" } },
    price,
  };
  const nanos = { type: "long", logicalType: "timestamp-nanos" };
  await using registry = await startRegistry({
    "/schemas/ids/1": avroOf(recordOf("Order", { ...fields, nanos }), { references: [{ subject: "a/b", version: 3 }] }),
    "/subjects/a%2Fb/versions/3": avroOf(customer),
  });
  const writer = avro.Type.forSchema(recordOf("Order", { ...fields, customer: ["null", customer] }) as avro.Schema);
  const order = writer.toBuffer({ customer: { name: 'Ä "b"' }, tags: { x: [1, -2], y: [] }, price: Buffer.of(0xfb) });
  const largestLong = Buffer.from("feffffffffffffffff01", "hex");
  const { decode } = decoderAt(registry.urlWithLogin);
  for (const _ of ["asks", "remembers"])
    assert.equal(
      await decode(framed(1, order, largestLong)),
      '{"customer":{"name":"Ä \\"b\\""},"tags":{"x":[1,-2],"y":[]},"price":-0.05,"nanos":9223372036854775807}',
    );
  assert.equal(registry.asked.length, 2);
  assert.match(String(await decode(framed(1, order))), /do not fit schema 1: the value is incomplete/);
  assert.match(String(await decode(framed(1, order, largestLong, Buffer.of(1)))), /1 bytes follow/);
});

test("a few bytes that claim a huge array or endless nesting are refused", async () => {
  const fields = Array.from({ length: 100 }, (_, at) => `repeated Wide f${at} = ${at + 1};`);
  await using registry = await startRegistry({
    "/schemas/ids/1": avroOf({ type: "array", items: "null" }),
    "/schemas/ids/2": avroOf(recordOf("Loop", { next: "Loop" })),
    "/schemas/ids/3": { schemaType: "PROTOBUF", schema: `syntax = "proto3"; message Wide { ${fields.join(" ")} }` },
  });
  const { decode } = decoderAt(registry.urlWithLogin);
  assert.match(String(await decode(framed(1, Buffer.from("feffffffffff0100", "hex")))), /too large/);
  assert.match(String(await decode(framed(2))), /do not fit schema 2/);
  assert.match(String(await decode(framed(3, Buffer.of(0), Buffer.alloc(1_000_000, Buffer.of(10, 0))))), /too large/);
});

test("a Protobuf record names its message by position, and a JSON record keeps its text", async () => {
  const money = 'syntax = "proto3"; package shop; message Money { int64 cents = 1; }';
  const file = `syntax = "proto3"; package shop; import "money.proto"; import "google/protobuf/timestamp.proto";
    message First { string a_b = 1; }
    message Outer { enum Kind { A = 0; B = 1; } message Order { Money total = 1; Kind kind = 2; google.protobuf.Timestamp at = 3; } }`;
  await using registry = await startRegistry({
    "/schemas/ids/1": { schemaType: "PROTOBUF", schema: file, references: [{ subject: "money", version: 1 }] },
    "/subjects/money/versions/1": { schemaType: "PROTOBUF", schema: money },
    "/schemas/ids/2": { schemaType: "JSON", schema: "{}" },
  });
  const { decode } = decoderAt(registry.urlWithLogin);
  assert.equal(await decode(framed(1, Buffer.of(0, 10, 1, 120))), '{"a_b":"x"}');
  const order = protobuf.Writer.create().uint32(10).fork().uint32(8).int64(7).ldelim().uint32(16).int32(1).finish();
  assert.equal(await decode(framed(1, Buffer.of(4, 2, 0), order)), '{"total":{"cents":"7"},"kind":"B","at":null}');
  assert.match(String(await decode(framed(1, Buffer.of(2, 10)))), /no message at position 5/);
  assert.equal(await decode(framed(2, Buffer.from('{"n":\n12345678901234567890}'))), '{"n": 12345678901234567890}');
});

test("other bytes stay as they are, and cause only a few requests", async () => {
  await using registry = await startRegistry({});
  const { clock, decode } = decoderAt(registry.urlWithLogin);
  for (const bytes of [Buffer.from("plain text"), Buffer.alloc(8), Buffer.of(0, 0, 1)])
    assert.equal(await decode(bytes), undefined);
  assert.match(String(await decode(framed(1))), /has no schema 1$/);
  for (let id = 1; id < 500; id++) await decode(framed(id));
  assert.equal(registry.asked.length, 20);
  clock.advance(10_000);
  await decode(framed(1));
  assert.equal(registry.asked.length, 21);
});

test("a refused login names the registry, and never the password", async () => {
  await using registry = await startRegistry({});
  const problem = String(await decoderAt(registry.urlWithLogin.replace("p%40ss", "secret")).decode(framed(1)));
  assert.equal(
    problem,
    `the schema registry at ${registry.url} cannot be read ("status 401"); check its address and login`,
  );
});
