import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeCursor, encodeCursor } from "../../../../../src/core/broker/backup/details/details-cursor.ts";
import { decodeDetails, encodeDetails } from "../../../../../src/core/broker/backup/details/details-page.ts";
import { DETAILS, END, FLOW_JOB, POSTPONEMENTS } from "../../../../support/job-details.ts";

const VERSION_1 =
  "ASAFAWYAA3J1bgABAXQBAQIBcAkAAQABAQYBYwROdz09AANydW4fBAAAAAAACAAAAAAAAQAAAAIAAAAAAQAAAAAAAQAANwEGBw==";

test("the pages in existing backups stay readable, and those of a newer release are refused", () => {
  assert.deepEqual(decodeDetails(Buffer.from(VERSION_1, "base64")), DETAILS);
  assert.deepEqual(decodeDetails(Buffer.from("02000372756e00000100090100000100010506", "hex")), POSTPONEMENTS);
  assert.throws(() => decodeDetails(Buffer.of(3, 0)), { reason: "UNSUPPORTED" });
});

test("a page with a field that is out of range is refused", () => {
  const changes = [
    { dueMs: 2 ** 52 },
    { link: { ...FLOW_JOB.link, node: 1 } },
    { childEnds: [[1, END]] },
    { end: { ...END, result: '"' } },
  ] as const;
  const pages = changes.map((change) => ({ ...DETAILS, flows: [{ ...FLOW_JOB, ...change }] }));
  for (const page of [...pages, { flows: [], groups: [{ group: "run", finished: Buffer.of(1), moved: [] }] }]) {
    assert.throws(() => decodeDetails(encodeDetails(page)), { reason: "INVALID_FIELD" });
  }
});

test("after an election, a cursor keeps only its positions in the finished jobs", () => {
  const first = (term: number) => decodeCursor(Buffer.alloc(0), term);
  const cursor = { ...first(1), part: 2, knownOffset: 5, knownStamp: 6, groups: new Map([[3, [70, 8] as const]]) };
  assert.deepEqual(decodeCursor(encodeCursor(cursor), 1), cursor);
  assert.deepEqual(decodeCursor(encodeCursor(cursor), 2), {
    ...first(2),
    isRestarted: true,
    groups: new Map([[3, [70, 0]]]),
  });
});
