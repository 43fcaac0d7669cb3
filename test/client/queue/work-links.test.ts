import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { WorkLinks } from "../../../src/client/queue/work-links.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";

/** Returns the credit of a broker after the worker has had each of these rooms, while no job has arrived. */
async function creditsAfter(rooms: number[], { hasJobs = true, isRunning = false } = {}): Promise<number[]> {
  const call = Object.assign(new EventEmitter(), { write() {} });
  const links = new WorkLinks({
    topic: "jobs",
    open: { leaseMs: 30_000 },
    options: { silenceMs: 10_000, stallMs: 10_000 },
    ports: { clock: new FakeClock() },
    metadata: { cache: { topic: () => ({ partitions: [{ nodeId: 1 }] }), address: () => "broker" } },
    connections: { ready: async () => ({ makeBidiStreamRequest: () => call }) },
    onOpen() {},
    onResponse() {},
  } as never);
  links.update(0, 0);
  await settle();
  call.emit("data", { pong: 1, leases: [], waitingPriority: hasJobs ? 0 : undefined });
  return rooms.map((room) => {
    links.divide(room, { mayLower: false, isRunning }, 0);
    return links.all[0]?.credit ?? 0;
  });
}

test("while many jobs are on their way, credit is doubled or raised by 500, so that small leases merge", async () =>
  assert.deepEqual(await creditsAfter([300, 599, 600, 1_099, 1_100]), [300, 300, 600, 600, 1_100]));

test("credit is raised at once if it is small, if the broker has no jobs, or if handlers run", async () => {
  assert.deepEqual(await creditsAfter([99, 100]), [99, 100]);
  assert.deepEqual(await creditsAfter([300, 301], { hasJobs: false }), [300, 301]);
  assert.deepEqual(await creditsAfter([300, 301], { isRunning: true }), [300, 301]);
});
