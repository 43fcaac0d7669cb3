import assert from "node:assert/strict";
import { constants } from "node:buffer";
import { test } from "node:test";
import { encodeDocument } from "../../../src/tools/backup/document.ts";

test("a manifest that is longer than a string can be is refused with the limit and the remedy", () => {
  const content = { toJSON: () => "x".repeat(constants.MAX_STRING_LENGTH + 1) };
  assert.throws(() => encodeDocument(content), { reason: "UNSUPPORTED", message: /512 MiB; use --topic/ });
});
