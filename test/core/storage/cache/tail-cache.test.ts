import assert from "node:assert/strict";
import { test } from "node:test";
import { type LogIndex, logIndex } from "../../../../src/base/ids.ts";
import { KIB } from "../../../../src/base/limits.ts";
import type { Frame } from "../../../../src/base/records/frame.ts";
import { frameBytes } from "../../../../src/base/records/frame-codec.ts";
import { TailCache } from "../../../../src/core/storage/cache/tail-cache.ts";
import type { TailWindow } from "../../../../src/core/storage/cache/tail-window.ts";
import * as fc from "../../../support/fast-check.ts";
import { frames, makerOf } from "../../../support/frames.ts";

const at = logIndex;
const BYTES = 1_100;
const thousand = (first: number, last: number): Frame[] => frames(first, last, { bodyBytes: 1_000 });

function write(window: TailWindow, added: readonly Frame[]): void {
  for (const frame of added) window.push(frame);
  const last = added.at(-1);
  if (last !== undefined) window.writtenIndex = last.index;
}

const STOPPED_CLOCK = { monotonicMs: () => 0 };

test("the oldest frames leave the shared budget first, whichever log they belong to", () => {
  const cache = new TailCache(40 * BYTES, STOPPED_CLOCK);
  const [a, b] = [cache.window(), cache.window()];
  for (const frame of thousand(1, 20)) write(a, [frame]);
  for (const frame of thousand(1, 20)) write(b, [frame]);
  assert.deepEqual([a.size, b.size], [20, 20], "all fit");
  for (const frame of thousand(21, 30)) write(b, [frame]);
  assert.deepEqual([a.oldest?.index, a.size, b.size], [11, 10, 30], "ten new frames replace the ten oldest");
  for (const index of [11, 20]) assert.deepEqual(a.get(at(index)), thousand(index, index)[0]);
  for (const frame of thousand(31, 50)) write(b, [frame]);
  assert.deepEqual([a.size, a.oldest, b.size], [0, undefined, 40]);
});

test("the cache forgets a closed log at once, although its frames stay in the ring", () => {
  const cache = new TailCache(40 * BYTES, STOPPED_CLOCK);
  const window = cache.window();
  for (const frame of thousand(1, 20)) write(window, [frame]);
  assert.equal(cache.copiedLogs, 1);
  window.clear();
  assert.equal(cache.copiedLogs, 0);
});

test("an outline of copied frames omits their bodies, which still count towards the limit", () => {
  const window = new TailCache(40 * BYTES, STOPPED_CLOCK).window();
  for (const frame of thousand(1, 30)) write(window, [frame]);
  const outlines = thousand(1, 3).map((frame) => ({ ...frame, body: Buffer.alloc(0), omittedBytes: 1_000 }));
  assert.deepEqual(window.read(at(1), at(30), 3 * BYTES, "outline"), outlines);
  assert.deepEqual(window.read(at(1), at(30), 3 * BYTES), thousand(1, 3));
});

test("frames stay until they are written, whatever the budget, and may leave then", () => {
  const cache = new TailCache(0, STOPPED_CLOCK);
  const window = cache.window();
  for (const frame of frames(1, 100)) window.push(frame);
  assert.equal(window.size, 100);
  window.writtenIndex = at(60);
  assert.equal(window.oldest?.index, 61);
  window.cut(at(50));
  for (const frame of frames(50, 70)) window.push(frame);
  assert.equal(window.size, 21);
  window.writtenIndex = at(70);
  assert.equal(window.size, 0);
});

test("a new frame is returned as it was received, and an older one as a copy that later frames do not change", () => {
  const cache = new TailCache(8 * BYTES, STOPPED_CLOCK);
  const window = cache.window();
  const [first, ...rest] = thousand(1, 8);
  assert.ok(first);
  write(window, [first]);
  assert.equal(window.get(at(1)), first);
  for (const frame of rest.slice(0, 4)) write(window, [frame]);
  const settled = window.get(at(1));
  assert.ok(settled !== first && settled?.body.buffer !== first.body.buffer);
  assert.deepEqual(settled, first);
  for (const frame of thousand(6, 40)) write(window, [frame]);
  assert.deepEqual(settled, first, "the reader has a copy");
  assert.equal(window.get(at(1)), undefined);
});

test("small frames are copied after a number of writes, whatever their bytes", () => {
  const cache = new TailCache(1_000_000, STOPPED_CLOCK);
  const window = cache.window();
  const all = frames(1, 400);
  for (const frame of all) write(window, [frame]);
  assert.notEqual(window.get(at(1)), all[0]);
  assert.deepEqual(window.get(at(1)), all[0]);
  assert.equal(window.get(at(400)), all[399]);
});

