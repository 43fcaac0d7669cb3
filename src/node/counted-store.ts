import type { Metrics } from "../base/ports.js";
import { ROLL_CALL_PREFIX } from "../core/broker/tiers/owner/roll-call.js";
import type { TierStore } from "../core/broker/tiers/tiers-port.js";

/** Counts the calls of a store when they end. Each page of a list counts as one. */
export function countedStore(store: TierStore, metrics: Metrics): TierStore {
  const counts = { requests: 0, failedRequests: 0 };
  const totals = {
    put: { ok: 0, failed: 0 },
    get: { ok: 0, failed: 0 },
    list: { ok: 0, failed: 0 },
    delete: { ok: 0, failed: 0 },
  };
  metrics.total("quire_tier_requests_total", (each) => {
    for (const [method, total] of Object.entries(totals))
      for (const [outcome, value] of Object.entries(total)) each(value, { method, outcome });
  });
  const succeeded = <Result>(method: keyof typeof totals, result: Result): Result => {
    counts.requests += 1;
    totals[method].ok += 1;
    return result;
  };
  const failed = (method: keyof typeof totals, thrown: unknown): never => {
    counts.requests += 1;
    counts.failedRequests += 1;
    totals[method].failed += 1;
    throw thrown;
  };
  const counted = <Result>(method: keyof typeof totals, call: Promise<Result>): Promise<Result> =>
    call.then(
      (result) => succeeded(method, result),
      (thrown: unknown) => failed(method, thrown),
    );
  return {
    counts,
    put: (...args) => counted("put", store.put(...args)),
    // These steady reads would hide that all reads of history fail.
    get: (...args) => (args[0].startsWith(ROLL_CALL_PREFIX) ? store.get(...args) : counted("get", store.get(...args))),
    delete: (...args) => counted("delete", store.delete(...args)),
    async *pages(...args) {
      try {
        for await (const page of store.pages(...args)) yield succeeded("list", page);
      } catch (thrown) {
        failed("list", thrown);
      }
    },
  };
}
