import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { type ConnectOptions, connect, type Quire } from "quiremq";
import { untilClusterComplete } from "../../src/cli/status/until-complete.ts";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { InProcessBroker, type LogLine } from "./in-process-broker.ts";
import { WAIT_MS_MAX } from "./until.ts";

export interface ClusterOptions {
  /** Default: 3. */
  readonly brokers?: number;
  /** Additional flags of `quire server` for all brokers. */
  readonly flags?: readonly string[];
  /** Further flags for one broker. */
  readonly flagsOf?: (nodeId: number) => readonly string[];
  /** Default: a folder that is removed with the cluster. */
  readonly dataFolderOf?: (nodeId: number) => string;
  /** Whether the brokers serve their console, metrics and probes. Default: false. */
  readonly http?: boolean;
  /** Whether the brokers listen for Kafka clients. Default: false. */
  readonly kafka?: boolean;
  /** Whether brokers in this process listen for AMQP clients. Default: false. */
  readonly amqp?: boolean;
  /** Whether brokers in this process listen for MQTT clients. Default: false. */
  readonly mqtt?: boolean;
  /** Whether brokers in this process listen for RocketMQ clients. Default: false. */
  readonly rocketmq?: boolean;
  /** The same for its Remoting clients. */
  readonly remoting?: boolean;
}

/**
 * Flags for a test that sends requests to a leader or a follower, and restarts no broker: a slow machine then causes no
 * election.
 */
export const STEADY_LEADERS: readonly string[] = ["--timing-election-timeout-ms", "60s"];

type Addresses = Readonly<
  Record<"client" | "peer" | "http" | "kafka" | "amqp" | "mqtt" | "rocketmq" | "remoting", string>
>;

/**
 * Brokers in the test's own process, with real ports on the loopback interface and real folders. They share their
 * compiled code, so they need much less CPU time than the processes of `TestCluster`, whose interface this class
 * follows.
 *
 * A broker can be stopped and started, but not killed or paused. A test that blocks the event loop, for example with
 * `spawnSync`, also blocks the brokers.
 */
export class InProcessCluster implements AsyncDisposable {
  readonly folder = fs.mkdtempSync(path.join(os.tmpdir(), "quire-test-"));
  readonly #options: ClusterOptions;
  readonly #brokers: InProcessBroker[] = [];
  readonly #addresses: Addresses[] = [];
  readonly #clients: Quire[] = [];

  private constructor(options: ClusterOptions) {
    this.#options = options;
  }

  /** Resolves when all brokers listen for clients. */
  static async start(options: ClusterOptions = {}): Promise<InProcessCluster> {
    const founders: Addresses[] = [];
    while (founders.length < (options.brokers ?? 3)) founders.push(await freeAddresses());
    const peers = founders.map(({ peer }, at) => `${at + 1}@${peer}`).join();
    const cluster = new InProcessCluster(options);
    // The other founders would wait for ever for one that has failed.
    const failure = new AbortController();
    const starts = founders.map((addresses) =>
      cluster.#add(addresses, ["--peers", peers]).start(["--new-cluster", "true"], failure.signal),
    );
    await Promise.all(starts.map((start) => start.catch((thrown: unknown) => failure.abort(thrown))));
    if (failure.signal.aborted) await cluster[Symbol.asyncDispose]();
    failure.signal.throwIfAborted();
    return cluster;
  }

  get addresses(): string[] {
    return this.#addresses.map(({ client }) => client);
  }

  /** The addresses of the consoles and metrics. Empty without `http`. */
  get httpAddresses(): readonly string[] {
    return this.#options.http ? this.#addresses.map(({ http }) => http) : [];
  }

  /** The addresses for Kafka clients, in the order of the node ids. Empty without `kafka`. */
  get kafkaAddresses(): readonly string[] {
    return this.#options.kafka ? this.#addresses.map(({ kafka }) => kafka) : [];
  }

  /** The addresses for AMQP clients, in the order of the node ids. Empty without `amqp`. */
  get amqpAddresses(): readonly string[] {
    return this.#options.amqp ? this.#addresses.map(({ amqp }) => amqp) : [];
  }

