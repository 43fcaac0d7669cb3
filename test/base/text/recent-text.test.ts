import assert from "node:assert/strict";
import { test } from "node:test";
import { recentText } from "../../../src/base/text/recent-text.ts";

const read = (text: string): string | undefined => recentText(Buffer.from(`<${text}>`), 1, 1 + Buffer.byteLength(text));

test("names that share a slot, or a prefix, are told apart", () => {
  // "Aa" and "BB" have the same hash, and so have the empty name and a zero byte.
  const names = ["Aa", "BB", "Aa", "\0", "", "\0\0", ...Array.from({ length: 3_000 }, (_, at) => `key-${at}`)];
  assert.deepEqual([...names, ...names].map(read), [...names, ...names]);
});

test("a recurring name is decoded once", (t) => {
  const bytes = Buffer.from("orders.created");
  const decodings = t.mock.method(bytes, "toString").mock;
  for (let count = 0; count < 3; count++) assert.equal(recentText(bytes, 0, bytes.length), "orders.created");
  assert.equal(decodings.callCount(), 1);
});

test("long texts and those that are not ASCII are left to the caller", () => {
  assert.deepEqual(["x".repeat(65), "größe"].map(read), [undefined, undefined]);
});
