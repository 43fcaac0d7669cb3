import assert from "node:assert/strict";
import { test } from "node:test";
import { ownCall } from "../../../../src/base/call-context.ts";
import { Publisher } from "../../../../src/protocols/mqtt/service/host/publisher.ts";
import type { HostParts, SessionParts } from "../../../../src/protocols/mqtt/service/host/session-parts.ts";
import { SubscriptionRoom } from "../../../../src/protocols/mqtt/service/host/subscription-room.ts";
import { importUsers } from "../../../../src/protocols/mqtt/service/import-users.ts";
import { setMappings } from "../../../../src/protocols/mqtt/service/mappings/change-mappings.ts";
import type { MqttRouting } from "../../../../src/protocols/mqtt/service/mqtt-routing.ts";

const routingAt = (featureLevel: number) =>
  ({ view: { featureLevel }, mqtt: { mappings: { catchUp: async () => {} } } }) as MqttRouting;

function granted(featureLevel: number, prefix: string): number {
  const host = { routing: routingAt(featureLevel), memory: { largeSessionBytes: 0 } } as HostParts;
  const room = new SubscriptionRoom({ host, hasEnded: false });
  let count = 0;
  for (; room.refusalOf(prefix) === undefined; count++) room.count(prefix, 1);
  return count;
}

test("a session has the limits of release 0.3.0 below feature level 10", () => {
  const filters = ["a", "a".repeat(4_096), "$share/g/a"];
  assert.deepEqual(
    filters.map((filter) => granted(9, filter)),
    [1_000, 128, 1_000],
  );
  assert.deepEqual(
    filters.map((filter) => granted(10, filter)),
    [100_000, 4_096, 1_000],
  );
});

test("a mapping with levels is refused below feature level 10", async () => {
  const mappings = [{ filter: "a/#", topic: "a", partitions: 0, levels: [2] }];
  await assert.rejects(
    setMappings(
      routingAt(9),
      { expectedVersion: 0, mappings, defaultPartitions: 0 },
      ownCall(() => 1_000),
    ),
    { reason: "FEATURE_LEVEL_UNSUPPORTED" },
  );
});

test("an import is refused below feature level 10, with the remedy", async () => {
  const routing = { view: { featureLevel: 9, ready: true }, accessCatchUp: { run: async () => true } };
  await assert.rejects(
    importUsers(
      routing as unknown as MqttRouting,
      { users: [], dryRun: true, passwordsOnly: false },
      ownCall(() => 1_000),
    ),
    /an import from Mosquitto needs feature level 10.*quire cluster upgrade/,
  );
});

test("the PUBRELs of one read share a step only from feature level 10 on", async () => {
  const requestsAt = async (featureLevel: number): Promise<string[]> => {
    const requests: string[] = [];
    const line = { ask: (_connectionId: number, request: object) => requests.push(JSON.stringify(request)) };
    const session = { isStored: true, line, host: { routing: routingAt(featureLevel) } };
    const publisher = new Publisher(session as unknown as SessionParts);
    for (const packetId of [1, 2]) publisher.release(packetId, () => {});
    await Promise.resolve();
    return requests;
  };
  assert.deepEqual(await requestsAt(9), ['{"kind":"release","packetId":1}', '{"kind":"release","packetId":2}']);
  assert.deepEqual(await requestsAt(10), ['{"kind":"release","packetId":1,"more":[2]}']);
});

test("the messages of one read share a step of limited size, and only from feature level 10 on", async () => {
  const stepsAt = async (featureLevel: number, payloadBytes: number): Promise<number[]> => {
    const steps: number[] = [];
    const routing = {
      view: { featureLevel },
      time: { now: () => ({ latestMs: 0 }) },
      writer: {},
      mqttBroker: { config: {} },
      mqtt: { mappings: { targetOf: () => ({ topic: "a" }) } },
    };
    const publisher = new Publisher({
      isStored: true,
      clientId: "a",
      line: { ask: (_connectionId: number, { more = [] }: { more?: unknown[] }) => steps.push(1 + more.length) },
      call: { isLimited: () => false },
      access: { mayPublish: () => true },
      host: { routing, memory: { publishingBytes: 0 } },
    } as unknown as SessionParts);
    const message = { name: "a", payload: Buffer.alloc(payloadBytes), qos: 2, retain: false, properties: {} } as const;
    for (const packetId of [1, 2, 3]) publisher.publish(message, packetId, () => {});
    await Promise.resolve();
    return steps;
  };
  assert.deepEqual(await stepsAt(9, 1), [1, 1, 1]);
  assert.deepEqual(await stepsAt(10, 1), [3]);
  assert.deepEqual(await stepsAt(10, 30_000), [2, 1]);
});
