import assert from "node:assert/strict";
import { test } from "node:test";
import { DatabaseContent } from "../../../../src/core/storage/database/database-content.ts";

test("the content keeps apart all keys below a prefix, whether they end with a number or only resemble one", () => {
  const ends = [
    "0000000000000000",
    "0000000000000001",
    "1",
    "01",
    "0999999999999999",
    "9007199254740993",
    "",
    "a.0001",
  ];
  const keys = ["snapshot/7/", "value/"].flatMap((prefix) => ends.map((end) => prefix + end));
  const content = new DatabaseContent();
  const expected = new Map<string, number>();
  const changes = [...keys.map((key, at) => [key, at - 3] as const), ...keys.map((key) => [key, undefined] as const)];
  for (const [key, checksum] of changes) {
    content.set(key, checksum, 1);
    if (checksum === undefined) expected.delete(key);
    else expected.set(key, checksum);
    const below = [...expected.keys()].filter((each) => each.startsWith("value/"));
    assert.deepEqual([...content.keys()], [...expected.keys()]);
    assert.deepEqual([content.keysBelow("value/"), content.countOf("value/")], [below, below.length]);
    for (const each of keys) assert.equal(content.checksumOf(each), expected.get(each));
    assert.equal(
      content.sum,
      [...expected.values()].reduce((sum, each) => sum + each, 0),
    );
  }
});
