/**
 * The checks of a data folder that are possible while its broker runs: identity, owner and modes, and the remains of
 * earlier failures.
 */

import { type Dirent, lstatSync, readdirSync, statSync } from "node:fs";
import { access, constants, readdir, stat } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { toQuireError } from "../../base/errors.ts";
import { METADATA_REPLICA_SET, nodeId } from "../../base/ids.ts";
import { formatBytes, plural } from "../../base/text/format.ts";
import { shellWord } from "../../base/text/shell-word.ts";
import { LOST_RECORDS_FOLDER } from "../../core/rollback/lost-records.ts";
import { nodeFiles } from "../../core/storage/disk/node-files.ts";
import { type Identity, readIdentity } from "../../core/storage/identity.ts";
import { FAILED_NAME, UNSURE_NAME } from "../../core/storage/segments/checkpoint.ts";
import { FAILURE_MARK_SUFFIX } from "../../core/storage/small/failure-marks.ts";
import { isBrokerFolder } from "../../server/config/machine-brokers.ts";
import type { Config } from "../../server/config/settings.ts";
import { type Finding, listed, ok, problem, refusal, warning } from "./finding.ts";

/** The folder inside a data folder to which a recovery moves the logs that it does not use. */
export const UNUSED_LOGS = "before-recovery";

export interface FolderCheck {
  readonly findings: readonly Finding[];
  /** Whether the folder has contents that further checks can read. */
  readonly isReadable: boolean;
  readonly identity?: Identity;
}

interface Entry {
  readonly path: string;
  readonly uid: number;
  readonly mode: number;
  readonly size: number;
}

/**
 * The folder of a machine's first broker contains those of the further ones, which are checked by themselves, and their
 * data after `moveAwayCommand`.
 */
const isOwn = (name: string): boolean => name !== "lost+found" && !isBrokerFolder(name.replace(/\..*/, ""));

/**
 * Returns the shell command that moves a broker's data to a folder beside its own. The data of further brokers stays,
 * because they may be running.
 */
export function moveAwayCommand(folder: string, suffix: string): string {
  const from = shellWord(folder);
  const to = shellWord(`${folder}.${suffix}`);
  // A mount point cannot be moved. If a link were moved, the broker would start on another disk.
  const found = lstatSync(folder);
  const isMovable = found.isDirectory() && found.dev === statSync(dirname(folder)).dev;
  if (isMovable && readdirSync(folder).every(isOwn)) return `mv ${from} ${to}`;
  return (
    `mkdir -m 700 ${to} && find ${from}/ -mindepth 1 -maxdepth 1 ` +
    `! -name 'broker-*' ! -name lost+found -exec mv {} ${to} \\;`
  );
}

export async function checkFolder(config: Config, isRunning: boolean): Promise<FolderCheck> {
  const folder = resolve(config.dataFolder);
  try {
    const names = await nodeFiles.list(folder);
    if (names === undefined || !names.some(isOwn)) return { findings: [await checkUnused(folder)], isReadable: false };
    const identity = await readIdentity(nodeFiles, folder, nodeId(config.nodeId));
    const entries = await entriesOf(folder);
    const findings = [
      checkIdentity(folder, identity, isRunning),
      ...checkOwner(folder, entries),
      ...checkRemains(folder, entries, isRunning),
    ];
    return { findings, isReadable: true, ...(typeof identity === "object" && { identity }) };
  } catch (thrown) {
    return { findings: [await explain(folder, thrown)], isReadable: false };
  }
}

/** Returns the folder itself, or the nearest folder above it that exists. */
export async function nearestFolder(path: string): Promise<string> {
  const found = await stat(path).catch(() => undefined);
  return found?.isDirectory() === true || dirname(path) === path ? path : nearestFolder(dirname(path));
}

async function checkUnused(folder: string): Promise<Finding> {
  const parent = await nearestFolder(folder);
  try {
    await access(parent, constants.W_OK | constants.X_OK);
  } catch {
    return problem("folder", `${folder} has no data, and this user cannot write to ${parent}`, {
      meaning: "The broker does not start as this user.",
      remedy: "Create the folder for the user that runs the broker.",
      command: `sudo install -d -m 700 -o ${process.getuid?.()} ${shellWord(folder)}`,
    });
  }
  return warning("folder", `${folder} has no data`, {
    meaning:
      "The broker starts with a new disk. If the cluster knows its node id, the former disk can never be used again.",
    remedy:
      "If this broker has run before, check the setting dataFolder, and that its disk is mounted. " +
      "A new broker needs nothing.",
  });
}

async function explain(folder: string, thrown: unknown): Promise<Finding> {
  const { code, message } = thrown as NodeJS.ErrnoException;
  if (code === undefined) return refusal("folder", toQuireError(thrown).message);
  const meaning = "The data folder was not checked. The broker does not start if it gets the same error.";
  if (code !== "EACCES")
    return problem("folder", message, {
      meaning,
      remedy: "Check the setting dataFolder, and the kernel's log for errors of the disk.",
    });
  const owner = (await stat(folder).catch(() => undefined))?.uid;
  const remedy =
    `Run quire doctor as the user that runs the broker${owner === undefined ? "" : ` (user ${owner} owns the folder)`}. ` +
    "That user must own all files.";
  return problem("folder", message, { meaning, remedy });
}

function checkIdentity(folder: string, identity: Identity | "damaged" | undefined, isRunning: boolean): Finding {
  if (typeof identity !== "object") {
    return warning("folder", `the identity file in ${folder} is ${identity ?? "missing"}`, {
      meaning: "The broker restores the file from its database when it starts, if the database has a copy.",
      remedy: isRunning ? "Restart the broker." : "Start the broker.",
    });
  }
  const cluster = identity.clusterId === undefined ? "no cluster yet" : `cluster ${identity.clusterId}`;
  return ok(
    "folder",
    `${folder} belongs to broker ${identity.nodeId} of ${cluster}, has format ${identity.formatVersion}, ` +
      `and is ${isRunning ? "in use" : "not in use"}`,
  );
}

