import { QuireError, type Reason, toQuireError } from "../../base/errors.ts";
import { WRONG_PORT } from "../../base/port-directory.ts";
import { topicNotFound } from "../../base/refusals.ts";
import { abortable, pause } from "../../base/waiting.ts";
import type { TopicMetadataMessage } from "../../wire/generated/messages.ts";
import type { Init, PartitionLeaderMessage } from "../../wire/messages/messages.ts";
import type { UnaryMethod } from "../../wire/method.ts";
import { clusterService } from "../../wire/services.ts";
import { isRefusal } from "../access/refusal.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { type CallLimits, Calls } from "./calls.ts";
import type { Connections, Purpose } from "./connections.ts";
import { MetadataCache, type TopicRoute } from "./metadata-cache.ts";
import { MetadataWatcher } from "./metadata-watcher.ts";

/**
 * A topic or partition counts as missing only if it is still unknown after this time, because some brokers apply new
 * metadata later than others.
 */
const LOOKUP_MS = 1_000;
const LOOKUP_RETRY_MS = 100;
/** Besides a refusal, these failures end `start` at once, because another broker would not help. */
const FINAL_REASONS: ReadonlySet<Reason> = new Set(["CREDENTIALS_REQUIRED", "FEATURE_LEVEL_UNSUPPORTED"]);

export const topicReplaced = (topic: string): QuireError =>
  new QuireError(
    "TOPIC_NOT_FOUND",
    `topic ${topic} was deleted, and another one has its name now; begin to read again`,
    { details: { topic } },
  );

/** The listeners of running and recent checks, by topic or partition. */
type Checks = Map<string, Set<(error: QuireError) => void>>;

interface Question {
  readonly ask: () => Promise<unknown>;
  /** Whether an error of `ask` is passed to the listeners. */
  readonly isVerdict: (error: QuireError) => boolean;
}

/**
 * Keeps the client's knowledge of brokers, topics and partition leaders up to date. Changes arrive through a stream
 * from one broker, through lookups, and in responses that name a leader.
 */
export class Metadata {
  readonly cache: MetadataCache;
  readonly calls: Calls;
  readonly #options: ClientOptions;
  readonly #ports: ClientPorts;
  readonly #connections: Connections;
  readonly #closing: AbortSignal;
  readonly #listeners = new Set<() => void>();
  readonly #watcher: MetadataWatcher;
  readonly #accessChecks: Checks = new Map();
  readonly #existenceChecks: Checks = new Map();

