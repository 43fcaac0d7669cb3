import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../src/base/errors.ts";
import { startBroker } from "../../src/node/broker.ts";
import { systemPorts } from "../../src/node/broker-ports.ts";
import { explainDiskFailure } from "../../src/node/disk-failure.ts";
import { resolve } from "../../src/node/settings.ts";
import { FaultyFiles, type Operation } from "../support/faulty-files.ts";
import { MemoryStore } from "../support/memory-store.ts";

const WRITES: readonly Operation[] = ["write", "sync", "truncate", "make-folder", "rename", "sync-folder"];
const EXPECTED = {
  ENOSPC: {
    reason: "DISK_FULL",
    message: /^the disk of \/data is full, so the broker cannot start.*free some space.*delete nothing/,
  },
  EIO: {
    reason: "REPLICA_FAILED",
    message: /^the disk of \/data has failed, so the broker cannot start: EIO.*dmesg.*start the broker again/,
  },
};

async function startAndStop(files: FaultyFiles, store: MemoryStore): Promise<void> {
  const { config } = resolve({
    flags: { "data-folder": "/data", listen: "127.0.0.1:0", "peer-listen": "127.0.0.1:0" },
  });
  const broker = await startBroker(config, { ports: { ...systemPorts, files, openStore: async () => store } });
  files.fault = () => undefined;
  await broker.stop();
}

for (const code of ["ENOSPC", "EIO"] as const) {
  for (const isNew of [true, false]) {
    test(`${code} while the metadata log of a ${isNew ? "new" : "used"} folder opens is reported with the remedy, after which the broker starts`, async () => {
      const [files, store] = [new FaultyFiles(), new MemoryStore()];
      if (!isNew) await startAndStop(files, store);
      files.fault = (operation, path) =>
        WRITES.includes(operation) && path.startsWith("/data/logs/") ? { code } : undefined;
      await assert.rejects(startAndStop(files, store), EXPECTED[code]);
      await startAndStop(files.restart(), store);
    });
  }
}

test("a metadata log without write access is reported with the remedy", async () => {
  const files = new FaultyFiles();
  files.fault = (operation, path) => {
    if (WRITES.includes(operation) && path.startsWith("/data/logs/"))
      throw new Error(`EACCES: permission denied, ${path}`);
    return undefined;
  };
  await assert.rejects(startAndStop(files, new MemoryStore()), {
    reason: "INVALID_SETTING",
    message: /EACCES.*must own the folder/,
  });
});

test("a broker whose files fail to close still unlocks its data folder", async (t) => {
  const [files, store] = [new FaultyFiles(), new MemoryStore()];
  const unlock = t.mock.method(store, "close");
  const open = files.open.bind(files);
  let isFailing = false;
  files.open = async (path, mode) => {
    const file = await open(path, mode);
    const close = file.close.bind(file);
    file.close = () => (isFailing ? Promise.reject(new Error(`EIO: i/o error, close ${path}`)) : close());
    return file;
  };
  const { config } = resolve({
    flags: { "data-folder": "/data", listen: "127.0.0.1:0", "peer-listen": "127.0.0.1:0" },
  });
  const broker = await startBroker(config, { ports: { ...systemPorts, files, openStore: async () => store } });
  isFailing = true;
  await Promise.allSettled([broker.stop()]);
  assert.equal(unlock.mock.callCount(), 1);
});

test("the errors of the database are explained too, and other errors stay unchanged", () => {
  const failed = new Error("Batch failed", { cause: new Error("IO error: /data/db/000003.log: Input/output error") });
  assert.match(
    String(explainDiskFailure("/data", failed)),
    /has failed.*000003\.log: Input\/output error; look for the cause/,
  );
  for (const other of [new QuireError("LOG_CORRUPT", "EIO"), new Error("a bug")])
    assert.equal(explainDiskFailure("/data", other), other);
});
