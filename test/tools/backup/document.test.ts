import assert from "node:assert/strict";
import { constants } from "node:buffer";
import { test } from "node:test";
import { decodeDocument, encodeDocument, sha256 } from "../../../src/tools/backup/document.ts";

test("a manifest that is longer than a string can be is refused with the limit and the remedy", () => {
  const content = { toJSON: () => "x".repeat(constants.MAX_STRING_LENGTH + 1) };
  assert.throws(() => encodeDocument(content), { reason: "UNSUPPORTED", message: /512 MiB; use --topic/ });
});

function documentOf(format: unknown): Buffer {
  const line = Buffer.from('{"clusterId":"c"}\n');
  return Buffer.concat([Buffer.from(`${JSON.stringify({ format, sha256: sha256(line) })}\n`), line]);
}

test("every file is written in format 6, and formats 1 to 6 are read", () => {
  assert.deepEqual(encodeDocument({ clusterId: "c" }), documentOf(6));
  for (const format of [1, 2, 3, 4, 5, 6])
    assert.deepEqual(decodeDocument("f", documentOf(format)), { clusterId: "c" });
});

test("a later format is refused with the remedy, and an impossible one counts as damage", () => {
  assert.throws(() => decodeDocument("f", documentOf(7)), { reason: "UNSUPPORTED", message: /release that wrote it/ });
  for (const format of [0, 1.5, "6", undefined])
    assert.throws(() => decodeDocument("f", documentOf(format)), { reason: "BACKUP_DAMAGED" });
});
