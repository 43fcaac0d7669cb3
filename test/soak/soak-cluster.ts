import { randomInt } from "node:crypto";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { connect, type Quire } from "quiremq";
import { folderSize, HOLDINGS_ARGUMENTS, readHoldings } from "../../scripts/bench/holdings.ts";
import { METADATA_REPLICA_SET } from "../../src/base/ids.ts";
import { untilComplete } from "../../src/cli/status/until-complete.ts";
import { Probes } from "../../src/tools/bench/probes/probes.ts";
import { LocalCluster } from "../../src/tools/local-cluster/local-cluster.ts";
import { countFiles } from "./count-files.ts";
import type { FlowContext } from "./flows/flow.ts";
import type { Sample } from "./judge-growth.ts";
import { timing } from "./timing.ts";

export const NODE_IDS = [1, 2, 3];

const SETTINGS = {
  "topics-retention-ms": timing.retentionMs,
  "topics-segment-age-ms": timing.segmentAgeMs,
  "producers-expire-ms": timing.expiryMs,
  "groups-expire-ms": timing.expiryMs,
};

export interface SoakClusterOptions {
  readonly folder: string;
  readonly onLine: (nodeId: number, line: string) => void;
  readonly onProblem: (problem: string) => void;
}

/** Three broker processes with all protocols and probes. */
export class SoakCluster implements FlowContext {
  readonly admin: Quire;
  readonly #options: SoakClusterOptions;
  readonly #local: LocalCluster;
  readonly #probes: Probes;
  /** The CPU time of each broker process at its last sample. */
  readonly #cpuSeconds = new Map<number, number>();

  private constructor(options: SoakClusterOptions, local: LocalCluster, probes: Probes, admin: Quire) {
    this.#options = options;
    this.#local = local;
    this.#probes = probes;
    this.admin = admin;
  }

  static async start(options: SoakClusterOptions): Promise<SoakCluster> {
    const { folder, onLine, onProblem } = options;
    const probes = await Probes.listen();
    const local = await LocalCluster.start({
      folder: join(folder, "data"),
      brokers: NODE_IDS.length,
      http: true,
      listenerPortBases: { kafka: "free", amqp: "free", mqtt: "free", rocketmq: "free" },
      flags: Object.entries(SETTINGS).flatMap(([name, ms]) => [`--${name}`, `${ms}ms`]),
      nodeArguments: [
        ...probes.nodeArguments,
        ...HOLDINGS_ARGUMENTS,
        ...["--heapsnapshot-signal=SIGUSR2", `--diagnostic-dir=${folder}`],
      ],
      onLine,
      onDeath: ({ nodeId }, how) => onProblem(`broker ${nodeId} has ended with ${how}`),
    });
    const admin = await connect({ brokers: local.addresses, connectTimeoutMs: timing.stallMs });
    const cluster = new SoakCluster(options, local, probes, admin);
    await cluster.#untilComplete();
    return cluster;
  }

  get cpuSeconds(): number {
    return [...this.#cpuSeconds.values()].reduce((sum, seconds) => sum + seconds, 0);
  }

  readonly addresses: FlowContext["addresses"] = (protocol) => {
    const all = protocol === "grpc" ? this.#local.addresses : this.#local.listenerAddresses(protocol);
    const first = randomInt(all.length);
    return [...all.slice(first), ...all.slice(0, first)];
  };

  /** Restarts a broker, and waits until it has caught up. */
  async restart(nodeId: number): Promise<void> {
    const broker = this.#local.broker(nodeId);
    if (!(await broker.stop())) this.#options.onProblem(`broker ${nodeId} did not stop in time, and was killed`);
    await broker.start();
    await this.#untilComplete();
  }

  saveHeap(nodeId: number): void {
    this.#local.broker(nodeId).signal("SIGUSR2");
  }

  /** Returns a sample of each running broker. It also reads their metrics, as the monitoring of a real cluster does. */
  async sample(atMs: number): Promise<Sample[]> {
    const scrape = async (address: string) =>
      await (await fetch(`http://${address}/metrics`, { signal: AbortSignal.timeout(timing.callMs) })).text();
    // A broker may be restarting.
    await Promise.allSettled(this.#local.httpAddresses.map(scrape));
    const samples: Sample[] = [];
    const holdings = await readHoldings(this.#probes);
    for (const { nodeId, pid } of this.#local.brokers) {
      const held = holdings.get(pid);
      if (held === undefined) continue;
      this.#cpuSeconds.set(pid, held.cpuSeconds);
      samples.push({
        ...{ atMs: Math.round(atMs), nodeId, pid, residentBytes: held.residentBytes },
        ...(await measureDisk(join(this.#options.folder, "data", `broker-${nodeId}`))),
        heapBytes: held.liveHeapBytes - held.codeBytes,
        codeBytes: held.codeBytes,
        bufferBytes: held.liveBufferBytes,
        openFiles: held.openFiles,
        metadataBytes: held.metadataBytes ?? null,
      });
    }
    return samples;
  }

  async stop(): Promise<void> {
    await this.admin.close();
    if (!(await this.#local.stop())) this.#options.onProblem("a broker did not stop in time, and was killed");
    this.#probes.close();
  }

  #untilComplete(): Promise<unknown> {
    return untilComplete(this.admin, { brokers: NODE_IDS.length, timeoutMs: timing.stallMs });
  }
}

/** Measures a whole data folder. Both copies of the database count, because they contain the small logs. */
async function measureDisk(folder: string) {
  const bytesOf = async (...path: string[]): Promise<number> => (await folderSize(join(folder, ...path))).bytes;
  const name = (await readdir(join(folder, "logs"))).find((each) => each.startsWith(`${METADATA_REPLICA_SET}-`));
  const metadataLogBytes = name === undefined ? 0 : await bytesOf("logs", name);
  const { bytes } = await folderSize(folder);
  return {
    diskBytes: bytes - metadataLogBytes,
    diskFiles: await countFiles(folder),
    metadataLogBytes,
    databaseBytes: (await bytesOf("db")) + (await bytesOf("db-copy")),
    journalBytes: await bytesOf("journal"),
  };
}
