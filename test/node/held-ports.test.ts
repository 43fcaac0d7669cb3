import assert from "node:assert/strict";
import fs from "node:fs";
import { Server } from "node:net";
import os from "node:os";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { freeAddress } from "../../src/node/addresses.ts";
import { startBroker } from "../../src/node/broker.ts";
import { type BrokerPorts, systemPorts } from "../../src/node/broker-ports.ts";
import { resolve } from "../../src/node/settings.ts";

/**
 * Starts and stops a broker whose ports are 0. `meanwhile` runs after it has chosen its addresses, and before it
 * listens.
 */
async function run(t: TestContext, meanwhile: (chosen: readonly string[]) => Promise<void>): Promise<void> {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "quire-test-"));
  t.after(() => fs.rmSync(folder, { recursive: true, force: true }));
  const chosen: string[] = [];
  const ports: BrokerPorts = {
    ...systemPorts,
    freeAddress: async (...args) => {
      const address = await freeAddress(...args);
      chosen.push(address);
      return address;
    },
    openStore: (...args) => meanwhile(chosen).then(() => systemPorts.openStore(...args)),
  };
  const flags = {
    "data-folder": folder,
    "disk-reserve-bytes": 0,
    listen: "127.0.0.1:0",
    "peer-listen": "127.0.0.1:0",
    "kafka-listen": "127.0.0.1:0",
  };
  const broker = await startBroker(resolve({ flags }).config, { ports });
  await broker.stop();
}

test("nobody can take the ports that a starting broker has chosen", async (t) => {
  let refused = 0;
  await run(t, async (chosen) => {
    for (const address of chosen) await assert.rejects(freeAddress("listen", address), /EADDRINUSE/);
    refused = chosen.length;
  });
  assert.equal(refused, 3);
});

test("a broker that fails to start frees the ports that it has chosen", async (t) => {
  const close = t.mock.method(Server.prototype, "close");
  await assert.rejects(
    run(t, () => Promise.reject(new Error("no database"))),
    /no database/,
  );
  assert.equal(close.mock.callCount(), 3);
});
