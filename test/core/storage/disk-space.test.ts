import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskSpace } from "../../../src/core/storage/disk-space.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";
import { FaultyFiles } from "../../support/faulty-files.ts";

interface Fixture {
  readonly space: DiskSpace;
  readonly files: FaultyFiles;
  readonly clock: FakeClock;
  /** Advances the time and waits for the check of the disk. */
  readonly pass: (ms: number) => Promise<void>;
}

function setUp(free: number, brokers = 1): Fixture {
  const files = new FaultyFiles();
  files.free = free;
  const clock = new FakeClock();
  const space = new DiskSpace({ files, folder: "/data", clock, reserveBytes: 1_000, brokers });
  const pass = async (ms: number): Promise<void> => {
    clock.advance(ms);
    space.takes(0);
    await space.look();
  };
  return { space, files, pass, clock };
}

test("admission stops before the disk is full, and resumes only well above the limit", async () => {
  const { space, files, pass } = setUp(2_000);
  await space.look();
  assert.equal(space.admits(0), true);
  files.free = 999;
  await pass(500);
  assert.equal(space.admits(0), false);
  files.free = 1_200;
  await pass(500);
  assert.equal(space.admits(0), false);
  files.free = 1_250;
  await pass(500);
  assert.equal(space.admits(0), true);
});

test("followers accept entries down to half of the reserve", async () => {
  const { space, files, pass } = setUp(999);
  await space.look();
  assert.deepEqual([space.room, space.admits(1), space.takes(499), space.takes(1)], ["low", false, true, false]);
  assert.equal(space.room, "none");
  files.free = 600;
  await pass(500);
  assert.equal(space.takes(1), false);
  files.free = 626;
  await pass(500);
  assert.deepEqual([space.takes(1), space.room], [true, "low"]);
});

test("bytes that were accepted since the last check count as used", async () => {
  const { space, files, pass } = setUp(2_000);
  await space.look();
  assert.deepEqual([space.admits(600), space.takes(400), space.admits(1)], [true, true, false]);
  files.free = 2_000;
  await pass(500);
  assert.deepEqual([space.admits(700), space.admits(300), space.admits(1)], [true, true, false]);
});

test("a broker that shares its disk counts on its share of the room only", async () => {
  const { space, files, pass } = setUp(5_000, 4);
  await space.look();
  assert.deepEqual(
    [space.admits(1_000), space.admits(1), space.takes(125), space.takes(1)],
    [true, false, true, false],
  );
  // The other brokers have not used their shares, so the next measurement divides these again.
  files.free = 3_800;
  await pass(500);
  assert.deepEqual([space.admits(700), space.admits(1)], [true, false]);
});

test("the disk is checked only when records arrive, and not too often", async () => {
  const { space, files, pass } = setUp(2_000);
  space.watch(() => undefined);
  await space.look();
  const { calls } = files;
  for (let i = 0; i < 1_000; i++) space.admits(0);
  assert.equal(files.calls, calls);
  await pass(500);
  assert.ok(files.calls <= calls + 2);
});

test("watchers learn of changes, also when no record arrives", async () => {
  const { space, files, pass, clock } = setUp(2_000);
  const told: string[] = [];
  space.watch((room) => told.push(room));
  await space.look();
  files.free = 100;
  await pass(500);
  assert.deepEqual(told, ["none"]);
  files.free = 2_000;
  clock.advance(500);
  await settle();
  assert.deepEqual(told, ["none", "enough"]);
});

test("a watcher that starts while the disk is full learns of free space, too", async () => {
  const { space, files, clock } = setUp(100);
  await space.look();
  const told: string[] = [];
  space.watch((room) => told.push(room));
  files.free = 2_000;
  clock.advance(500);
  await settle();
  assert.deepEqual(told, ["enough"]);
});

test("a file system that does not report free space counts as having enough", async () => {
  const { space, files } = setUp(0);
  files.fault = () => ({ code: "EIO" });
  await space.look();
  assert.equal(space.admits(1e9), true);
});
