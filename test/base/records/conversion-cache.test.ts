import assert from "node:assert/strict";
import { test } from "node:test";
import { ConversionCache } from "../../../src/base/records/conversion-cache.ts";
import { settle } from "../../support/fake-clock.ts";

test("the cache drops its oldest entries, and keeps the newest one whatever its size", () => {
  const cache = new ConversionCache<number>(25_000, (bytes) => bytes);
  const kept = (): string[] => ["a", "b", "c", "d", "e"].filter((key) => cache.find(key) !== undefined);
  for (const key of ["a", "b", "c"]) cache.add(key, 10_000);
  assert.deepEqual(kept(), ["b", "c"]);
  cache.add("d", 90_000);
  assert.deepEqual(kept(), ["d"]);
  for (const key of ["e", "a"]) cache.add(key, 10_000);
  assert.deepEqual(kept(), ["a", "e"]);
});

test("two conversions run at once, and one that fails lets the next begin", async () => {
  const cache = new ConversionCache<number>(25_000, (bytes) => bytes);
  const running: ((error: Error) => void)[] = [];
  const results = ["a", "a", "b", "c"].map((key) =>
    cache.convert(key, () => new Promise((_, reject) => running.push(reject))).catch(String),
  );
  await settle();
  assert.equal(running.length, 2);
  running[0]?.(new Error("damaged"));
  assert.deepEqual(await Promise.all(results.slice(0, 2)), ["Error: damaged", "Error: damaged"]);
  await settle();
  assert.equal(running.length, 3);
});