/** Returns the folder and everything in it. Skips the files that a running broker removes meanwhile. */
async function entriesOf(path: string, kind?: Dirent): Promise<Entry[]> {
  try {
    const { uid, mode, size } = await stat(path);
    const entries = [{ path, uid, mode, size }];
    if (kind?.isFile() === true) return entries;
    const inside = (await readdir(path, { withFileTypes: true })).filter(({ name }) => isOwn(name));
    for (const each of inside)
      if (each.isFile() || each.isDirectory())
        for (const entry of await entriesOf(join(path, each.name), each)) entries.push(entry);
    return entries;
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw thrown;
  }
}

function checkOwner(folder: string, [top, ...inside]: readonly Entry[]): Finding[] {
  // On Windows, Node reports the owner 0, and that all users may write.
  if (top === undefined || process.platform === "win32") return [];
  const findings: Finding[] = [];
  // The root of a mounted volume often belongs to root, while the broker writes to it as a member of its group.
  const owner = top.uid === 0 ? (inside.find(({ uid }) => uid !== 0)?.uid ?? 0) : top.uid;
  const foreign = inside.filter(({ uid }) => uid !== owner).map(({ path }) => path);
  if (foreign.length > 0) {
    findings.push(
      problem("folder", `user ${owner} owns the data folder, but not ${listed(foreign)}`, {
        meaning:
          "The broker cannot write these files. " +
          "This happens after a broker was once started by another user, such as root.",
        remedy: "Give all files to the user that runs the broker.",
        command: `sudo chown -R ${owner} ${shellWord(folder)}`,
      }),
    );
  }
  const locked = [top, ...inside].filter(({ mode }) => (mode & 0o600) !== 0o600).map(({ path }) => path);
  if (locked.length > 0) {
    const advice = {
      meaning: "The broker cannot use these files.",
      remedy: "Permit it.",
      command: `chmod -R u+rwX ${shellWord(folder)}`,
    };
    findings.push(problem("folder", `the owner may not read and write ${listed(locked)}`, advice));
  }
  if ((top.mode & 0o002) !== 0) {
    const advice = {
      meaning: "They can replace its records and users.",
      remedy: "Close the folder.",
      command: `chmod o-rwx ${shellWord(folder)}`,
    };
    findings.push(warning("folder", "all users of this machine may write to the data folder", advice));
  }
  return findings;
}

function checkRemains(folder: string, entries: readonly Entry[], isRunning: boolean): Finding[] {
  const findings: Finding[] = [];
  const endings = [`/${FAILED_NAME}`, `/${UNSURE_NAME}`, FAILURE_MARK_SUFFIX];
  const marked = entries.flatMap(({ path }) =>
    endings.filter((ending) => path.endsWith(ending)).map((ending) => path.slice(0, -ending.length)),
  );
  const failed = [...new Set(marked)].filter((log) => /\/logs\/\d+-\d+$/.test(log));
  if (failed.length > 0) {
    findings.push(
      problem("logs", `a write, a sync or the opening has failed in ${listed(failed)}`, {
        meaning: "These replicas have stopped, because the disk was full or reports errors.",
        remedy:
          "Look for the cause in the broker's log and the kernel's. " +
          `Free space or replace the disk${isRunning ? ". The broker continues when it can write" : ", then start the broker"}.`,
        command: "sudo dmesg --level=err,warn",
      }),
    );
  }
  const sizeOf = (paths: readonly string[]): string =>
    formatBytes(
      entries.reduce((sum, { path, size }) => sum + (paths.some((each) => path.startsWith(`${each}/`)) ? size : 0), 0),
    );
  const remedy = "Delete the files when quire cluster status shows that every replica is complete.";
  const damaged = entries.map(({ path }) => path).filter((path) => /\/logs\/\d+-\d+\.damaged$/.test(path));
  if (damaged.length > 0) {
    const meaning =
      "The broker has found damage there, and has filled the replicas again from the others. " +
      "A disk that damages data repeatedly needs replacing.";
    const command = `rm -r ${shellWord(join(folder, "logs"))}/*.damaged`;
    findings.push(
      warning("logs", `${plural(damaged.length, "damaged log")} set aside, ${sizeOf(damaged)}`, {
        meaning,
        remedy,
        command,
      }),
    );
  }
  const losses = entries.map(({ path }) => path).filter((path) => dirname(path) === join(folder, LOST_RECORDS_FOLDER));
  // The folder of the cluster metadata has no records.
  const firstLoss = losses.find((path) => !basename(path).startsWith(`${METADATA_REPLICA_SET}-`)) ?? losses[0];
  if (firstLoss !== undefined) {
    findings.push(
      problem("logs", `the cluster may have lost records of ${plural(losses.length, "log")}, ${sizeOf(losses)}`, {
        meaning: "A data folder went back in time while no other replica of these records was running.",
        remedy: `Save the records of each folder in ${dirname(firstLoss)}, send them again, and delete the folder.`,
        command: `quire doctor lost-records ${shellWord(firstLoss)}`,
      }),
    );
  }
  const unused = join(folder, UNUSED_LOGS);
  if (entries.some(({ path }) => path === unused)) {
    const meaning = "The recovery has used the more complete logs of other brokers. These files only take space.";
    findings.push(
      warning("logs", `logs from before a recovery are kept, ${sizeOf([unused])}`, {
        meaning,
        remedy,
        command: `rm -r ${shellWord(unused)}`,
      }),
    );
  }
  return findings;
}
