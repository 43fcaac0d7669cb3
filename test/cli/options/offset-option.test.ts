import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOffsetOption } from "../../../src/cli/options/offset-option.ts";
import { assertUsageError } from "../usage-error.ts";

const parse = (text: string, nowMs = 0): unknown => parseOffsetOption("from", text, nowMs);

test("an offset is selected by name, number, time or age", () => {
  assert.deepEqual(parse("earliest"), "earliest");
  assert.deepEqual(parse("1200"), { offset: 1200 });
  assert.deepEqual(parse("15m", 1_000_000), { timestampMs: 100_000 });
  assert.deepEqual(parse("2026-01-31T08:00Z"), { timestampMs: Date.UTC(2026, 0, 31, 8) });
  assert.deepEqual(parse("@1769846400000"), { timestampMs: Date.UTC(2026, 0, 31, 8) });
  for (const wrong of [
    "",
    "@",
    "@-1",
    "@9000000000000000",
    "newest",
    "-1",
    "2026-13-45",
    "2026-02-31",
    "2026-04-31T08:00Z",
    "99999999999999999999",
    "1.5",
  ])
    assertUsageError(() => parse(wrong), /--from .* is not earliest, latest/);
});

test("a date or a time without a zone is local", (context) => {
  const { TZ } = process.env;
  context.after(() => {
    if (TZ === undefined) delete process.env["TZ"];
    else process.env["TZ"] = TZ;
  });
  process.env["TZ"] = "America/New_York";
  assert.deepEqual(parse("2026-01-31"), { timestampMs: Date.UTC(2026, 0, 31, 5) });
  assert.deepEqual(parse("2026-01-31T08:00"), { timestampMs: Date.UTC(2026, 0, 31, 13) });
});
