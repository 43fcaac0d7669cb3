import assert from "node:assert/strict";
import { connect as connectSocket } from "node:net";
import { after, before } from "node:test";
import { type ChannelModel, type ConfirmChannel, connect } from "amqplib";
import { splitAddress } from "../../../../src/base/address.ts";
import { type ClusterOptions, InProcessCluster, STEADY_LEADERS } from "../../../support/in-process-cluster.ts";
import { until } from "../../../support/until.ts";
import { type OpenOptions, RawClient } from "./raw-client.ts";

let names = 0;

/** Returns a name that no other test of this process has. */
export const uniqueName = (kind: string): string => `${kind}-${++names}`;

/** Brokers in this process that listen for AMQP clients on free ports. */
export class AmqpCluster implements AsyncDisposable {
  /** The brokers, their logs and their addresses for Quire's clients. */
  readonly brokers: InProcessCluster;
  readonly #closers: (() => unknown)[] = [];

  private constructor(brokers: InProcessCluster) {
    this.brokers = brokers;
  }

  /** Resolves when each broker accepts AMQP clients. Default: three brokers. */
  static async start(options: Omit<ClusterOptions, "amqp"> = {}): Promise<AmqpCluster> {
    const cluster = new AmqpCluster(await InProcessCluster.start({ ...options, amqp: true }));
    try {
      await cluster.brokers.untilComplete();
      for (const { nodeId } of cluster.brokers.brokers) await cluster.untilServing(nodeId);
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  address(nodeId: number): string {
    return this.brokers.amqpAddresses[nodeId - 1] ?? assert.fail(`there is no broker ${nodeId}`);
  }

  /**
   * Connects amqplib. Its `error` events are ignored, because the promises report the same. The connection is closed
   * with the cluster.
   */
  async connect(nodeId = 1, vhost = "/"): Promise<ChannelModel> {
    const connection = await connect(`amqp://${this.address(nodeId)}/${encodeURIComponent(vhost)}`, { noDelay: true });
    connection.on("error", () => {});
    this.#closers.push(() => connection.close());
    return connection;
  }

  /** Returns a channel with confirms, on a connection of its own. */
  async channel(nodeId = 1, vhost = "/"): Promise<ConfirmChannel> {
    const channel = await (await this.connect(nodeId, vhost)).createConfirmChannel();
    channel.on("error", () => {});
    return channel;
  }

  /** Returns a raw client whose channel 1 is open. */
  async raw(nodeId = 1, options: OpenOptions = {}): Promise<RawClient> {
    const client = new RawClient(connectSocket({ ...splitAddress(this.address(nodeId)), noDelay: true }));
    this.#closers.push(() => client.close());
    await client.open(options);
    await client.call(1, "channel.open");
    return client;
  }

  /** Waits for a broker that has just started. */
  async untilServing(nodeId: number): Promise<void> {
    const serves = () =>
      this.raw(nodeId).then(
        (client) => void client.close(),
        (error: unknown) => error,
      );
    await until(async () => (await serves()) === undefined, `broker ${nodeId} accepts AMQP clients`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(this.#closers.map(async (close) => close()));
    await this.brokers[Symbol.asyncDispose]();
  }
}

/**
 * Starts one cluster for all tests of the calling file. Its leaders stay, so the tests must stop no broker. They keep
 * apart with `uniqueName`.
 */
export function sharedCluster(options: Omit<ClusterOptions, "amqp"> = {}): () => AmqpCluster {
  let cluster: AmqpCluster | undefined;
  before(async () => {
    cluster = await AmqpCluster.start({ ...options, flags: [...STEADY_LEADERS, ...(options.flags ?? [])] });
  });
  after(() => cluster?.[Symbol.asyncDispose]());
  return () => cluster ?? assert.fail("the cluster has started");
}
