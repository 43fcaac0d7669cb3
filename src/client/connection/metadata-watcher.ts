import { QuireError, toQuireError } from "../../base/errors.ts";
import type { Timer } from "../../base/ports.ts";
import { retryDelayMs } from "../../base/retry.ts";
import { abortable, pause } from "../../base/waiting.ts";
import type { WatchMetadataRequest, WatchMetadataResponse } from "../../wire/generated/messages.ts";
import type { RpcClient } from "../../wire/transport.ts";
import { isRefusal } from "../access/refusal.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { type BrokerLeftError, othersInTurn } from "./broker-waits.ts";
import { checkLevel } from "./check-level.ts";
import { type Connections, closedError } from "./connections.ts";
import { LeaderSearch } from "./leader-search.ts";
import type { MetadataCache } from "./metadata-cache.ts";
import { MetadataStream } from "./metadata-stream.ts";

/**
 * The maximum number of topic names in one request. A client that uses more topics watches all topics of the cluster.
 */
const TOPICS_PER_REQUEST = 10_000;
/**
 * Topics that are added within this delay share one request. Each request names all topics that the client uses. To
 * send long requests less often, the delay grows by one millisecond for every `TOPICS_PER_DELAY_MS` topics.
 */
const REQUEST_DELAY_MS = 20;
const TOPICS_PER_DELAY_MS = 10;
/**
 * The pause after a broker has refused the client. Brokers slow down the logins of a user and an address after
 * failures, also those of other programs.
 */
const REFUSED_PAUSE_MS = 5_000;
/** Brokers send a heartbeat every second. The watched one is checked after this multiple of `stallMs` without any. */
const SILENT_STALLS = 1.25;
const PATIENCE_MAX = 16;

export interface MetadataWatcherParts {
  readonly options: ClientOptions;
  readonly ports: ClientPorts;
  readonly connections: Connections;
  readonly closing: AbortSignal;
  readonly cache: MetadataCache;
  /** Returns the addresses of the known brokers, in the order in which to try them. */
  readonly addresses: () => readonly string[];
  readonly onChange: () => void;
}

/**
 * Keeps the metadata cache up to date through a stream from one broker. Switches to another broker if the stream ends,
 * or if the broker may have outdated metadata: it hangs, knows no controller, or names no leader that answers.
 */
export class MetadataWatcher {
  readonly #parts: MetadataWatcherParts;
  #stream: MetadataStream | undefined;
  readonly #topics = new Set<string>();
  #requestTimer: Timer | undefined;
  #isForAllTopics = false;
  #isRefused = false;
  /** The monotonic time at which the last stream with a snapshot has ended. Infinite while such a stream is open. */
  #answeredUntilMs = Number.NEGATIVE_INFINITY;
  /** The address to watch next, if a health check has chosen one. */
  #nextAddress: string | undefined;
  /** The address that the leader search has chosen as its last resort, until it is watched. */
  #lastResort: string | undefined;
  /**
   * Multiplies the time after which a silent broker is checked. It doubles whenever one is left, until the next
   * heartbeat. On a slow link, a check waits behind a large snapshot, which would otherwise never arrive.
   */
  #patience = 1;
  readonly #leaderSearch: LeaderSearch;

  constructor(parts: MetadataWatcherParts) {
    this.#parts = parts;
    this.#leaderSearch = new LeaderSearch({
      clock: parts.ports.clock,
      stallMs: parts.options.stallMs,
      checks: parts.connections.checks,
      countPartitions: () => parts.cache.countPartitions(),
      unlinkedAddresses: () => (this.#answeredUntilMs === Number.POSITIVE_INFINITY ? parts.cache.downAddresses() : []),
    });
    parts.closing.addEventListener("abort", () => this.#requestTimer?.cancel(), { once: true });
  }

  /** Whether the cache gets no changes, because the cluster refuses the client. */
  get isRefused(): boolean {
    return this.#isRefused;
  }

  /**
   * Whether a broker sends the metadata. A change to another broker does not count as an interruption if it takes less
   * than `stallMs`.
   */
  get isConnected(): boolean {
    const { ports, options } = this.#parts;
    return !this.#isRefused && ports.clock.monotonicMs() < this.#answeredUntilMs + options.stallMs;
  }

