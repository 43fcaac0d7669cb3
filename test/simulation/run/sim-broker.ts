import type { DiskHealth } from "../../../src/base/cluster/disk-health.ts";
import { KIB } from "../../../src/base/limits.ts";
import type { ProcessUsage } from "../../../src/base/ports.ts";
import type { TierStore } from "../../../src/core/broker/tiers/tiers-port.ts";
import type { ReplicaManagerOptions } from "../../../src/core/replica/replica-manager-options.ts";
import { type RunningBroker, startBroker } from "../../../src/node/broker.ts";
import type { ReplicaManagerObserver } from "../../../src/node/create-replica-manager.ts";
import { resolve } from "../../../src/node/settings.ts";
import type { Config } from "../../../src/server/config/settings.ts";
import type { InstalledRouting } from "../../support/installed/sim-broker.ts";
import "../../support/installed/sim-broker.ts";
import type { LocalReplicaManager } from "../../../src/core/replica/replica-manager.ts";
import type { RunningProtocol } from "../../../src/protocols/protocol.ts";
import type { Routing } from "../../../src/server/routing/routing.ts";
import type { VerificationJob } from "../../../src/server/verification/verification-job.ts";
import { listenerFlags } from "../../../src/testing/broker-configs.ts";
import { Machine } from "../../../src/testing/kernel/machine.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import type { SimNetwork } from "../../../src/testing/network/sim-network.ts";
import { MemoryMetrics } from "../../support/memory-metrics.ts";
import { SimDisk } from "../disk/sim-disk.ts";
import type { World } from "../kernel/world.ts";
import type { LastingFault } from "./aftermath/lasting-faults.ts";
import type { ClusterObserver } from "./cluster-observer.ts";
import { traceLogger } from "./trace-logger.ts";

const CLIENT_PORT = 9701;
const PEER_PORT = 9801;
const DISK_BYTES = 64 * 1024 * 1024;
const FOLDER = "/data";
/** Smaller than the setting allows and than the data of a run, so that brokers read much from disk. */
const CACHE_BYTES = 64 * KIB;
const NO_USAGE: ProcessUsage = {
  memoryBytes: () => 0,
  processorMs: () => 0,
  watchEventLoop: () => ({ takeDelayMs: () => 0, stop: () => undefined }),
};

export interface SimBrokerOptions {
  readonly world: World;
  readonly network: SimNetwork;
  readonly nodeId: number;
  readonly founders: number;
  /** The number of all brokers in a run in which brokers join. Default: `founders`. */
  readonly brokers?: number;
  /** The only broker in the setting `join`. Default: all others. */
  readonly joinsThrough?: number;
  /**
   * Whether a founder with an empty disk waits for the call of a running cluster, like a broker with the default
   * settings.
   */
  readonly listensForCalls?: boolean;
  /** Default: the newest. */
  readonly foundingLevel?: number | undefined;
  readonly racks: number;
  readonly pace: number;
  readonly journalBytesMax: number;
  /** Default: 0, so that every log has files. */
  readonly smallLogBytesMax?: number;
  readonly inflightBytesMax: number;
  /** Whether consumer groups without members are kept for the whole run. */
  readonly keepsGroups?: boolean;
  readonly compactionMemoryBytes?: number | undefined;
  /** Whether the broker takes regular measurements, without which no disk is relieved. */
  readonly measures?: boolean;
  /** Whether the broker records `metrics`. */
  readonly hasMetrics?: boolean;
  /** The protocols that the broker serves beside gRPC, at their usual ports. */
  readonly listeners?: readonly string[];
  /** Further settings, by the names of their flags. */
  readonly flags?: Readonly<Record<string, string>>;
  /** Used if the flags name a store. */
  readonly openTierStore?: ((process: SimProcess, stopped: AbortSignal) => TierStore) | undefined;
  readonly observer: { observe(...parts: Parameters<ClusterObserver["observe"]>): ReplicaManagerObserver };
  readonly onLog?: (broker: SimBroker, message: string) => void;
  /** Called after the process has died, for any reason. */
  readonly onDeath: (broker: SimBroker) => void;
  /** Called before `onDeath` if the broker has ended by itself. */
  readonly onEnd: (broker: SimBroker, reason: unknown) => void;
}

