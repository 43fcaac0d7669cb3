import assert from "node:assert/strict";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { checkOldFormats } from "../../scripts/lint/check-old-formats.ts";

function problemsOf(file: string, code: string): string[] {
  using folder = mkdtempDisposableSync(join(tmpdir(), "quire-formats-"));
  mkdirSync(dirname(join(folder.path, file)), { recursive: true });
  writeFileSync(join(folder.path, file), `\n${code}\n`);
  return checkOldFormats(folder.path);
}

test("only state and storage code names an old release or level", () => {
  for (const remark of ["// Absent in release 0.3.0.", "// Release 0.2 reads it.", "// Below feature level 10."]) {
    assert.match(problemsOf("client/a.ts", remark).join(), /^src\/client\/a\.ts:2: only state and storage code/);
    for (const reader of ["core/storage/a.ts", "core/broker/queues/state/a.ts", "protocols/mqtt/tools/backup/a.ts"])
      assert.deepEqual(problemsOf(reader, remark), []);
  }
  assert.deepEqual(problemsOf("client/a.ts", "// 192.0.2.0, 0.1.0.7, release 0.5.0, feature level 11"), []);
});

test("only code that applies metadata commands asks for their level", () => {
  const line = 'import { wasAppendedWith } from "../replayed-level.ts";';
  assert.deepEqual(problemsOf("protocols/amqp/state/a.ts", line), []);
  assert.match(problemsOf("core/storage/a.ts", line).join(), /only code that applies metadata commands/);
});
