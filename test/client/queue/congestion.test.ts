import assert from "node:assert/strict";
import { test } from "node:test";
import { Congestion } from "../../../src/client/queue/congestion.ts";

test("on a fast link, a failure limits a worker only for a few round trips", () => {
  const congestion = new Congestion({ leaseMs: 10_000, silenceMs: 12_500 }, assert.fail);
  assert.equal(congestion.creditMax(0), Number.POSITIVE_INFINITY);

  congestion.failed(0);

  assert.equal(congestion.creditMax(0), 1);
  for (let nowMs = 1; nowMs <= 16; nowMs++) congestion.arrived(congestion.creditMax(nowMs), true, nowMs);
  assert.ok(congestion.creditMax(16) > 10_000);
  assert.equal(congestion.creditMax(180_000), Number.POSITIVE_INFINITY);
});

test("separate outages of an idle worker cause no warning, unlike failures in a row", () => {
  let warnings = 0;
  const congestion = new Congestion({ leaseMs: 300_000, silenceMs: 12_500 }, () => warnings++);

  for (const minutes of [0, 60, 120]) congestion.failed(minutes * 60_000);
  assert.equal(warnings, 0);

  for (const minutes of [125, 130]) congestion.failed(minutes * 60_000);
  assert.equal(warnings, 1);
});
