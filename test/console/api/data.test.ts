import assert from "node:assert/strict";
import { test } from "node:test";
import { dataOf } from "../../../src/console/api/data.ts";

const kindOf = (content: string | Uint8Array): string => dataOf(Buffer.from(content), 1_024).kind;

test("a value is JSON, text or binary by its bytes", () => {
  assert.equal(dataOf(undefined, 1_024).kind, "none");
  for (const json of ["{}", " [1, 2]\n", '{"id": 12345678901234567890}']) assert.equal(kindOf(json), "json");
  for (const text of ["", "7", "true", '"quoted"', "{not json}", "[1,]", "two\r\n\tlines", "Ωμέγα 🎺"])
    assert.equal(kindOf(text), "text");
  for (const binary of [[0xff, 0xfe], [0x68, 0x00], [0xc3], [0x1b, 0x5b], [0xed, 0xa0, 0x80]])
    assert.equal(kindOf(Uint8Array.from(binary)), "binary");
});

test("a preview ends between two characters and never changes numbers", () => {
  const preview = (text: string, bytes: number): string => dataOf(Buffer.from(text), bytes).preview;
  assert.deepEqual(
    [1, 2, 3, 4, 5, 6].map((bytes) => preview("aä🎺", bytes)),
    ["a", "a", "aä", "aä", "aä", "aä"],
  );
  assert.equal(preview("aä🎺", 7), "aä🎺");
  assert.equal(preview('{"id":9007199254740993}', 1_024), '{"id":9007199254740993}');
  assert.deepEqual(dataOf(Buffer.from([0, 1, 254, 255]), 3), { kind: "binary", preview: "0001fe", bytes: 4 });
});

test("a large value in a list is JSON if it begins and ends like JSON", () => {
  const large = `{"text":"${"x".repeat(100_000)}"}`;
  assert.equal(kindOf(large), "json");
  assert.equal(kindOf(large.slice(1)), "text");
});
