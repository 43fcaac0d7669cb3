import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, nodeId, offset, replicaId, replicaSetId, term } from "../../../src/base/ids.ts";
import type { OpenFile } from "../../../src/core/storage/files.ts";
import { readFully, syncFile, writeFully } from "../../../src/core/storage/files.ts";
import type { Snapshot } from "../../../src/core/storage/replica-store.ts";
import { Machine } from "../../../src/testing/kernel/machine.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import { World } from "../kernel/world.ts";
import { SimDisk } from "./sim-disk.ts";

const SET = replicaSetId(1);
const member = { replicaId: replicaId(1), nodeId: nodeId(1) };
const FIRST: Snapshot = {
  index: logIndex(0),
  term: term(0),
  configuration: { voters: [member], learners: [], w: 1, r: 1 },
  nextOffset: offset(0),
  state: Buffer.alloc(0),
};

interface Setup {
  readonly world: World;
  readonly machine: Machine;
  readonly disk: SimDisk;
  /**
   * Runs code in a new process, with simulated time, until the code ends or the process dies. @throws the error of the
   * code
   */
  readonly run: (
    code: (ports: ReturnType<SimDisk["portsOf"]>, process: SimProcess) => Promise<void>,
  ) => Promise<SimProcess>;
}

function setUp(seed: number, capacityBytes = 1e9): Setup {
  const world = new World({ seed });
  const machine = new Machine({ world, name: "b1" });
  const disk = new SimDisk({ world, machine, capacityBytes });
  const run: Setup["run"] = async (code) => {
    const process = machine.start();
    let outcome: { error?: unknown } | undefined;
    world.after(0, "start", () => {
      code(disk.portsOf(process), process).then(
        () => {
          outcome = {};
        },
        (error: unknown) => {
          outcome = { error };
        },
      );
    });
    while (outcome === undefined && process.isAlive && (await world.step()));
    if (outcome?.error !== undefined) throw outcome.error;
    return process;
  };
  return { world, machine, disk, run };
}

const write = (file: OpenFile, text: string, position = 0): Promise<void> =>
  new Promise((resolve, reject) =>
    writeFully(file, [Buffer.from(text)], position, (error) => (error === null ? resolve() : reject(error))),
  );

/** The contents that a file can have after a process has used it and was then ended, over many seeds. */
async function outcomes(end: (setup: Setup) => void, use: (file: OpenFile) => Promise<unknown>): Promise<Set<string>> {
  const found = new Set<string>();
  for (let seed = 0; seed < 60; seed++) {
    const each = setUp(seed);
    await each.run(async ({ files }) => {
      await files.makeFolder("/data");
      await files.syncFolder("/");
      const file = await files.open("/data/a", "create");
      await syncFile(file);
      await files.syncFolder("/data");
      await use(file);
    });
    end(each);
    await each.run(async ({ files }) => void found.add(String(await files.readAll("/data/a"))));
  }
  return found;
}

const TEXT = "acknowledged";
const kill = ({ machine }: Pick<Setup, "machine">): void => {
  for (const process of machine.processes) process.die();
};

test("the next process finds every finished write, synced or not, and any part of an unfinished one", async () => {
  assert.deepEqual(await outcomes(kill, (file) => write(file, TEXT)), new Set([TEXT]));
  const begun = await outcomes(
    kill,
    async (file) => void file.write([Buffer.from(TEXT)], 0, () => assert.fail("a dead process gets no answer")),
  );
  assert.ok(begun.has("") && begun.has(TEXT) && begun.size > 3, String([...begun]));
  for (const text of begun) assert.ok(TEXT.startsWith(text));
});

test("a power loss loses only unsynced data", async () => {
  const power = ({ machine }: Setup): void => machine.losePower();
  const unsynced = await outcomes(power, (file) => write(file, TEXT));
  assert.ok(unsynced.has("") && unsynced.has(TEXT), String([...unsynced]));
  const synced = await outcomes(power, async (file) => {
    await write(file, TEXT);
    await syncFile(file);
  });
  assert.deepEqual(synced, new Set([TEXT]));
});

