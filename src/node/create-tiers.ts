import { onAbort } from "../base/on-abort.js";
import { findState } from "../core/broker/partition/partition-state.js";
import { LocalTiers } from "../core/broker/tiers/local-tiers.js";
import { TierState } from "../core/broker/tiers/state/tier-state.js";
import { storeMetadata } from "../core/cluster/controller/store-metadata.js";
import type { LocalView } from "../core/cluster/local-view.js";
import type { MetadataMachine } from "../core/cluster/metadata/metadata-machine.js";
import type { LocalReplicaManager } from "../core/replica/replica-manager.js";
import type { BrokerContext } from "./broker-context.js";
import { countedStore } from "./counted-store.js";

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