  /**
   * Watches one broker after another until the client is closed.
   *
   * @param onFailure called when the stream from a broker has ended or could not be opened
   */
  async run(onSnapshot: () => void, onFailure: (error: QuireError, address: string) => void): Promise<void> {
    const { options, ports, connections, closing, addresses } = this.#parts;
    let address = options.brokers[ports.random.below(options.brokers.length)] as string;
    for (let failures = 0; !closing.aborted;) {
      try {
        await this.#watch(address, () => {
          failures = 0;
          this.#isRefused = false;
          this.#answeredUntilMs = Number.POSITIVE_INFINITY;
          onSnapshot();
        });
      } catch (thrown) {
        if (closing.aborted) return;
        this.#answeredUntilMs = Math.min(this.#answeredUntilMs, ports.clock.monotonicMs());
        const error = toQuireError(thrown);
        onFailure(error, address);
        options.logger.debug({ address, error }, "the metadata stream ended");
        if (isRefusal(error)) {
          if (!this.#isRefused) options.logger.warn({ address, error }, "the cluster refuses this client");
          this.#isRefused = true;
          await pause(ports.clock, REFUSED_PAUSE_MS, closing);
        }
      }
      failures += 1;
      const pauses = failures - addresses().length + 1;
      if (pauses > 0) await pause(ports.clock, retryDelayMs(pauses, options, ports.random), closing);
      const others = othersInTurn(addresses(), address);
      // After a round of failures, every broker gets its turn: those that the outdated cache calls down may be the only
      // ones left.
      const inTurn = pauses > 0 ? others[0] : undefined;
      address = this.#takeNextAddress() ?? inTurn ?? connections.waits.choose(others, address);
    }
  }

  addTopic(topic: string): void {
    if (this.#topics.has(topic)) return;
    this.#topics.add(topic);
    // A snapshot for an earlier request can still arrive, and lacks the topic.
    this.#parts.cache.awaitConfirmation(topic);
    this.#requestTimer ??= this.#parts.ports.clock.after(
      REQUEST_DELAY_MS + this.#topics.size / TOPICS_PER_DELAY_MS,
      () => {
        this.#requestTimer = undefined;
        this.#forgetMissingTopics();
        if (!this.#isForAllTopics || this.#topics.size <= TOPICS_PER_REQUEST) this.#stream?.changeRequest();
      },
    );
  }

  /**
   * Switches to another broker if `nodeId` is the watched broker. Called when broker `nodeId` does not answer or a
   * produce stream to it has ended. The broker may then also miss changes to the metadata.
   */
  suspect(nodeId: number): void {
    const stream = this.#stream;
    const { cache, addresses, options } = this.#parts;
    if (stream === undefined || cache.address(nodeId) !== stream.address || addresses().length < 2) return;
    // A snapshot of all topics would make the next broker slow too, so a broker that still sends is kept.
    if (this.#isForAllTopics && stream.silentMs < SILENT_STALLS * options.stallMs) return;
    stream.stop(new QuireError("BROKER_UNREACHABLE", `broker ${nodeId} at ${stream.address} is suspected`));
  }

  /**
   * Switches to another broker if `addresses` does not contain the address of the watched broker, for example because
   * the broker has restarted with a new address. The channel to the old address is closed, so a new request on that
   * channel would throw.
   */
  leaveRemovedBroker(addresses: ReadonlySet<string>): void {
    const stream = this.#stream;
    if (stream === undefined || addresses.has(stream.address)) return;
    stream.stop(new QuireError("BROKER_UNREACHABLE", `the broker at ${stream.address} has left the cluster`));
  }

  /**
   * Switches to another broker, at most once per `stallMs`. Called while a partition has no leader that answers. The
   * watched broker may lack the link to the new leader. It then seems healthy, but never learns of that leader.
   */
  searchLeader(): void {
    const stream = this.#stream;
    const addresses = this.#parts.addresses();
    if (stream === undefined || addresses.length < 2 || !this.#leaderSearch.isDue) return;
    void this.#leaderSearch.next(stream.address, othersInTurn(addresses, stream.address)).then((next) => {
      if (next === undefined || this.#stream !== stream) return;
      this.#nextAddress = next.address;
      this.#lastResort = next.isLastResort ? next.address : undefined;
      stream.stop(new QuireError("LEADER_UNKNOWN", `broker at ${stream.address} knows no leader that answers`));
    });
  }

  #takeNextAddress(): string | undefined {
    const next = this.#nextAddress;
    this.#nextAddress = undefined;
    return this.#parts.addresses().find((address) => address === next);
  }

  /** Watches one broker. Rejects when the stream ends, or when another broker is in a better condition. */
  async #watch(address: string, onSnapshot: () => void): Promise<never> {
    const { options, connections, cache } = this.#parts;
    const left = new AbortController();
    const needsController = address !== this.#lastResort;
    this.#lastResort = undefined;
    let hasSnapshot = false;
    const isOverdue = (waitedMs: number): boolean => {
      if (this.#stream === undefined || !hasSnapshot) return connections.waits.isSlow(waitedMs / this.#patience);
      return (
        (needsController && !cache.hasController) ||
        this.#stream.silentMs >= SILENT_STALLS * options.stallMs * this.#patience
      );
    };
    const leave = (error: BrokerLeftError, better: string): void => {
      const isSilent = this.#stream !== undefined && this.#stream.silentMs >= options.stallMs;
      if (isSilent) this.#patience = Math.min(PATIENCE_MAX, 2 * this.#patience);
      this.#nextAddress = better;
      left.abort(error);
      this.#stream?.stop(error);
    };
    const stopWaiting = connections.waits.add({ address, isOverdue, needsReadyBroker: true }, leave);
    try {
      const client = await abortable(connections.ready(address, "control"), left.signal);
      return await this.#follow(address, client, () => {
        hasSnapshot = true;
        onSnapshot();
      });
    } finally {
      stopWaiting();
    }
  }

  /** Applies the stream of one broker to the cache. Rejects when the stream ends. */
  #follow(address: string, client: RpcClient, onSnapshot: () => void): Promise<never> {
    const { options, ports, closing } = this.#parts;
    return new Promise<never>((_, reject) => {
      const close = (): void => stream.stop(closedError());
      const stream = new MetadataStream({
        address,
        client,
        clock: ports.clock,
        silenceMs: options.silenceMs,
        request: () => this.#request(),
        onResponse: (response) => {
          const error = this.#apply(response, address);
          if (error !== undefined) stream.stop(error);
          else if (response.change === "snapshot") onSnapshot();
          else if (response.change === "heartbeat") this.#patience = 1;
        },
        onEnd: (error) => {
          closing.removeEventListener("abort", close);
          this.#stream = undefined;
          reject(error);
        },
      });
      closing.addEventListener("abort", close, { once: true });
      this.#stream = stream;
    });
  }

  /** If there are too many names for one request, forgets the topics that are not in the cache. */
  #forgetMissingTopics(): void {
    const { cache } = this.#parts;
    if (this.#topics.size > TOPICS_PER_REQUEST)
      for (const name of this.#topics) if (cache.topic(name) === undefined) this.#topics.delete(name);
  }

  /** Returns a request for the topics that this client uses, or for all topics of the cluster if it uses too many. */
  #request(): WatchMetadataRequest {
    this.#forgetMissingTopics();
    this.#isForAllTopics = this.#topics.size > TOPICS_PER_REQUEST;
    return { topics: this.#isForAllTopics ? [] : [...this.#topics], namedOnly: !this.#isForAllTopics };
  }

  /** Applies a response to the cache. Returns an error if the broker's cluster is another one, or too old. */
  #apply(response: WatchMetadataResponse, address: string): QuireError | undefined {
    const { cache, onChange } = this.#parts;
    if (response.change === "snapshot") {
      const { clusterId, featureLevel } = response.snapshot;
      if (cache.clusterId !== "" && cache.clusterId !== clusterId) {
        return new QuireError(
          "CLUSTER_MISMATCH",
          `broker at ${address} belongs to cluster ${clusterId}, the other brokers to ${cache.clusterId}`,
        );
      }
      const refusal = checkLevel(featureLevel, address);
      if (refusal !== undefined) return refusal;
      cache.applySnapshot(response.snapshot);
    } else if (response.change === "delta") {
      cache.applyDelta(response.delta);
      cache.forgetOverdueTopics();
    } else if (!cache.forgetOverdueTopics()) return undefined;
    onChange();
    return undefined;
  }
}
