import { rmSync } from "node:fs";
import { join } from "node:path";
import { untilComplete } from "../../src/cli/status/until-complete.ts";
import type { ConnectOptions, CreateTopicOptions, Quire, Topic } from "../../src/client/index.ts";
import { Probes } from "../../src/tools/bench/probes/probes.ts";
import { LocalCluster, type LocalClusterOptions } from "../../src/tools/local-cluster/local-cluster.ts";
import type { Client } from "./builds.ts";
import { probeArguments, probeMeter } from "./costs.ts";
import { HOLDINGS_ARGUMENTS } from "./holdings.ts";
import { createFolder } from "./programs.ts";
import type { Meter, Setup } from "./scenario.ts";

export const BROKERS = 3;
const TIMEOUT_MS = 120_000;

type ClusterOptions = Pick<LocalClusterOptions, "http" | "listenerPortBases" | "flags" | "flagsOf"> &
  Pick<ConnectOptions, "tls"> & {
    /** Whether the probes also report `Holdings`. */
    readonly withHoldings?: boolean;
    /** Those beyond the founders, `BROKERS`, join the cluster. */
    readonly brokers?: number;
  };

/**
 * Brokers and a client of the side's build. Only a cluster that must end before its side needs to be disposed.
 */
export interface Cluster extends AsyncDisposable {
  readonly local: LocalCluster;
  readonly quire: Quire;
  readonly probes: Probes;
  dataFolder(nodeId: number): string;
  /** @param noun what the work counts, such as "job" */
  meter(noun: string): Meter;
  /** Creates a topic for bytes, with the durability of the run, and waits for its replicas. */
  createTopic(name: string, options: CreateTopicOptions): Promise<Topic<Uint8Array>>;
  untilComplete(): Promise<unknown>;
}

export async function startCluster(
  { build, fsync, isTraced = false }: Pick<Setup, "build" | "fsync" | "isTraced">,
  { tls, withHoldings = false, brokers = BROKERS, ...options }: ClusterOptions = {},
): Promise<Cluster> {
  const { connect, bytes } = (await import(build.client)) as Client;
  const folder = createFolder("cluster");
  const probes = await Probes.listen();
  const local = await LocalCluster.start({
    ...options,
    folder,
    brokers: BROKERS,
    program: build.program,
    node: build.node,
    nodeArguments: [...probeArguments(probes, { isTraced }), ...(withHoldings ? HOLDINGS_ARGUMENTS : [])],
  });
  // Left alone, the brokers would stop cleanly, and write into the folder while it is removed.
  const kill = (): void => {
    for (const broker of local.brokers) broker.signal("SIGKILL");
  };
  process.once("exit", kill);
  while (local.brokers.length < brokers) await local.join();
  const quire = await connect({
    brokers: local.addresses,
    connectTimeoutMs: TIMEOUT_MS,
    adminTimeoutMs: TIMEOUT_MS,
    allowPlaintext: true,
    ...(tls && { tls }),
  });
  const cluster: Cluster = {
    local,
    quire,
    probes,
    dataFolder: (nodeId) => join(folder, `broker-${nodeId}`),
    meter: (noun) => probeMeter(probes, noun),
    untilComplete: () => untilComplete(quire, { brokers: local.brokers.length, timeoutMs: TIMEOUT_MS }),
    async createTopic(name, topicOptions) {
      const topic = quire.topic(name, { serializer: bytes });
      await topic.create({
        ...topicOptions,
        settings: { flush: fsync ? "batch" : "interval", ...topicOptions.settings },
      });
      await cluster.untilComplete();
      return topic;
    },
    async [Symbol.asyncDispose]() {
      await quire.close();
      process.off("exit", kill);
      kill();
      await Promise.all(local.brokers.map((broker) => broker.gone()));
      probes.close();
      rmSync(folder, { recursive: true, force: true });
    },
  };
  await cluster.untilComplete();
  return cluster;
}
