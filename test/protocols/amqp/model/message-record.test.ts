import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { limits } from "../../../../src/base/limits.ts";
import { DEMOTION_MAX } from "../../../../src/base/queues/fine-priority.ts";
import {
  type FieldTable,
  type FieldValue,
  type NumberType,
  textField,
} from "../../../../src/protocols/amqp/model/field-table.ts";
import { delayMsOf } from "../../../../src/protocols/amqp/model/message-delay.ts";
import {
  type MessageRecord,
  messageOfRecord,
  type RecordHeader,
  recordOfMessage,
} from "../../../../src/protocols/amqp/model/message-record.ts";
import { exactLevelOf, levelOf } from "../../../../src/protocols/amqp/model/priority-level.ts";
import { bytesOf, textOf } from "../../../../src/protocols/amqp/model/short-text.ts";
import { encodeTable, readTable } from "../../../../src/protocols/amqp/model/table-codec.ts";
import * as fc from "../../../support/fast-check.ts";

const SEEDED = { seed: 53, numRuns: 300 };
const bytes = fc.uint8Array({ maxLength: 12 }).map((array) => Buffer.from(array));
const text = fc.oneof(bytes.map(textOf), fc.string({ unit: "grapheme", maxLength: 8 }));
const name = fc.oneof(
  text,
  fc.constantFrom("a", "7", "__proto__", "amqp-types", "amqp-priority", "amqp-routing-key", "quire-key"),
);
const typed = <Type extends FieldValue["type"], Value>(type: Type, value: fc.Arbitrary<Value>) =>
  fc.record({ type: fc.constant(type), value }, { noNullPrototype: true });
const integer = (type: NumberType, bits: number, isSigned: boolean) =>
  typed(
    type,
    fc.integer(isSigned ? { min: -(2 ** (bits - 1)), max: 2 ** (bits - 1) - 1 } : { min: 0, max: 2 ** bits - 1 }),
  );
const long = fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n);
const { table } = fc.letrec<{ table: FieldTable; value: FieldValue }>((tie) => ({
  table: fc.array(fc.tuple(name, tie("value")), { maxLength: 5 }),
  value: fc.oneof(
    { maxDepth: 3 },
    typed("S", bytes),
    typed("x", bytes),
    typed("t", fc.boolean()),
    ...[
      integer("b", 8, true),
      integer("B", 8, false),
      integer("s", 16, true),
      integer("u", 16, false),
      integer("I", 32, true),
      integer("i", 32, false),
    ],
    ...[
      typed("l", long),
      typed("L", long),
      typed("T", fc.bigInt(0n, 2n ** 64n - 1n)),
      typed("f", fc.float()),
      typed("d", fc.double()),
    ],
    fc.constant({ type: "D", scale: 2, value: -12345 } as const),
    fc.constant({ type: "V" } as const),
    typed("A", fc.array(tie("value"), { maxLength: 3 })),
    typed("F", tie("table")),
  ),
}));
const properties = fc.record(
  {
    headers: table,
    contentType: text,
    correlationId: text,
    expiration: text,
    deliveryMode: fc.nat(255),
    priority: fc.nat(255),
    timestamp: fc.bigInt(0n, 2n ** 64n - 1n),
  },
  { requiredKeys: [], noNullPrototype: true },
);

/** The encoding of a record keeps only well-formed names. */
const stored = ({ value, headers }: MessageRecord): MessageRecord => ({
  value,
  headers: headers.map((header) => ({ ...header, key: Buffer.from(header.key).toString() })),
});
const texts = (headers: readonly RecordHeader[]) =>
  Object.fromEntries(headers.map(({ key, value }) => [key, value.toString()]));
const header = (key: string, value: string): RecordHeader => ({ key, value: Buffer.from(value) });

test("any bytes of a short string survive as text", async () => {
  await fc.assert(
    fc.property(bytes, (given) => assert.deepEqual(bytesOf(textOf(given)), given)),
    SEEDED,
  );
});

test("any table is read as it was written, and every cut of it is refused or has fewer fields", async () => {
  const check = (given: FieldTable) => {
    const encoded = encodeTable(given);
    assert.deepEqual(readTable(encoded), given);
    for (let end = 0; end < encoded.length; end++) {
      try {
        assert.ok(readTable(encoded, 0, end).length < given.length);
      } catch (error) {
        assert.ok(error instanceof QuireError, String(error));
        assert.equal(error.reason, "INVALID_FIELD");
      }
    }
  };
  await fc.assert(fc.property(table, check), { ...SEEDED, numRuns: 60 });
});

