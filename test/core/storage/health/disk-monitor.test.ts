import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../../../src/base/limits.ts";
import { DiskSpace } from "../../../../src/core/storage/disk-space.ts";
import { DiskMonitor } from "../../../../src/core/storage/health/disk-monitor.ts";
import { FakeClock, settle } from "../../../support/fake-clock.ts";
import { FaultyFiles } from "../../../support/faulty-files.ts";

async function setUp() {
  const clock = new FakeClock();
  const files = new FaultyFiles();
  await files.makeFolder("/data");
  const disk = { files, folder: "/data", clock, reserveBytes: 10 * MIB };
  const monitor = new DiskMonitor({ ...disk, space: new DiskSpace({ ...disk, brokers: 1 }), hungAfterMs: 2_000 });
  monitor.start();
  /** Moves the clock in steps, in each of which a probe can end. */
  const pass = async (ms: number): Promise<void> => {
    for (let passedMs = 0; passedMs < ms; passedMs += 250) {
      clock.advance(250);
      for (let call = 0; call < 4; call++) await settle();
    }
  };
  return { clock, files, monitor, pass, calls: monitor.essential.calls };
}

test("a call that does not end makes the disk hung, but a pause of the process does not", async () => {
  const { clock, monitor, pass, calls } = await setUp();
  const paused = calls.begin();
  clock.stall(60_000);
  calls.end(paused);
  await pass(500);
  assert.deepEqual([monitor.health, clock.timers], ["healthy", 0]);
  calls.begin();
  await pass(2_000);
  assert.equal(monitor.health, "healthy");
  await pass(250);
  assert.equal(monitor.health, "hung");
  await pass(20_000);
  assert.equal(monitor.health, "hung", "good probes do not end it");
});

test("a probe that runs out of file descriptors does not make a healthy disk broken", async () => {
  const { files, monitor, pass } = await setUp();
  files.open = () => Promise.reject(Object.assign(new Error("EMFILE"), { code: "EMFILE" }));
  assert.equal(await monitor.probe(), false);
  await pass(40_000);
  assert.deepEqual([monitor.health, monitor.isBroken], ["healthy", false]);
});

test("a large snapshot may take longer", async () => {
  const { monitor, pass, calls } = await setUp();
  calls.snapshotBytes = 1_000 * MIB;
  calls.begin();
  await pass(8_000);
  assert.equal(monitor.health, "healthy");
  await pass(250);
  assert.equal(monitor.health, "hung");
});

test("a disk is healthy ten seconds after its last sign, and later after each relapse", async () => {
  const { monitor, pass } = await setUp();
  const recoverySeconds = async (): Promise<number> => {
    monitor.optional.onFailed(new Error("EIO"));
    await settle();
    assert.equal(monitor.health, "failing");
    let seconds = 0;
    for (; (monitor.health as string) !== "healthy"; seconds++) await pass(1_000);
    return seconds;
  };
  for (const seconds of [11, 21, 41, 41]) assert.equal(await recoverySeconds(), seconds);
  await pass(60_000);
  assert.equal(await recoverySeconds(), 11);
  assert.equal(monitor.canReopen, false, "nothing has stopped");
});

test("after ENOSPC in a log, the folder can be reopened only with room for a start, and the disk is not broken", async () => {
  const { files, monitor, pass } = await setUp();
  files.free = 0;
  monitor.essential.onFailed(new Error("IO error: 000003.log: No space left on device"));
  await pass(40_000);
  assert.deepEqual([monitor.health, monitor.canReopen, monitor.isBroken], ["full", false, false]);
  files.free = MIB;
  await pass(1_000);
  assert.equal(monitor.canReopen, false);
  files.free = 6 * MIB;
  await pass(1_000);
  assert.equal(monitor.canReopen, true);
});

test("a full disk that has hung for a moment is full again, although no probe succeeds", async () => {
  const { files, monitor, pass, calls } = await setUp();
  files.free = 0;
  monitor.essential.onFailed(new Error("ENOSPC"));
  const slow = calls.begin();
  await pass(5_000);
  assert.equal(monitor.health, "hung");
  calls.end(slow);
  await pass(1_000);
  assert.equal(monitor.health, "full");
});

test("a full disk that begins to fail is failing, with the new error as its reason", async () => {
  const { files, monitor, pass } = await setUp();
  files.fault = (operation) => (operation === "write" ? { code: "EIO" } : undefined);
  monitor.essential.onFailed(new Error("ENOSPC"));
  await pass(40_000);
  assert.deepEqual([monitor.health, monitor.isBroken], ["failing", true]);
  assert.match(monitor.failure?.message ?? "", /EIO/);
  files.fault = () => undefined;
  await pass(1_000);
  assert.equal(monitor.canReopen, true);
});