/** A broker of the simulated cluster: a machine with a disk and, while the broker is up, a process. */
export class SimBroker {
  readonly nodeId: number;
  readonly machine: Machine;
  readonly disk: SimDisk;
  readonly address: string;
  /** The sums over all processes of this broker. */
  readonly metrics = new MemoryMetrics();
  process: SimProcess | undefined;
  /** The machine is not in use: before its broker joins, and after its removal. */
  isOff: boolean;
  /** Set while the broker is outside the core that must serve after the other faults. */
  lastingFault: LastingFault | undefined;
  replicas: LocalReplicaManager | undefined;
  routing: InstalledRouting | undefined;
  verification: VerificationJob | undefined;
  readonly #options: SimBrokerOptions;
  #config: Config;
  #running: RunningBroker | undefined;
  #stopping: AbortController | undefined;

  constructor(options: SimBrokerOptions) {
    this.#options = options;
    const { world, nodeId } = options;
    this.nodeId = nodeId;
    this.machine = new Machine({ world, name: `b${nodeId}` });
    this.disk = new SimDisk({ world, machine: this.machine, capacityBytes: DISK_BYTES });
    this.address = `${this.machine.name}:${CLIENT_PORT}`;
    this.isOff = nodeId > options.founders;
    this.#config = configOf(options, { isFounder: !this.isOff });
  }

  get config(): Config {
    return this.#config;
  }

  get isRunning(): boolean {
    return this.process !== undefined;
  }

  /** Undefined until the present process has started the broker. */
  get running(): RunningBroker | undefined {
    return this.#running;
  }

  /** The broker's own judgement. Undefined while it starts, stops or reopens its data folder. */
  get diskHealth(): DiskHealth | undefined {
    const view = this.routing?.view;
    const isServing = this.#running !== undefined && !/reopens|stops/.test(this.#running.notReady ?? "");
    return isServing ? view?.diskHealthOf(view.self) : undefined;
  }

  /** Starts a machine that is off as a new broker, with an empty disk. */
  join(): void {
    this.isOff = false;
    this.#config = configOf(this.#options, { isFounder: false });
    this.start();
  }

  start(): void {
    const staysDown = this.lastingFault === "dead" || this.lastingFault === "without power";
    if (this.process !== undefined || this.isOff || staysDown) return;
    const { network, observer, onEnd, onLog, measures, openTierStore } = this.#options;
    const process = this.machine.start();
    this.process = process;
    const stopping = new AbortController();
    this.#stopping = stopping;
    const { clock, random, pid } = process;
    process.onDeath(() => this.#died(process));
    process.onUncaught = (error) => this.#options.world.fail(error);
    const ports = {
      clock,
      random,
      pid,
      ...this.disk.portsOf(process),
      ...network.portsOf(process),
      ...(measures === true && { processUsage: NO_USAGE }),
    };
    const ended = (reason: unknown): void => {
      if (this.process !== process) return;
      onEnd(this, reason);
      process.die();
    };
    const routed = (routing: Routing, protocols: readonly RunningProtocol[]): void => {
      if (this.process === process)
        this.routing = Object.assign({}, routing, ...protocols.map((protocol) => protocol.routing));
    };
    const launch = async (): Promise<void> => {
      const observed = observer.observe(process, this.disk, (replicas) => {
        if (this.process === process) this.replicas = replicas;
      });
      const decorate = observed.decorate.bind(observed);
      const running = await startBroker(this.#config, {
        ports: { ...ports, openTierStore: openTierStore && ((_, { stopped }) => openTierStore(process, stopped)) },
        logger: traceLogger(process.world, process.name, onLog && ((message) => onLog(this, message))),
        signal: stopping.signal,
        foundingLevel: this.#options.foundingLevel,
        ...(this.#options.hasMetrics === true && { metrics: this.metrics }),
        observer: Object.assign(observed, {
          routed,
          verifying: (job: VerificationJob) => {
            if (this.process === process) this.verification = job;
          },
          decorate: (options: ReplicaManagerOptions) => decorate(sleepingEarly(options)),
        }),
      });
      if (this.process !== process) return;
      this.#running = running;
      ended(await running.failed);
    };
    process.world.after(0, "start", () => void launch().catch(ended), process);
  }

  /** Stops the broker gracefully, like SIGTERM. */
  stop(): void {
    const { process } = this;
    if (process === undefined) return;
    const running = this.#running;
    process.deliver(() => {
      if (running === undefined) this.#stopping?.abort();
      else
        void running.stop().then(
          () => process.die(),
          () => process.die(),
        );
    });
  }

  #died(process: SimProcess): void {
    if (this.process !== process) return;
    this.process = undefined;
    this.replicas = undefined;
    this.routing = undefined;
    this.verification = undefined;
    this.#running = undefined;
    this.#options.onDeath(this);
  }
}