test("frames are copied 50 ms after their write, so that their buffers do not grow old", () => {
  let nowMs = 0;
  const window = new TailCache(1_000_000, { monotonicMs: () => nowMs }).window();
  const all = frames(1, 4);
  for (const frame of all) {
    write(window, [frame]);
    nowMs += 20;
  }
  assert.deepEqual(
    all.map((frame) => window.get(frame.index) === frame),
    [false, true, true, true],
  );
  assert.deepEqual(window.get(at(1)), all[0]);
});

test("unwritten frames are copied too, stay whatever the budget, and are kept like the others once they are written", () => {
  const cache = new TailCache(10 * BYTES, STOPPED_CLOCK);
  const [window, other] = [cache.window(), cache.window()];
  const all = thousand(1, 1_000);
  for (const frame of all) {
    window.push(frame);
    window.journaledIndex = frame.index;
  }
  assert.equal(window.size, 1_000);
  assert.notEqual(window.get(at(1)), all[0]);
  assert.deepEqual(window.read(at(1), at(1_000), 1e9), all);
  assert.ok(
    cache.unwrittenBytes >= 900 * BYTES && cache.unwrittenBytes <= 3 * 512 * KIB,
    `${cache.unwrittenBytes} bytes in blocks`,
  );
  window.writtenIndex = at(998);
  assert.deepEqual([window.get(at(999)), window.get(at(1_000))], all.slice(998));
  assert.ok(window.size > 2 && window.size <= 12, "written frames stay within the budget");
  write(other, thousand(1, 20));
  window.writtenIndex = at(1_000);
  write(other, thousand(21, 40));
  assert.ok(cache.unwrittenBytes <= 512 * KIB, "no block stays without a frame");
});

test("a frame that is larger than the budget leaves when it is written, together with all before it, so that there is no gap", () => {
  const cache = new TailCache(10 * BYTES, STOPPED_CLOCK);
  const window = cache.window();
  for (const frame of thousand(1, 5)) write(window, [frame]);
  write(window, frames(6, 6, { bodyBytes: 20_000 }));
  assert.equal(window.size, 0);
  for (const frame of thousand(7, 8)) write(window, [frame]);
  assert.deepEqual([window.oldest?.index, window.size], [7, 2]);
});

test("an idle log keeps no position of an overwritten frame", () => {
  const cache = new TailCache(50_000, STOPPED_CLOCK);
  const quiet = cache.window();
  for (const frame of frames(1, 300)) write(quiet, [frame]);
  assert.ok(quiet.size > 100);
  const busy = cache.window();
  for (const frame of thousand(1, 400)) write(busy, [frame]);
  assert.equal(quiet.positions, 0);
  assert.deepEqual([quiet.size, quiet.oldest], [0, undefined]);
  write(quiet, frames(301, 303));
  assert.deepEqual([quiet.size, quiet.oldest?.index], [3, 301]);
});

test("released frames leave memory once they are written", () => {
  const cache = new TailCache(1_000_000, STOPPED_CLOCK);
  const [follower, leader] = [cache.window(), cache.window()];
  for (const frame of frames(1, 10)) follower.push(frame);
  follower.release(at(8));
  assert.equal(follower.size, 10, "no frame is written yet");
  follower.writtenIndex = at(6);
  assert.equal(follower.oldest?.index, 7);
  follower.writtenIndex = at(10);
  assert.deepEqual([follower.oldest?.index, follower.size], [9, 2], "frames that were not released stay");
  follower.cut(at(8));
  for (const frame of frames(8, 12)) follower.push(frame);
  follower.writtenIndex = at(12);
  assert.equal(follower.size, 5, "the release of truncated frames does not apply to those that replace them");
  follower.clear();
  assert.equal(follower.size, 0);
  for (const frame of frames(1, 3)) leader.push(frame);
  leader.writtenIndex = at(3);
  assert.equal(leader.size, 3);
});

