import assert from "node:assert/strict";
import { test } from "node:test";
import { wholeCharacters } from "../../../src/base/text/whole-characters.ts";

test("the beginning of a text ends with a whole character, wherever it was cut", () => {
  const bytes = Buffer.from("aä€😀");
  const texts = Array.from(bytes, (_, at) => wholeCharacters(bytes.subarray(0, at + 1)).toString());
  assert.deepEqual(texts, ["a", "a", "aä", "aä", "aä", "aä€", "aä€", "aä€", "aä€", "aä€😀"]);
});

test("bytes that are not text stay unchanged", () => {
  for (const hex of ["ff00c3", "618080", "c3"])
    assert.equal(wholeCharacters(Buffer.from(hex, "hex")).toString("hex"), hex);
});
