import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { silentLogger } from "../../../src/base/ports.ts";
import { AuditFile } from "../../../src/server/observe/audit-file.ts";
import { AuditLog } from "../../../src/server/security/audit-log.ts";
import { FakeClock } from "../../support/fake-clock.ts";

const caller = { principal: "ada", address: "10.0.0.1:5000" };

test("a flood of refusals is counted, and displaces no change", async () => {
  const clock = new FakeClock();
  const lines: Readonly<Record<string, unknown>>[] = [];
  const log = new AuditLog(clock, (line) => lines.push(line));
  for (let n = 0; n < 1_000; n++) log.record({ event: "denied", caller, fields: {} });
  for (const outcome of ["PERMISSION_DENIED", "OK"]) log.record({ event: "change", caller, fields: { outcome } });
  await clock.advance(1_000);
  log.record({ event: "login-refused", caller, fields: {} });
  assert.deepEqual(
    lines.slice(99).map(({ event, refusals }) => refusals ?? event),
    ["denied", "change", 901, "login-refused"],
  );
});

test("an invalid request, which any user can send, makes only a short line", () => {
  const lengths: number[] = [];
  const log = new AuditLog(new FakeClock(), (line) => lengths.push(JSON.stringify(line).length));
  for (const outcome of ["INVALID_FIELD", "OK"])
    log.record({ event: "change", caller, fields: { object: { description: "x".repeat(100_000) }, outcome } });
  assert.deepEqual(
    lengths.map((length) => Math.round(length / 10_000)),
    [0, 10],
  );
});

function folderOf(context: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "quire-audit-"));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

test("the audit file has one line for each event, is private, and is created again after it was renamed", async (context) => {
  const path = join(folderOf(context), "audit.log");
  const file = await AuditFile.open(path, silentLogger);
  for (const name of ["a", "b\n{}"]) file.write({ name });
  await file.close();
  renameSync(path, `${path}.1`);
  file.write({ name: "c" });
  await file.close();
  assert.deepEqual(
    [readFileSync(`${path}.1`, "utf8"), readFileSync(path, "utf8")],
    ['{"name":"a"}\n{"name":"b\\n{}"}\n', '{"name":"c"}\n'],
  );
  if (process.platform !== "win32") assert.equal(statSync(path).mode & 0o777, 0o600);
});

test("an audit file that cannot be written is refused at the start, and later its lines go to the broker's log", async (context) => {
  const path = join(folderOf(context), "logs", "audit.log");
  await assert.rejects(AuditFile.open(path, silentLogger), { reason: "INVALID_SETTING", message: /audit\.file/ });
  mkdirSync(join(path, ".."));
  const logged: unknown[] = [];
  const file = await AuditFile.open(path, {
    ...silentLogger,
    error: (fields) => logged.push((fields as { audit: unknown }).audit),
  });
  rmSync(join(path, ".."), { recursive: true });
  file.write({ event: "change" });
  await file.close();
  assert.deepEqual(logged, [{ event: "change" }]);
});
