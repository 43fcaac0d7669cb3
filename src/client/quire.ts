import { checkTopicName } from "../base/names.ts";
import { aborted, pause } from "../base/waiting.ts";
import { type ClassOf, type ProtocolMethods, protocolClasses } from "../installed/client.ts";
import { ClientConnections } from "./admin/client-connections.ts";
import type { ClusterDescription } from "./admin/cluster-description.ts";
import { type ClusterStatus, clusterStatus } from "./admin/cluster-status.ts";
import type { Groups } from "./admin/groups.ts";
import { Operations } from "./admin/operations.ts";
import type { Security } from "./admin/security.ts";
import type { Statistics } from "./admin/statistics.ts";
import type { ListTopicsOptions, TopicDescription } from "./admin/topic-description.ts";
import { Transactions } from "./admin/transactions.ts";
import type { BackupCalls } from "./backup/backup-calls.ts";
import type { StoreCalls } from "./backup/store-calls.ts";
import { type ClientParts, createClientParts } from "./client-parts.ts";
import { type CloseOnSignalOptions, closeOnSignal } from "./close-on-signal.ts";
import type { BatchCompressor } from "./compression/batch-compressor.ts";
import type { CallLimits } from "./connection/calls.ts";
import { closedError } from "./connection/connections.ts";
import type { ConnectionParts } from "./connection/plain-calls.ts";
import {
  type ConsumeSubscription,
  type ConsumeTopicsOptions,
  resolveTopicsOptions,
} from "./consume/consume-options.ts";
import type { Consumer } from "./consume/consumer.ts";
import { Copier } from "./copy/copier.ts";
import type { Handler, TransactionalHandler } from "./handlers/handler.ts";
import type { ClientOptions } from "./options/connect-options.ts";
import { checkNames } from "./options/option-checks.ts";
import { type ListQueuesOptions, listQueues } from "./queue/queue.ts";
import type { QueueDescription } from "./queue/queue-description.ts";
import type { ScheduleDescription } from "./queue/schedules.ts";
import type { Worker } from "./queue/worker.ts";
import { Schemas } from "./registry/schemas.ts";
import { replyTopicName, unconverted } from "./request/reply-topic.ts";
import { SCHEMA_NAMES, type SchemaTopicOptions } from "./schema/schema-options.ts";
import { TopicSchema } from "./schema/topic-schema.ts";
import type { ClientPorts } from "./shared/client-ports.ts";
import { json, type Serializer } from "./shared/serializers.ts";
import { Topic } from "./topic.ts";
import type { Flow, FlowResult } from "./transaction/flow-plan.ts";
import type { Transaction } from "./transaction/transaction.ts";
import type { TransactionOptions, TransactionResult } from "./transaction/transaction-runner.ts";

export interface TopicOptions<Value> {
  /** Converts values to bytes and back. Default: `json()`. */
  readonly serializer?: Serializer<Value>;
}

/** Keeps options with a schema from fitting the overload without one. */
type PlainTopicOptions<Value> = TopicOptions<Value> & { readonly schema?: undefined };

/**
 * - `ready`: a broker accepts the client and sends it the cluster metadata. Single partitions can still be without a
 *   leader.
 * - `disconnected`: no broker answers, or the cluster refuses the client. The client continues to try.
 * - `closing`: `close` was called, or `closeOnSignal` has received a signal.
 */
export type ClientState = "ready" | "disconnected" | "closing" | "closed";

const TOPIC_NAMES = ["serializer", ...SCHEMA_NAMES];

export interface Quire extends ProtocolMethods {}

/** A client that is connected to a cluster. `connect` creates it. */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the static block defines the methods of the interface.
export class Quire implements AsyncDisposable {
  readonly #parts: ClientParts;
  readonly #closing = new AbortController();
  /** Aborted to end all waits of `close`. */
  readonly #givingUp = new AbortController();
  readonly #releaseProcess: () => void;
  #closed: Promise<void> | undefined;

