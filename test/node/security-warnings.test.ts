import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";
import { startBroker } from "../../src/node/broker.ts";
import { resolve } from "../../src/node/settings.ts";
import { makeCertificates } from "../support/certificates.ts";
import { MemoryMetrics } from "../support/memory-metrics.ts";
import { recordingLogger } from "../support/recording-logger.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import { until } from "../support/until.ts";

const DAY_MS = 86_400_000;

test("an open broker with an expiring certificate warns in its log, metrics and status, and the status still succeeds", async (t) => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "quire-test-"));
  const certificates = await makeCertificates(path.join(folder, "certificates"));
  const files = await certificates.issue({ broker: 1, expiresInMs: 10 * DAY_MS });
  // `startBroker` serves no HTTP, so nothing really listens beyond loopback.
  const addresses = { listen: "127.0.0.1:0", peerListen: "127.0.0.1:0", http: { listen: "0.0.0.0:9601" } };
  const tls = { ...files, caFile: certificates.caFile, mode: "allow" };
  const content = { ...addresses, tls, dataFolder: path.join(folder, "data"), disk: { reserveBytes: 0 } };
  const metrics = new MemoryMetrics();
  const logged: string[] = [];
  const broker = await startBroker(resolve({ file: { name: "quire.yaml", content } }).config, {
    metrics,
    logger: recordingLogger(logged),
  });
  t.after(async () => {
    await broker.stop();
    fs.rmSync(folder, { recursive: true, force: true });
  });
  assert.match(
    logged.join("\n"),
    /beyond loopback and does not require TLS;.*0.0.0.0:9601.*\n.*does not require logins; change to auth.mode required/,
  );
  assert.deepEqual(metrics.read("quire_insecure"), [
    { value: 1, labels: { missing: "tls" } },
    { value: 1, labels: { missing: "logins" } },
  ]);

  await until(() => broker.notReady === undefined, "the broker is ready");
  const reused = new ReusedQuire();
  t.after(() => reused.close());
  const status = (...flags: readonly string[]) =>
    reused.run(["cluster", "status", "--brokers", broker.address, ...flags]);
  const warnings =
    /Warning: The certificate of broker 1 expires on .*, in 10 d\. Run `quire certs renew`.*\nWarning: Broker 1 .* not require TLS or logins\./;
  const waited = await status("--wait");
  assert.match(waited.stdout, warnings);
  const [checked, json] = await Promise.all([status("--check"), status("--json")]);
  assert.deepEqual([waited.code, checked.code, checked.stdout, json.code], [0, 0, "", 0]);
  assert.match(checked.stderr, warnings);
  assert.deepEqual(
    (JSON.parse(json.stdout) as { warnings: { kind: string }[] }).warnings.map(({ kind }) => kind),
    ["CERTIFICATE_EXPIRING", "BROKER_INSECURE"],
  );
});
