import assert from "node:assert/strict";
import { test } from "node:test";
import { ownCall } from "../../../../../src/base/call-context.ts";
import { Publisher } from "../../../../../src/protocols/mqtt/service/host/publisher.ts";
import type { HostParts, SessionParts } from "../../../../../src/protocols/mqtt/service/host/session-parts.ts";
import { SubscriptionRoom } from "../../../../../src/protocols/mqtt/service/host/subscription-room.ts";
import { importUsers } from "../../../../../src/protocols/mqtt/service/import-users.ts";
import { setMappings } from "../../../../../src/protocols/mqtt/service/mappings/change-mappings.ts";
import type { MqttRouting } from "../../../../../src/protocols/mqtt/service/mqtt-routing.ts";

function granted(prefix: string): number {
  const host = { memory: { largeSessionBytes: 0 } } as HostParts;
  const room = new SubscriptionRoom({ host, hasEnded: false });
  let count = 0;
  for (; room.refusalOf(prefix) === undefined; count++) room.count(prefix, 1);
  return count;
}

test("a session is limited by the number of its subscriptions, the size of their filters, and its shared subscriptions", () => {
  const filters = ["a", "a".repeat(4_096), "$share/g/a"];
  assert.deepEqual(
    filters.map(granted),
    [100_000, 4_096, 1_000],
  );
});

