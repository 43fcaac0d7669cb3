import assert from "node:assert/strict";
import { test } from "node:test";
import { ReadPace } from "../../../../src/core/broker/read/read-pace.ts";
import { FakeClock, settle } from "../../../support/fake-clock.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";

const MIB = 1_048_576;
const STEP_MS = 5;

/**
 * A broker that commits a batch of `written` bytes every 5 ms, after `tookMs`, and a reader that reads one megabyte
 * after the other.
 */
class Scene {
  readonly clock = new FakeClock();
  readonly pace = new ReadPace(this.clock, immediateLane);
  readBytes = 0;
  #reading = false;

  async pass(
    seconds: number,
    { tookMs, written = MIB / 10, readers = true }: { tookMs?: () => number; written?: number; readers?: boolean },
  ): Promise<number> {
    const before = this.readBytes;
    for (let ms = 0; ms < seconds * 1_000; ms += STEP_MS) {
      if (tookMs !== undefined) this.pace.committed(written, tookMs());
      if (readers && !this.#reading) this.#read();
      this.clock.advance(STEP_MS);
      for (let turn = 0; turn < 6; turn++) await Promise.resolve();
    }
    return (this.readBytes - before) / seconds / MIB;
  }

  #read(): void {
    this.#reading = true;
    read(this.pace, this).then(() => {
      this.readBytes += MIB;
      this.#reading = false;
    }, assert.fail);
  }
}

/** Gets a turn for a megabyte, and reads `bytes`. */
async function read(pace: ReadPace, source: object, bytes = MIB): Promise<void> {
  const turn = await pace.turn(source, MIB, () => true);
  assert.ok(turn !== undefined, "a wanted read gets a turn");
  pace.done(turn, bytes);
}

test("reads are not limited while nothing is written, or while no batch is late", async () => {
  const scene = new Scene();
  assert.equal(await scene.pass(2, {}), 200);
  assert.equal(await scene.pass(2, { tookMs: () => 10 }), 200);
  assert.equal(scene.pace.bytesPerSecond, Number.POSITIVE_INFINITY);
});

test("reads that make batches late are slowed down until batches are no longer late", async () => {
  const scene = new Scene();
  let recent = 0;
  let late = 0;
  let last = 0;
  const tookMs = (): number => {
    recent = recent * 0.9 + (scene.readBytes - last) * 0.1;
    last = scene.readBytes;
    const slow = recent > 0.6 * MIB * (STEP_MS / 5);
    if (slow) late += 1;
    return slow ? 100 : 5;
  };
  await scene.pass(2, { tookMs });
  late = 0;
  const rate = await scene.pass(20, { tookMs });
  // Reading more than 0.6 MiB in 5 ms, which is 120 MiB per second, makes every batch late.
  assert.ok(rate > 60 && rate < 120, `${rate} MiB/s`);
  assert.ok(late < 0.25 * 20 * 200, `${late} of ${20 * 200} late`);
});

test("readers get at least 16 MiB per second and one and a half times the written bytes, however late batches are", async () => {
  const slow = new Scene();
  await slow.pass(5, { tookMs: () => (slow.readBytes === 0 ? 1 : 1_000), written: 1_000 });
  const least = await slow.pass(5, { tookMs: () => 1_000, written: 1_000 });
  assert.ok(least > 15 && least < 18, `${least} MiB/s`);

  const busy = new Scene();
  let count = 0;
  // A few quick batches make the slow ones late.
  const mixed = (): number => (count++ % 10 === 0 ? 1 : 1_000);
  await busy.pass(5, { tookMs: mixed, written: MIB / 5 });
  const rate = await busy.pass(5, { tookMs: mixed, written: MIB / 5 });
  assert.ok(rate > 58 && rate < 66, `${rate} MiB/s of 40 written`);
});

test("batches that always take long do not count as late", async () => {
  const scene = new Scene();
  assert.equal(await scene.pass(5, { tookMs: () => 70 }), 200);
  assert.equal(scene.pace.bytesPerSecond, Number.POSITIVE_INFINITY);
});

test("reads start slowly while others write, and become faster while no batch is late", async () => {
  const scene = new Scene();
  await scene.pass(5, { tookMs: () => 5, readers: false });
  const first = await scene.pass(0.5, { tookMs: () => 5 });
  // One and a half times the 20 MiB per second that are written.
  assert.ok(first > 28 && first < 40, `${first} MiB/s at first`);
  await scene.pass(4, { tookMs: () => 5 });
  const later = await scene.pass(1, { tookMs: () => 5 });
  assert.ok(later > 150, `${later} MiB/s five seconds later`);
});

test("waiting reads start when nothing is written any more", async () => {
  const scene = new Scene();
  let count = 0;
  await scene.pass(5, { tookMs: () => (count++ % 10 === 0 ? 1 : 500) });
  const held = Array.from({ length: 200 }, () => read(scene.pace, {}));
  await scene.pass(2, { readers: false });
  await Promise.all(held);
  await settle();
  assert.equal(scene.clock.timers, 0);
});

test("a read is charged for the bytes that it found only", async () => {
  const scene = new Scene();
  let count = 0;
  await scene.pass(5, { tookMs: () => (count++ % 10 === 0 ? 1 : 500) });
  const empty = Promise.all(Array.from({ length: 1_000 }, () => read(scene.pace, {}, 0)));
  let done = false;
  empty.then(() => {
    done = true;
  }, assert.fail);
  for (let turn = 0; turn < 400 && !done; turn++) {
    scene.clock.advance(STEP_MS);
    await settle();
  }
  assert.ok(done);
});

test("the lowest pace grows with the number of readers of the same partition", async () => {
  const scene = new Scene();
  let count = 0;
  const mixed = (): number => (count++ % 10 === 0 ? 1 : 1_000);
  let bytes = 0;
  let over = false;
  const source = {};
  const reader = async (): Promise<void> => {
    while (!over) {
      await read(scene.pace, source);
      bytes += MIB;
      await settle();
    }
  };
  const readers = [reader(), reader(), reader()];
  await scene.pass(5, { tookMs: mixed, written: MIB / 5, readers: false });
  bytes = 0;
  for (let ms = 0; ms < 5_000; ms += STEP_MS) {
    await scene.pass(STEP_MS / 1_000, { tookMs: mixed, written: MIB / 5, readers: false });
    await settle();
  }
  const rate = bytes / 5 / MIB;
  // Three readers, one and a half times the 40 MiB per second that are written.
  assert.ok(rate > 150 && rate < 220, `${rate} MiB/s`);
  over = true;
  await scene.pass(2, { readers: false });
  await Promise.all(readers);
});

test("reads that are no longer wanted cost nothing, and no read waits once the broker closes", async () => {
  const scene = new Scene();
  await scene.pass(2, { tookMs: () => 5, readers: false });
  const first = await scene.pace.turn({}, MIB, () => true);
  assert.ok(first !== undefined);
  const given = Array.from({ length: 1_000 }, () => scene.pace.turn({}, MIB, () => false));
  const wanted = scene.pace.turn({}, MIB, () => true);
  const waiting = scene.pace.turn({}, MIB, () => true);
  await settle();
  scene.clock.advance(100);
  assert.deepEqual(new Set(await Promise.all(given)), new Set([undefined]));
  assert.ok((await wanted) !== undefined);
  scene.pace.close();
  assert.ok((await waiting) !== undefined);
  assert.ok((await scene.pace.turn({}, MIB, () => true)) !== undefined);
  assert.equal(scene.clock.timers, 0);
});
