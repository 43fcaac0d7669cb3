import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { noOpMetrics, silentLogger } from "../../../src/base/ports.ts";
import { closeReports } from "../../../src/server/listener/close-reports.ts";
import type { ListenerPort } from "../../../src/server/listener/listener.ts";
import { StuckClients } from "../../../src/server/observe/stuck-clients.ts";
import { FakeClock } from "../../support/fake-clock.ts";

function setUp() {
  const clock = new FakeClock();
  const lines: unknown[] = [];
  const stuckClients = new StuckClients(clock, { ...silentLogger, warn: (fields) => void lines.push(fields) });
  return { clock, lines, stuckClients };
}

test("a refusal that is repeated for ten seconds is logged once, and listed until the client stops", () => {
  const { clock, lines, stuckClients } = setUp();
  const refusal = { key: "a", summary: "it is missing", remedy: "create it" };
  for (let tries = 0; tries < 100; tries++) stuckClients.refused(refusal);
  assert.deepEqual([lines, stuckClients.list()], [[], []]);
  for (let tries = 0; tries < 10; tries++) {
    clock.advance(30_000);
    stuckClients.refused(refusal);
  }
  assert.deepEqual(lines, [{ why: "it is missing", remedy: "create it" }]);
  for (let key = 0; key < 5_000; key++) stuckClients.refused({ ...refusal, key: String(key) });
  assert.deepEqual(stuckClients.list(), [{ summary: "it is missing", remedy: "create it" }]);
  clock.advance(65_000);
  assert.deepEqual(stuckClients.list(), []);
});

test("a client whose connections close for a lasting reason is stuck, and one that meets a failover is not", () => {
  const { clock, stuckClients } = setUp();
  const port = { name: "mqtt", title: "MQTT" } as ListenerPort;
  const report = closeReports(port, {}, { clock, logger: silentLogger, metrics: noOpMetrics, stuckClients });
  for (let tries = 0; tries < 3; tries++) {
    report("192.0.2.1", new QuireError("RECORD_TOO_LARGE", "the message is too large; raise the limit"), "bridge");
    report("192.0.2.1", new QuireError("QUORUM_UNAVAILABLE", "no quorum"), "sensor");
    clock.advance(5_000);
  }
  assert.deepEqual(stuckClients.list(), [
    {
      summary:
        'the MQTT client "bridge" at 192.0.2.1 connects again and again, and is closed because the message is too large',
      remedy: "raise the limit",
    },
  ]);
});
