import { onAbort } from "../base/on-abort.ts";
import type { Metrics } from "../base/ports.ts";
import { findState } from "../core/broker/partition/partition-state.ts";
import { LocalTiers } from "../core/broker/tiers/local-tiers.ts";
import { ROLL_CALL_PREFIX } from "../core/broker/tiers/owner/roll-call.ts";
import { TierState } from "../core/broker/tiers/state/tier-state.ts";
import type { TierStore } from "../core/broker/tiers/tiers-port.ts";
import { storeMetadata } from "../core/cluster/controller/store-metadata.ts";
import type { LocalView } from "../core/cluster/local-view.ts";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.ts";
import type { LocalReplicaManager } from "../core/replica/replica-manager.ts";
import type { BrokerContext } from "./broker-context.ts";

const PERIOD_MS_MAX = 1_000;

interface TiersParts {
  readonly view: LocalView;
  readonly metadata: MetadataMachine;
  readonly replicas: () => LocalReplicaManager;
}

/** Returns undefined for a broker without a store. */
export function createTiers(
  { config, ports, disk, place, scheduler, metrics, logger }: BrokerContext,
  { view, metadata, replicas }: TiersParts,
): LocalTiers | undefined {
  const stop = new AbortController();
  const holdsObjects = () =>
    [...replicas().all()].some((replica) => findState(replica, TierState)?.parts[0] !== undefined);
  const opened =
    config.tiering.store === "" ? undefined : ports.openTierStore?.(config, { stopped: stop.signal, holdsObjects });
  if (opened === undefined) return undefined;
  const store = countedStore(opened, metrics);
  const tiers = new LocalTiers({
    store,
    metadata: storeMetadata({
      view,
      machine: metadata,
      host: { get: (id) => replicas().get(id) },
      random: ports.random,
      logger,
    }),
    place,
    formerIds: metadata.state.founding.recoveredFrom ?? [],
    replicaOf: (id) => replicas().get(id),
    random: ports.random,
    settings: config.tiering,
    view,
    replicas,
    lane: scheduler.background("uploads"),
    isDiskLow: () => disk.space.room !== "enough" || disk.space.measured.freeBytes < 2 * config.disk.reserveBytes,
    periodMs: Math.min(PERIOD_MS_MAX, config.retention.checkMs),
    clock: ports.clock,
    time: disk.time,
    logger: logger.child({ part: "tiers" }),
  });
  onAbort(tiers.services.stopped, () => stop.abort());
  return tiers;
}

/** Counts the calls of a store when they end. Each page of a list counts as one. */
function countedStore(store: TierStore, metrics: Metrics): TierStore {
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
