/** Checks the file system of the data folder, and the limit of open files. */

import { constants, type FileHandle, open, readFile, realpath } from "node:fs/promises";
import { resolve } from "node:path";
import { KIB } from "../../base/limits.ts";
import { ownBuffer } from "../../base/own-buffer.ts";
import { systemClock } from "../../base/system-ports.ts";
import { formatBytes, formatCount, formatDuration } from "../../base/text/format.ts";
import { nodeFiles } from "../../core/storage/disk/node-files.ts";
import type { FileSystemSpace } from "../../core/storage/files.ts";
import type { Config } from "../../server/config/settings.ts";
import { nearestFolder } from "./check-folder.ts";
import { type Finding, ok, problem, skipped, warning } from "./finding.ts";

const FREE_SHARE_MIN = 0.1;
const SYNCS = 9;
/** Local SSDs need a millisecond or two, and rotating disks about ten. */
const SYNC_MS_MAX = 25;
/**
 * Linux's `O_TMPFILE`, which Node does not export. It creates a file without a name, so the data folder does not
 * change.
 */
const UNNAMED_FILE = 0o20000000 | constants.O_DIRECTORY | constants.O_RDWR;
/** The files that a broker needs besides one for each log: segments that are read, databases and connections. */
const SPARE_FILES = 1_024;

export interface DiskOptions {
  readonly config: Config;
  /** The process of the running broker, if it is known. */
  readonly pid: number | undefined;
}

export async function checkDisk({ config, pid }: DiskOptions): Promise<Finding[]> {
  const folder = await realpath(await nearestFolder(resolve(config.dataFolder)));
  const mounts = await readFile("/proc/self/mounts", "utf8").catch(() => undefined);
  const logs = (await nodeFiles.list(`${config.dataFolder}/logs`).catch(() => undefined))?.length ?? 0;
  const limits = await readFile(`/proc/${pid ?? "self"}/limits`, "utf8").catch(() => "");
  return [
    judgeSpace(await nodeFiles.space(folder), config.disk.reserveBytes),
    mounts === undefined
      ? skipped("disk", "this system does not name the type of the file system")
      : judgeMount(mounts, folder),
    judgeSync(await measureSync(folder)),
    judgeOpenFiles(limits, { logs, whose: pid === undefined ? "this shell" : "the broker" }),
  ];
}

export function judgeSpace({ freeBytes, sizeBytes }: FileSystemSpace, reserveBytes: number): Finding {
  if (!Number.isFinite(sizeBytes)) return skipped("disk", "the file system reports no size");
  const summary = `${formatBytes(freeBytes)} of ${formatBytes(sizeBytes)} free`;
  const next = {
    remedy:
      "Enlarge the disk, or delete records with " +
      "quire topic trim or a shorter retention. Delete no file in the data folder. This shows the largest topics:",
    command: "quire top",
  };
  if (freeBytes < reserveBytes) {
    return problem("disk", summary, {
      meaning: `The broker refuses records below disk.reserveBytes, ${formatBytes(reserveBytes)}.`,
      ...next,
    });
  }
  if (freeBytes >= sizeBytes * FREE_SHARE_MIN) return ok("disk", summary);
  return warning("disk", summary, {
    meaning: `The broker will refuse records below disk.reserveBytes, ${formatBytes(reserveBytes)}.`,
    ...next,
  });
}

/** @param mounts the text of `/proc/self/mounts` */
export function judgeMount(mounts: string, folder: string): Finding {
  const unescaped = (text: string): string =>
    text.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
  const [mount] = mounts
    .split("\n")
    .map((line) => line.split(" "))
    .map(([, path = "", type = "", options = ""]) => ({ path: unescaped(path), type, options: options.split(",") }))
    .filter(({ path }) => path === "/" || (path !== "" && `${folder}/`.startsWith(`${path}/`)))
    // Of two mounts at the same path, the later one hides the earlier one.
    .reverse()
    .sort((a, b) => b.path.length - a.path.length);
  if (mount === undefined) return skipped("disk", "the file system is not among the mounts");
  const { path, type, options } = mount;
  const summary = `file system ${type} at ${path}`;
  const remedy = "Put the data folder on a local disk with ext4 or XFS; in a container, on a volume.";
  if (options.includes("ro")) {
    const meaning = "The broker cannot write. The kernel makes a file system read-only after errors of its disk.";
    return problem("disk", `${summary} is read-only`, {
      meaning,
      remedy: "Look for the cause, then repair or replace the disk.",
      command: "sudo dmesg --level=err,warn",
    });
  }
  if (["tmpfs", "ramfs"].includes(type))
    return warning("disk", summary, { meaning: "All data is lost when the machine restarts.", remedy });
  if (type === "overlay")
    return warning("disk", summary, { meaning: "All data is lost when the container is removed.", remedy });
  if (/^(nfs|cifs|smb|9p|fuse\.)/.test(type))
    return warning("disk", summary, {
      meaning: "Its syncs are slow, and its syncs and locks may not be reliable.",
      remedy,
    });
  if (options.includes("nobarrier") || options.includes("barrier=0")) {
    const meaning = "A sync does not flush the disk's cache, so a loss of power can lose acknowledged records.";
    return warning("disk", `${summary} is mounted without barriers`, {
      meaning,
      remedy: "Remove the option from /etc/fstab, and mount the file system again.",
    });
  }
  return ok("disk", summary);
}

/**
 * Returns the median time of a small write with its sync, or undefined if no file without a name can be written there.
 */
async function measureSync(folder: string): Promise<number | undefined> {
  if (process.platform !== "linux") return undefined;
  let file: FileHandle | undefined;
  try {
    file = await open(folder, UNNAMED_FILE, 0o600);
    const timesMs: number[] = [];
    while (timesMs.length < SYNCS) {
      const startMs = systemClock.monotonicMs();
      await file.write(ownBuffer(4 * KIB).fill(1));
      await file.datasync();
      timesMs.push(systemClock.monotonicMs() - startMs);
    }
    return timesMs.sort((a, b) => a - b)[SYNCS >> 1];
  } catch {
    return undefined;
  } finally {
    await file?.close();
  }
}

export function judgeSync(medianMs: number | undefined): Finding {
  if (medianMs === undefined)
    return skipped("disk", "the time of a sync cannot be measured without a change to the data folder");
  const summary = `a sync takes ${formatDuration(medianMs)}`;
  if (medianMs <= SYNC_MS_MAX) return ok("disk", summary);
  return warning("disk", summary, {
    meaning: "Every acknowledgement waits for a sync.",
    remedy: "Use a local SSD that no other program keeps busy.",
  });
}

/** @param limits the text of `/proc/PID/limits` */
export function judgeOpenFiles(
  limits: string,
  { logs, whose }: { readonly logs: number; readonly whose: string },
): Finding {
  // Node raises its soft limit to the hard limit when it starts.
  const limit = Number(/^Max open files\s+\S+\s+(\d+)/m.exec(limits)?.[1]);
  if (Number.isNaN(limit)) return skipped("disk", "the limit of open files is unknown");
  const summary = `${whose} may open ${formatCount(limit)} files`;
  if (limit > logs + SPARE_FILES) return ok("disk", summary);
  return warning("disk", summary, {
    meaning:
      `The broker needs one for each of its ${formatCount(logs)} logs and for each connection. ` +
      "At the limit, replicas stop and connections fail.",
    remedy:
      "Set LimitNOFILE=262144 in the unit of systemd, or --ulimit nofile=262144 for a container, " +
      "and restart the broker.",
  });
}
