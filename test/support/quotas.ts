import type { Quota } from "../../src/base/access/access.js";
import { Quotas } from "../../src/server/security/quotas/quotas.js";
import { FakeAccess } from "./fake-access.js";
import { FakeClock } from "./fake-clock.js";
import { MemoryMetrics } from "./memory-metrics.js";
import { recordingLogger } from "./recording-logger.js";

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
