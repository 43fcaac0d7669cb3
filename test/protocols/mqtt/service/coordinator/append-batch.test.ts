import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReplicaSetId } from "../../../../../src/base/ids.ts";
import { appendBatch } from "../../../../../src/protocols/mqtt/service/coordinator/append-batch.ts";
import type { MqttRouting } from "../../../../../src/protocols/mqtt/service/mqtt-routing.ts";
import type { PartitionAppend } from "../../../../../src/server/routing/plain-record.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";

test("a batch stops waiting for a silent leader as soon as the partition has another", async () => {
  const clock = new FakeClock();
  const watchers = new Set<() => void>();
  const calls: string[] = [];
  let leader = 2;
  const view = {
    self: 1,
    leader: () => ({ nodeId: leader }),
    isAlive: () => true,
    broker: (nodeId: number) => ({ nodeId }),
    watch(changed: () => void) {
      watchers.add(changed);
      return () => watchers.delete(changed);
    },
  };
  const relay = { produce: () => () => calls.push("cancel"), flush() {} };
  const forwarder = { run: async () => calls.push("forward") };
  const routing = { clock, view, writer: { relay }, forwarder } as unknown as MqttRouting;
  const request = { records: [] } as unknown as PartitionAppend;
  const appended = appendBatch(routing, 1 as ReplicaSetId, request, new AbortController().signal);
  const announce = (nodeId: number): Promise<void> => {
    leader = nodeId;
    for (const changed of watchers) changed();
    return settle();
  };
  await announce(2);
  assert.equal(calls.length, 0);
  await announce(3);
  assert.deepEqual(calls, ["cancel", "forward"]);
  await appended;
  assert.deepEqual([watchers.size, clock.timers], [0, 0]);
});
