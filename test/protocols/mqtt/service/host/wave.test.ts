import assert from "node:assert/strict";
import { test } from "node:test";
import { Fifo } from "../../../../../src/base/algorithms/fifo.ts";
import { WAVE_MS_MAX, Wave, type WaveRecord } from "../../../../../src/protocols/mqtt/service/host/wave.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";

const WRITE_MS = 4;

/** A waitlist whose publishers have each been prompt once, and whose last write is answered. */
function setUp({ count = 20, writeMs = WRITE_MS, returnMs = 1, bytes = 100, isAnswered = true } = {}) {
  const clock = new FakeClock();
  const wave = new Wave(clock);
  const waiting = new Fifo<WaveRecord>();
  const publishers = Array.from({ length: count }, () => ({}));
  const publish = (writers: readonly object[]): void => {
    for (const writer of writers) {
      const record = { writer, bytes, isAnswered, isPrompt: false };
      waiting.push(record);
      wave.add(record);
    }
  };
  const write = (): Promise<void> | undefined => {
    const written = waiting.toArray();
    waiting.clear();
    return wave.after(written, writeMs, waiting);
  };
  publish(publishers);
  assert.equal(write(), undefined, "nothing is known of new publishers");
  clock.advance(returnMs);
  publish(publishers);
  let gathering = write();
  void gathering?.then(() => (gathering = undefined));
  return { clock, publishers, publish, isWaiting: () => settle().then(() => gathering !== undefined) };
}

test("the next write waits for all prompt publishers, and no longer", async () => {
  const { clock, publishers, publish, isWaiting } = setUp();
  publish(publishers.slice(1));
  assert.equal(await isWaiting(), true);
  publish(publishers.slice(0, 1));
  assert.deepEqual([await isWaiting(), clock.timers], [false, 0]);
});

test("a few publishers, slow ones, and those with QoS 0 never wait", async () => {
  for (const options of [{ count: 1 }, { count: 7 }, { returnMs: WRITE_MS + 1 }, { isAnswered: false }])
    assert.equal(await setUp(options).isWaiting(), false);
});

test("the message of a bystander ends the wait", async () => {
  const { publish, isWaiting } = setUp();
  publish([{}]);
  assert.equal(await isWaiting(), false);
});

test("a second message in flight ends the wait", async () => {
  const { publishers, publish, isWaiting } = setUp();
  publish(publishers.slice(0, 1));
  publish(publishers.slice(0, 1));
  assert.equal(await isWaiting(), false);
});

test("large messages end the wait", async () => {
  const { publishers, publish, isWaiting } = setUp({ bytes: 40_000 });
  publish(publishers.slice(0, 2));
  assert.equal(await isWaiting(), false);
});

test("a missing publisher costs at most the time of a write, which has a limit", async () => {
  for (const writeMs of [WRITE_MS, 5_000]) {
    const { clock, isWaiting } = setUp({ writeMs });
    clock.advance(Math.min(writeMs, WAVE_MS_MAX));
    assert.equal(await isWaiting(), false);
  }
});
