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
import type { Files } from "../core/storage/files.ts";
import { readIdentity } from "../core/storage/identity.ts";
import { hasWriteNote } from "../core/storage/write-note.ts";
import type { Config } from "../server/config/settings.ts";
import { peersOf } from "./other-brokers.ts";

const CHECK_MS = 100;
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
 * Waits while a configured peer of this broker's cluster runs a release that is too old. Only reads the data folder, so
 * the former release can still use it.
 */
export async function awaitOlderBrokersStopped(files: Files, options: GateOptions): Promise<void> {
  const { config, network } = options;
  // Opening the folder reports all its problems.
  const identity = await readIdentity(files, config.dataFolder, nodeId(config.nodeId)).catch(() => undefined);
  const clusterId = identity === "damaged" ? undefined : identity?.clusterId;
  // An ordinary start must not wait for the answers of unreachable brokers.
  if (clusterId === undefined || (await hasWriteNote(files, config.dataFolder))) return;
  const founders = config.peers.filter((peer) => peer.nodeId !== config.nodeId).map(({ address }) => address);
  await untilUnobstructed(options, "waiting to open the data folder, which is unchanged", () =>
    findOlderBroker([...founders, ...config.join], { clusterId, network }),
  );
}

/**
 * Waits until this broker has applied the rise of the cluster to `FEATURE_LEVEL_MIN`, and proposes it while it is the
 * controller.
 */
export async function awaitFeatureLevel(
  { view, admin }: { readonly view: ClusterView; readonly admin: Pick<ClusterAdmin, "raiseFeatureLevel"> },
  options: GateOptions,
): Promise<void> {
  const { config, network } = options;
  const findObstacle = async (): Promise<string | undefined> => {
    const { featureLevel, controller, clusterId } = view;
    if (featureLevel >= FEATURE_LEVEL_MIN) return undefined;
    if (!view.ready || controller === undefined)
      return "this broker has no current cluster metadata; start the other brokers with this release";
    if (controller !== view.self) {
      return (
        `the cluster has level ${featureLevel}, and its controller, broker ${controller}, has not raised it; ` +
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
  const startMs = clock.monotonicMs();
  let logged: string | undefined;
  for (let why = await findObstacle(); why !== undefined; why = await findObstacle()) {
    if (why !== logged && clock.monotonicMs() - startMs >= WARN_AFTER_MS) {
      logger.warn({ why }, message);
      logged = why;
    }
    await delay(clock, CHECK_MS);
    checkInterruption();
  }
}

export const stoppedWhileWaiting = (): QuireError =>
  new QuireError("SHUTTING_DOWN", "stopped while this broker waited for the upgrade of its cluster");
