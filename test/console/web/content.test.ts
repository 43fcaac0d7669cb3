import assert from "node:assert/strict";
import { test } from "node:test";
import { converted, isValidContent, newDataOf } from "../../../src/console/web/model/content.ts";

test("base64 is sent as its bytes, also with line breaks and without padding", () => {
  for (const text of ["AP8=", "AP\n8", " AP8=\n"])
    assert.deepEqual(newDataOf({ format: "base64", text }), { encoding: "base64", data: "AP8=" });
  for (const text of ["A", "AP8=x", "ü"]) assert.equal(isValidContent({ format: "base64", text }), false);
});

test("a change of the format keeps the bytes", () => {
  assert.equal(converted({ format: "text", text: "ü" }, "base64")?.text, "w7w=");
  assert.equal(converted({ format: "base64", text: "AP8=" }, "hex")?.text, "00 ff");
  assert.equal(converted({ format: "base64", text: "AP8=" }, "text"), undefined);
});
