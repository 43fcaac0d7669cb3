import assert from "node:assert/strict";
import { test } from "node:test";
import { Publisher } from "../../../../../src/protocols/mqtt/service/host/publisher.ts";
import type { SessionParts } from "../../../../../src/protocols/mqtt/service/host/session-parts.ts";

test("the PUBRELs of one read share a step", async () => {
  const requests: string[] = [];
  const line = { ask: (_connectionId: number, request: object) => requests.push(JSON.stringify(request)) };
  const session = { isStored: true, line };
  const publisher = new Publisher(session as unknown as SessionParts);
  for (const packetId of [1, 2]) publisher.release(packetId, () => {});
  await Promise.resolve();
  assert.deepEqual(requests, ['{"kind":"release","packetId":1,"more":[2]}']);
});

test("the messages of one read share a step of limited size", async () => {
  const stepsOf = async (payloadBytes: number): Promise<number[]> => {
    const steps: number[] = [];
    const routing = {
      view: {},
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
  assert.deepEqual(await stepsOf(1), [3]);
  assert.deepEqual(await stepsOf(30_000), [2, 1]);
});
