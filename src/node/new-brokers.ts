import { existsSync } from "node:fs";
import { join } from "node:path";
import { nodeId as asNodeId } from "../base/ids.ts";
import { nodeFiles } from "../core/storage/disk/node-files.ts";
import { readIdentity } from "../core/storage/identity.ts";
import { machineBrokers } from "../server/config/machine-brokers.ts";
import type { Config } from "../server/config/settings.ts";

/** Returns the node ids of the further brokers that certainly belong to no cluster yet. */
export async function newBrokers(config: Config): Promise<number[]> {
  const nodeIds: number[] = [];
  for (const { nodeId, dataFolder } of machineBrokers(config).slice(1)) {
    // The broker reports a folder that it cannot use, and restores a lost identity from its database.
    const identity = await readIdentity(nodeFiles, dataFolder, asNodeId(nodeId)).catch(() => "damaged" as const);
    const isNew =
      identity === undefined
        ? !existsSync(join(dataFolder, "db"))
        : identity !== "damaged" && identity.clusterId === undefined;
    if (isNew) nodeIds.push(nodeId);
  }
  return nodeIds;
}
