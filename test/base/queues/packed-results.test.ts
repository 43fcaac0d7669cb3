import assert from "node:assert/strict";
import { test } from "node:test";
import { PackedResults, viewOf } from "../../../src/base/queues/packed-results.ts";

const letters = (length: number): string => Array.from({ length }, (_, at) => (at % 36).toString(36)).join("");
const ASCII = [3, 0, 4, 7, 256, 257, 0].map(letters);
const packed = (texts: readonly string[]): PackedResults => PackedResults.of(texts.map((text) => Buffer.from(text)));

test("texts are packed as their UTF-8", () => {
  for (const texts of [ASCII, ["a", "é", "", "😀€", "b"]])
    assert.deepEqual(PackedResults.ofTexts(texts), packed(texts));
});

test("ranges of a message are packed without the bytes between them", () => {
  const message = Buffer.from(`--${ASCII.join("-")}-`).subarray(1);
  const bounds = packed(ASCII).ends.flatMap((end, at) => [end + at + 1 - (ASCII[at]?.length ?? 0), end + at + 1]);
  assert.deepEqual(PackedResults.ofRanges(message, bounds), packed(ASCII));
});

test("a result is copied without touching its neighbours, and is empty beyond the last job", () => {
  [...ASCII, ""].forEach((text, position) => {
    const target = Buffer.alloc(text.length + 3, "-");
    assert.equal(packed(ASCII).copyTo(position, viewOf(target.subarray(1)), 1), text.length);
    assert.equal(target.toString(), `--${text}-`);
  });
});
