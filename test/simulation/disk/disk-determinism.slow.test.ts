/**
 * Runs the real log and store on simulated machines that lose power. The same seed must give the same run, here and in
 * another process.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { replicaId, replicaSetId, term } from "../../../src/base/ids.ts";
import { noOpMetrics } from "../../../src/base/ports.ts";
import { SegmentedLogs } from "../../../src/core/storage/segmented-logs.ts";
import { Machine } from "../../../src/testing/kernel/machine.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import { frame } from "../../support/frames.ts";
import { wallTime } from "../../support/wall-time.ts";
import { World } from "../kernel/world.ts";
import { SimDisk } from "./sim-disk.ts";

const RECORD = { replicaSetId: replicaSetId(1), replicaId: replicaId(1) };
const SETTINGS = { segmentBytes: 20_000, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 20 } as const;

/** Appends entries until the process dies. */
async function runLog(process: SimProcess, disk: SimDisk): Promise<void> {
  const { files, openStore } = disk.portsOf(process);
  const { clock, random } = process;
  await files.makeFolder("/data/logs");
  for (const folder of ["/", "/data", "/data/logs"]) await files.syncFolder(folder);
  const store = await openStore("/data/db");
  const logs = new SegmentedLogs({
    files,
    clock,
    time: wallTime(clock),
    metrics: noOpMetrics,
    folder: "/data/logs",
    store,
    cacheBytes: 10_000,
  });
  const { term: before } = await store.hardState(RECORD.replicaSetId);
  const log = await logs.open(RECORD, SETTINGS, { onSynced: () => undefined, onFailed: () => process.die() });
  const now = term(before + 1);
  await store.saveHardState(RECORD.replicaSetId, { term: now, votedFor: null });
  for (;;) {
    const { lastIndex: last, endOffset } = log;
    log.append([
      frame({
        index: last + 1,
        term: now,
        baseOffset: endOffset,
        body: Buffer.from(random.uuid().repeat(1 + random.below(20))),
      }),
    ]);
    await new Promise<void>((resolve) => clock.after(1 + random.below(10), resolve));
  }
}

async function hashOf(seed: number): Promise<string> {
  const world = new World({ seed });
  const random = world.random("faults");
  for (const name of ["b1", "b2", "b3"]) {
    const machine = new Machine({ world, name });
    const disk = new SimDisk({ world, machine, capacityBytes: 1e8 });
    const start = (): void => {
      const process = machine.start();
      process.onDeath(() => world.after(random.between(1, 100), "start", start));
      world.after(0, "run log", () => void runLog(process, disk).catch(() => process.die()), process);
    };
    const injectFault = (): void => {
      const [process] = machine.processes;
      const fault = random.below(4);
      if (fault === 0) machine.losePower();
      else if (fault === 1) process?.dieAtEffect(1 + random.below(20));
      else if (fault === 2) disk.failNext({ operation: random.oneIn(2) ? "sync" : "write", code: "EIO" });
      else machine.setRate(random.between(0.9, 1.1));
      world.after(random.between(50, 300), "fault", injectFault);
    };
    start();
    world.after(100, "fault", injectFault);
  }
  await world.run(10_000);
  assert.ok(world.events > 10_000, `${world.events} events`);
  return `${world.trace.hash} ${world.events}`;
}

const [, , seedArgument] = process.argv;
if (seedArgument !== undefined) {
  process.stdout.write(await hashOf(Number(seedArgument)));
} else {
  test("the same seed gives the same hash, also in another process, and another seed gives another hash", async () => {
    const first = await hashOf(17);
    assert.equal(await hashOf(17), first);
    assert.notEqual(await hashOf(18), first);
    const { stdout, stderr } = spawnSync(process.execPath, [import.meta.filename, "17"], {
      encoding: "utf8",
    });
    assert.equal(stdout, first, stderr);
  });
}
