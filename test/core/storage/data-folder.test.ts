import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { nodeId } from "../../../src/base/ids.ts";
import { silentLogger } from "../../../src/base/ports.ts";
import { systemRandom } from "../../../src/base/system-ports.ts";
import { encodeCheckedJson } from "../../../src/core/storage/checked-json.ts";
import { type DataFolder, openDataFolder } from "../../../src/core/storage/data-folder.ts";
import { openLevelStore } from "../../../src/core/storage/database/level-store.ts";
import { nodeFiles } from "../../../src/core/storage/disk/node-files.ts";
import { makeLastingPath } from "../../../src/core/storage/files.ts";
import { FaultyFiles } from "../../support/faulty-files.ts";
import { MemoryStore } from "../../support/memory-store.ts";

const folder = await mkdtemp(join(tmpdir(), "quire-data-"));
after(() => rm(folder, { recursive: true }));
let count = 0;
const fresh = (): string => join(folder, "deep", String(count++));
const open = (path: string, id = 1): Promise<DataFolder> =>
  openDataFolder({
    files: nodeFiles,
    openStore: openLevelStore,
    folder: path,
    nodeId: nodeId(id),
    pid: process.pid,
    random: systemRandom,
    logger: silentLogger,
  });

test("other users cannot open a new folder, and an existing one keeps its mode", {
  skip: process.platform === "win32",
}, async (t) => {
  const umask = process.umask(0o022);
  t.after(() => process.umask(umask));
  const modeOf = async (path: string): Promise<number> => (await stat(path)).mode & 0o777;
  const [created, existing] = [fresh(), fresh()];
  await mkdir(existing, { recursive: true });
  await chmod(existing, 0o775);
  for (const path of [created, existing]) await (await open(path)).close();
  assert.deepEqual([await modeOf(created), await modeOf(existing)], [0o700, 0o775]);
  const inner = (await readdir(existing, { withFileTypes: true })).filter((entry) => entry.isDirectory());
  assert.deepEqual(new Set(await Promise.all(inner.map(({ name }) => modeOf(join(existing, name))))), new Set([0o700]));
});

test("an empty folder becomes this broker's for good", async () => {
  const path = fresh();
  const data = await open(path);
  assert.equal(data.identity.nodeId, 1);
  await data.joinCluster("cluster-a");
  await data.joinCluster("cluster-a");
  await assert.rejects(data.joinCluster("cluster-b"), {
    reason: "DATA_FOLDER_MISMATCH",
    message: /cluster-a.*cluster-b/,
  });
  const { identity } = data;
  await data.close();
  const again = await open(path);
  assert.deepEqual(again.identity, identity);
  assert.equal(identity.clusterId, "cluster-a");
  await again.close();
});

test("a full disk is reported as such, whether a file or the database meets it, and the folder does not stay locked", async () => {
  const path = fresh();
  await (await open(path)).close();
  const options = {
    files: nodeFiles,
    openStore: openLevelStore,
    folder: path,
    nodeId: nodeId(1),
    pid: process.pid,
    random: systemRandom,
    logger: silentLogger,
  };
  const full = Object.assign(new Error("ENOSPC: no space left on device, open"), { code: "ENOSPC" });
  const named = { reason: "DISK_FULL", message: /the disk of .* is full, so the broker cannot start; free some space/ };
  await assert.rejects(
    openDataFolder({ ...options, files: { ...nodeFiles, open: () => Promise.reject(full) } }),
    named,
  );
  const words = new Error("Database failed to open", {
    cause: new Error("IO error: /db/000005.ldb: No space left on device"),
  });
  await assert.rejects(openDataFolder({ ...options, openStore: () => Promise.reject(words) }), named);
  await (await open(path)).close();
});

test("two folders are two incarnations", async () => {
  const [a, b] = await Promise.all([open(fresh()), open(fresh())]);
  assert.notEqual(a.identity.incarnation, b.identity.incarnation);
  await Promise.all([a.close(), b.close()]);
});

test("a folder of another broker or of a newer format is refused and not changed", async () => {
  const path = fresh();
  const data = await open(path);
  await data.close();
  const file = join(path, "identity");
  const before = await readFile(file);
  await assert.rejects(open(path, 2), { reason: "DATA_FOLDER_MISMATCH", message: /broker 1.*broker 2.*nodeId/ });
  assert.deepEqual(await readFile(file), before);
  await writeFile(file, encodeCheckedJson({ ...data.identity, formatVersion: 4 }));
  await assert.rejects(open(path), { reason: "DATA_FOLDER_MISMATCH", message: /format 4/ });
  await writeFile(file, before);
  await (await open(path)).close();
});

