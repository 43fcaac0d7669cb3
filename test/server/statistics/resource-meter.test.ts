import assert from "node:assert/strict";
import { test } from "node:test";
import type { ResourceReport } from "../../../src/core/links/broker-report.ts";
import { peerService } from "../../../src/core/links/peer-service.ts";
import { RecentDurations } from "../../../src/server/statistics/recent-durations.ts";
import { ResourceMeter } from "../../../src/server/statistics/resource-meter.ts";
import { FakeClock } from "../../support/fake-clock.ts";

const TB = 1e12;

/** Measures a disk every minute for an hour. Returns the last report as another broker decodes it. */
async function received(sizeBytes: number, freeBytesAt: (minute: number) => number): Promise<ResourceReport> {
  const clock = new FakeClock();
  const disk = { measured: { sizeBytes, freeBytes: 0 }, look: async () => {} };
  const meter = new ResourceMeter({ usage: undefined, syncs: new RecentDurations(), disk, reserveBytes: 0, clock });
  for (let minute = 0; minute < 60; minute++) {
    disk.measured.freeBytes = freeBytesAt(minute);
    await meter.report();
    clock.advance(60_000);
  }
  const { responseSerialize, responseDeserialize } = peerService.ReportStatistics;
  return responseDeserialize(responseSerialize(await meter.report()));
}

test("a large disk that has lost one block in an hour has no forecast", async () => {
  const { diskBytes, diskFullInMs } = await received(50 * TB, (minute) => 40 * TB - (minute < 45 ? 0 : 4_096));
  assert.deepEqual([diskBytes, diskFullInMs], [50 * TB, undefined]);
});

test("a file system that claims 8 EiB has no size", async () => {
  const { diskBytes, diskFreeBytes } = await received(2 ** 63, () => 2 ** 63 - TB);
  assert.deepEqual([diskBytes, diskFreeBytes], [undefined, undefined]);
});
