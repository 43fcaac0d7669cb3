/** Runs all checks of `quire doctor`. */
import { readFile } from "node:fs/promises";
import { toQuireError } from "../../base/errors.ts";
import { nodeId as asNodeId } from "../../base/ids.ts";
import { systemClock } from "../../base/system-ports.ts";
import { isLost } from "../../core/cluster/lost-broker.ts";
import { nodeFiles } from "../../core/storage/disk/node-files.ts";
import { type Identity, readIdentity } from "../../core/storage/identity.ts";
import { TimeFile } from "../../core/storage/time-file.ts";
import type { MachineSize } from "../../node/machine-size.ts";
import type { Config } from "../../server/config/settings.ts";
import { checkClock } from "./check-clock.ts";
import { type ContentsOptions, checkContents } from "./check-contents.ts";
import { checkDisk } from "./check-disk.ts";
import { checkFolder } from "./check-folder.ts";
import { checkOwnAddresses, judgePeer, type PeerAddress, type ProbedPeer, peerName } from "./check-network.ts";
import { checkQuorums, IF_DOUBT_HALTS, type Leaderless } from "./check-quorums.ts";
import { checkCores, checkExpiries, checkSettings } from "./check-settings.ts";
import { checkStore } from "./check-store.ts";
import { isInUse } from "./disk-copy.ts";
import { type Finding, refusal, skipped, warning } from "./finding.ts";
import type { Copy, FolderContents } from "./folder-contents.ts";
import { openTransport } from "./open-transport.ts";
import { probeBroker } from "./probe-broker.ts";

/** The cluster as its running brokers report it to a client. */
export interface ClusterReport {
  readonly findings: readonly Finding[];
  /** Undefined if no broker has reported. */
  readonly brokers?: readonly KnownBroker[];
  /** The replica sets that are known to have no leader, including the metadata. */
  readonly leaderless: readonly Leaderless[];
}

export interface KnownBroker {
  readonly nodeId: number;
  readonly incarnation: string;
  readonly peerAddress: string;
  /** Whether any broker that has reported reaches this one. Absent in stored metadata. */
  readonly alive?: boolean;
}

export interface ExamineOptions extends ContentsOptions {
  /** The settings of all brokers of this machine. */
  readonly machine: readonly Config[];
  /** Without it, idle cores are not reported. */
  readonly size?: MachineSize;
  /** Connects to the examined broker. */
  readonly askCluster: () => Promise<ClusterReport>;
  /** Connects to other brokers, at these addresses for clients. */
  readonly askOthers?: (addresses: readonly string[]) => Promise<ClusterReport>;
}

export interface Examination {
  readonly nodeId: number;
  readonly isRunning: boolean;
  readonly findings: readonly Finding[];
}

const NEEDS_STOP = skipped(
  "logs",
  "the databases, the journal and the logs are checked only while the broker is stopped",
);

export async function examine(options: ExamineOptions): Promise<Examination> {
  const { config } = options;
  const wasRunning = await isInUse(config.dataFolder);
  const folder = await checkFolder(config, wasRunning);
  const read = folder.isReadable && !wasRunning ? await checkContents(options) : undefined;
  // If the broker has started meanwhile, its writes may have looked like damage.
  const isRunning = wasRunning || (await isInUse(config.dataFolder));
  const stored = isRunning ? undefined : read;
  const own = isRunning ? await options.askCluster() : undefined;
  const known = own?.brokers ?? (stored?.contents && [...stored.contents.metadata.sections.brokers.all.values()]);
  const { certificates, judge, peers } = await checkPeers(
    config,
    folder.identity,
    peerAddresses(
      config,
      known?.filter((broker) => !isLost(broker)),
    ),
  );
  const clocks = peers.flatMap(({ probe, ...peer }) =>
    probe.kind === "answer" && probe.clockAheadMs !== undefined
      ? [{ name: peerName(peer), aheadMs: probe.clockAheadMs }]
      : [],
  );
  const lost = (known ?? []).filter(isLost);
  const others =
    own?.brokers === undefined ? await reportOfOthers(options, peers, folder.identity, isRunning) : undefined;
  const cluster = own && others ? withoutOwnView(own, others) : own;
  // This machine may fail to reach a broker that the others reach.
  const running = new Set((own?.brokers ?? others?.brokers)?.flatMap(({ nodeId, alive }) => (alive ? nodeId : [])));
  const missing = (await missingBrokers(peers, folder.identity, options.machine)).filter((id) => !running.has(id));
  const findings = [
    checkSettings(config),
    ...(options.size === undefined ? [] : checkCores(config, options.size)),
    ...certificates,
    ...folder.findings,
    ...(isRunning ? [NEEDS_STOP] : (stored?.findings ?? [])),
    ...(await checkDisk({ config, pid: isRunning ? await brokerPid(config) : undefined })),
    ...checkClock({
      savedMs: await new TimeFile(nodeFiles, config.dataFolder).load(),
      nowMs: systemClock.wallMs(),
      peers: clocks,
    }),
    ...(await checkOwnAddresses(config, isRunning)),
    ...judge(running),
    ...(await checkStore(config)),
    ...(isRunning ? [] : lost.map(stillLost)),
    ...(cluster?.findings ?? []),
    ...checkQuorums(
      { missing, lost: lost.map(({ nodeId }) => nodeId), copies: copiesInUse(stored?.contents), cluster },
      options.doctorCommand,
    ),
  ];
  return { nodeId: config.nodeId, isRunning, findings };
}

