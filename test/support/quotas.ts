import type { Quota } from "../../src/base/access/access.ts";
import { Quotas } from "../../src/server/security/quotas/quotas.ts";
import { FakeAccess } from "./fake-access.ts";
import { FakeClock } from "./fake-clock.ts";
import { MemoryMetrics } from "./memory-metrics.ts";
import { recordingLogger } from "./recording-logger.ts";

export const NO_LIMITS = {
  bytesInPerSecond: 0,
  bytesOutPerSecond: 0,
  recordsInPerSecond: 0,
  recordsOutPerSecond: 0,
  requestsPerSecond: 0,
  connections: 0,
};

/** Quotas whose time only the test moves. */
export function createQuotas(waitingCallsMax = 10_000) {
  const access = new FakeAccess();
  const clock = new FakeClock();
  const metrics = new MemoryMetrics();
  const warnings: string[] = [];
  const quotas = new Quotas({ access, clock, metrics, logger: recordingLogger(warnings), waitingCallsMax });
  const set = (user: string, clientId: string, limits: Partial<Quota>): void =>
    void access.apply({ kind: "set-quota", quota: { user, clientId, ...NO_LIMITS, ...limits } });
  return { quotas, clock, metrics, warnings, set };
}
