import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { BrokerProcess } from "../../../src/tools/local-cluster/broker-process.ts";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { until } from "../../support/until.ts";

test("if the first broker cannot use its folder, no new broker starts, and the log says what the folder must keep", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-machine-"));
  const [data, logFile] = [join(folder, "data"), join(folder, "log")];
  mkdirSync(join(data, "logs", "0-1"), { recursive: true });
  const [port = 0] = await freePorts(4);
  const address = `127.0.0.1:${port}`;
  const flags = [
    "--processes",
    "2",
    "--data-folder",
    data,
    "--listen",
    address,
    "--peer-listen",
    `127.0.0.1:${port + 2}`,
    "--http-listen",
    "off",
  ];
  const machine = new BrokerProcess({ nodeId: 1, address, flags, logFile });
  const started = machine.start().catch(() => undefined);
  context.after(async () => {
    await machine.stop();
    await started;
    rmSync(folder, { recursive: true });
  });
  const log = (): string => (existsSync(logFile) ? readFileSync(logFile, "utf8") : "");
  await until(() => /"broker":1001|none of the 2 brokers/.test(log()));
  assert.doesNotMatch(log(), /"broker":1001/);
  await until(() => /remove the folder.*keep broker-\*/s.test(log()));
});
