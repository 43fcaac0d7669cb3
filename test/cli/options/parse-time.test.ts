import assert from "node:assert/strict";
import { test } from "node:test";
import { parseJsonRecord } from "../../../src/cli/lines/json-record.ts";
import { parseTime } from "../../../src/cli/options/parse-time.ts";
import { flowOfJson } from "../../../src/cli/queues/flow-of-json.ts";

test("a time without a zone is local, and so is a date", () => {
  assert.deepEqual(parseTime("2028-02-29"), new Date(2028, 1, 29));
  assert.deepEqual(parseTime("2028-02-29T08:00"), new Date(2028, 1, 29, 8));
  assert.equal(parseTime("2028-02-29T23:00-02:00")?.toISOString(), "2028-03-01T01:00:00.000Z");
});

test("a day that its month lacks is refused in flags, flows and records", () => {
  const time = "2030-02-31T08:00Z";
  assert.equal(parseTime(time), undefined);
  assert.throws(() => flowOfJson({ topic: "a", value: 1, deliverAt: time }, () => ({}) as never), /has deliverAt/);
  assert.throws(
    () => parseJsonRecord(Buffer.from(JSON.stringify({ value: "a", timestamp: time }))),
    /timestamp is not a time/,
  );
});
