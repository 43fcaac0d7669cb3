import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { readProfile } from "../../../src/cli/access/profile.ts";
import { resolve } from "../../../src/node/settings.ts";
import { readSettingsFile } from "../../../src/server/config/read-file.ts";
import { DEEP_JSON, HUGE_TEXT } from "../../support/extreme-values.ts";

const folder = mkdtempSync(join(tmpdir(), "quire-yaml-"));
after(() => rmSync(folder, { recursive: true }));

function saved(text: string): string {
  writeFileSync(join(folder, "quire.yaml"), text);
  return join(folder, "quire.yaml");
}

const settingsOf = (text: string) => resolve({ file: readSettingsFile(saved(text)) }).config;

test("a settings file or a profile beyond a limit is refused, and the error names the limit", async () => {
  const claims: readonly (readonly [string, RegExp])[] = [
    [`peers: ${DEEP_JSON}`, /is nested more than 20 levels deep/],
    [`${"- ".repeat(50_000)}1`, /is nested more than 20 levels deep/],
    ["log: &log\n  inner: *log", /has an alias \(\*name\) inside a value with an anchor/],
    [`# ${HUGE_TEXT}${HUGE_TEXT}`, /is larger than the limit of 256 KiB/],
  ];
  for (const [text, message] of claims) {
    assert.throws(() => settingsOf(text), { reason: "INVALID_SETTING", message });
    await assert.rejects(readProfile(saved(text)), { reason: "INVALID_SETTING", message });
  }
});

test("an alias repeats a value, and a profile does not quote one that has no anchor", async () => {
  assert.equal(settingsOf("rack: &name a\nmachine: *name").machine, "a");
  await assert.rejects(readProfile(saved("token: *secret")), {
    reason: "INVALID_SETTING",
    message: /^(?!.*secret).*without an anchor/,
  });
});

test("huge names and values, and very many problems, make a short error", () => {
  assert.throws(() => settingsOf(`rack: ${HUGE_TEXT}`), {
    message: /^rack is "x{100}…" \(200,000 characters\) .* is longer than \d+ characters$/,
  });
  assert.throws(() => settingsOf(`? ${HUGE_TEXT}\n: 1`), {
    message: /setting x{100}… \(200,000 characters\) is not a setting/,
  });
  const many = Array.from({ length: 120 }, (_, at) => `unknown${at}: 1`).join("\n");
  assert.throws(() => settingsOf(many), { message: /^(.*\n){20}and 100 more$/ });
});
