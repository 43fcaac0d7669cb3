import assert from "node:assert/strict";
import { test } from "node:test";
import { parseSearch } from "../../../src/console/api/search/search-request.ts";

test("a query with thousands of fields is refused without comparing each field with all others", (context) => {
  const query = new URLSearchParams(Array.from({ length: 2_000 }, (_, at) => `x${at}`).join("&"));
  const lookups = context.mock.method(query, "getAll");
  assert.throws(() => parseSearch(query), /x0 is ""; there is no such field/);
  assert.ok(lookups.mock.callCount() < 100);
});

test("a text that is too long for a search is refused with the limit", () => {
  assert.equal(parseSearch(new URLSearchParams({ text: "a".repeat(1_000) })).text?.length, 1_000);
  assert.throws(() => parseSearch(new URLSearchParams({ text: "a".repeat(1_001) })), /use at most 1000 characters/);
});
