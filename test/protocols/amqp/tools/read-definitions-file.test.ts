import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { readDefinitionsFile } from "../../../../src/protocols/amqp/tools/commands/read-definitions-file.ts";

function reader(t: TestContext): (content: Buffer | string) => Promise<unknown> {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  return (content) => {
    writeFileSync(join(folder, "definitions.json"), content);
    return readDefinitionsFile(join(folder, "definitions.json"));
  };
}

const TEXT = '{\r\n"queues": [{"name": "größe"}]\r\n}\r\n';

test("definitions are read as editors and PowerShell save them", async (t) => {
  const read = reader(t);
  const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");
  for (const content of [TEXT, `\uFEFF${TEXT}`, utf16(`\uFEFF${TEXT}`), utf16(`\uFEFF${TEXT}`).swap16()]) {
    assert.deepEqual(await read(content), { queues: [{ name: "größe" }] });
  }
});

test("a file that cannot be read is refused with its problem, and without its text", async (t) => {
  const read = reader(t);
  const cases: readonly (readonly [content: Buffer | string, message: RegExp])[] = [
    ["\n", /is empty/],
    ["<html>", /is not JSON/],
    [TEXT.slice(0, 20), /ends too early/],
    ['{\n"password": "secret",\n}', /^(?!.*secret).*not valid JSON in line 3/],
    [Buffer.from(TEXT, "latin1"), /line 2 is not text in UTF-8/],
  ];
  for (const [content, message] of cases) await assert.rejects(read(content), { reason: "INVALID_FIELD", message });
});
