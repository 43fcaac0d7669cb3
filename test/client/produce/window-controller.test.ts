import assert from "node:assert/strict";
import { test } from "node:test";
import { BATCH_BYTES, Bottleneck, BYTES_MAX, type Path, TARGET_MS } from "./bottleneck.ts";

const NEAR: Path = { bytesPerMs: 55_000, roundTripMs: () => 2 };
const FAR: Path = { bytesPerMs: 55_000, roundTripMs: () => 150 };

function assertRun(
  bottleneck: Bottleneck,
  path: Path,
  forMs: number,
  { usedMin, medianMsMax }: { usedMin: number; medianMsMax: number },
): void {
  const { used, medianMs } = bottleneck.run(path, forMs);
  assert.ok(used >= usedMin && medianMs <= medianMsMax, `${used} of the rate, with a median of ${medianMs} ms`);
}

const STEADY: readonly (readonly [string, Path, number])[] = [
  ["a near cluster", NEAR, 100],
  ["a near cluster that is five times as fast", { ...NEAR, bytesPerMs: 275_000 }, 100],
  ["a cluster at 150 ms", FAR, 240],
  ["a cluster at 400 ms", { ...FAR, roundTripMs: () => 400 }, 490],
  ["round trips from 0 to 300 ms", { ...FAR, roundTripMs: (chance) => 300 * chance }, 260],
  ["one distant leader beside two near ones", { ...FAR, roundTripMs: (chance) => (chance < 1 / 3 ? 300 : 2) }, 130],
  ["brokers that stall now and then", { ...NEAR, slowness: (chance) => (chance < 0.02 ? 15 : 0.7) }, 100],
];

for (const [name, path, medianMsMax] of STEADY) {
  test(`the window keeps the throughput and loses the queue with ${name}`, () => {
    const bottleneck = new Bottleneck();
    assertRun(bottleneck, path, 10_000, { usedMin: 0.75, medianMsMax: Number.POSITIVE_INFINITY });
    assertRun(bottleneck, path, 120_000, { usedMin: 0.95, medianMsMax });
  });
}

test("the queue does not creep up in an hour, and stays near the target", () => {
  const bottleneck = new Bottleneck();
  const path = { ...NEAR, bytesPerMs: 20_000 };
  bottleneck.run(path, 3_600_000);
  const { medianMs } = bottleneck.run(path, 10_000);
  assert.ok(medianMs >= TARGET_MS / 2 && medianMs <= TARGET_MS + 45, `${medianMs} ms`);
});

const CHANGES: readonly (readonly [string, Path, Path, number])[] = [
  ["a rate that falls", NEAR, { ...NEAR, bytesPerMs: 14_000 }, 120],
  ["a rate that rises", { ...NEAR, bytesPerMs: 14_000 }, NEAR, 100],
  ["a rate that rises far away", { ...FAR, bytesPerMs: 14_000 }, FAR, 250],
  ["a round trip that rises", NEAR, FAR, 240],
  ["a round trip that rises by little more than the target", FAR, { ...FAR, roundTripMs: () => 220 }, 310],
  ["a round trip that falls", FAR, NEAR, 100],
  ["a stall of the brokers", { ...NEAR, bytesPerMs: 2_000 }, NEAR, 100],
];

for (const [name, before, after, medianMsMax] of CHANGES) {
  test(`the window follows ${name}`, () => {
    const bottleneck = new Bottleneck();
    bottleneck.run(NEAR, 5_000);
    bottleneck.run(before, 20_000);
    assertRun(bottleneck, after, 10_000, { usedMin: 0.8, medianMsMax: Number.POSITIVE_INFINITY });
    assertRun(bottleneck, after, 30_000, { usedMin: 0.95, medianMsMax });
  });
}

test("a time in which the program sends little does not shrink the window", () => {
  const bottleneck = new Bottleneck();
  bottleneck.run(FAR, 10_000);
  const { bytes } = bottleneck.controller;
  assertRun(bottleneck, { ...FAR, offeredBytesPerMs: 5_000 }, 60_000, { usedMin: 0.99, medianMsMax: 160 });
  assert.ok(bottleneck.controller.bytes >= 0.9 * bytes, `${bytes}, then ${bottleneck.controller.bytes}`);
});

test("the window stays between its limits", () => {
  const slow = new Bottleneck();
  slow.run({ ...NEAR, bytesPerMs: 500 }, 600_000);
  assert.ok(
    slow.controller.bytes >= 2 * BATCH_BYTES && slow.controller.bytes <= 3 * BATCH_BYTES,
    `${slow.controller.bytes}`,
  );
  const fast = new Bottleneck();
  fast.run({ ...FAR, bytesPerMs: 1_000_000 }, 10_000);
  assert.equal(fast.controller.bytes, BYTES_MAX);
});
