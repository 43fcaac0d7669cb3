import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type ReceivedRecord, text } from "quiremq";
import { systemClock } from "../../src/base/system-ports.ts";
import { KafkaCluster } from "../../src/protocols/kafka/tools/wire-client/kafka-cluster.ts";
import { ClientStage, stageTests } from "../support/outside-clients/client-stage.ts";
import { WAIT_MS_MAX } from "../support/until.ts";
import type { SecuredCluster } from "../support/with-secured-cluster.ts";

export const PARTITIONS = [0, 1, 2];

/** How far a client has come in a topic. */
export interface Progress {
  readonly name: string;
  readonly topic: string;
  /** Whether the client has handled, in each of these partitions, a record at this offset or a later one. */
  hasPassed(offsets: ReadonlyMap<number, number>): boolean | Promise<boolean>;
}

export const stageTest = stageTests("kafka", (secured, addresses) => new Stage(secured, addresses));

/** Three brokers with Kafka listeners, and the client programs of one test. */
export class Stage extends ClientStage {
  /** The Kafka addresses, separated by commas. */
  readonly brokers: string;
  /** Speaks Kafka's protocol to a cluster without TLS. */
  readonly kafka: KafkaCluster;

  constructor(secured: SecuredCluster, addresses: readonly string[]) {
    super(secured);
    this.brokers = addresses.join(",");
    this.kafka = new KafkaCluster({
      brokers: addresses,
      clientId: "stage",
      timeoutMs: WAIT_MS_MAX,
      clock: systemClock,
      tls: undefined,
      login: undefined,
    });
  }

  override play(run: (stage: this) => Promise<void>): Promise<void> {
    return super.play(run).finally(() => this.kafka.close());
  }

  /** Writes a file of Java properties, and returns its path. */
  properties(name: string, settings: object): string {
    const file = join(this.folder, `${name}.properties`);
    const lines = Object.entries(settings).map(([key, value]) => `${key}=${value}\n`);
    writeFileSync(file, lines.join(""));
    return file;
  }

  async createTopics(...names: readonly string[]): Promise<void> {
    for (const name of names) await this.quire.topic(name).create({ partitions: PARTITIONS.length });
  }

  /**
   * Waits until each client has handled a new record in each partition of its topic. `feed` is called before each look,
   * to give the clients work.
   */
  async untilProgress(clients: readonly Progress[], feed?: () => void): Promise<void> {
    const ends = await Promise.all(
      clients.map(async (client) => ({ client, offsets: await this.quire.topic(client.topic).offsets("latest") })),
    );
    for (const { client, offsets } of ends) {
      await this.until(
        `${client.name} passes the offsets ${[...offsets.values()].join(", ")} of ${client.topic}`,
        () => {
          feed?.();
          return client.hasPassed(offsets);
        },
      );
    }
  }

  /** The clients must make progress in all partitions of their topics while each broker is down. */
  async killEachBroker(clients: readonly Progress[], feed?: () => void): Promise<void> {
    await this.killInTurn(new Set(clients.map(({ topic }) => topic)), () => this.untilProgress(clients, feed));
  }

  /**
   * Returns a list that gets the committed records of a topic, as Quire's own client reads them, until the test ends.
   */
  follow(topic: string): readonly ReceivedRecord<string>[] {
    const records: ReceivedRecord<string>[] = [];
    const readAll = async (): Promise<void> => {
      for await (const record of this.quire.topic(topic, { serializer: text }).read({ from: "earliest" }))
        records.push(record);
    };
    readAll().catch((error) => assert.ok(!this.isPlaying, error));
    return records;
  }

  /** Returns the committed records of a topic, as Quire's own client reads them, ordered by partition and offset. */
  async read(topic: string): Promise<ReceivedRecord<string>[]> {
    const records: ReceivedRecord<string>[] = [];
    for await (const record of this.quire.topic(topic, { serializer: text }).read({ from: "earliest", to: "latest" }))
      records.push(record);
    return records.sort((one, other) => one.partition - other.partition);
  }
}