test("a process that dies at its k-th call gets no answer, and its later calls have no effect", async () => {
  for (let acts = 1; acts <= 12; acts++) {
    const { world, machine, disk } = setUp(acts);
    const process = machine.start();
    const { files } = disk.portsOf(process);
    let answered = 0;
    const run = async (): Promise<void> => {
      for (let i = 0; ; i++) {
        await files.makeFolder(`/data/${i}`);
        answered += 1;
      }
    };
    process.onDeath(() => void files.makeFolder("/late"));
    process.dieAtEffect(acts);
    world.after(0, "run", () => void run());
    await world.run(1_000);
    assert.deepEqual([process.isAlive, answered], [false, acts - 1]);
    const made = [acts - 1, acts].map((count) => Array.from({ length: count }, (_, i) => String(i)).join());
    const next = disk.portsOf(machine.start()).files;
    world.after(
      0,
      "look",
      () => void next.list("/data").then((names) => assert.ok(made.includes(names?.join() ?? ""), `${acts}: ${names}`)),
    );
    world.after(0, "look", () => void next.list("/late").then((names) => assert.equal(names, undefined)));
    await world.run(2_000);
  }
});

test("calls that use only the page cache overlap, the others run one after the other, and a slow disk takes longer", async () => {
  const timeOf = async (slowness: number): Promise<number> => {
    const { world, disk, run } = setUp(4);
    await run(async ({ files }) => {
      await files.makeFolder("/data");
      disk.speed.slowness = slowness;
      const file = await files.open("/data/a", "create");
      await write(file, "x".repeat(1_000_000));
      await syncFile(file);
      disk.speed.slowness = 1;
    });
    return world.nowMs;
  };
  assert.ok((await timeOf(500)) > 20 * (await timeOf(1)));
  const { run } = setUp(5);
  const order: number[] = [];
  await run(async ({ files }) => {
    await Promise.all(Array.from({ length: 30 }, (_, at) => files.size(`/${at}`).then(() => order.push(at))));
  });
  assert.notDeepEqual(
    order,
    order.toSorted((a, b) => a - b),
  );
});

test("each planned fault happens once, with the error of the operating system, and is counted", async () => {
  const { disk, run } = setUp(1);
  await run(async ({ files, openStore }) => {
    await files.makeFolder("/data");
    const file = await files.open("/data/a", "create");
    await write(file, TEXT);
    disk.failNext({ operation: "write", code: "EIO", where: (path) => path.endsWith("/a") });
    disk.failNext({ operation: "sync", code: "EIO" });
    disk.failNext({ operation: "read", code: "EIO" });
    const other = await files.open("/data/b", "create");
    await write(other, "not meant");
    await assert.rejects(write(file, "x"), { code: "EIO" });
    await assert.rejects(syncFile(file), { code: "EIO" });
    await assert.rejects(files.readAll("/data/a"), { code: "EIO" });
    const store = await openStore("/data/db");
    disk.failNext({ operation: "write-database", code: "EIO" });
    await assert.rejects(store.put("key", Buffer.alloc(1)), { code: "EIO" });
    await assert.rejects(store.put("key", Buffer.alloc(1)), { reason: "REPLICA_FAILED" });
    await write(file, TEXT);
    await syncFile(file);
  });
  assert.deepEqual(disk.counts, { "write-EIO": 1, "sync-EIO": 1, "read-EIO": 1, "write-database-EIO": 1 });
});

test("an unreadable file rejects every read and accepts writes", async () => {
  const { disk, run } = setUp(1);
  await run(async ({ files }) => {
    await files.makeFolder("/data");
    const file = await files.open("/data/a", "create");
    await write(file, TEXT);
    disk.media.makeUnreadable();
    await write(file, TEXT);
    await syncFile(file);
    await assert.rejects(files.readAll("/data/a"), { code: "EIO" });
    await assert.rejects(readFully(file, Buffer.alloc(1), 0), { code: "EIO" });
    assert.throws(() => files.readSync("/data/a", 0, 1), { code: "EIO" });
    await files.open("/data/a", "replace");
    assert.equal((await files.readAll("/data/a"))?.length, 0);
  });
});

test("a full disk writes what fits, then fails with ENOSPC, also for the database, and reports the free bytes", async () => {
  const { disk, run } = setUp(1, 1_000);
  await run(async ({ files, openStore }) => {
    await files.makeFolder("/data");
    const store = await openStore("/data/db");
    const file = await files.open("/data/a", "create");
    const written = await new Promise((resolve) => file.write([Buffer.alloc(1_500)], 0, (_, bytes) => resolve(bytes)));
    assert.deepEqual([written, (await files.space("/data")).freeBytes], [1_000, 0]);
    await assert.rejects(write(file, "x", 1_000), { code: "ENOSPC" });
    await assert.rejects(store.put("key", Buffer.alloc(1)), { code: "ENOSPC" });
    disk.capacityBytes = 2_000;
    await write(file, "x", 1_000);
    assert.equal((await files.space("/data")).freeBytes, 999);
  });
  assert.deepEqual(disk.counts, { full: 3 });
});

