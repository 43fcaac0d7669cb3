/**
 * The number of brokers for `processes: auto`. The first start stores it in the data folder, so that the brokers stay
 * the same on a smaller machine, and for a command that runs outside the limits of the service.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { QuireError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { nodeFiles } from "../core/storage/disk/node-files.ts";
import { makeLastingPath, replaceFile } from "../core/storage/files.ts";
import { PROCESSES_FILE, placesWithData } from "../server/config/machine-brokers.ts";
import type { ProcessRange } from "../server/config/resolve.ts";
import type { Config } from "../server/config/settings.ts";
import { fittingProcesses, type MachineSize, measureMachine } from "./machine-size.ts";

/** The range never leaves out a broker that has data. */
export function autoProcesses(config: Config, size: MachineSize = measureMachine()): ProcessRange {
  const stored = storedProcesses(config);
  const min = Math.max(stored ?? 1, ...placesWithData(config).map((place) => place + 1));
  return { min, max: stored === undefined ? Math.max(min, fittingProcesses(size, config.memoryBytes)) : min };
}

/** @throws QuireError INVALID_SETTING if the data folder cannot be written */
export async function storeProcesses(config: Config): Promise<void> {
  const { dataFolder, processes } = config;
  if (!config.hasAutoProcesses || storedProcesses(config) !== undefined) return;
  try {
    await makeLastingPath(nodeFiles, dataFolder);
    await replaceFile(nodeFiles, dataFolder, PROCESSES_FILE, Buffer.from(`${processes}\n`));
  } catch (cause) {
    throw new QuireError(
      "INVALID_SETTING",
      `cannot store the number of processes in ${dataFolder}: ${(cause as Error).message}; ` +
        "give the broker's user a folder with free space (dataFolder)",
      { details: { setting: "dataFolder" }, cause },
    );
  }
}

/** Returns undefined for a file that is missing, unreadable or damaged. The brokers' folders then keep the minimum. */
function storedProcesses({ dataFolder }: Config): number | undefined {
  const path = join(dataFolder, PROCESSES_FILE);
  try {
    const count = Number(readFileSync(path, "utf8"));
    return Number.isInteger(count) && count >= 1 && count <= limits.processesPerMachine ? count : undefined;
  } catch {
    return undefined;
  }
}
