import assert from "node:assert/strict";
import { test } from "node:test";
import { describeStalls } from "./stalls.ts";

const event = (atMs: number, text: string, isPhase = false) => ({ atMs, text, isPhase });

test("overlapping stalls are listed together, with the fault in progress and the events around them", () => {
  const text = describeStalls(
    [
      { partition: "a/0", fromMs: 40_000, toMs: 42_000 },
      { partition: "a/1", fromMs: 21_000, toMs: 25_000 },
      { partition: "a/0", fromMs: 20_000, toMs: 23_000 },
    ],
    [
      event(22_000, "broker 2 leads"),
      event(1_000, "an earlier fault", true),
      event(10_000, "a pause", true),
      event(12_000, "long before"),
      event(19_000, "a slow sync"),
      event(30_000, "long after"),
    ],
  );

  assert.deepEqual(
    text.split("\n").map((line) => line.trim()),
    [
      "stall of 5.0 s from 1970-01-01T00:00:20.000Z",
      "-10.0 s  a pause",
      "-1.0 s  a slow sync",
      "2.0 s  broker 2 leads",
      "3.0 s  END: a/0 has acknowledged nothing for 3.0 s",
      "5.0 s  END: a/1 has acknowledged nothing for 4.0 s",
      "",
      "stall of 2.0 s from 1970-01-01T00:00:40.000Z",
      "-30.0 s  a pause",
      "2.0 s  END: a/0 has acknowledged nothing for 2.0 s",
      "",
      "stalls of 2.0 s or more: 2; the longest of one partition: 4.0 s",
    ],
  );
});
