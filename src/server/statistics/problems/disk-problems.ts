import { describeDisk } from "../../../base/cluster/disk-health.ts";
import { type Sliced, scan } from "../../../base/scheduler/sliced.ts";
import { capitalized } from "../../../base/text/capitalized.ts";
import { formatBytes, formatDuration, plural } from "../../../base/text/format.ts";
import type { BrokerReport } from "../../../core/links/broker-report.ts";
import type { BrokerState, Snapshot } from "../snapshot.ts";
import type { Findings } from "./findings.ts";
import type { Problem } from "./problem.ts";
import { freeSpace, stopGrowth } from "./retention-advice.ts";
import { topicArguments, topicTitle } from "./topic-names.ts";

const SOON_MS = 24 * 3_600_000;
/**
 * A forecast must hold for a part of the forecast time, at most this long, because a short burst does not fill a disk.
 */
const FORECAST_MS_MAX = 300_000;
const FORECAST_PART = 1 / 120;
/** A shorter time does not show which topic grows. */
const GROWTH_MS_MIN = 10_000;
/** If topics cause less than this part of the used or growing space, something else fills the disk. */
const TOPICS_PART = 0.5;

/**
 * Brokers measure a shared disk at different times. In between, its free space changes by less than this part of its
 * size.
 */
const MEASURED_APART = 0.01;

/** Brokers on the same machine can share a disk. */
interface Disk {
  readonly brokers: readonly BrokerState[];
  readonly reports: readonly BrokerReport[];
  readonly name: string;
}

const FAULTS = {
  hung: {
    kind: "DISK_HUNG",
    remedy:
      "Check whether its volume is attached, throttled or overloaded, and read the kernel's log (dmesg). " +
      "The broker returns by itself when the disk is well",
  },
  failing: {
    kind: "DISK_FAILING",
    remedy:
      "Read the broker's log and the kernel's log (dmesg). The broker returns by itself when the disk writes again; " +
      "if the disk is broken, start the broker with an empty folder on a new one",
  },
} as const;

/** Finds disks that hang or fail. It needs no reports, which such a disk may prevent. */
function faultyDisks({ now, seen }: Pick<Findings, "now" | "seen">): Problem[] {
  return now.brokers.flatMap(({ info: { nodeId }, diskHealth, report }) => {
    if (diskHealth !== "hung" && diskHealth !== "failing") return [];
    const condition = describeDisk(nodeId, diskHealth);
    const leaders = report?.leaders ?? 0;
    const effect = leaders > 0 ? `, and the broker still leads ${plural(leaders, "partition")}` : "";
    return {
      ...FAULTS[diskHealth],
      summary: `${capitalized(condition)}${effect}`,
      sinceMs: seen.since(condition),
      nodeId,
    };
  });
}

/** Finds disks that hang, fail or are full, or will be full within a day. */
export function* diskProblems({ now, earlier, seen, names }: Findings): Sliced<Problem[]> {
  const problems = faultyDisks({ now, seen });
  for (const disk of disksOf(now)) {
    const { brokers, reports, name } = disk;
    const [first] = brokers;
    if (first === undefined) continue;
    const { nodeId } = first.info;
    const condition = `the disk of broker ${nodeId} is full`;
    if (brokers.some(({ diskHealth, report }) => diskHealth === "full" || report?.refusesRecords === true)) {
      problems.push({
        kind: "DISK_FULL",
        ...(yield* fullDisk(disk, { now, names })),
        sinceMs: seen.since(condition),
        nodeId,
      });
      continue;
    }
    const fullInMs = Math.min(...reports.map((report) => report.diskFullInMs ?? Number.POSITIVE_INFINITY));
    if (fullInMs > SOON_MS) continue;
    const sinceMs = seen.ongoingSince(`${condition} soon`, Math.min(FORECAST_MS_MAX, fullInMs * FORECAST_PART));
    if (sinceMs === undefined) continue;
    const { cause, ...advice } = yield* growthOf(disk, { now, earlier, names });
    problems.push({
      kind: "DISK_FULL_SOON",
      summary: `${name} will be full in ${formatDuration(fullInMs)} at the present rate${cause}`,
      ...advice,
      sinceMs,
      nodeId,
    });
  }
  return problems;
}

function disksOf({ brokers }: Snapshot): Disk[] {
  const disks: BrokerState[][] = [];
  for (const broker of brokers) {
    if (broker.report?.diskBytes === undefined && broker.diskHealth !== "full") continue;
    const sharing = disks.find(([first]) => first !== undefined && shareDisk(first, broker));
    if (sharing === undefined) disks.push([broker]);
    else sharing.push(broker);
  }
  return disks.map((sharing) => ({
    brokers: sharing,
    reports: sharing.flatMap(({ report }) => report ?? []),
    name:
      `The disk of ${sharing.length === 1 ? "broker" : "brokers"} ` +
      `${sharing.map(({ info }) => info.nodeId).join(", ")}`,
  }));
}