test("a database keeps synced batches after a power loss, and all or nothing of a batch that was being written", async () => {
  const found = new Set<string>();
  for (let seed = 0; seed < 40; seed++) {
    const { machine, run } = setUp(seed);
    await run(async ({ openStore }) => {
      const store = await openStore("/data/db");
      await store.createReplica({ replicaSetId: SET, replicaId: member.replicaId }, FIRST);
      await store.saveHardState(SET, { term: term(3), votedFor: null });
      void store.saveHardState(SET, { term: term(4), votedFor: member.replicaId });
      void store.put("with it", Buffer.from("x"));
      // The seed decides how many of the two writes have started.
      for (let turns = seed % 3; turns > 0; turns--) await Promise.resolve();
    });
    machine.losePower();
    await run(async ({ openStore }) => {
      const store = await openStore("/data/db");
      assert.equal((await store.replicas()).length, 1);
      assert.equal((await store.snapshots(SET)).length, 1);
      found.add(`${(await store.hardState(SET)).term} ${await store.get("with it")}`);
    });
  }
  assert.deepEqual([...found].sort(), ["3 undefined", "4 x"]);
});

test("only one run process can have a database open", async () => {
  const { machine, run } = setUp(1);
  const holder = await run(async ({ openStore }) => void (await openStore("/data/db")));
  await assert.rejects(
    run(async ({ openStore }) => void (await openStore("/data/db"))),
    { reason: "DATA_FOLDER_IN_USE" },
  );
  holder.pause();
  await assert.rejects(
    run(async ({ openStore }) => void (await openStore("/data/db"))),
    { reason: "DATA_FOLDER_IN_USE" },
  );
  holder.die();
  await run(async ({ openStore }) => (await openStore("/data/db")).close());
  await run(async ({ openStore }) => void (await openStore("/data/db")));
  machine.losePower();
  await run(async ({ openStore }) => void (await openStore("/data/db")));
});

test("the store returns the last values when one copy of its database is damaged", async () => {
  for (let seed = 0; seed < 60; seed++) {
    const { disk, machine, run } = setUp(seed);
    await run(async ({ openStore }) => {
      const store = await openStore("/data/db");
      for (const value of [1, 2, 3]) await store.put(`key-${value % 2}`, Buffer.alloc(1, value));
    });
    for (let round = 0; round < 3; round++) {
      kill({ machine });
      disk.damageDatabases();
      await run(async ({ openStore }) => {
        const store = await openStore("/data/db");
        if (seed % 2 === 0) disk.damageDatabases();
        assert.deepEqual(
          [await store.get("key-0"), await store.get("key-1")],
          [Buffer.alloc(1, 2), Buffer.alloc(1, 3)],
          `seed ${seed}, round ${round}`,
        );
      });
    }
  }
});

test("an unused disk can be replaced with an empty one or restored from a copy", async () => {
  const { disk, machine, run } = setUp(1);
  const save = (text: string) =>
    run(async ({ files, openStore }) => {
      await files.makeFolder("/data");
      const file = await files.open("/data/a", "replace");
      await write(file, text);
      await (await openStore("/data/db")).put("key", Buffer.from(text));
    });
  const read = async (): Promise<string> => {
    let found = "";
    await run(async ({ files, openStore }) => {
      found = `${await files.readAll("/data/a")} ${await (await openStore("/data/db")).get("key")}`;
    });
    kill({ machine });
    return found;
  };
  await save("old");
  assert.throws(() => disk.wipe(), /only while no process runs on its machine/);
  kill({ machine });
  const copy = disk.copy();
  await save("new");
  kill({ machine });
  assert.equal(await read(), "new new");
  disk.restore(copy);
  assert.equal(await read(), "old old");
  disk.wipe();
  assert.equal(await read(), "undefined undefined");
});

test("calls of a paused process take effect and are answered when it resumes", async () => {
  const { world, disk, machine } = setUp(1);
  const process = machine.start();
  const { files } = disk.portsOf(process);
  let answered = false;
  world.after(0, "begin", () => void files.makeFolder("/data").then(() => (answered = true)));
  world.after(0, "pause", () => process.pause());
  await world.run(100);
  await world.run(200);
  assert.equal(answered, false);
  process.resume();
  await world.run(300);
  assert.equal(answered, true);
});

test("a process can read the boot id of its machine", async () => {
  const { machine, run } = setUp(1);
  await run(async ({ files }) =>
    assert.equal((await files.readAll("/proc/sys/kernel/random/boot_id"))?.toString().trim(), machine.bootId),
  );
});
