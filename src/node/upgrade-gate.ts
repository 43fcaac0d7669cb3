/**
 * The two waits of a broker whose cluster comes from an earlier release. They let all other code assume
 * `FEATURE_LEVEL_MIN`, in the cluster and in every peer.
 */

import { QuireError, toQuireError } from "../base/errors.ts";
import { FEATURE_LEVEL_MIN } from "../base/feature-level.ts";
import { nodeId } from "../base/ids.ts";
import type { Clock, Logger } from "../base/ports.ts";
import { delay } from "../base/waiting.ts";
import type { FormationPeers } from "../core/cluster/formation/formation-types.ts";
import { findOlderBroker } from "../core/cluster/formation/older-broker.ts";
import type { ClusterAdmin, ClusterView } from "../core/cluster/view.ts";
import type { PeerClient } from "../core/links/peer-client.ts";
import type { Files } from "../core/storage/files.ts";
import { isUpgraded, readIdentity } from "../core/storage/identity.ts";
import type { Config } from "../server/config/settings.ts";
import { forwardingHeaders } from "../wire/forwarding.ts";
import { clusterService } from "../wire/services.ts";
import { peersOf } from "./other-brokers.ts";

const CHECK_MS = 100;
const ANSWER_MS_MAX = 5_000;
/** The obstacles of an ordinary upgrade end sooner, and are not worth a warning. */
const WARN_AFTER_MS = 2_000;

export interface GateOptions {
  readonly config: Pick<Config, "nodeId" | "dataFolder" | "peers" | "join">;
  readonly network: Pick<FormationPeers, "probe">;
  readonly clock: Pick<Clock, "after" | "monotonicMs">;
  readonly logger: Logger;
  /** Ends the wait by throwing, for example if the broker is stopped. */
  readonly checkInterruption: () => void;
}

/**
 * Waits while a configured peer runs a release that is too old, or serves this broker's cluster below
 * `FEATURE_LEVEL_MIN`. Only reads the data folder, so the former release can still use it.
 */
export async function awaitOlderClusterStopped(
  { files, peerClient }: { readonly files: Files; readonly peerClient: PeerClient },
  options: GateOptions,
): Promise<void> {
  const { config, network } = options;
  // Opening the folder reports all its problems.
  const identity = await readIdentity(files, config.dataFolder, nodeId(config.nodeId)).catch(() => undefined);
  if (identity === "damaged" || identity?.clusterId === undefined || isUpgraded(identity)) return;
  const { clusterId } = identity;
  const founders = config.peers.filter((peer) => peer.nodeId !== config.nodeId).map(({ address }) => address);
  const addresses = [...founders, ...config.join];
  await untilUnobstructed(options, "waiting to open the data folder, which is unchanged", async () => {
    const obstacles = await Promise.all([
      findOlderBroker(addresses, { clusterId, network }),
      ...addresses.map((address) => whyLevelTooLow(peerClient, { address, clusterId })),
    ]);
    return obstacles.find((why) => why !== undefined);
  });
}

/** A broker of this release never reports a level below the minimum, so two that wait cannot block each other. */
async function whyLevelTooLow(
  peerClient: PeerClient,
  { address, clusterId }: { readonly address: string; readonly clusterId: string },
): Promise<string | undefined> {
  const call = { timeoutMs: ANSWER_MS_MAX, metadata: forwardingHeaders() };
  const answer = await peerClient
    .call(address, clusterService.GetMetadata, { pageSize: 1 }, call)
    .catch(() => undefined);
  const metadata = answer?.metadata;
  if (metadata?.clusterId !== clusterId || metadata.featureLevel >= FEATURE_LEVEL_MIN) return undefined;
  return (
    `the broker at ${address} serves the cluster at feature level ${metadata.featureLevel}, and this release needs ` +
    `${FEATURE_LEVEL_MIN}; start this broker with its former release and run quire cluster upgrade, ` +
    "or stop all brokers, install this release, and start them"
  );
}

interface GatedParts {
  readonly view: ClusterView;
  /** Returns the level in the applied metadata. */
  readonly level: () => number;
  readonly admin: Pick<ClusterAdmin, "raiseFeatureLevel">;
}

/**
 * Waits until this broker has applied the rise of the cluster to `FEATURE_LEVEL_MIN`, and proposes it while it is the
 * controller.
 */
export async function awaitFeatureLevel({ view, level, admin }: GatedParts, options: GateOptions): Promise<void> {
  const { config, network } = options;
  const findObstacle = async (): Promise<string | undefined> => {
    const { controller, clusterId } = view;
    if (level() >= FEATURE_LEVEL_MIN) return undefined;
    if (!view.ready || controller === undefined)
      return "this broker has no current cluster metadata; start the other brokers with this release";
    if (controller !== view.self) {
      return (
        `the cluster has level ${level()}, and its controller, broker ${controller}, has not raised it; ` +
        "run quire cluster upgrade with the release of that broker, or stop all brokers and start them with this one"
      );
    }
    const others = peersOf(view.brokers(), config).filter((peer) => peer.nodeId !== view.self);
    const unlinked = others.filter((peer) => !view.isAlive(peer.nodeId)).flatMap(({ addresses }) => addresses);
    const older = await findOlderBroker(unlinked, { clusterId, network });
    return older ?? (await admin.raiseFeatureLevel().then(findObstacle, (error) => toQuireError(error).message));
  };
  await untilUnobstructed(options, `waiting for feature level ${FEATURE_LEVEL_MIN}`, findObstacle);
}

async function untilUnobstructed(
  { clock, logger, checkInterruption }: GateOptions,
  message: string,
  findObstacle: () => Promise<string | undefined>,
): Promise<void> {
  let obstacle = { why: "", sinceMs: 0, isLogged: false };
  for (let why = await findObstacle(); why !== undefined; why = await findObstacle()) {
    if (why !== obstacle.why) obstacle = { why, sinceMs: clock.monotonicMs(), isLogged: false };
    if (!obstacle.isLogged && clock.monotonicMs() - obstacle.sinceMs >= WARN_AFTER_MS) {
      logger.warn({ why }, message);
      obstacle.isLogged = true;
    }
    await delay(clock, CHECK_MS);
    checkInterruption();
  }
}

export const stoppedWhileWaiting = (): QuireError =>
  new QuireError("SHUTTING_DOWN", "stopped while this broker waited for the upgrade of its cluster");
