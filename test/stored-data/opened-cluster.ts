import assert from "node:assert/strict";
import { join } from "node:path";
import { untilComplete } from "../../src/cli/status/until-complete.ts";
import { type ConnectOptions, connect, type Quire } from "../../src/client/index.ts";
import { systemPorts } from "../../src/node/broker-ports.ts";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import type { Dial } from "../../src/wire/transport.ts";
import { InProcessBroker, type LogLine } from "../support/in-process-broker.ts";
import { until, WAIT_MS_MAX } from "../support/until.ts";
import { type Addresses, addressFlags, freeAddresses } from "./addresses.ts";
import type { NewSite } from "./kinds/kind.ts";
import { dataFolderOf, type Expected, STORE_FOLDER } from "./sample.ts";

/** A busy machine must not fail a call. Only the broker that the test names gets calls. */
const CLIENT_OPTIONS = {
  direct: false,
  allowPlaintext: true,
  connectTimeoutMs: WAIT_MS_MAX,
  requestTimeoutMs: WAIT_MS_MAX,
  adminTimeoutMs: WAIT_MS_MAX,
  deliveryTimeoutMs: WAIT_MS_MAX,
};

interface OpenOptions {
  /** Contains the data folders and the object store. A missing one is created. */
  readonly folder: string;
  /** With the addresses that the data folders know. */
  readonly brokers: Expected["brokers"];
}

/** Today's brokers in the test's process, on the data folders of a sample. The first one serves the clients. */
export class OpenedCluster implements AsyncDisposable {
  readonly #brokers: readonly InProcessBroker[];
  readonly #first: Addresses;
  #quire: Quire | undefined;

  private constructor(brokers: readonly InProcessBroker[], first: Addresses) {
    this.#brokers = brokers;
    this.#first = first;
  }

  /** Resolves when all replicas are complete, at the newest feature level. */
  static async open({ folder, brokers }: OpenOptions): Promise<OpenedCluster> {
    const placed: (Expected["brokers"][number] & { addresses: Addresses })[] = [];
    for (const broker of brokers) placed.push({ ...broker, addresses: await freeAddresses() });
    const [unusedPort] = await freePorts(1);
    // The ports in a sample may belong to other programs now, and so may those of its removed brokers.
    const dial: Dial = (address, ...rest) => {
      const peer = placed.find(({ peerAddress, addresses }) => address === peerAddress || address === addresses.peer);
      return systemPorts.dial(peer?.addresses.peer ?? `127.0.0.1:${unusedPort}`, ...rest);
    };
    const running = placed.map(({ nodeId, addresses }) => {
      const others = placed.filter((other) => other.nodeId !== nodeId).map((other) => other.addresses.peer);
      const flags = {
        "node-id": String(nodeId),
        "data-folder": join(folder, dataFolderOf(nodeId)),
        ...(others.length > 0 && { join: others.join() }),
        ...addressFlags(addresses),
        "http-listen": "off",
        "auth-mode": "optional",
        "auth-allow-plaintext": "true",
        "tiering-store": join(folder, STORE_FOLDER),
      };
      return new InProcessBroker({
        nodeId,
        address: addresses.grpc,
        flags: Object.entries(flags).flatMap(([name, value]) => [`--${name}`, value]),
        ports: { ...systemPorts, dial },
      });
    });
    const cluster = new OpenedCluster(running, placed[0]?.addresses ?? assert.fail("there is no broker"));
    await cluster.#start().catch(async (error: unknown) => {
      await cluster[Symbol.asyncDispose]();
      throw error;
    });
    return cluster;
  }

  get quire(): Quire {
    return this.#quire ?? assert.fail("the cluster has not started");
  }

  get log(): LogLine[] {
    return this.#brokers.flatMap((broker) => broker.log);
  }

  site({ isRestored }: Pick<NewSite, "isRestored">): NewSite {
    return { ...this.#first, quire: this.quire, connect: (options) => this.#connect(options), isRestored };
  }

  /** Makes the first broker the controller and the leader of all partitions, so that clients see its state. */
  async leadByFirst(): Promise<void> {
    const [first, ...others] = this.#brokers.map(({ nodeId }) => nodeId);
    for (const nodeId of others) await this.quire.admin.drainBroker(nodeId);
    await until(async () => {
      const { controllerNodeId, brokers, leaderlessPartitions } = await this.quire.cluster();
      const leadsAll = brokers.every(({ nodeId, leaders }) => nodeId === first || leaders === 0);
      return controllerNodeId === first && leadsAll && leaderlessPartitions === 0;
    }, `broker ${first} leads everything`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#quire?.close({ timeoutMs: 1_000 });
    await Promise.all(this.#brokers.map((broker) => broker.stop()));
  }

  async #start(): Promise<void> {
    // A broker with an empty folder would wait for ever for one that has failed.
    const failure = new AbortController();
    await Promise.all(
      this.#brokers.map((broker) => broker.start([], failure.signal).catch((error: unknown) => failure.abort(error))),
    );
    failure.signal.throwIfAborted();
    this.#quire = await this.#connect();
    const complete = { brokers: this.#brokers.length, timeoutMs: WAIT_MS_MAX };
    await untilComplete(this.quire, complete);
    // The other protocols send their clients to the addresses in the metadata.
    await until(async () => {
      const { brokers } = await this.quire.cluster();
      return brokers.every(({ address }) => this.#brokers.some((broker) => broker.address === address));
    }, "all brokers have registered their new addresses");
  }

  #connect(options: Omit<ConnectOptions, "brokers"> = {}): Promise<Quire> {
    return connect({ brokers: [this.#first.grpc], ...CLIENT_OPTIONS, ...options });
  }
}