  constructor(options: ClientOptions, ports: ClientPorts, connections: Connections, closing: AbortSignal) {
    this.#options = options;
    this.#ports = ports;
    this.#connections = connections;
    this.#closing = closing;
    this.cache = new MetadataCache(ports.clock, options.rack);
    const addresses = (): readonly string[] => this.addresses();
    this.calls = new Calls(options, ports, connections, addresses, closing);
    this.#watcher = new MetadataWatcher({
      options,
      ports,
      connections,
      closing,
      cache: this.cache,
      addresses,
      onChange: () => this.#changed(),
    });
  }

  /**
   * Begins to watch the metadata. Resolves after the first snapshot.
   *
   * @throws QuireError if no snapshot arrives within `connectTimeoutMs`; immediately if the client is refused, the
   *   function for its secret fails, or the cluster's feature level is too low
   */
  async start(signal?: AbortSignal): Promise<void> {
    const { connectTimeoutMs, brokers } = this.#options;
    const wrongPorts = new Map<string, string>();
    let failure: QuireError | undefined;
    const snapshot = new Promise<void>((resolve, reject) => {
      void this.#watcher.run(resolve, (error, address) => {
        if (error.message.startsWith(WRONG_PORT)) {
          const message = `${address} is the ${error.message}`;
          wrongPorts.set(address, message);
          if (wrongPorts.size === brokers.length)
            reject(new QuireError("INVALID_SETTING", message, { details: { option: "brokers" } }));
          return;
        }
        if (isRefusal(error) || FINAL_REASONS.has(error.reason)) reject(error);
        // A broker that is down must not hide why another one cannot be used.
        if (failure?.reason !== "TLS_FAILED") failure = error;
      });
    });
    const stopTimer = new AbortController();
    const timeout = pause(this.#ports.clock, connectTimeoutMs, stopTimer.signal);
    try {
      const isConnected = await abortable(
        Promise.race([snapshot.then(() => true), timeout.then(() => false)]),
        signal ?? this.#closing,
      );
      if (isConnected) return;
      const why = failure?.message ?? "no response";
      throw new QuireError(
        failure?.reason ?? "BROKER_UNREACHABLE",
        `no broker of ${brokers.join(", ")} answered within ${connectTimeoutMs} ms (connectTimeoutMs): ` +
          `${[why, ...wrongPorts.values()].join("; ")}`,
        {
          cause: failure,
          details: {
            ...(failure?.reason === "TLS_FAILED" && failure.details),
            brokers: brokers.join(","),
            connectTimeoutMs,
          },
        },
      );
    } finally {
      stopTimer.abort();
    }
  }

  /** Whether a broker accepts this client and sends it the metadata. */
  get isConnected(): boolean {
    return this.#watcher.isConnected;
  }

  /** Calls `listener` whenever new metadata has arrived, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Applies the partition leader that a broker named in a response. */
  hint(topic: string, partition: number, leader: PartitionLeaderMessage): void {
    if (this.cache.applyHint(topic, partition, leader)) this.#changed();
  }

  /** Keeps the metadata of a topic up to date from now on. */
  follow(topic: string): void {
    this.#watcher.addTopic(topic);
  }

  learn(topic: TopicMetadataMessage): void {
    this.cache.learn(topic);
    this.#changed();
  }

  /**
   * Watches the metadata at another broker if the current one is `nodeId`. Called when broker `nodeId` does not answer
   * or a stream to it has ended.
   */
  suspect(nodeId: number): void {
    this.#watcher.suspect(nodeId);
  }

  /**
   * Watches the metadata at another broker, which may know newer leaders. Called repeatedly while no leader serves a
   * partition.
   */
  searchLeader(): void {
    this.#watcher.searchLeader();
  }

  /**
   * Calls `onRefused` if the client lacks the leaders of a topic because it may no longer see them. The metadata stream
   * does not tell: it leaves out a forbidden topic like a deleted one. Called repeatedly, with the same function, while
   * no leader serves a partition.
   */
  checkAccess(topic: string, onRefused: (error: QuireError) => void): void {
    const hasIdentity = this.#options.login !== undefined || this.#options.tls !== undefined;
    if (!this.#watcher.isRefused && !(hasIdentity && this.cache.topic(topic) === undefined)) return;
    this.#check(this.#accessChecks, topic, onRefused, { ask: () => this.#fetch(topic, {}), isVerdict: isRefusal });
  }

  /**
   * Looks up a topic that is no longer in the cache, and calls `onMissing` if it does not exist. Called repeatedly,
   * with the same function, while no leader serves a partition.
   */
  checkExistence(topic: string, onMissing: (error: QuireError) => void): void {
    if (this.cache.topic(topic) !== undefined || this.#watcher.isRefused) return;
    const isVerdict = ({ reason }: QuireError): boolean =>
      reason === "TOPIC_NOT_FOUND" && this.cache.topic(topic) === undefined;
    const ask = (): Promise<unknown> =>
      this.topic(topic).catch(async (thrown: unknown) => {
        if ((await this.#confirmedPartitions(topic)) === 0) throw thrown;
      });
    this.#check(this.#existenceChecks, topic, onMissing, { ask, isVerdict });
  }

  /**
   * Like `checkExistence`, for a partition that the cached topic lacks. A topic never loses partitions, so another
   * topic may have replaced it.
   */
  checkPartition(topic: string, partition: number, onMissing: (error: QuireError) => void): void {
    const route = this.cache.topic(topic);
    if (route === undefined || partition < route.partitions.length || this.#watcher.isRefused) return;
    const ask = async (): Promise<void> => {
      const partitions = await this.#confirmedPartitions(topic);
      if (partitions !== undefined && partition >= partitions)
        throw partitions === 0 ? topicNotFound(topic) : topicReplaced(topic);
    };
    this.#check(this.#existenceChecks, `${topic}/${partition}`, onMissing, {
      ask,
      isVerdict: ({ reason }) => reason === "TOPIC_NOT_FOUND",
    });
  }

  /**
   * Begins to follow a topic, and returns it with the leaders of its partitions. While the topic or `partition` is
   * unknown, repeats the lookup for one second, because another client may have just created it. After this second,
   * returns the topic even if `partition` is still unknown.
   *
   * @throws QuireError TOPIC_NOT_FOUND; PERMISSION_DENIED if the user may not describe the topic
   */
  async topic(name: string, limits: CallLimits = {}, partition = 0): Promise<TopicRoute> {
    const { clock } = this.#ports;
    this.follow(name);
    const deadlineMs = clock.monotonicMs() + LOOKUP_MS;
    const isComplete = (route: TopicRoute | undefined): boolean =>
      route !== undefined && partition < route.partitions.length;
    let route = this.cache.topic(name);
    if (!isComplete(route)) route = await this.#fetch(name, limits);
    while (!isComplete(route) && clock.monotonicMs() < deadlineMs) {
      await pause(clock, LOOKUP_RETRY_MS, this.#closing);
      route = await this.#fetch(name, limits);
    }
    if (route === undefined) throw topicNotFound(name);
    return route;
  }

  /**
   * Asks a broker for a topic, even if the topic is in the cache. If that broker does not know the topic, returns the
   * result of `topic`.
   *
   * @throws QuireError TOPIC_NOT_FOUND
   */
  async newest(name: string, limits: CallLimits = {}): Promise<TopicRoute> {
    this.follow(name);
    return (await this.#fetch(name, limits)) ?? (await this.topic(name, limits));
  }

  /** Makes a call about one partition, at its leader if that is known. Follows the topic from now on. @internal */
  callLeader<Request, Response>(
    { topic, partition }: { readonly topic: string; readonly partition: number },
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
    limits: CallLimits,
    purpose?: Purpose,
  ): Promise<Response> {
    this.follow(topic);
    return this.calls.callAt(this.cache.leader(topic, partition)?.address, method, request, limits, purpose);
  }

  /**
   * Returns the addresses of the known brokers, connected ones first, and then the addresses from the option `brokers`.
   */
  addresses(): readonly string[] {
    return [...new Set([...this.cache.brokers().map((broker) => broker.address), ...this.#options.brokers])];
  }

  /** Asks about a topic for all its listeners together, and pauses for `stallMs` before it asks again. */
  #check(checks: Checks, topic: string, listener: (error: QuireError) => void, { ask, isVerdict }: Question): void {
    if (checks.get(topic)?.add(listener) !== undefined) return;
    const listeners = new Set([listener]);
    checks.set(topic, listeners);
    void ask()
      .catch((thrown: unknown) => {
        const error = toQuireError(thrown);
        if (isVerdict(error)) for (const each of listeners) each(error);
      })
      .then(() => pause(this.#ports.clock, this.#options.stallMs, this.#closing))
      .then(() => checks.delete(topic));
  }

  /** Asks a broker for a topic. Returns undefined if that broker does not know the topic. */
  async #fetch(name: string, limits: CallLimits): Promise<TopicRoute | undefined> {
    const { metadata } = await this.calls.call(clusterService.GetMetadata, { topics: [name] }, limits);
    const topic = metadata?.topics.find((candidate) => candidate.name === name);
    if (topic !== undefined) this.learn(topic);
    return topic && this.cache.topic(name);
  }

  /**
   * Returns the number of partitions of a topic, or 0 if it does not exist. Returns undefined if the broker knows no
   * controller, because it may then be cut off and lack the newest topics.
   */
  async #confirmedPartitions(name: string): Promise<number | undefined> {
    const { metadata } = await this.calls.call(clusterService.GetMetadata, { topics: [name] });
    if (metadata === null || metadata.controllerNodeId === 0) return undefined;
    return metadata.topics.find((candidate) => candidate.name === name)?.partitions.length ?? 0;
  }

  #changed(): void {
    const addresses = new Set(this.addresses());
    this.#connections.retain(addresses);
    this.#connections.waits.setDown(this.cache.downAddresses());
    for (const listener of this.#listeners) listener();
    this.#watcher.leaveRemovedBroker(addresses);
  }
}
