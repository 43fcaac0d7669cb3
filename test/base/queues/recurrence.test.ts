import assert from "node:assert/strict";
import { test } from "node:test";
import { checkRecurrence, nextOccurrence } from "../../../src/base/queues/recurrence.ts";

function occurrences(cron: string, after: string, timeZone = "Europe/Berlin"): string[] {
  let timeMs = Date.parse(after);
  return [1, 2, 3].map(() => {
    timeMs = nextOccurrence({ cron, timeZone, everyMs: 0, sinceMs: 0 }, timeMs) ?? 0;
    return new Date(timeMs).toISOString().slice(5, 16);
  });
}

test("a daily time that summer time skips occurs when the clocks change, and one that it repeats occurs once", () => {
  assert.deepEqual(occurrences("30 2 * * *", "2027-03-27T00:00Z"), ["03-27T01:30", "03-28T01:00", "03-29T00:30"]);
  assert.deepEqual(occurrences("30 2 * * *", "2027-10-30T00:00Z"), ["10-30T00:30", "10-31T00:30", "11-01T01:30"]);
});

test("a fixed time also occurs if the clocks jump over it to the next day", () => {
  assert.deepEqual(occurrences("30 23 * * *", "2027-03-27T00:00Z", "America/Nuuk"), [
    "03-27T01:30",
    "03-28T01:00",
    "03-29T00:30",
  ]);
  assert.deepEqual(occurrences("0-59 0-59 23 24-30 3 +6", "2027-01-01T00:00Z", "America/Nuuk"), [
    "03-28T01:00",
    "03-26T01:00",
    "03-25T01:00",
  ]);
});

test("each of several fixed times follows summer time like a single one", () => {
  assert.deepEqual(occurrences("30 2,14 * * *", "2027-03-28T00:00Z"), ["03-28T01:00", "03-28T12:30", "03-29T00:30"]);
  assert.deepEqual(occurrences("30 2,14 * * *", "2027-10-31T00:00Z"), ["10-31T00:30", "10-31T13:30", "11-01T01:30"]);
  assert.deepEqual(occurrences("0,30 2-3 * * *", "2027-03-28T00:00Z"), ["03-28T01:00", "03-28T01:30", "03-29T00:00"]);
});

test("a time within the hour goes on through the repeated hour, wherever the search begins", () => {
  assert.deepEqual(occurrences("*/30 * * * *", "2027-10-31T00:10Z"), ["10-31T00:30", "10-31T01:00", "10-31T01:30"]);
  assert.deepEqual(occurrences("30 2 * * *", "2027-10-31T01:10Z"), ["11-01T01:30", "11-02T01:30", "11-03T01:30"]);
});

test("the times of a wildcard do not occur in the hour that summer time skips", () => {
  assert.deepEqual(occurrences("*/30 * * * *", "2027-03-28T00:10Z"), ["03-28T00:30", "03-28T01:00", "03-28T01:30"]);
  assert.deepEqual(occurrences("*/30 2 * * *", "2027-03-27T01:10Z"), ["03-27T01:30", "03-29T00:00", "03-29T00:30"]);
});

test("an interval counts from the time at which it was set", () => {
  assert.deepEqual(
    [30, 129, 130].map((afterMs) => nextOccurrence({ cron: "", timeZone: "", everyMs: 100, sinceMs: 30 }, afterMs)),
    [130, 130, 230],
  );
});

test("a schedule that cannot work is refused with the reason", () => {
  const refusals = [
    [{ cron: "0 0 30 2 *" }, /never fires/],
    [{ cron: "* * 2 * 3 0L", timeZone: "Europe/Berlin" }, /never fires/],
    [{ cron: "* * 23 24-30 3 +6", timeZone: "America/Nuuk" }, /never fires/],
    [{ cron: "0 0 1 * +1#5" }, /never fires, because none of its days/],
    [{ cron: "* * * 15W * +sun" }, /never fires, because none of its days/],
    [{ cron: "* * * 1 * +1#5 2027-9999" }, /has 7 fields/],
    [{ cron: "61 * * * *" }, /not a cron expression/],
    [{ cron: "2030-01-01T00:00:00" }, /not a cron expression/],
    [{ cron: "@daily", timeZone: "Berlin" }, /no time zone "Berlin"/],
    [{ cron: "@daily", everyMs: 1_000 }, /exactly one/],
    [{}, /exactly one/],
    [{ everyMs: 99 }, /from 100/],
  ] as const;
  for (const [given, message] of refusals) {
    assert.throws(() => checkRecurrence({ cron: "", timeZone: "", everyMs: 0, ...given }, Date.parse("2027-01-01")), {
      reason: "INVALID_SCHEDULE",
      message,
    });
  }
});

test("a day and a weekday that coincide only once in 28 years are accepted", () => {
  for (let weekday = 0; weekday < 7; weekday++)
    checkRecurrence({ cron: `0 0 29 2 +${weekday}`, timeZone: "", everyMs: 0 }, Date.parse("2027-01-01"));
});

test("an expression with too few fields is refused with the numbers that are allowed", () => {
  const check = (cron: string) => checkRecurrence({ cron, timeZone: "", everyMs: 0 }, 0);
  assert.throws(() => check("30 8 * *"), { reason: "INVALID_SCHEDULE", message: /has 4 fields; use five, or six/ });
  check("@daily");
});
