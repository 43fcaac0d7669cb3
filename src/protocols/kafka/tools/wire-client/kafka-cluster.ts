import { QuireError } from "../../../../base/errors.ts";
import type { Clock } from "../../../../base/ports.ts";
import { delay } from "../../../../base/waiting.ts";
import { MetadataClient, type MetadataResponse, type MetadataResponseTopic } from "./generated/metadata.ts";
import { type KafkaAccess, KafkaBrokers } from "./kafka-brokers.ts";

export interface KafkaPartition {
  readonly topic: string;
  readonly partition: number;
}

const RETRY_MS = 200;
/** Metadata is not requested more often, however many requests fail. */
const METADATA_AGE_MS_MIN = 200;

export const addressOf = ({ host, port }: { host: string; port: number }): string =>
  `${host.includes(":") ? `[${host}]` : host}:${port}`;

/** A cluster that speaks Kafka's protocol: its brokers, topics and leaders. */
export class KafkaCluster {
  readonly brokers: KafkaBrokers;
  readonly clock: Clock;
  readonly #access: KafkaAccess;
  #clusterId: string | undefined;
  #addresses = new Map<number, string>();
  #topics = new Map<string, MetadataResponseTopic>();
  /** The broker that is asked first: usually the one that has answered last. */
  #informant: string | undefined;
  #refreshing: Promise<void> | undefined;
  #refreshedMs = Number.NEGATIVE_INFINITY;

  /** `refresh` makes the first contact. */
  constructor(access: KafkaAccess) {
    this.#access = access;
    this.clock = access.clock;
    this.brokers = new KafkaBrokers(access);
  }

  get clusterId(): string {
    return this.#clusterId ?? "";
  }

  get addresses(): string[] {
    return [...this.#addresses.values()];
  }

  /** By name, as of the last `refresh`. */
  get topics(): ReadonlyMap<string, MetadataResponseTopic> {
    return this.#topics;
  }

  /** @throws QuireError LEADER_UNKNOWN */
  leaderOf({ topic, partition }: KafkaPartition): string {
    const address = this.#addresses.get(this.#topics.get(topic)?.partitions[partition]?.leaderId ?? -1);
    if (address === undefined) throw new QuireError("LEADER_UNKNOWN", `${topic}/${partition} has no leader`);
    return address;
  }

  /** Loads the brokers and all topics. Concurrent calls share one request. */
  refresh(): Promise<void> {
    this.#refreshing ??= this.#load().finally(() => {
      this.#refreshing = undefined;
      this.#refreshedMs = this.clock.monotonicMs();
    });
    return this.#refreshing;
  }

  /** Sends a request to one broker after the other, until one is reached. */
  async askAny<Response>(ask: (address: string) => Promise<Response>): Promise<Response> {
    let failure: unknown;
    for (const address of new Set([this.#informant ?? [], this.#knownAddresses()].flat())) {
      try {
        const response = await ask(address);
        this.#informant = address;
        return response;
      } catch (thrown) {
        if (!isPassing(thrown)) throw thrown;
        failure ??= thrown;
      }
    }
    throw failure;
  }

  /** Repeats a request with new metadata while its errors may pass, until the time is up. */
  async retrying<Result>(attempt: () => Promise<Result>): Promise<Result> {
    const endMs = this.clock.monotonicMs() + this.#access.timeoutMs;
    const informant = this.#informant;
    for (let isRetry = false; ; isRetry = true) {
      try {
        if (isRetry && this.clock.monotonicMs() - this.#refreshedMs >= METADATA_AGE_MS_MIN) await this.refresh();
        return await attempt();
      } catch (thrown) {
        if (!isPassing(thrown)) throw thrown;
        // Without one retry, a caller whose request has timed out would ask the same dead leader for ever.
        if (isRetry && this.clock.monotonicMs() >= endMs) {
          this.#replaceInformant(informant);
          throw thrown;
        }
      }
      await this.pause(RETRY_MS);
    }
  }

  pause(delayMs: number): Promise<void> {
    return delay(this.clock, delayMs);
  }

  /** Ends all requests with CANCELLED. */
  close(): void {
    this.brokers.close();
  }

  #knownAddresses(): string[] {
    return [...new Set([...this.addresses, ...this.#access.brokers])];
  }

  /**
   * A broker that is cut off from its controller keeps answering with outdated leaders. Requests that fail together
   * move on by only one broker.
   */
  #replaceInformant(suspect: string | undefined): void {
    if (suspect === undefined || suspect !== this.#informant) return;
    const known = this.#knownAddresses();
    this.#informant = known[(known.indexOf(suspect) + 1) % known.length];
  }

  async #load(): Promise<void> {
    const { brokers, topics } = await this.askAny(async (address) =>
      this.#checked(
        address,
        await this.brokers.send(
          address,
          MetadataClient,
          { topics: null, allowAutoTopicCreation: false },
          { minVersion: 2 },
        ),
      ),
    );
    this.#addresses = new Map(brokers.map((broker) => [broker.nodeId, addressOf(broker)]));
    for (const { partitions } of topics) partitions.sort((a, b) => a.partitionIndex - b.partitionIndex);
    this.#topics = new Map(topics.map((topic) => [topic.name ?? "", topic]));
  }

  #checked(address: string, metadata: MetadataResponse): MetadataResponse {
    // A broker that is starting knows neither brokers nor topics, which would look like the deletion of all topics.
    if (metadata.brokers.length === 0) throw new QuireError("NOT_READY", `${address} knows no brokers yet`);
    const clusterId = metadata.clusterId ?? "";
    this.#clusterId ??= clusterId;
    if (clusterId === this.#clusterId) return metadata;
    throw new QuireError(
      "BROKER_UNREACHABLE",
      `${address} now belongs to the cluster ${clusterId}, and no longer to ${this.#clusterId}`,
    );
  }
}

const isPassing = (thrown: unknown): boolean => thrown instanceof QuireError && thrown.retry !== "never";
