import assert from "node:assert/strict";
import { test } from "node:test";
import { checkFreeSpace } from "../../../src/tools/bench/bench-folder.ts";
import { refusal } from "../../support/refusals.ts";

const needs = { bytes: 10_000_000_000, copies: 3, folder: "/data" };

test("records that do not fit on the disk are refused, with the needed and the free space", async () => {
  checkFreeSpace({ ...needs, freeBytes: 33_000_000_000 });
  const error = await refusal("DISK_FULL", async () => checkFreeSpace({ ...needs, freeBytes: 32_999_999_999 }));
  assert.equal(
    error.message,
    "10,000 MB of records on 3 brokers need about 33,000 MB, but the disk of /data has 32,999 MB free; reduce --bytes, or set --data to a folder on a larger disk",
  );
});
