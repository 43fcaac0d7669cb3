import assert from "node:assert/strict";
import { test } from "node:test";
import { type MeasureOptions, measureCluster } from "../../../src/server/statistics/plans/measure-cluster.ts";
import { broker } from "../../core/cluster/examples.ts";
import { immediateLane } from "../../support/immediate-lane.ts";

async function roomsWith(diskFreeBytes: number): Promise<number[]> {
  const brokers = [broker(1), broker(2), { ...broker(1001), machine: "broker-1" }];
  const snapshot = {
    topics: new Map(),
    brokers: brokers.map((info) => ({ info, report: { diskBytes: 1_000, diskFreeBytes, topics: [] } })),
  };
  const parts = {
    view: { brokers: () => brokers, topics: () => [], topic: () => undefined, isAlive: () => true },
    statistics: { cluster: async () => ({ snapshot }) },
  } as unknown as Pick<MeasureOptions, "view" | "statistics">;
  const measured = await measureCluster({
    ...parts,
    diskLimits: { percentMax: 80, reserveBytes: 0 },
    lane: immediateLane,
  });
  return measured.brokers.map(({ roomBytes }) => roomBytes);
}

test("the brokers of a machine divide the room of its disk, and the bytes that a relief takes away", async () => {
  assert.deepEqual(await roomsWith(850), [300, 600, 300]);
  assert.deepEqual(await roomsWith(50), [-100, -200, -100]);
});
