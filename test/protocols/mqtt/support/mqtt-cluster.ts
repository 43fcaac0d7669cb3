import assert from "node:assert/strict";
import { connect as connectSocket } from "node:net";
import { after, before } from "node:test";
import { connectAsync, type IClientOptions, type MqttClient } from "mqtt";
import { splitAddress } from "../../../../src/base/address.ts";
import { type ClusterOptions, InProcessCluster, STEADY_LEADERS } from "../../../support/in-process-cluster.ts";
import { until } from "../../../support/until.ts";
import { type ConnectOptions, RawClient } from "./raw-client.ts";

let names = 0;

/** Returns a name that no other test of this process has. */
export const uniqueName = (kind: string): string => `${kind}-${++names}`;

/** Brokers in this process that listen for MQTT clients on free ports. Their clients are closed with them. */
export class MqttCluster implements AsyncDisposable {
  /** The brokers, their logs and their addresses for Quire's clients. */
  readonly brokers: InProcessCluster;
  readonly #closers: (() => unknown)[] = [];

  private constructor(brokers: InProcessCluster) {
    this.brokers = brokers;
  }

  /** Resolves when each broker accepts MQTT clients. Default: three brokers. */
  static async start(options: Omit<ClusterOptions, "mqtt"> = {}): Promise<MqttCluster> {
    const cluster = new MqttCluster(await InProcessCluster.start({ ...options, mqtt: true }));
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
    return this.brokers.mqttAddresses[nodeId - 1] ?? assert.fail(`there is no broker ${nodeId}`);
  }

  /** Connects MQTT.js. Default: MQTT 5 over TCP, without reconnecting. */
  async connect(nodeId = 1, options: IClientOptions = {}): Promise<MqttClient> {
    const client = await connectAsync(
      `${options.protocol ?? "mqtt"}://${this.address(nodeId)}`,
      { protocolVersion: 5, reconnectPeriod: 0, ...options },
      false,
    );
    client.on("error", () => {});
    this.#closers.push(() => client.end(true));
    return client;
  }

  /** Returns a raw client that has sent nothing. */
  socket(nodeId = 1, version: 4 | 5 = 5): RawClient {
    const client = new RawClient(connectSocket({ ...splitAddress(this.address(nodeId)), noDelay: true }), version);
    this.#closers.push(() => client.close());
    return client;
  }

  /** Returns a raw client that has its CONNACK. Default: MQTT 5. @throws Closed */
  async raw(nodeId = 1, options: ConnectOptions = {}): Promise<RawClient> {
    const client = this.socket(nodeId, options.protocolVersion === 4 ? 4 : 5);
    await client.connect(options);
    return client;
  }

  /** Waits for a broker that has just started. A refused login counts as service. */
  async untilServing(nodeId: number): Promise<void> {
    const serves = async (): Promise<boolean> => {
      const client = this.socket(nodeId);
      await client.connect().then(
        () => client.disconnect(),
        () => client.close(),
      );
      return client.connack?.reasonCode === 0 || client.connack?.reasonCode === 0x87;
    };
    await until(serves, `broker ${nodeId} accepts MQTT clients`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const close of this.#closers) close();
    await this.brokers[Symbol.asyncDispose]();
  }
}

/**
 * Starts one cluster for all tests of the calling file. Its leaders stay, so the tests must stop no broker. They keep
 * apart with `uniqueName`.
 */
export function sharedCluster(options: Omit<ClusterOptions, "mqtt"> = {}): () => MqttCluster {
  let cluster: MqttCluster | undefined;
  before(async () => {
    cluster = await MqttCluster.start({ ...options, flags: [...STEADY_LEADERS, ...(options.flags ?? [])] });
  });
  after(() => cluster?.[Symbol.asyncDispose]());
  return () => cluster ?? assert.fail("the cluster has started");
}
