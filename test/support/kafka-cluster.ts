import assert from "node:assert/strict";
import type { Quire } from "../../src/client/index.js";
import { MetadataClient } from "../../src/kafka/client/generated/metadata.js";
import { KafkaConnection, type KafkaConnectionOptions } from "../../src/kafka/client/kafka-connection.js";
import { TestCluster, type TestClusterOptions } from "../system/test-cluster.js";
import { until, WAIT_MS_MAX } from "./until.js";

/** Broker processes that listen for Kafka's clients on free ports. Topics are not created automatically without `--kafka-auto-create-topics=true`. */
export class KafkaCluster implements AsyncDisposable {
  /** The processes, their logs and their addresses for Quire's clients. */
  readonly brokers: TestCluster;
  readonly quire: Quire;
  readonly #connections: KafkaConnection[] = [];

  private constructor(brokers: TestCluster, quire: Quire) {
    this.brokers = brokers;
    this.quire = quire;
  }

  /** Resolves when each broker lists all brokers to Kafka's clients. Default: three brokers. */
  static async start(options: Omit<TestClusterOptions, "kafka"> = {}): Promise<KafkaCluster> {
    const brokers = await TestCluster.start({ ...options, kafka: true });
    try {
      await brokers.untilComplete(brokers.brokers.length);
      const cluster = new KafkaCluster(brokers, await brokers.connect());
      await cluster.#untilListed();
      return cluster;
    } catch (error) {
      await brokers[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The addresses for Kafka's clients, in the order of the node ids. */
  get addresses(): string[] {
    return [...this.brokers.kafkaAddresses];
  }

  address(nodeId: number): string {
    return this.addresses[nodeId - 1] ?? assert.fail(`there is no broker ${nodeId}`);
  }

  /** Opens a connection that is closed with the cluster. */
  async connect(nodeId = 1, options: KafkaConnectionOptions = {}): Promise<KafkaConnection> {
    const connection = await KafkaConnection.open(this.address(nodeId), { timeoutMs: WAIT_MS_MAX, ...options });
    this.#connections.push(connection);
    return connection;
  }

  /** Waits until a running broker names itself as the leader of a partition, and returns its node id. */
  async leaderOf(topic: string, partition = 0): Promise<number> {
    let leader = -1;
    await until(async () => {
      for (const nodeId of this.#running) {
        const metadata = await this.#metadata(nodeId, [topic]);
        if (metadata?.topics[0]?.partitions[partition]?.leaderId === nodeId) leader = nodeId;
      }
      return leader >= 0;
    }, `partition ${partition} of ${topic} has a leader`);
    return leader;
  }

  /** Kills a broker and waits for the end of its process. */
  kill(nodeId: number): Promise<void> {
    return this.brokers.kill(nodeId);
  }

  /** Stops a broker if it runs, starts it, and waits until the running brokers list each other. */
  async restart(nodeId: number): Promise<void> {
    await this.brokers.broker(nodeId).stop();
    await this.brokers.broker(nodeId).start();
    await this.#untilListed();
  }

  /** Starts the brokers after all have ended, and waits until they list each other. */
  async startAll(): Promise<void> {
    await Promise.all(this.brokers.brokers.map((broker) => broker.start()));
    await this.#untilListed();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const connection of this.#connections) connection.close();
    await this.brokers[Symbol.asyncDispose]();
  }

  get #running(): number[] {
    return this.brokers.brokers.filter(({ isRunning }) => isRunning).map(({ nodeId }) => nodeId);
  }

  async #untilListed(): Promise<void> {
    for (const asked of this.#running) {
      await until(async () => {
        const listed = (await this.#metadata(asked, []))?.brokers.map(({ nodeId }) => nodeId) ?? [];
        return this.#running.every((nodeId) => listed.includes(nodeId));
      }, `broker ${asked} lists all brokers`);
    }
  }

  /** Returns undefined while the broker refuses connections. */
  async #metadata(nodeId: number, topics: readonly string[]) {
    try {
      using connection = await KafkaConnection.open(this.address(nodeId));
      return await connection.send(MetadataClient, 12, { topics: topics.map((name) => ({ name })), allowAutoTopicCreation: false });
    } catch {
      return undefined;
    }
  }
}