test("a message loses nothing as a record: widths, order, repeated and reserved names, absent against empty", async () => {
  const message = fc.record({ exchange: text, routingKey: text, properties, body: bytes }, { noNullPrototype: true });
  await fc.assert(
    fc.property(message, (given) => assert.deepEqual(messageOfRecord(stored(recordOfMessage(given)), "queue"), given)),
    SEEDED,
  );
});

test("a message with more headers than a record may have keeps them all", () => {
  const headers: FieldTable = Array.from({ length: 300 }, (_, at) => [`h${at}`, textField(`${at}`)]);
  const message = { exchange: "e", routingKey: "k", properties: { headers, appId: "a" }, body: Buffer.alloc(0) };
  const record = recordOfMessage(message);
  assert.ok(record.headers.length <= limits.headersPerRecord);
  assert.deepEqual(messageOfRecord(record, "queue"), message);
});

test("readers of other protocols get properties and headers as text or JSON", () => {
  const nested: FieldValue = {
    type: "F",
    value: [["n", { type: "A", value: [{ type: "b", value: -1 }, { type: "V" }, { type: "l", value: 2n ** 60n }] }]],
  };
  const headers: FieldTable = [
    ["task", textField("add")],
    ["args", nested],
  ];
  const record = recordOfMessage({
    exchange: "jobs",
    routingKey: "eu",
    properties: { priority: 3, headers },
    body: Buffer.from("{}"),
  });
  const { "amqp-types": _, ...readable } = texts(record.headers);
  assert.deepEqual(readable, {
    "amqp-routing-key": "eu",
    "amqp-exchange": "jobs",
    "amqp-priority": "3",
    task: "add",
    args: '{"n":[-1,null,"1152921504606846976"]}',
  });
});

test("a record of another protocol is a persistent message of the default exchange, and its invalid properties stay headers", () => {
  const headers = [
    header("amqp-content-type", "text/plain"),
    header("amqp-priority", "high"),
    header("amqp-types", "?"),
    header("é".repeat(200), "long"),
  ];
  const plain: [string, string][] = [
    ["amqp-priority", "high"],
    ["amqp-types", "?"],
    ["é".repeat(127), "long"],
    ["quire-key", "k"],
  ];
  assert.deepEqual(messageOfRecord({ key: Buffer.from("k"), headers }, "orders"), {
    exchange: "",
    routingKey: "orders",
    properties: {
      contentType: "text/plain",
      deliveryMode: 2,
      headers: plain.map(([key, value]) => [key, textField(value)]),
    },
    body: Buffer.alloc(0),
    isShortened: true,
  });
});

test("priorities are capped by the queue's, and scaled above 9 without joining the default one", () => {
  assert.deepEqual(
    [levelOf(7, 0), levelOf(7, 5), levelOf(undefined, 5), levelOf(0, 255), levelOf(1, 255), levelOf(255, 255)],
    [0, 5, 0, 0, 1, 9],
  );
});

test("with any x-max-priority, a higher priority leaves earlier and stays on its former level", () => {
  for (let priorityMax = 0; priorityMax <= 255; priorityMax++) {
    let before = -1;
    for (let given = 0; given <= 255; given++) {
      const { priority, demotion = 0 } = exactLevelOf(given, { type: "classic", priorityMax });
      const urgency = priority * (DEMOTION_MAX + 1) - demotion;
      assert.ok(priority === levelOf(given, priorityMax) && demotion <= DEMOTION_MAX);
      assert.ok(given > priorityMax ? urgency === before : urgency > before);
      before = urgency;
    }
  }
});

test("a delay is a positive number of any type, or its digits", () => {
  const delayOf = (field: FieldValue) =>
    delayMsOf({ exchange: "", routingKey: "", properties: { headers: [["x-delay", field]] }, body: Buffer.alloc(0) });
  const fields: FieldValue[] = [
    { type: "s", value: 5 },
    { type: "d", value: 6.5 },
    textField("7"),
    textField("soon"),
    { type: "I", value: -1 },
    { type: "t", value: true },
  ];
  assert.deepEqual(fields.map(delayOf), [5, 6, 7, 0, 0, 0]);
});

test("a header of types that no frame could carry is not decoded", () => {
  const value = encodeTable([["a", { type: "x", value: Buffer.alloc(limits.requestBytes) }]]);
  const { properties } = messageOfRecord({ headers: [{ key: "amqp-types", value }] }, "q");
  assert.equal(properties.headers?.[0]?.[0], "amqp-types");
});
