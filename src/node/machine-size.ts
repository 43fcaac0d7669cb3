/** Measures the cores and the memory that this process may use, and decides how many brokers they are good for. */
import { readFileSync } from "node:fs";
import { posix } from "node:path";
import { machineFacts } from "../base/heap/node-start.ts";
import { limits, MIB } from "../base/limits.ts";

/** A busy broker uses about one and a half cores, and the kernel needs some for its sockets and disks. */
const CORES_PER_BROKER = 2;
const MEMORY_BYTES_PER_BROKER = 1024 * MIB;

export interface MachineSize {
  /** A fraction under some limits of containers. */
  readonly cores: number;
  readonly memoryBytes: number;
}

/** Returns the text of a file, or an empty text if it cannot be read. */
type ReadText = (path: string) => string;

export function measureMachine(): MachineSize {
  const { machineBytes, limitBytes, cores } = machineFacts();
  return {
    cores: Math.min(cores, coreLimit(readOrEmpty)),
    memoryBytes: limitBytes > 0 ? Math.min(machineBytes, limitBytes) : machineBytes,
  };
}

/** @param settingBytes the setting `memoryBytes`, or 0 */
export function fittingProcesses({ cores, memoryBytes }: MachineSize, settingBytes: number): number {
  const byMemory = memoryBytes / (settingBytes || MEMORY_BYTES_PER_BROKER);
  return Math.max(1, Math.floor(Math.min(cores / CORES_PER_BROKER, byMemory, limits.processesPerMachine)));
}

/**
 * Returns the lowest CPU limit of this process's control group of version 1 and its parents, in cores, or Infinity.
 * `availableParallelism` follows only version 2. A container may see its own group as the root, which is one of the
 * parents.
 */
export function coreLimit(read: ReadText): number {
  let lowest = Number.POSITIVE_INFINITY;
  for (const [, controllers = "", path = ""] of read("/proc/self/cgroup").matchAll(/^\d+:([^:]*):(\/.*)$/gm)) {
    if (!controllers.split(",").includes("cpu")) continue;
    for (const group of withParents(path)) {
      const folder = posix.join("/sys/fs/cgroup", controllers, group);
      const numberIn = (file: string): number => Number(read(posix.join(folder, file)));
      // Without a limit, the quota is -1.
      const cores = numberIn("cpu.cfs_quota_us") / numberIn("cpu.cfs_period_us");
      if (cores > 0) lowest = Math.min(lowest, cores);
    }
  }
  return lowest;
}

const withParents = (path: string): string[] => (path === "/" ? [path] : [path, ...withParents(posix.dirname(path))]);

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    // Only Linux has control groups, and a group has only the files of its controllers.
    return "";
  }
}
