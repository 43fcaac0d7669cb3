import { nodeId as asNodeId } from "../base/ids.js";
import type { Files } from "../core/storage/files.js";
import { readIdentity } from "../core/storage/identity.js";
import { machineBrokers } from "../server/config/machine-brokers.js";
import type { Config } from "../server/config/settings.js";

/**
 * Returns why a broker must not create a cluster, with the remedy. An empty folder looks like a first start, but the
 * folders of the machine's further brokers show whether a cluster exists already.
 */
export async function foundingObstacle(config: Config, files: Files): Promise<string | undefined> {
  for (const { nodeId, dataFolder } of machineBrokers(config).slice(1)) {
    // The further broker itself reports a folder that it cannot use.
    const identity = await readIdentity(files, dataFolder, asNodeId(nodeId)).catch(() => undefined);
    if (identity === "damaged" || identity?.clusterId === undefined) continue;
    return (
      `broker ${nodeId} of this machine belongs to cluster ${identity.clusterId}, ` +
      "and this broker would create a second one; " +
      "set join to the peer address of a running broker, or use another data folder for a new cluster"
    );
  }
  return undefined;
}
