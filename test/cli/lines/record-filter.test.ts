import assert from "node:assert/strict";
import { test } from "node:test";
import { recordFilter } from "../../../src/cli/lines/record-filter.ts";

const finds = (filter: string, value: string, key?: string, headers: Readonly<Record<string, string>> = {}): boolean =>
  recordFilter(filter)({
    keyBytes: key === undefined ? undefined : Buffer.from(key),
    valueBytes: Buffer.from(value),
    headers: Object.entries(headers).map(([name, text]) => ({ key: name, value: Buffer.from(text) })),
  });

test("a text is found in key, value and headers, in any case", () => {
  assert.ok(finds("FAILED", "the payment failed"));
  assert.ok(finds("c-81", "x", "C-81"));
  assert.ok(finds("trace", "x", undefined, { TraceParent: "00" }));
  assert.ok(finds("überweisung", "x", undefined, { kind: "ÜBERWEISUNG" }));
  assert.ok(finds("a=b", "log: a=b"));
  assert.ok(!finds("failed", "done", "c-81", { kind: "x" }));
  assert.equal(recordFilter("x")({ keyBytes: undefined, valueBytes: undefined, headers: [] }), false);
});

test("a field and its value are found in JSON, and a number only if all its digits match", () => {
  const order =
    '{"status":"Failed","customer":{"id":7},"items":[{"sku":"a-1"}],"paid":false,"note":"caf\\u00e9","id":9007199254740993,"sum":1.50}';
  for (const filter of [
    "status=failed",
    "customer.id=7",
    "items.0.sku=a-1",
    "paid=false",
    "note=café",
    "id=9007199254740993",
    "sum=1.5",
  ]) {
    assert.ok(finds(filter, order), filter);
  }
  for (const filter of [
    "status=fail",
    "customer=7",
    "customer.id=70",
    "id=9007199254740992",
    "missing=undefined",
    "paid=",
    "toString=x",
    "=7",
  ]) {
    assert.ok(!finds(filter, order), filter);
  }
  assert.ok(!finds("status=failed", '{"status":"failed"'), "not JSON");
});
