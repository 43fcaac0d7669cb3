import { nodeId } from "../base/ids.ts";
import type { Logger, Metrics } from "../base/ports.ts";
import { Scheduler } from "../base/scheduler/scheduler.ts";
import { ClusterClock } from "../core/cluster/cluster-clock.ts";
import type { ClusterMembershipStore } from "../core/cluster/formation/cluster-membership.ts";
import { openStamps, type StampedFolder } from "../core/rollback/open-stamps.ts";
import type { Stamps } from "../core/rollback/stamps.ts";
import { type DataFolder, openDataFolder } from "../core/storage/data-folder.ts";
import { DiskSpace } from "../core/storage/disk-space.ts";
import { DiskMonitor, type FormerMonitor } from "../core/storage/health/disk-monitor.ts";
import { watchFiles, watchStore } from "../core/storage/health/watched-ports.ts";
import { mismatch, NEWEST_DATA_FORMAT } from "../core/storage/identity.ts";
import type { OpenStore } from "../core/storage/replica-store.ts";
import { SegmentedLogs } from "../core/storage/segmented-logs.ts";
import { TimeFile } from "../core/storage/time-file.ts";
import type { Config } from "../server/config/settings.ts";
import type { BrokerPorts } from "./broker-ports.ts";
import { endAll } from "./end-all.ts";
import { explainUnusable } from "./unusable-folder.ts";

interface DiskOptions {
  readonly config: Config;
  readonly ports: BrokerPorts;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Absent in tools, which have no other work. */
  readonly scheduler?: Scheduler;
  /** The monitor of the disk before the data folder was reopened. */
  readonly formerMonitor?: FormerMonitor | undefined;
}

/** The parts of a broker that use its disk. */
export interface Disk {
  readonly folder: DataFolder;
  readonly logs: SegmentedLogs;
  readonly membership: ClusterMembershipStore;
  readonly stamps: Stamps;
  readonly space: DiskSpace;
  readonly monitor: DiskMonitor;
  /** The cluster time. It continues from the time that is stored on the disk. */
  readonly time: ClusterClock;
  close(): Promise<void>;
}

const MEMBERSHIP_KEY = "membership";

/**
 * @throws QuireError INVALID_SETTING if the operating system refuses the data folder; DATA_FOLDER_IN_USE,
 *   DATA_FOLDER_MISMATCH, DISK_FULL, LOG_CORRUPT
 */
export async function openDisk(options: DiskOptions): Promise<Disk> {
  const { config, ports, logger, metrics, scheduler = new Scheduler(ports.clock) } = options;
  const { clock, random, pid } = ports;
  const { reserveBytes, hungAfterMs } = config.disk;
  const ofDisk = { files: ports.files, folder: config.dataFolder, clock, reserveBytes };
  const space = new DiskSpace({ ...ofDisk, brokers: config.processes });
  const monitor = new DiskMonitor({ ...ofDisk, space, hungAfterMs, former: options.formerMonitor });
  const files = watchFiles(ports.files, monitor.optional);
  const openStore: OpenStore = async (...given) => watchStore(await ports.openStore(...given), monitor.essential);
  const folder = await openDataFolder({
    files,
    openStore,
    folder: config.dataFolder,
    nodeId: nodeId(config.nodeId),
    pid,
    random,
    logger: logger.child({ part: "disk" }),
  }).catch((thrown: unknown) => {
    throw explainUnusable(config.dataFolder, thrown);
  });
  const { store } = folder;
  let stamped: StampedFolder;
  try {
    await checkMembership(folder, config.dataFolder);
    stamped = await openStamps({ files, clock, random, folder, path: config.dataFolder, logger });
  } catch (error) {
    await folder.close();
    throw error;
  }
  await space.look().catch(async (error: unknown) => {
    await stamped.close();
    await folder.close();
    throw error;
  });
  const time = await ClusterClock.open({
    clock,
    logger: logger.child({ part: "time" }),
    saved: new TimeFile(files, config.dataFolder),
  });
  const logs = new SegmentedLogs({
    files: watchFiles(ports.files, monitor.essential),
    // A bad sector must not make the disk sick at every retry of its repair. The verification reports it.
    verifierFiles: ports.files,
    clock,
    time,
    metrics,
    folder: folder.logs,
    journal: { folder: folder.journal, appendBytesMax: config.journal.appendBytesMax },
    small: {
      logBytesMax: config.disk.smallLogBytesMax,
      isAllowed: () => folder.identity.formatVersion >= NEWEST_DATA_FORMAT,
    },
    marks: stamped.stamps.marks,
    scheduler,
    store,
    cacheBytes: config.cache.bytesMax,
  });
  return {
    folder,
    logs,
    membership: { load: () => store.get(MEMBERSHIP_KEY), save: (membership) => store.put(MEMBERSHIP_KEY, membership) },
    stamps: stamped.stamps,
    space,
    monitor,
    time,
    close: () =>
      endAll([
        () => monitor.close(),
        () => space.close(),
        () => time.close(),
        () => logs.close(),
        () => stamped.close(),
        () => folder.close(),
      ]),
  };
}

/**
 * Refuses a data folder whose database has lost its content, which includes the terms and votes of this broker's
 * replicas. Without them, a replica could vote twice in a term, so the broker must not return with its old identity.
 * With a new data folder, it can join the cluster again. A crash does not cause this state, because the membership is
 * written before the identity file names the cluster.
 */
async function checkMembership({ identity, store }: DataFolder, folder: string): Promise<void> {
  if (identity.clusterId === undefined || (await store.get(MEMBERSHIP_KEY)) !== undefined) return;
  const found = `its identity file names cluster ${identity.clusterId}, and its database belongs to none`;
  throw mismatch(
    folder,
    found,
    "restore the database, or remove the folder and restart this broker, " +
      "which then gets its data from the other brokers",
    {
      clusterId: identity.clusterId,
    },
  );
}