function configOf(options: SimBrokerOptions, { isFounder }: { readonly isFounder: boolean }): Config {
  const {
    nodeId,
    founders,
    racks,
    pace,
    journalBytesMax,
    inflightBytesMax,
    keepsGroups,
    compactionMemoryBytes,
    brokers = founders,
  } = options;
  const others = Array.from({ length: brokers }, (_, at) => at + 1).filter((other) => other !== nodeId);
  const peers = Array.from({ length: founders }, (_, at) => `${at + 1}@b${at + 1}:${PEER_PORT}`).join(",");
  const { config } = resolve({
    flags: {
      "node-id": String(nodeId),
      "data-folder": FOLDER,
      listen: `b${nodeId}:${CLIENT_PORT}`,
      "peer-listen": `b${nodeId}:${PEER_PORT}`,
      ...listenerFlags(`b${nodeId}`, options.listeners ?? []),
      ...(isFounder && { peers }),
      "new-cluster": String(options.listensForCalls !== true),
      ...(brokers > founders && { join: others.map((other) => `b${other}:${PEER_PORT}`).join(",") }),
      ...(options.joinsThrough !== undefined && { join: `b${options.joinsThrough}:${PEER_PORT}` }),
      rack: racks > 1 ? `rack-${nodeId % racks}` : "",
      "timing-heartbeat-ms": `${100 * pace}`,
      "timing-election-timeout-ms": `${1_000 * pace}`,
      "timing-suspicion-ms": `${150 * pace}`,
      "timing-quiesce-ms": `${3_000 * pace}`,
      "retention-check-ms": `${1_000 * pace}`,
      // Longer than any retry, so that no broker forgets a producer that may return.
      "producers-expire-ms": `${600_000 * pace}`,
      // Short, so that groups without members are deleted during a run.
      "groups-expire-ms": `${keepsGroups === true ? 3_600_000 : 15_000 * pace}`,
      "disk-reserve-bytes": "1MiB",
      "disk-hung-after-ms": `${2_000 * pace}`,
      "journal-append-bytes-max": `${journalBytesMax}B`,
      "disk-small-log-bytes-max": `${options.smallLogBytesMax ?? 0}B`,
      "replication-inflight-bytes-max": `${inflightBytesMax}B`,
      ...(compactionMemoryBytes !== undefined && { "compaction-memory-bytes": `${compactionMemoryBytes}B` }),
      ...options.flags,
    },
  });
  return { ...config, cache: { ...config.cache, bytesMax: CACHE_BYTES } };
}

/** The flags set `timing.quiesceMs` to follow the pace of a run, but replica sets must sleep early as by default. */
const sleepingEarly = (options: ReplicaManagerOptions): ReplicaManagerOptions => ({
  ...options,
  core: { ...options.core, quiesceTicksMin: 1 },
});