for (const bodyBytes of [10 * KIB, 100 * KIB]) {
  test(`released bodies of ${bodyBytes} bytes leave room for other logs once they are written, and their outlines stay`, () => {
    const cache = new TailCache(4 * bodyBytes, STOPPED_CLOCK);
    const [follower, leader] = [cache.window(), cache.window()];
    const all = makerOf("mixed").frames(1, 20, { bodyBytes });
    write(leader, all.slice(0, 2));
    for (const frame of all) {
      follower.push(frame);
      follower.releaseBodies(frame.index);
      assert.equal(follower.get(frame.index), frame, "an unwritten frame stays whole");
      follower.writtenIndex = frame.index;
    }
    assert.deepEqual(leader.read(at(1), at(2), 1e9), all.slice(0, 2));
    const outlines = all.map((frame) => ({ ...frame, body: Buffer.alloc(0), omittedBytes: bodyBytes }));
    assert.deepEqual(follower.read(at(1), at(20), 1e9, "outline"), outlines);
    follower.cut(at(20));
    write(follower, all.slice(19));
    assert.deepEqual(
      [follower.get(at(19)), follower.get(at(20))],
      [undefined, all[19]],
      "the frame that replaces a truncated one keeps its body",
    );
  });
}

/** The frames of a log without a budget. */
interface Model {
  readonly window: TailWindow;
  frames: Frame[];
  written: number;
  journaled: number;
  released: number;
}

const step = fc.record({
  log: fc.nat(2),
  what: fc.constantFrom("push", "push", "push", "journal", "journal", "write", "release", "cut", "clear", "settle"),
  size: fc.nat(3_000),
});

test("after any calls, the window has the appended frames without a gap up to the last one, and every frame that is not written", async () => {
  await fc.assert(
    fc.property(fc.nat(30_000), fc.array(step, { minLength: 50, maxLength: 200 }), (budget, steps) => {
      const cache = new TailCache(budget, STOPPED_CLOCK);
      const models: Model[] = [0, 1, 2].map(() => ({
        window: cache.window(),
        frames: [],
        written: 0,
        journaled: 0,
        released: 0,
      }));
      for (const { log, what, size } of steps) {
        carryOut(models[log] as Model, what, size);
        for (const model of models) check(model, budget);
      }
      for (const { window } of models) window.clear();
      assert.ok(cache.unwrittenBytes <= 512 * KIB, "no block stays without a frame");
    }),
    { numRuns: 300 },
  );
});

function carryOut(
  model: Model,
  what: (typeof step extends fc.Arbitrary<infer Step> ? Step : never)["what"],
  size: number,
): void {
  const { window } = model;
  const last = model.frames.length;
  if (what === "push") {
    const [frame] = makerOf("mixed").frames(last + 1, last + 1, { bodyBytes: size, term: size + 1 });
    if (frame === undefined) return;
    model.frames.push(frame);
    window.push(frame);
  } else if (what === "write") {
    model.written = Math.max(model.written, last - (size % 3));
    window.writtenIndex = at(model.written);
  } else if (what === "journal") {
    model.journaled = Math.max(model.journaled, last - (size % 2));
    window.journaledIndex = at(model.journaled);
  } else if (what === "settle") window.copyThrough(at(last));
  else if (what === "release") {
    model.released = Math.max(model.released, last - (size % 5));
    window.release(at(model.released));
  } else {
    const from = what === "clear" ? 1 : Math.max(1, last - (size % 4));
    model.frames.length = Math.min(last, from - 1);
    model.written = Math.min(model.written, from - 1);
    model.journaled = Math.min(model.journaled, from - 1);
    model.released = Math.min(model.released, from - 1);
    if (what === "clear") window.clear();
    else window.cut(at(from));
  }
}

function check({ window, frames: all, written, released }: Model, budget: number): void {
  const { size, oldest } = window;
  const first = all.length - size + 1;
  assert.equal(oldest?.index, size === 0 ? undefined : first);
  assert.ok(first <= Math.max(written, 0) + 1, "frames that are not written stay");
  assert.ok(size === 0 || first > Math.min(released, written), "frames that are released and written leave");
  let keptBytes = 0;
  for (let index = 1; index <= all.length; index++) {
    const expected = index < first ? undefined : all[index - 1];
    assert.deepEqual(window.get(at(index)), expected);
    if (expected !== undefined && index <= written) keptBytes += frameBytes(expected);
  }
  assert.ok(keptBytes <= budget, `${keptBytes} bytes of written frames within ${budget}`);
  const through = at(all.length) as LogIndex;
  if (size === 0) return;
  const read = window.read(at(first), through, 4_000);
  assert.deepEqual(read, all.slice(first - 1, first - 1 + (read?.length ?? 0)));
  const bytes = (read ?? []).reduce((sum, frame) => sum + frameBytes(frame), 0);
  const next = all[first - 1 + (read?.length ?? 0)];
  assert.ok(read?.length === 1 || bytes <= 4_000);
  assert.ok(next === undefined || bytes + frameBytes(next) > 4_000, "the read returns as many frames as fit");
}
