import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { removeProtocol } from "../../scripts/test/remove-protocol.js";

test("a protocol takes its folder, its lines in the lists and its tests with it, and nothing else", (t) => {
  const project = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(project, { recursive: true }));
  const code = "amqpPages,\nMqttMappings,\n";
  const deleted = [
    "src/protocols/mqtt/a.ts",
    "test/protocols/mqtt/a.ts",
    "test/mqtt-clients/a.ts",
    "test/protocols/together/a.ts",
  ];
  const lists = ["src/installed/a.ts", "test/support/installed/a.ts"];
  const kept = [
    "src/protocols/amqp/a.ts",
    "src/installed/README.md",
    "test/protocols/amqp/a.ts",
    "test/installed/a.ts",
    "test/node/mqtt.test.ts",
  ];
  for (const file of [...deleted, ...lists, ...kept]) {
    mkdirSync(dirname(join(project, file)), { recursive: true });
    writeFileSync(join(project, file), code);
  }
  removeProtocol(project, "mqtt");
  for (const file of deleted) assert.ok(!existsSync(join(project, file)), file);
  for (const file of lists) assert.equal(readFileSync(join(project, file), "utf8"), "amqpPages,\n");
  for (const file of kept) assert.equal(readFileSync(join(project, file), "utf8"), code);
});