test("a damaged or missing identity file is restored with the same node and cluster", async () => {
  const path = fresh();
  const data = await open(path);
  await data.joinCluster("cluster-a");
  const { identity } = data;
  await data.close();
  const file = join(path, "identity");
  const before = await readFile(file);
  for (const damage of [() => writeFile(file, before.subarray(0, 20)), () => rm(file)]) {
    await damage();
    await assert.rejects(open(path, 2), { reason: "DATA_FOLDER_MISMATCH", message: /broker 1.*broker 2/ });
    const again = await open(path);
    assert.deepEqual(again.identity, identity);
    await again.close();
    assert.deepEqual(await readFile(file), before);
  }
});

test("a folder with replicas and without an identity is refused", async () => {
  const path = fresh();
  await (await open(path)).close();
  await nodeFiles.makeFolder(join(path, "logs", "1-1"));
  for (const name of ["identity", "db", "db-copy"]) await rm(join(path, name), { recursive: true });
  await assert.rejects(open(path), { reason: "DATA_FOLDER_MISMATCH", message: /no identity/ });
});

test("a second use of the folder is refused with the id of the first process", async () => {
  const path = fresh();
  const data = await open(path);
  await assert.rejects(open(path), { reason: "DATA_FOLDER_IN_USE", message: new RegExp(`process ${process.pid}`) });
  await data.close();
  await (await open(path)).close();
});

const HOLDER = `
  const { openDataFolder } = await import(process.argv[1]);
  const { nodeFiles } = await import(process.argv[2]);
  const { openLevelStore } = await import(process.argv[3]);
  await openDataFolder({ files: nodeFiles, openStore: openLevelStore, folder: process.argv[4], nodeId: 1, pid: process.pid, random: { uuid: () => "other", below: () => 0 }, logger: {} });
  console.log("open");
  setInterval(() => {}, 1000);
`;

async function holder(path: string): Promise<ChildProcess> {
  const module = (name: string): string => new URL(`../../../src/core/storage/${name}.ts`, import.meta.url).href;
  const child = spawn(
    process.execPath,
    [
      "--input-type=module",
      "-e",
      HOLDER,
      module("data-folder"),
      module("disk/node-files"),
      module("database/level-store"),
      path,
    ],
    {
      stdio: ["ignore", "pipe", "inherit"],
    },
  );
  await once(child.stdout, "data");
  return child;
}

test("another process is refused while the first one lives, and accepted at once after a kill", async () => {
  const path = fresh();
  const child = await holder(path);
  await assert.rejects(open(path), { reason: "DATA_FOLDER_IN_USE", message: new RegExp(`process ${child.pid}`) });
  child.kill("SIGKILL");
  await once(child, "exit");
  const data = await open(path);
  assert.equal(data.identity.incarnation, "other");
  await data.close();
});

test("a new folder survives a power cut together with its new parent folders", async () => {
  const files = new FaultyFiles();
  await makeLastingPath(files, "/data/quire/brokers/1");
  assert.deepEqual(await files.crash((count) => count - 1).list("/data/quire/brokers"), ["1"]);
});

for (const [created, parent] of [
  ["/data/broker", "/data"],
  ["/data/broker/logs", "/data/broker"],
] as const) {
  test(`${created} survives a power cut if the sync of its name failed at the first start`, async () => {
    const files = new FaultyFiles();
    const openStore = async (): Promise<MemoryStore> => new MemoryStore();
    const options = {
      files,
      openStore,
      folder: "/data/broker",
      nodeId: nodeId(1),
      pid: 1,
      random: systemRandom,
      logger: silentLogger,
    };
    files.fault = (operation, path) => (operation === "sync-folder" && path === parent ? { code: "EIO" } : undefined);
    await assert.rejects(openDataFolder(options), { code: "EIO" });
    files.fault = () => undefined;
    await openDataFolder(options);
    assert.notEqual(await files.crash((bound) => bound - 1).list(created), undefined);
  });
}

test("a failed sync removes no folder that existed before, because it may be a link or a mount point", async () => {
  const files = new FaultyFiles();
  files.fault = (operation) => (operation === "sync-folder" ? { code: "EIO" } : undefined);
  await assert.rejects(makeLastingPath(files, "/data/logs"), { code: "EIO" });
  assert.deepEqual(await files.list("/data/logs"), []);
});

test("the first start leaves no database whose name could not be synced, because a later sync would not write that name", async (context) => {
  const path = fresh();
  const { syncFolder } = nodeFiles;
  context.mock.method(nodeFiles, "syncFolder", (synced: string) =>
    synced === path ? Promise.reject(new Error("EIO")) : syncFolder(synced),
  );
  await assert.rejects(open(path), { message: "EIO" });
  assert.deepEqual(await nodeFiles.list(path), []);
});

test("the name of a database that is restored from its other copy is synced", async (context) => {
  const path = fresh();
  await (await open(path)).close();
  await rm(join(path, "db"), { recursive: true });
  let lasting: readonly string[] | undefined;
  context.mock.method(nodeFiles, "syncFolder", async (synced: string) => {
    if (synced === path) lasting = await nodeFiles.list(path);
  });
  await (await open(path)).close();
  assert.ok(lasting?.includes("db"));
});
