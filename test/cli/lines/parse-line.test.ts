import assert from "node:assert/strict";
import { test } from "node:test";
import { isBlank, type LineFormat, parseLine } from "../../../src/cli/lines/parse-line.ts";
import { DEEP_JSON } from "../../support/extreme-values.ts";
import { assertUsageError } from "../usage-error.ts";

const separator: LineFormat = { kind: "separator", separator: ":" };
const field: LineFormat = { kind: "field", field: "id" };

test("the key is the text before a separator, or a field of a JSON object", () => {
  const line = Buffer.from("k1:v:w");
  assert.deepEqual(parseLine(line, separator), { key: Buffer.from("k1"), value: Buffer.from("v:w") });
  assert.deepEqual(parseLine(line, { kind: "value" }), { key: undefined, value: line });
  const json = Buffer.from('{"id":7,"name":"é","nested":{}}');
  assert.deepEqual(parseLine(json, field), { key: Buffer.from("7"), value: json });
  assert.deepEqual(parseLine(json, { kind: "field", field: "name" }).key, Buffer.from("é"));
});

test("a record with a list in place of a text is refused, however deep the list is", () => {
  const parse = (more: string) => () => parseLine(Buffer.from(`{"key":null,"value":"a",${more}}`), { kind: "record" });
  assertUsageError(parse(`"timestamp":${DEEP_JSON}`), /its timestamp is not a time$/);
  assertUsageError(parse(`"headers":[{"key":${DEEP_JSON},"value":"a"}]`), /the key of a header is not text$/);
});

test("a line without a key in the expected place is refused", () => {
  const json = Buffer.from('{"id":7,"nested":{}}');
  assertUsageError(() => parseLine(Buffer.from("none"), separator), /has no separator ":"/);
  assertUsageError(() => parseLine(Buffer.from("none"), field), /is not JSON/);
  assertUsageError(() => parseLine(json, { kind: "field", field: "nested" }), /has no field "nested"/);
  assertUsageError(() => parseLine(json, { kind: "field", field: "toString" }), /has no field/);
  assertUsageError(() => parseLine(Buffer.from("null"), field), /has no field/);
  assertUsageError(() => parseLine(Buffer.from('{"id":"\\ud800"}'), field), /half a character/);
});

test("a line of spaces and control characters is blank, unless it contains the separator", () => {
  for (const blank of ["", " ", "\u001a"]) assert.ok(isBlank(Buffer.from(blank), field));
  assert.ok(isBlank(Buffer.from(""), { kind: "separator", separator: "\t" }));
  assert.ok(!isBlank(Buffer.from("\t"), { kind: "separator", separator: "\t" }));
  assert.ok(!isBlank(Buffer.from(""), { kind: "value" }));
});

test("a number is a key with the digits as they are written, wherever else the name of its field occurs", () => {
  const keyOf = (json: string): string | undefined => parseLine(Buffer.from(json), field).key?.toString();
  for (const number of ["9007199254740993", "1.0", "1e3", "-0", "12.50"]) {
    assert.equal(keyOf(`{"id":${number}}`), number);
    assert.equal(
      keyOf(`{"of": {"id":1}, "x":["id",{"id":2}], "note":"\\"id\\":3", "\\u0069d" : ${number} ,"id2":4}`),
      number,
    );
    assert.equal(keyOf(`{"id":1,"id":${number},"x":"id"}`), number);
  }
});

test("a record with damaged base64, a header without a key or a number as its time is refused", () => {
  const parse = (fields: object): unknown =>
    parseLine(Buffer.from(JSON.stringify({ key: null, ...fields })), { kind: "record" }).value;
  for (const valueBase64 of ["/+8=", "_-8"]) assert.deepEqual(parse({ valueBase64 }), Buffer.of(255, 239));
  assertUsageError(() => parse({ valueBase64: "!!!" }), /its valueBase64 is not base64/);
  assertUsageError(() => parse({ value: "", headers: [{ value: "x" }] }), /a header has no key/);
  assertUsageError(() => parse({ value: "", timestamp: 5 }), /its timestamp is not a time/);
});
