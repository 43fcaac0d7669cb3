import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import type { Replica } from "../../src/core/replica/replica-ports.ts";

/**
 * Makes a log in memory behave as if all its entries were only on disk, and counts the calls of `read` and the entries
 * that they return.
 */
export function countDiskReads({ mock }: TestContext, log: Replica["log"]): { calls: number; entries: number } {
  const counts = { calls: 0, entries: 0 };
  const read = log.readCached.bind(log);
  mock.method(log, "readCached", () => undefined);
  mock.method(log, "read", async (...range: Parameters<typeof read>) => {
    const frames = read(...range) ?? assert.fail("the entries are not in memory");
    counts.calls += 1;
    counts.entries += frames.length;
    return frames;
  });
  return counts;
}
