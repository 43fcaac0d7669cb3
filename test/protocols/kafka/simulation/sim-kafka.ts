import { QuireError } from "../../../../src/base/errors.ts";
import type { ClientCodec } from "../../../../src/protocols/kafka/protocol/api-codec.ts";
import { ErrorCode, errorNameOf } from "../../../../src/protocols/kafka/protocol/error-codes.ts";
import { FindCoordinatorClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/find-coordinator.ts";
import {
  MetadataClient,
  type MetadataResponse,
} from "../../../../src/protocols/kafka/tools/wire-client/generated/metadata.ts";
import { KafkaBrokers } from "../../../../src/protocols/kafka/tools/wire-client/kafka-brokers.ts";
import { addressOf } from "../../../../src/protocols/kafka/tools/wire-client/kafka-cluster.ts";
import { errorOf } from "../../../../src/protocols/kafka/tools/wire-client/kafka-error.ts";
import type { SocketRoleLife, Stage } from "../../../simulation/run/stage/stage.ts";
import { historyOf } from "./kafka-history.ts";

export const BACKOFF_MS = 100;
export const REBALANCE_MS = 10_000;
const REQUEST_MS = 3_000;
/** The versions that name topics, and a single group or coordinator. */
const VERSIONS_MAX: Readonly<Record<string, number>> = { Fetch: 12, FindCoordinator: 3, OffsetFetch: 7 };
const MOVED: readonly number[] = [ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_NOT_AVAILABLE];

const INTERNAL_PORT = 19092;
export const INTERNAL_REQUESTS = "requests to the internal Kafka listener";
/** The runs in which half of the clients use a second listener. */
export const withInternalListener = new WeakSet<Stage>();

export interface SimKafkaOptions {
  readonly clientId: string;
  /** `metadata.max.age.ms`. Real clients have five minutes, and ask earlier only after an error. */
  readonly metadataAgeMs: number;
  /** Default: the topic of the stage. */
  readonly topic?: string;
}

/** The connections of one client, and its metadata of one topic. A request without an answer returns undefined. */
export class SimKafka implements Disposable {
  readonly life: SocketRoleLife;
  readonly topic: string;
  isOpen = true;
  readonly #metadataAgeMs: number;
  /** Like Java's, a client has separate connections for records and for its coordinator. A join may take long. */
  readonly #links: Readonly<Record<"data" | "coordinator" | "join", KafkaBrokers>>;
  readonly #port: number;
  #metadata: MetadataResponse | undefined;
  #refreshMs = 0;
  #refreshing: Promise<void> | undefined;
  #coordinator: string | undefined;

  constructor(life: SocketRoleLife, { clientId, metadataAgeMs, topic = life.stage.topic }: SimKafkaOptions) {
    this.life = life;
    this.topic = topic;
    this.#metadataAgeMs = metadataAgeMs;
    this.#port = withInternalListener.has(life.stage) && life.random.oneIn(2) ? INTERNAL_PORT : 9092;
    const { process, connectSocket } = life;
    const access = { brokers: [], tls: undefined, login: undefined, clientId, clock: process.clock, connectSocket };
    const link = (timeoutMs: number): KafkaBrokers => new KafkaBrokers({ ...access, timeoutMs });
    this.#links = { data: link(REQUEST_MS), coordinator: link(REQUEST_MS), join: link(REBALANCE_MS + REQUEST_MS) };
  }

  get nowMs(): number {
    return this.life.stage.world.nowMs;
  }

  get partitions(): number {
    return this.#metadata?.topics[0]?.partitions.length ?? 0;
  }

  get topicId(): string {
    return this.#metadata?.topics[0]?.topicId ?? "";
  }

  /** Returns a node id of -1 if the leader is unknown. */
  leaderOf(partition: number): { readonly leaderId: number; readonly leaderEpoch: number } {
    const found = this.#metadata?.topics[0]?.partitions[partition] ?? { leaderId: -1, leaderEpoch: -1 };
    if (found.leaderId < 0) this.distrustMetadata();
    return found;
  }

  distrustMetadata(): void {
    this.#refreshMs = Math.min(this.#refreshMs, this.nowMs + BACKOFF_MS);
  }

  /** Asks any broker for the metadata, if it is due. */
  async refresh({ isForced = false } = {}): Promise<void> {
    if (isForced || this.nowMs >= this.#refreshMs)
      this.#refreshing ??= this.#load().finally(() => (this.#refreshing = undefined));
    await this.#refreshing;
  }

  async untilMetadata(): Promise<void> {
    for (await this.refresh(); this.partitions === 0; await this.refresh()) await this.life.pause(BACKOFF_MS);
  }

  async toBroker<Request, Response>(nodeId: number, api: ClientCodec<Request, Response>, request: NoInfer<Request>) {
    const broker = this.#metadata?.brokers.find((each) => each.nodeId === nodeId);
    const response = broker && (await this.#send(this.#links.data, addressOf(broker), api, request));
    if (response === undefined) this.distrustMetadata();
    return response;
  }

  toAny<Request, Response>(api: ClientCodec<Request, Response>, request: NoInfer<Request>) {
    const { random, stage } = this.life;
    const address = random.pick(stage.brokers.filter(({ isOff }) => !isOff))?.address ?? "";
    return this.#send(this.#links.coordinator, address.replace(/\d+$/, String(this.#port)), api, request);
  }

  /** Returns undefined, after a pause, if the request should be repeated. A client has only one coordinator. */
  async toCoordinator<Request, Response>(
    of: { readonly key: string; readonly keyType?: number },
    api: ClientCodec<Request, Response>,
    request: NoInfer<Request>,
    codeOf: (response: Response) => number | undefined,
  ): Promise<Response | undefined> {
    if (this.#coordinator === undefined) {
      const found = await this.toAny(FindCoordinatorClient, of);
      if (found?.errorCode === ErrorCode.NONE) this.#coordinator = addressOf(found);
    }
    const link = api.name === "JoinGroup" || api.name === "SyncGroup" ? this.#links.join : this.#links.coordinator;
    const response =
      this.#coordinator === undefined ? undefined : await this.#send(link, this.#coordinator, api, request);
    const code = response === undefined ? ErrorCode.NOT_COORDINATOR : (codeOf(response) ?? ErrorCode.NONE);
    if (MOVED.includes(code)) this.#coordinator = undefined;
    if (!isRetriable(code)) return response;
    await this.life.pause(BACKOFF_MS);
    return undefined;
  }

  /** Notes an error that real clients would pass to their program. */
  expectRetriable(request: string, errorCode: number): void {
    this.distrustMetadata();
    if (isRetriable(errorCode)) return;
    const invariant = "a Kafka client gets only errors that it retries";
    historyOf(this.life.stage).complain(invariant, this.life.name, `${request} got ${errorNameOf(errorCode)}`);
  }

  [Symbol.dispose](): void {
    this.isOpen = false;
    for (const link of Object.values(this.#links)) link.close();
  }

  async #load(): Promise<void> {
    const metadata = await this.toAny(MetadataClient, {
      topics: [{ name: this.topic }],
      allowAutoTopicCreation: false,
    });
    const isUsable = (metadata?.topics[0]?.partitions.length ?? 0) >= Math.max(1, this.partitions);
    if (isUsable) this.#metadata = metadata;
    this.#refreshMs = this.nowMs + (isUsable ? this.#metadataAgeMs : BACKOFF_MS);
  }

  async #send<Request, Response>(
    link: KafkaBrokers,
    address: string,
    api: ClientCodec<Request, Response>,
    request: Request,
  ): Promise<Response | undefined> {
    const { stage, name } = this.life;
    if (!address.endsWith(`:${this.#port}`) && address !== "")
      historyOf(stage).complain("a Kafka client learns only the addresses of its listener", name, address);
    if (this.#port === INTERNAL_PORT) stage.count(INTERNAL_REQUESTS);
    try {
      return await link.send(address, api, request, { maxVersion: VERSIONS_MAX[api.name] ?? api.maxVersion });
    } catch (thrown) {
      const isExpected = ["BROKER_UNREACHABLE", "DEADLINE", "CANCELLED"];
      if (thrown instanceof QuireError && isExpected.includes(thrown.reason)) return undefined;
      throw new Error(`${api.name} failed: ${thrown}`, { cause: thrown });
    }
  }
}

export const isRetriable = (errorCode: number): boolean =>
  errorCode === ErrorCode.NOT_ENOUGH_REPLICAS ||
  errorCode === ErrorCode.CONCURRENT_TRANSACTIONS ||
  errorOf("", { errorCode })?.reason === "NOT_READY";

export const errorCodeOf = ({ errorCode }: { readonly errorCode: number }): number => errorCode;

/** For the responses of commits. */
export const firstErrorOf = (response: {
  readonly topics: readonly { readonly partitions: readonly { readonly errorCode: number }[] }[];
}): number => response.topics[0]?.partitions.find(errorCodeOf)?.errorCode ?? ErrorCode.NONE;