  /** The addresses for MQTT clients, in the order of the node ids. Empty without `mqtt`. */
  get mqttAddresses(): readonly string[] {
    return this.#options.mqtt ? this.#addresses.map(({ mqtt }) => mqtt) : [];
  }

  /** Like `rocketmqAddresses`. Empty without `remoting`. */
  get remotingAddresses(): readonly string[] {
    return this.#options.remoting ? this.#addresses.map(({ remoting }) => remoting) : [];
  }

  /** The addresses for RocketMQ clients, in the order of the node ids. Empty without `rocketmq`. */
  get rocketmqAddresses(): readonly string[] {
    return this.#options.rocketmq ? this.#addresses.map(({ rocketmq }) => rocketmq) : [];
  }

  /** The founders, then the brokers that joined later. */
  get brokers(): readonly InProcessBroker[] {
    return this.#brokers;
  }

  broker(nodeId: number): InProcessBroker {
    return this.#brokers[nodeId - 1] ?? assert.fail(`there is no broker ${nodeId}`);
  }

  /** Starts another broker, which joins the cluster with the next node id. */
  async join(): Promise<InProcessBroker> {
    const broker = this.#add(await freeAddresses(), ["--join", this.#addresses.map(({ peer }) => peer).join()]);
    await broker.start();
    return broker;
  }

  /** Returns the log of a broker since its last start. */
  logOf(nodeId: number): LogLine[] {
    return this.broker(nodeId).log;
  }

  dataFolder(nodeId: number): string {
    return this.#options.dataFolderOf?.(nodeId) ?? path.join(this.folder, `broker-${nodeId}`);
  }

  /** Waits until the cluster has this number of brokers, and all replicas are complete. */
  untilComplete(brokers = this.#brokers.length): Promise<void> {
    return untilClusterComplete(this.addresses, { brokers, timeoutMs: WAIT_MS_MAX });
  }

  /** Creates a client that is closed with the cluster. */
  async connect(options: Omit<ConnectOptions, "brokers"> = {}): Promise<Quire> {
    const quire = await connect({ brokers: this.addresses, ...options });
    this.#clients.push(quire);
    return quire;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(this.#clients.map((quire) => quire.close({ timeoutMs: 1_000 })));
    await Promise.all(this.#brokers.map((broker) => broker.stop()));
    fs.rmSync(this.folder, { recursive: true, force: true });
  }

  /** @param clusterFlags the flags with which the broker finds its cluster */
  #add(addresses: Addresses, clusterFlags: readonly string[]): InProcessBroker {
    const { flags = [], flagsOf, http, kafka, amqp, mqtt, rocketmq, remoting } = this.#options;
    const nodeId = this.#addresses.push(addresses);
    const broker = new InProcessBroker({
      nodeId,
      address: addresses.client,
      flags: [
        ...["--node-id", String(nodeId), "--data-folder", this.dataFolder(nodeId), ...clusterFlags],
        ...["--listen", addresses.client, "--peer-listen", addresses.peer],
        ...["--http-listen", http ? addresses.http : "off", "--kafka-listen", kafka ? addresses.kafka : "off"],
        ...(amqp ? ["--amqp-listen", addresses.amqp] : []),
        ...(mqtt ? ["--mqtt-listen", addresses.mqtt] : []),
        ...(rocketmq ? ["--rocketmq-listen", addresses.rocketmq] : []),
        ...(remoting ? ["--rocketmq-remoting-listen", addresses.remoting] : []),
        ...flags,
        ...(flagsOf?.(nodeId) ?? []),
      ],
    });
    this.#brokers.push(broker);
    return broker;
  }
}

async function freeAddresses(): Promise<Addresses> {
  const [client = "", peer = "", http = "", kafka = "", amqp = "", mqtt = "", rocketmq = "", remoting = ""] = (
    await freePorts(8)
  ).map((port) => `127.0.0.1:${port}`);
  return { client, peer, http, kafka, amqp, mqtt, rocketmq, remoting };
}
