import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { nodeId } from "../../src/base/ids.ts";
import { type Logger, silentLogger } from "../../src/base/ports.ts";
import { nodeFiles } from "../../src/core/storage/disk/node-files.ts";
import { writeIdentity } from "../../src/core/storage/identity.ts";
import { startBroker } from "../../src/node/broker.ts";
import { resolve } from "../../src/node/settings.ts";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";

test("an emptied first broker creates no cluster while a further broker of its machine belongs to one", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-machine-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const further = join(folder, "broker-1001");
  mkdirSync(further);
  const identity = { formatVersion: 2, nodeId: nodeId(1001), incarnation: "disk" };
  const [port] = await freePorts(2);
  const { config } = resolve({
    flags: { processes: 2, "data-folder": folder, listen: "127.0.0.1:0", "peer-listen": `127.0.0.1:${port}` },
  });
  const firstError = new AbortController();
  const logger: Logger = {
    ...silentLogger,
    error: (fields) => firstError.abort(JSON.stringify(fields)),
    child: () => logger,
  };

  await writeIdentity(nodeFiles, further, { ...identity, clusterId: "former" });
  const started = startBroker(config, { logger, signal: firstError.signal }).then((broker) => broker.stop());
  await assert.rejects(started, { reason: "SHUTTING_DOWN" });
  assert.match(firstError.signal.reason, /broker 1001 of this machine belongs to cluster former.*set join/);

  await writeIdentity(nodeFiles, further, identity);
  await (await startBroker(config)).stop();
});