/**
 * Whether two brokers probably use the same disk. A machine can have several disks of the same size, but they are
 * rarely equally full.
 */
function shareDisk(a: BrokerState, b: BrokerState): boolean {
  const { diskBytes = 0, diskFreeBytes = 0 } = a.report ?? {};
  const difference = Math.abs(diskFreeBytes - (b.report?.diskFreeBytes ?? 0));
  return hostOf(a) === hostOf(b) && diskBytes === b.report?.diskBytes && difference <= MEASURED_APART * diskBytes;
}

const hostOf = ({ info }: BrokerState): string => info.address.slice(0, info.address.lastIndexOf(":"));

function* fullDisk(
  { reports, name }: Disk,
  findings: Pick<Findings, "now" | "names">,
): Sliced<Pick<Problem, "summary" | "remedy" | "topic">> {
  const { most: largest, totalBytes } = yield* summaryOf(yield* bytesByTopic(reports));
  const { diskBytes = 0, diskFreeBytes = 0 } = reports[0] ?? {};
  const summary = reports.some(({ refusesRecords }) => refusesRecords)
    ? `${name} is full, so ${reports.length === 1 ? "it accepts" : "they accept"} no records`
    : `${name} was full a moment ago, or has exhausted its quota`;
  if (largest === undefined || totalBytes < TOPICS_PART * (diskBytes - diskFreeBytes))
    return {
      summary: `${summary}; topics use only ${formatBytes(totalBytes)} of it`,
      remedy: "Find what else fills this disk, or enlarge it",
    };
  const [topic, bytes] = largest;
  return {
    summary: `${summary}; ${topicTitle(topic, findings)} uses the most space, ${formatBytes(bytes)}`,
    remedy: freeSpace(topic, findings.now, topicArguments(topic, findings)),
    topic,
  };
}

/** Says what fills a disk, and what to do. */
function* growthOf(
  { brokers, reports }: Disk,
  { now, earlier, names }: Pick<Findings, "now" | "earlier" | "names">,
): Sliced<Pick<Problem, "remedy" | "topic"> & { readonly cause: string }> {
  const elapsedMs = now.measuredMs - earlier.measuredMs;
  const former = brokers.flatMap(
    ({ info }) => earlier.brokers.find((broker) => broker.info.nodeId === info.nodeId)?.report ?? [],
  );
  const other = { cause: "", remedy: "Find what fills this disk, or enlarge it" };
  if (elapsedMs < GROWTH_MS_MIN || former.length < brokers.length) return other;
  const { most: fastest, totalBytes } = yield* summaryOf(yield* bytesByTopic(reports), yield* bytesByTopic(former));
  const usedBytes = (former[0]?.diskFreeBytes ?? 0) - (reports[0]?.diskFreeBytes ?? 0);
  if (fastest === undefined || totalBytes < TOPICS_PART * usedBytes)
    return { ...other, cause: ", but topics cause only a small part of the growth" };
  const [topic, bytes] = fastest;
  return {
    cause:
      `; ${topicTitle(topic, { names })} grows the fastest, ` +
      `by ${formatBytes(bytes)} in the last ${formatDuration(elapsedMs)}`,
    remedy: stopGrowth(topic, now, topicArguments(topic, { names })),
    topic,
  };
}

function* bytesByTopic(reports: readonly BrokerReport[]): Sliced<Map<string, number>> {
  const sizes = new Map<string, number>();
  for (const { topics } of reports)
    yield* scan(topics, ({ topic, logBytes }) => sizes.set(topic, (sizes.get(topic) ?? 0) + logBytes));
  return sizes;
}

interface SizeSummary {
  /** The topic with the most bytes. Undefined if no topic has any. */
  most: readonly [topic: string, bytes: number] | undefined;
  totalBytes: number;
}

/** Subtracts the `former` size from that of each topic. */
function* summaryOf(sizes: ReadonlyMap<string, number>, former?: ReadonlyMap<string, number>): Sliced<SizeSummary> {
  const summary: SizeSummary = { most: undefined, totalBytes: 0 };
  yield* scan(sizes, ([topic, size]) => {
    const bytes = size - (former?.get(topic) ?? 0);
    summary.totalBytes += bytes;
    if (bytes > (summary.most?.[1] ?? 0)) summary.most = [topic, bytes];
  });
  return summary;
}
