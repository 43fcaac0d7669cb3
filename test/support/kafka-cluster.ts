import assert from "node:assert/strict";
import type { Quire } from "../../src/client/index.ts";
import { MetadataClient } from "../../src/protocols/kafka/tools/wire-client/generated/metadata.ts";
import {
  KafkaConnection,
  type KafkaConnectionOptions,
} from "../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { TestCluster } from "../system/test-cluster.ts";
import { type ClusterOptions, InProcessCluster } from "./in-process-cluster.ts";
import { until, WAIT_MS_MAX } from "./until.ts";

/**
 * Brokers that listen for Kafka clients on free ports. Topics are not created automatically without
 * `--kafka-auto-create-topics=true`.
 */
export class KafkaCluster<Brokers extends InProcessCluster | TestCluster = InProcessCluster>
  implements AsyncDisposable
{
  /** The brokers, their logs and their addresses for Quire's clients. */
  readonly brokers: Brokers;
  readonly quire: Quire;
  readonly #connections: KafkaConnection[] = [];

  private constructor(brokers: Brokers, quire: Quire) {
    this.brokers = brokers;
    this.quire = quire;
  }

  /**
   * Starts brokers in this process. Resolves when each broker lists all brokers to Kafka clients. Default: three
   * brokers.
   */
  static async start(options: Omit<ClusterOptions, "kafka"> = {}): Promise<KafkaCluster> {
    return await KafkaCluster.#of(await InProcessCluster.start({ ...options, kafka: true }));
  }

  /** Like `start`, with a process for each broker, which a test can kill. */
  static async startProcesses(options: Omit<ClusterOptions, "kafka"> = {}): Promise<KafkaCluster<TestCluster>> {
    return await KafkaCluster.#of(await TestCluster.start({ ...options, kafka: true }));
  }

  static async #of<Brokers extends InProcessCluster | TestCluster>(brokers: Brokers): Promise<KafkaCluster<Brokers>> {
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
  kill(this: KafkaCluster<TestCluster>, nodeId: number): Promise<void> {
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
    return this.brokers.brokers.flatMap(({ isRunning, nodeId }) => (isRunning ? [nodeId] : []));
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
      return await connection.send(MetadataClient, 12, {
        topics: topics.map((name) => ({ name })),
        allowAutoTopicCreation: false,
      });
    } catch {
      return undefined;
    }
  }
}