  // The methods of protocols are on the prototype like all others, where programs can replace them with mocks.
  static {
    for (const [name, Class] of Object.entries<ClassOf<object>>(protocolClasses)) {
      const methods = {
        [name](this: Quire): object {
          return new Class(this.#parts.metadata.calls, this.#parts.options);
        },
      };
      Object.defineProperty(Quire.prototype, name, { value: methods[name], writable: true, configurable: true });
    }
  }

  /** @internal */
  constructor(options: ClientOptions, ports: ClientPorts, compressor?: BatchCompressor) {
    this.#parts = createClientParts({
      options,
      ports,
      compressor,
      closing: this.#closing.signal,
      topicOfBytes: (name) => this.topic(name, { serializer: unchanged }),
      replyTopicOf: (topic) => this.topic(replyTopicName(topic), { serializer: unconverted }),
    });
    this.#releaseProcess = ports.hold();
  }

  /** @internal */
  start(signal: AbortSignal | undefined): Promise<void> {
    return this.#parts.metadata.start(signal);
  }

  /** Returns the calls for `quire backup` and `quire restore`. @internal */
  async backupCalls(): Promise<BackupCalls> {
    const { BackupCalls } = await import("./backup/backup-calls.ts");
    return new BackupCalls(this.#parts);
  }

  /** Returns the calls for `quire restore --attach`. @internal */
  async storeCalls(): Promise<StoreCalls> {
    const { StoreCalls } = await import("./backup/store-calls.ts");
    return new StoreCalls(this.#parts);
  }

  /** Returns what `PlainCalls` needs. @internal */
  get connectionParts(): ConnectionParts {
    return this.#parts;
  }

  /** Aborted when the client has closed. @internal */
  get closedSignal(): AbortSignal {
    return this.#closing.signal;
  }

  get clusterId(): string {
    return this.#parts.metadata.cache.clusterId;
  }

  /** The state of the client. Reading it sends no request. */
  get state(): ClientState {
    if (this.#closing.signal.aborted) return "closed";
    if (this.#closed !== undefined) return "closing";
    return this.#parts.metadata.isConnected ? "ready" : "disconnected";
  }

  /** Whether `state` is `ready`: the answer to a readiness probe. */
  get isReady(): boolean {
    return this.state === "ready";
  }

  /**
   * The object that administers users, API tokens, access rules and quotas, and tells as which user this client is
   * logged in.
   */
  get security(): Security {
    return this.#parts.security;
  }

  /** The object that drains and removes brokers, and moves partitions between them. */
  get admin(): Operations {
    return new Operations(
      this.#parts.metadata,
      this.#parts.options.adminTimeoutMs,
      this.#parts.ports.clock,
      this.#closing.signal,
    );
  }

  /**
   * Returns an object that sends and reads the records of a topic, and administers the topic. Sends no request, so the
   * topic need not exist yet. With `schema`, values are validated when they are sent and read, and their types are
   * those of the schema.
   *
   * @throws QuireError INVALID_NAME, INVALID_SETTING
   */
  topic<Value = unknown>(name: string, options?: PlainTopicOptions<Value>): Topic<Value>;
  /**
   * Returns a topic whose values are validated when they are sent and read, and have the types of the schema.
   *
   * @throws QuireError INVALID_NAME, INVALID_SETTING
   */
  topic<Input, Output>(name: string, options: SchemaTopicOptions<Input, Output>): Topic<Output, Input>;
  // The plain form is first, because TypeScript infers a generic argument such as `json()` only for the first overload.
  // It is also last, for `Parameters`.
  topic<Value = unknown>(name: string, options?: PlainTopicOptions<Value>): Topic<Value>;
  topic(name: string, given: object = {}): Topic<unknown> {
    const options: Partial<SchemaTopicOptions<unknown, unknown>> = given;
    checkTopicName(name);
    checkNames("topic", options, TOPIC_NAMES);
    const schema = SCHEMA_NAMES.some((option) => options[option] !== undefined)
      ? new TopicSchema(options as SchemaTopicOptions<unknown, unknown>, {
          topic: name,
          logger: this.#parts.options.logger,
          topicOfBytes: this.#parts.topicOfBytes,
        })
      : undefined;
    const parts = this.#parts;
    // A spread would be slower, and programs call this method for each record.
    return new Topic({
      topic: name,
      serializer: schema ?? options.serializer ?? json(),
      options: parts.options,
      ports: parts.ports,
      metadata: parts.metadata,
      connections: parts.connections,
      closing: parts.closing,
      writers: parts.writers,
      admin: parts.admin,
      offsets: parts.offsets,
      consumers: parts.consumers,
      workers: parts.workers,
      resultWaits: parts.resultWaits,
      schedules: parts.schedules,
      requester: parts.requester,
      responders: parts.responders,
      replyTopicOf: parts.replyTopicOf,
      tracing: parts.tracing,
    });
  }

  /**
   * Reads several topics, or all topics whose names match a pattern, as a member of a consumer group. `Topic.consume`
   * describes the handler and the options.
   *
   * @throws QuireError the errors of `Topic.consume`
   */
  consume<Value = unknown>(
    group: string,
    subscription: ConsumeSubscription,
    handler: TransactionalHandler<Value>,
    options: ConsumeTopicsOptions<Value> & { readonly transactional: true },
  ): Promise<Consumer>;
  consume<Value = unknown>(
    group: string,
    subscription: ConsumeSubscription,
    handler: Handler<Value>,
    options?: ConsumeTopicsOptions<Value>,
  ): Promise<Consumer>;
  async consume<Value = unknown>(
    group: string,
    subscription: ConsumeSubscription,
    handler: TransactionalHandler<Value>,
    options: ConsumeTopicsOptions<Value> = {},
  ): Promise<Consumer> {
    return await this.#parts.consumers.start(
      resolveTopicsOptions(group, subscription, options),
      options.serializer ?? json<Value>(),
      handler as Handler<Value>,
    );
  }

  /**
   * Calls `run`, and writes the records that it has sent through `tx` together or not at all, in any topics and
   * partitions. Resolves after the commit. If `run` throws, nothing is written, and the call rejects with that error.
   * After a failure of the cluster, the client repeats the commit for `deliveryTimeoutMs`, without calling `run` again.
   *
   * @throws QuireError WRITE_OUTCOME_UNKNOWN if the transaction may be committed. After all others it has no effect:
   *   TRANSACTION_ABORTED, INVALID_TRANSACTION inside another transaction, TOPIC_NOT_FOUND, PARTITION_NOT_FOUND,
   *   RECORD_TOO_LARGE, PRODUCER_FENCED, CANCELLED
   */
  async transaction<Returned>(
    run: (tx: Transaction) => Returned | PromiseLike<Returned>,
    options: TransactionOptions = {},
  ): Promise<TransactionResult<Returned>> {
    return await this.#parts.transactionRunner.run(run, options);
  }

  /**
   * Sends a tree of jobs, in any topics, as one transaction. Each job becomes due when its children are done, and gets
   * their results from `Job.children`.
   *
   * @throws QuireError the errors of `transaction`; JOB_ALREADY_EXISTS if a `jobId` is taken
   */
  async sendFlow(flow: Flow, options: Pick<TransactionOptions, "signal"> = {}): Promise<FlowResult> {
    return (await this.transaction((tx) => tx.addFlow(flow), options)).value.result;
  }

  /** Returns the object that copies partitions with their offsets. @internal */
  copier(): Copier {
    return new Copier(this.#parts.metadata, this.#parts.ports);
  }

  /** Returns the object that lists and closes the connections of all clients of the cluster. */
  connections(): ClientConnections {
    return new ClientConnections(this.#parts.metadata);
  }

  /** Returns the object that lists and aborts open transactions. */
  transactions(): Transactions {
    return new Transactions(this.#parts.metadata, this.#parts.options.adminTimeoutMs);
  }

  /** Returns the object that lists, describes, resets and deletes consumer groups. */
  groups(): Groups {
    return this.#parts.groups;
  }

  /**
   * Returns the queue groups with the numbers of their jobs, sorted by topic and name. `Topic.queue` administers one of
   * them.
   */
  queues(options: ListQueuesOptions = {}): Promise<readonly QueueDescription[]> {
    return listQueues(this.#parts.metadata, options);
  }

  /** Returns the schedules of one topic, or of all, sorted by topic and name. */
  schedules({
    topic = "",
    ...limits
  }: CallLimits & { readonly topic?: string } = {}): Promise<readonly ScheduleDescription[]> {
    return this.#parts.schedules.list(topic, limits);
  }

  /** Returns the object that keeps JSON Schemas and Protobuf files in the cluster, and checks their changes. */
  schemas(): Schemas {
    return new Schemas({
      topicOf: (name) => this.topic(name),
      ports: this.#parts.ports,
      timeoutMs: this.#parts.options.adminTimeoutMs,
      closing: this.#closing.signal,
    });
  }

  /** Returns the object that reports rates, sizes, lag, problems and their history. */
  statistics(): Statistics {
    return this.#parts.statistics;
  }

  /** Returns the topics whose names begin with `prefix`, sorted by name. Default: all topics. */
  topics(options: ListTopicsOptions = {}): Promise<readonly TopicDescription[]> {
    return this.#parts.admin.listTopics(options);
  }

  /**
   * Returns the state of the cluster, its brokers and its incomplete replicas, as one broker sees it. Can take a few
   * seconds if a replica is incomplete.
   */
  cluster(limits: CallLimits = {}): Promise<ClusterDescription> {
    return this.#parts.admin.describeCluster(limits);
  }

  /**
   * Like `cluster`, but compares the views of all brokers, and adds the problems. It therefore tells a broken link from
   * a dead broker. A broker that hangs delays the result by a few seconds.
   */
  status(limits: CallLimits = {}): Promise<ClusterStatus> {
    return clusterStatus(this.#parts, limits);
  }

  /**
   * Raises the feature level of the cluster to the newest level that the controller supports, and returns this level.
   * This is the last step of an upgrade: afterwards, brokers that do not support this level cannot rejoin the cluster.
   *
   * @throws QuireError FEATURE_LEVEL_UNSUPPORTED if a broker is not connected or does not support the level
   */
  raiseFeatureLevel(limits: CallLimits = {}): Promise<number> {
    return this.#parts.admin.raiseFeatureLevel(limits);
  }

  /** Resolves when every record that was sent before this call is acknowledged or rejected. */
  async flush(): Promise<void> {
    const writers = this.#parts.writers.all();
    const round = async (): Promise<void> => {
      await Promise.all(writers.map((writer) => writer.lookupsDone()));
      await this.#parts.producer.flush();
    };
    await round();
    // A record can wait for the lookup of its topic, then for room in the send buffer, and then for the lookup of its
    // partition. The second round covers the last wait.
    if (writers.some((writer) => writer.isLookingUpPartitions)) await round();
  }

  /**
   * Closes the client: closes all consumers and workers, refuses new records, waits until all earlier records and
   * transactions are settled, and ends all readers. Further calls return the same promise.
   *
   * `timeoutMs` is the time limit in milliseconds for each of two waits: for the handler calls and commits of the
   * consumers, and for the records. Default: the default of `Consumer.close` for the first wait, and
   * `deliveryTimeoutMs` for the second.
   */
  close({ timeoutMs }: { readonly timeoutMs?: number } = {}): Promise<void> {
    this.#closed ??= this.#close({ handlersMs: timeoutMs, recordsMs: timeoutMs });
    return this.#closed;
  }

  /**
   * Closes the client when the process receives SIGTERM or SIGINT. Resolves when the client is closed, by a signal or
   * by `close`. The program can then close what its handlers have used, such as a database.
   *
   * If the process still runs after `graceMs`, or receives a second signal, it is ended with the exit code 143 for
   * SIGTERM or 130 for SIGINT.
   *
   * @throws QuireError INVALID_SETTING
   */
  closeOnSignal(options: CloseOnSignalOptions = {}): Promise<void> {
    const close = (handlersMs: number): void => {
      this.#closed ??= this.#close({ handlersMs, recordsMs: undefined });
    };
    return closeOnSignal(
      { close, giveUp: () => this.#givingUp.abort(), closed: aborted(this.#closing.signal) },
      options,
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Closes some workers in the order in which `close` would. @internal */
  closeWorkers(workers: readonly Worker[], timeoutMs: number | undefined): Promise<void> {
    return this.#parts.responders.closeLast(workers, timeoutMs);
  }

  async #close({
    handlersMs,
    recordsMs,
  }: Readonly<Record<"handlersMs" | "recordsMs", number | undefined>>): Promise<void> {
    const {
      consumers,
      workers,
      responders,
      members,
      producer,
      transactionRunner,
      writers,
      committer,
      connections,
      ports,
    } = this.#parts;
    const givenUp = aborted(this.#givingUp.signal);
    const consumersClosed = consumers.close(handlersMs);
    const workersClosed = responders.closeLast(
      workers.stop(),
      handlersMs,
      consumers.hasAny ? consumersClosed : undefined,
    );
    const handlersEnded = Promise.all([consumersClosed, workersClosed]);
    // The handlers of running consumers and workers may still send records. Without them, new records are refused
    // immediately.
    if (consumers.hasAny || workers.hasAny) await Promise.race([handlersEnded, givenUp]);
    members.close();
    producer.stop();
    const flushed = Promise.all([this.flush(), transactionRunner.stop()]);
    const timeout = recordsMs === undefined ? givenUp : pause(ports.clock, recordsMs, this.#closing.signal);
    await Promise.race([flushed, timeout, givenUp]);
    for (const writer of writers.all()) writer.close();
    producer.close();
    this.#closing.abort(closedError());
    committer.close();
    connections.close();
    this.#releaseProcess();
  }
}

/** Writes bytes unchanged, and undefined as a record without a value. */
const unchanged: Serializer<Uint8Array | undefined> = { serialize: (value) => value, deserialize: (bytes) => bytes };
