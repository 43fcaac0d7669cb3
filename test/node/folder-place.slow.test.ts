import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { silentLogger } from "../../src/base/ports.ts";
import { connect, type Quire } from "../../src/client/index.ts";
import { nodeFiles } from "../../src/core/storage/disk/node-files.ts";
import { TimeFile } from "../../src/core/storage/time-file.ts";
import { startBroker } from "../../src/node/broker.ts";
import { type BrokerPorts, systemPorts } from "../../src/node/broker-ports.ts";
import { folderMark, notePlace } from "../../src/node/folder-place.ts";
import { resolve } from "../../src/node/settings.ts";
import { MemoryTierStore } from "../support/memory-tier-store.ts";
import { until } from "../support/until.ts";

function newFolder(t: TestContext): string {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "quire-test-"));
  t.after(() => fs.rmSync(folder, { recursive: true, force: true }));
  return folder;
}

for (const room of ["with room", "that is full"]) {
  test(`a copy of a stopped cluster deletes nothing from a store ${room}`, async (t) => {
    const [root, store] = [newFolder(t), new MemoryTierStore()];
    const ports: BrokerPorts = { ...systemPorts, openTierStore: () => store.open(systemPorts.clock) };
    const run = async (name: string, use: (quire: Quire) => Promise<unknown>): Promise<void> => {
      const addresses = { listen: "127.0.0.1:0", "peer-listen": "127.0.0.1:0" };
      const tiering = { "tiering-store": root, "tiering-upload-after-ms": "100ms", "retention-check-ms": "100ms" };
      const { config } = resolve({
        flags: { "data-folder": path.join(root, name), "disk-reserve-bytes": 0, ...addresses, ...tiering },
      });
      const broker = await startBroker(config, { ports, logger });
      const quire = await connect({ brokers: [broker.address] });
      await use(quire).finally(() => quire.close().then(() => broker.stop()));
    };
    const warnings: string[] = [];
    const logger = {
      ...silentLogger,
      child: () => logger,
      warn: (...parts: unknown[]) => void warnings.push(JSON.stringify(parts)),
    };
    await run("original", async (quire) => {
      await quire.topic("events").create({ settings: { tiered: true } });
      await quire.topic("events").send(1);
      await until(() => store.keys(".log").length > 0 && store.keys(".manifest").length > 0, "the record is uploaded");
    });
    const stored = store.keys(".log");
    fs.cpSync(path.join(root, "original"), path.join(root, "copy"), { recursive: true });
    store.faultOf = (verb) => (verb === "put" && room !== "with room" ? "full" : undefined);
    // The second start finds the copy at the same place as the first.
    await run("copy", (quire) => quire.topic("events").delete());
    warnings.length = 0;
    await run("copy", () =>
      until(() => warnings.some((line) => /was copied.*could not delete/.test(line)), "the deletion is refused"),
    );
    assert.deepEqual(store.keys(".log"), stored);
  });
}

/** Returns a function that starts a broker on one database, and tells whether it counts as moved. */
function starts(dataFolder: string) {
  const values = new Map<string, Buffer>();
  const store = {
    get: async (key: string) => values.get(key),
    put: async (key: string, value: Buffer) => void values.set(key, value),
  };
  return async ({ logs = dataFolder, peerAddress = "a:2", clusterId = "c" } = {}) => {
    const { config } = resolve({
      flags: { "data-folder": dataFolder, "tiering-store": "/store" },
    });
    const self = { nodeId: 1, incarnation: "i", address: "a:1", peerAddress };
    const founding = { clusterId, founders: [{ ...self, peerAddress: "a:2" }] };
    const options = { config, ports: systemPorts, folder: { logs, store }, founding, self };
    return (await notePlace(options as unknown as Parameters<typeof notePlace>[0]))?.hasMoved;
  };
}

test("a restart and a recovery are no move, and another folder or address is one at every later start", async (t) => {
  const [start, logs] = [starts(newFolder(t)), newFolder(t)];
  assert.deepEqual([await start(), await start()], [false, false]);
  assert.deepEqual([await start({ logs }), await start({ logs })], [true, true]);
  const recovered = { logs, clusterId: "recovered" };
  assert.deepEqual([await start(recovered), await start({ ...recovered, peerAddress: "b:2" })], [false, true]);
});

test("a folder of release 0.3.0 has moved if it is younger than its content, or at another address", async (t) => {
  const folder = newFolder(t);
  const { bornMs } = await folderMark(folder);
  await new TimeFile(nodeFiles, folder).save((bornMs ?? 0) + 1);
  assert.deepEqual([await starts(folder)(), await starts(folder)({ peerAddress: "b:2" })], [false, true]);
  if (bornMs === undefined) return t.skip("the file system has no times of birth");
  await new TimeFile(nodeFiles, folder).save(bornMs - 1);
  assert.equal(await starts(folder)(), true);
});
