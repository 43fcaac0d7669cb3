import assert from "node:assert/strict";
import { test } from "node:test";
import type { HostParts } from "../../../../../src/protocols/mqtt/service/host/session-parts.ts";
import { SubscriptionRoom } from "../../../../../src/protocols/mqtt/service/host/subscription-room.ts";

function granted(prefix: string): number {
  const host = { memory: { largeSessionBytes: 0 } } as HostParts;
  const room = new SubscriptionRoom({ host, hasEnded: false });
  let count = 0;
  for (; room.refusalOf(prefix) === undefined; count++) room.count(prefix, 1);
  return count;
}

test("a session is limited by the number of its subscriptions, the size of their filters, and its shared subscriptions", () => {
  const filters = ["a", "a".repeat(4_096), "$share/g/a"];
  assert.deepEqual(filters.map(granted), [100_000, 4_096, 1_000]);
});