/**
 * Asks the brokers that have answered the probe, if the examined one runs but does not report, or is stopped and does
 * not reach all others. Returns undefined if they do not report either.
 */
async function reportOfOthers(
  { askOthers }: ExamineOptions,
  peers: readonly ProbedPeer[],
  identity: Identity | undefined,
  isRunning: boolean,
): Promise<ClusterReport | undefined> {
  const addresses = peers.flatMap(({ probe }) =>
    probe.kind === "answer" && identity?.clusterId !== undefined && probe.answer.clusterId === identity.clusterId
      ? probe.answer.broker.address
      : [],
  );
  if (addresses.length === 0 || (!isRunning && addresses.length === peers.length)) return undefined;
  const report = await askOthers?.(addresses);
  return report?.brokers === undefined ? undefined : report;
}

/** Keeps the finding that the examined broker does not report, but takes the state of the cluster from the others. */
const withoutOwnView = (own: ClusterReport, others: ClusterReport): ClusterReport => ({
  ...others,
  findings: [
    ...own.findings.map(({ remedy = "", ...finding }) => ({
      ...finding,
      remedy: remedy.replace(` ${IF_DOUBT_HALTS}`, ""),
    })),
    ...others.findings,
  ],
});

/** A broker deletes the other copies when it starts. */
const copiesInUse = (contents: FolderContents | undefined): readonly Copy[] =>
  contents?.copies.filter(
    ({ replicaSetId, replicaId }) =>
      !contents.metadata.isDeleted(replicaSetId) && !contents.metadata.isMovedAway(replicaSetId, replicaId),
  ) ?? [];

const stillLost = ({ nodeId }: KnownBroker): Finding =>
  warning("cluster", `broker ${nodeId} was declared lost in a recovery, and is not replaced yet`, {
    meaning: "Its partitions lack a replica.",
    remedy: `Start it with an empty data folder, or add a broker and run quire broker replace ${nodeId} NEW.`,
  });

/**
 * Returns the addresses of the other brokers. `peers` may still name founders that were removed, so it counts in full
 * only if no brokers are known.
 */
export function peerAddresses(
  { nodeId: self, peers, join }: Config,
  known: readonly KnownBroker[] | undefined,
): PeerAddress[] {
  const configured = peers.filter(({ nodeId }) => known?.some((broker) => broker.nodeId === nodeId) ?? true);
  const all = [
    ...(known ?? []).map(({ nodeId, peerAddress }) => ({ nodeId, address: peerAddress })),
    ...configured,
    ...(known === undefined ? join.map((address) => ({ nodeId: undefined, address })) : []),
  ].filter(({ nodeId }) => nodeId !== self);
  return [...new Map(all.map((peer) => [peerName(peer), peer])).values()];
}

async function checkPeers(config: Config, identity: Identity | undefined, addresses: readonly PeerAddress[]) {
  const transport = await openTransport(config).catch((thrown: unknown) => toQuireError(thrown).message);
  if (typeof transport === "string") {
    return {
      certificates: [refusal("certificates", transport)],
      judge: (): Finding[] => [skipped("network", "other brokers cannot be asked without certificates")],
      peers: [],
    };
  }
  try {
    const probed = await Promise.all(
      addresses.map(
        async (peer): Promise<ProbedPeer> => ({ ...peer, probe: await probeBroker(transport.dial, peer.address) }),
      ),
    );
    // A broker that has moved answers at one of its two addresses, which is enough.
    const answering = new Set(probed.filter(({ probe }) => probe.kind === "answer").map(({ nodeId }) => nodeId));
    const peers = probed.filter(
      ({ nodeId, probe }) => probe.kind === "answer" || nodeId === undefined || !answering.has(nodeId),
    );
    const judge = (running: ReadonlySet<number>): Finding[] =>
      peers.map((peer) => judgePeer(peer, { config, identity, running, tlsFailureAt: transport.tlsFailureAt }));
    return { certificates: checkExpiries(transport.certificateExpiries(), systemClock.wallMs()), judge, peers };
  } finally {
    transport.close();
  }
}

/**
 * Returns the brokers that are gone, or have lost their data. A broker that accepts connections is there, even if TLS
 * fails or it does not answer in time. The brokers of a machine stop together, so one of this machine is not missing
 * while its data folder is here. A recovery that named such a broker as lost would discard its records.
 */
async function missingBrokers(
  peers: readonly ProbedPeer[],
  identity: Identity | undefined,
  machine: readonly Config[],
): Promise<number[]> {
  if (identity?.clusterId === undefined) return [];
  const missing = new Set(peers.flatMap(({ nodeId }) => nodeId ?? []));
  for (const { nodeId = 0, probe } of peers) {
    if (probe.kind === "protocol" || (probe.kind === "answer" && probe.answer.clusterId !== undefined))
      missing.delete(nodeId);
  }
  for (const { nodeId, dataFolder } of machine) {
    const found = await readIdentity(nodeFiles, dataFolder, asNodeId(nodeId)).catch(() => undefined);
    if (typeof found === "object" && found.clusterId === identity.clusterId) missing.delete(nodeId);
  }
  return [...missing].sort((a, b) => a - b);
}

/**
 * Returns undefined if the process id in the folder is not that of a broker here, for example because the broker runs
 * in another container.
 */
async function brokerPid({ dataFolder }: Config): Promise<number | undefined> {
  const textOf = (path: string): Promise<string> => readFile(path, "utf8").catch(() => "");
  const pid = Number(await textOf(`${dataFolder}/broker.pid`));
  return (await textOf(`/proc/${pid}/cmdline`)).split("\0").includes("server") ? pid : undefined;
}
