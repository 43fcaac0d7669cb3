import { limits as sizeLimits } from "../base/limits.ts";
import { abortable } from "../base/waiting.ts";
import type { Admin } from "./admin/admin.ts";
import type {
  CreateTopicOptions,
  DescribeTopicOptions,
  PartitionDescription,
  TopicDescription,
  UpdateTopicOptions,
} from "./admin/topic-description.ts";
import type { CallLimits } from "./connection/calls.ts";
import {
  type ConsumeEachOptions,
  type ConsumeOptions,
  resolveConsumeEachOptions,
  resolveTopicOptions,
} from "./consume/consume-options.ts";
import type { Consumer } from "./consume/consumer.ts";
import type { Consumers } from "./consume/consumers.ts";
import { recordLoop } from "./consume/record-loop.ts";
import type { Handler, TransactionalHandler } from "./handlers/handler.ts";
import { type SendAllOptions, type SendAllResult, sendAll } from "./produce/send-all.ts";
import {
  checkSendOptions,
  type Headers,
  headerList,
  type Key,
  SendCompletion,
  type SendOptions,
  type SendResult,
  type TombstoneOptions,
  withTombstoneKey,
  writeRequest,
} from "./produce/send-options.ts";
import type { TopicWriter, WriteRequest } from "./produce/topic-writer.ts";
import type { TopicWriters } from "./produce/topic-writers.ts";
import type { BatchHandler } from "./queue/batch-call.ts";
import { resolveBatchOptions, type WorkBatchesOptions } from "./queue/batch-options.ts";
import type { JobHandler } from "./queue/job.ts";
import { Queue } from "./queue/queue.ts";
import type { ResultWaits } from "./queue/result-waits.ts";
import type { ScheduleDescription, ScheduleOptions, Schedules } from "./queue/schedules.ts";
import { type ResolvedWorkOptions, resolveWorkOptions, type WorkOptions } from "./queue/work-options.ts";
import type { Worker } from "./queue/worker.ts";
import type { Workers } from "./queue/workers.ts";
import type { OffsetLookup } from "./read/offset-lookup.ts";
import { checkPartitions, type OffsetsOptions, partitionsToRead, type ReadOptions } from "./read/read-options.ts";
import { Reader, type ReaderParts } from "./read/reader.ts";
import type { ReceivedRecord } from "./read/received-record.ts";
import { toPositionMessage } from "./read/topic-position.ts";
import { ensureReplyTopic, type ReplyTopic } from "./request/reply-topic.ts";
import type { RequestHandler, RequestOptions, RespondOptions } from "./request/request-options.ts";
import type { Requester } from "./request/requester.ts";
import { isOverdue, refuseRequest, respond, workOptionsOf } from "./request/responder.ts";
import type { Responders } from "./request/responders.ts";
import type { Serializer } from "./shared/serializers.ts";
import { Table } from "./table/table.ts";
import type { TableOptions } from "./table/table-options.ts";
import type { AddHeaders, Tracing } from "./tracing/tracing.ts";

/** @internal */
export interface TopicParts<Value> extends ReaderParts<Value> {
  readonly writers: TopicWriters;
  readonly admin: Admin;
  readonly offsets: OffsetLookup;
  readonly consumers: Consumers;
  readonly workers: Workers;
  readonly resultWaits: ResultWaits;
  readonly schedules: Schedules;
  readonly tracing: Tracing;
  readonly requester: Requester;
  readonly responders: Responders;
  readonly replyTopicOf: (topic: string) => ReplyTopic;
}

/**
 * Sends and reads the records of one topic, and administers the topic. `Quire.topic` returns this object.
 *
 * `Value` is the type of the values that are read, and `Input` of those that are sent. They differ if a schema has
 * defaults or transformations.
 */
export class Topic<Value, Input = Value> {
  readonly name: string;
  readonly #parts: TopicParts<Value>;
  readonly #inputSerializer: Serializer<Input>;
  #lastWriter: TopicWriter | undefined;

  /** @internal */
  constructor(parts: TopicParts<Value>) {
    this.name = parts.topic;
    this.#parts = parts;
    this.#inputSerializer = parts.serializer as Serializer<unknown> as Serializer<Input>;
  }

  /**
   * Sends one record. Resolves when the record is acknowledged. After a temporary failure, the client sends the record
   * again until `deliveryTimeoutMs` has passed, and keeps the records of a partition in order. With `idempotence`
   * (default), a record that is sent again is still written only once.
   *
   * While the send buffer is full, records wait for room. Await the promise to limit the program to the speed of the
   * brokers.
   *
   * @throws QuireError INVALID_SETTING, INVALID_FIELD, SCHEMA_VIOLATION, RECORD_TOO_LARGE, TOPIC_NOT_FOUND,
   *   PARTITION_NOT_FOUND, BUFFER_FULL, LEADER_UNKNOWN, WRITE_OUTCOME_UNKNOWN, PRODUCER_FENCED if another client uses
   *   the same producer name, CANCELLED if the client is closed, or the error of the last attempt
   */
  send(value: Input, options: SendOptions = {}): Promise<SendResult> {
    return new Promise((resolve, reject) => {
      checkSendOptions(options);
      const { ports, tracing } = this.#parts;
      const { signal } = options;
      signal?.throwIfAborted();
      const request = writeRequest(value, this.#inputSerializer, ports.clock.wallMs(), options, options);
      const isTraced = tracing.isActive;
      if (signal === undefined && !isTraced) {
        return this.#writer().write(
          request,
          new SendCompletion(resolve, reject, request.timestampMs),
          ports.clock.monotonicMs(),
        );
      }
      const write = (written: WriteRequest): Promise<SendResult> => {
        const sent = new Promise<SendResult>((done, failed) =>
          this.#writer().write(
            written,
            new SendCompletion(done, failed, request.timestampMs),
            ports.clock.monotonicMs(),
          ),
        );
        return signal === undefined ? sent : abortable(sent, signal);
      };
      (isTraced ? tracing.send(this.name, request, write) : write(request)).then(resolve, reject);
    });
  }

  /**
   * Sends a tombstone: a record with a key and without a value, whatever the serializer is. It deletes the key from
   * tables, and lets compaction remove all records of the key. Resolves and throws like `send`.
   */
  async sendTombstone(key: Key, options: TombstoneOptions = {}): Promise<SendResult> {
    return await this.withoutValues().send(undefined, withTombstoneKey(key, options));
  }

  /** @internal */
  get clusterId(): string {
    return this.#parts.metadata.cache.clusterId;
  }

  /**
   * The largest record that the topic accepts if it asks for large ones, and else the highest limit of the brokers.
   * Undefined until the topic is known.
   *
   * @internal
   */
  get recordBytesMax(): number | undefined {
    const route = this.#parts.metadata.cache.topic(this.name);
    return route && Math.max(route.recordBytesMax ?? 0, sizeLimits.recordBytes);
  }

  /** Returns this topic with a serializer that writes no value. @internal */
  withoutValues(): Topic<undefined> {
    return new Topic({ ...this.#parts, serializer: { serialize: () => undefined, deserialize: () => undefined } });
  }

  /**
   * Returns the record that a transaction sends for a value. If its `validation` is set, the caller must await it.
   *
   * @internal
   */
  prepare(value: Input, options: SendOptions): WriteRequest {
    const { ports, tracing } = this.#parts;
    const request = writeRequest(value, this.#inputSerializer, ports.clock.wallMs(), options, options);
    if (request.validation instanceof Error) throw request.validation;
    return tracing.isActive ? tracing.stage(this.name, request) : request;
  }

  /**
   * Converts a value now, so that the program may change it. Returns the function that sends the record with further
   * headers.
   *
   * @internal
   */
  sendLater(value: Input, options: Omit<SendOptions, "signal">): (added: Headers) => Promise<SendResult> {
    const { ports, tracing } = this.#parts;
    const request = writeRequest(value, this.#inputSerializer, ports.clock.wallMs(), options, options);
    if (request.validation instanceof Error) throw request.validation;
    const write = (written: WriteRequest): Promise<SendResult> =>
      new Promise((resolve, reject) =>
        this.#writer().write(
          written,
          new SendCompletion(resolve, reject, request.timestampMs),
          ports.clock.monotonicMs(),
        ),
      );
    return (added) => {
      const complete = { ...request, headers: headerList([...request.headers, ...headerList(added)]) };
      return tracing.isActive ? tracing.send(this.name, complete, write) : write(complete);
    };
  }

  /**
   * Sends many records in order, as fast as the brokers accept them. Takes no further values while the send buffer is
   * full, or while more records would only wait longer (`sendDelayTargetMs`). `sendAll` is faster than `send`, because
   * all records share one promise. After the first failure, the remaining values are not sent.
   *
   * @throws QuireError the first failure. If a sent record was rejected, `sendAll` first waits for the outcomes of all
   *   sent records. `details.acknowledged` and `details.notAcknowledged` then count the records.
   */
  async sendAll(
    values: Iterable<Input> | AsyncIterable<Input>,
    options: SendAllOptions<Input> = {},
  ): Promise<SendAllResult> {
    const { ports, tracing } = this.#parts;
    const writer = this.#writer();
    const send = (sendOptions: SendAllOptions<Input>, addHeaders?: AddHeaders): Promise<SendAllResult> =>
      sendAll(values, sendOptions, { serializer: this.#inputSerializer, writer, clock: ports.clock, addHeaders });
    return await writer.hold(() => (tracing.isActive ? tracing.sendAll(this.name, options, send) : send(options)));
  }

  /**
   * Returns a reader for all partitions, or for those in `options.partitions`. The records of each partition arrive in
   * order. The reader fetches nothing before it is iterated or `Reader.started` is called.
   *
   * @throws QuireError INVALID_SETTING
   */
  read(options: ReadOptions = {}): Reader<Value> {
    return new Reader(this.#parts, options);
  }

  /**
   * Returns a live view of the newest value of each key, in memory. Resolves when the table contains every record that
   * was committed before the call. The topic should have `cleanup: "compact"`, because retention also deletes the only
   * record of a key.
   *
   * Handle the rejection of `Table.done`, which reports an error that has ended the table.
   *
   * @throws QuireError INVALID_SETTING, TOPIC_NOT_FOUND, TABLE_FULL, DEADLINE
   */
  table(options: TableOptions = {}): Promise<Table<Value, Input>> {
    return Table.open(
      { ...this.#parts, send: this.send.bind(this), sendTombstone: this.sendTombstone.bind(this) },
      options,
    );
  }

  /**
   * Reads the topic as a member of a consumer group. The members share the partitions, so each record goes to one
   * member. Resolves when the group has accepted the consumer.
   *
   * The client calls `handler` with the records of each partition one at a time, in order, and with records of
   * different partitions concurrently. A record is processed when the handler returns or its promise is fulfilled. By
   * default, the offset of the record is committed soon afterwards (`commit`). If the handler throws, it is called
   * again (`retries`). If every call fails, `onFailure` determines what happens to the record. The handler may block
   * the event loop, but a call must not take longer than `progressTimeoutMs`.
   *
   * Handle the rejection of `Consumer.done`, which reports an error that has ended the consumer.
   *
   * @throws QuireError INVALID_NAME, INVALID_SETTING, TOPIC_NOT_FOUND, INCONSISTENT_GROUP, or DEADLINE if the group
   *   does not accept the consumer within `adminTimeoutMs`
   */
  consume(
    group: string,
    handler: TransactionalHandler<Value>,
    options: ConsumeOptions & { readonly transactional: true },
  ): Promise<Consumer>;
  consume(group: string, handler: Handler<Value>, options?: ConsumeOptions): Promise<Consumer>;
  async consume(group: string, handler: TransactionalHandler<Value>, options: ConsumeOptions = {}): Promise<Consumer> {
    const { consumers, serializer } = this.#parts;
    return await consumers.start(resolveTopicOptions(group, this.name, options), serializer, handler as Handler<Value>);
  }

  /**
   * Reads the topic as a member of a consumer group, in a `for await` loop. A record is processed when the loop asks
   * for the next one. When the loop ends, the consumer leaves the group. If the program ends the loop with `break` or
   * an error, the group reads the current record again, unless `commit` is `before`.
   *
   * @throws QuireError the errors of `consume`, or the error that has ended the consumer
   */
  consumeEach(group: string, options: ConsumeEachOptions = {}): AsyncGenerator<ReceivedRecord<Value>, undefined> {
    const { consumers, serializer } = this.#parts;
    const resolved = resolveConsumeEachOptions(group, this.name, options);
    return recordLoop((handler) => consumers.start(resolved, serializer, handler), options.signal);
  }

  /**
   * Runs the records of the topic as jobs, as a worker of a queue group. The workers share the records of all
   * partitions, and each record is finished on its own. Creates the group if it does not exist, and applies the
   * settings in `options` to it.
   *
   * A job is done when the handler returns or its promise is fulfilled. If the handler throws, the job runs again later
   * (`retries`), and in the end becomes a dead letter. The client renews the leases of the jobs, even while a handler
   * blocks the event loop. The jobs of a worker that dies run again, so a handler must tolerate a second call.
   *
   * Handle the rejection of `Worker.done`, which reports an error that has ended the worker.
   *
   * @throws QuireError INVALID_NAME, INVALID_SETTING, TOPIC_NOT_FOUND, INCONSISTENT_GROUP, GROUP_KIND_MISMATCH
   */
  async work(group: string, handler: JobHandler<Value>, options: WorkOptions = {}): Promise<Worker> {
    const { workers, serializer } = this.#parts;
    return await workers.start(resolveWorkOptions(this.name, group, options), serializer, handler);
  }

  /**
   * Like `work`, but calls the handler with up to `batchSize` jobs at once. Each job still has its own attempts, result
   * and transaction.
   */
  async workBatches(group: string, handler: BatchHandler<Value>, options: WorkBatchesOptions = {}): Promise<Worker> {
    return await this.#parts.workers.startBatches(
      resolveBatchOptions(this.name, group, options),
      this.#parts.serializer,
      handler,
    );
  }

  /**
   * Sends a request, and resolves with the reply of a responder (`respond`). The request waits for a responder until
   * `timeoutMs` has passed.
   *
   * @throws QuireError REQUEST_FAILED if the responder's handler has thrown, DEADLINE, BUFFER_FULL if 10,000 requests
   *   of this client are pending, or the errors of `send`
   */
  request<Reply = unknown>(value: Input, options: RequestOptions<Reply> = {}): Promise<Reply> {
    return this.#parts.requester.request(this, value, options);
  }

  /**
   * Answers the requests of this topic, as a worker of a queue group. The requests of a responder that dies run again
   * elsewhere, so a handler must tolerate a second call. Creates the topic `TOPIC.replies` if it does not exist.
   *
   * Handle the rejection of `Worker.done`, which reports an error that has ended the responder.
   *
   * @throws QuireError the errors of `work`
   */
  async respond<Reply>(
    group: string,
    handler: RequestHandler<Value, Reply>,
    options: RespondOptions<Reply> = {},
  ): Promise<Worker> {
    const { workers, responders, serializer, replyTopicOf, ports } = this.#parts;
    const resolved = resolveWorkOptions(this.name, group, workOptionsOf(handler, options));
    const parts = {
      replies: replyTopicOf(this.name),
      clock: ports.clock,
      logger: this.#parts.options.logger,
      handler,
      replySerializer: options.replySerializer,
    };
    await ensureReplyTopic(this, parts.replies);
    const workOptions: ResolvedWorkOptions = {
      ...resolved,
      defersValue: true,
      isObsolete: (job) => isOverdue(job, ports.clock),
      reportInvalid: (job, error) => refuseRequest(parts.replies, job, error),
    };
    return await responders.start<Value>(
      (job) => respond(parts, job),
      (run) => workers.start(workOptions, serializer, run),
    );
  }

  /**
   * Returns an object that shows and administers a queue group of this topic. Sends no request.
   *
   * @throws QuireError INVALID_NAME
   */
  queue(group: string): Queue {
    return new Queue(this.name, group, this.#parts);
  }

  /**
   * Lets the cluster append a record again and again, each occurrence once. Replaces a schedule with the same name.
   * Setting the same schedule again changes nothing, so every instance of a service can do it when it starts.
   *
   * @throws QuireError INVALID_NAME, INVALID_SETTING, INVALID_SCHEDULE, RECORD_TOO_LARGE, TOPIC_NOT_FOUND
   */
  schedule(name: string, value: Input, options: ScheduleOptions): Promise<ScheduleDescription> {
    return this.#parts.schedules.set(this.name, name, value, this.#inputSerializer, options);
  }

  /** Deletes a schedule. @throws QuireError SCHEDULE_NOT_FOUND */
  unschedule(name: string, limits: CallLimits = {}): Promise<void> {
    return this.#parts.schedules.delete(this.name, name, limits);
  }

  /**
   * Creates the topic. Then waits until every partition has a leader, for at most ten seconds.
   *
   * @throws QuireError TOPIC_ALREADY_EXISTS, INVALID_QUORUM, INVALID_SETTING, INVALID_FIELD, NOT_ENOUGH_BROKERS,
   *   QUOTA_EXCEEDED, CONFLICT
   */
  create(options: CreateTopicOptions = {}): Promise<TopicDescription> {
    return this.#parts.admin.createTopic(this.name, options);
  }

  /** Returns the settings and the partitions of the topic. @throws QuireError TOPIC_NOT_FOUND */
  describe(options: DescribeTopicOptions = {}): Promise<TopicDescription> {
    return this.#parts.admin.getTopic(this.name, options);
  }

  /**
   * Changes the given settings and keeps all others. If partitions are added, new records of a key can go to a
   * different partition than before. Without `keepOrder`, a reader can then receive them before older records of the
   * key.
   *
   * @throws QuireError TOPIC_NOT_FOUND, INVALID_QUORUM, INVALID_SETTING, INVALID_FIELD, NOT_ENOUGH_BROKERS,
   *   QUOTA_EXCEEDED, CONFLICT
   */
  update(change: UpdateTopicOptions): Promise<TopicDescription> {
    return this.#parts.admin.updateTopic(this.name, change);
  }

  /** Deletes the topic and its records. @throws QuireError TOPIC_NOT_FOUND */
  delete(limits: CallLimits = {}): Promise<void> {
    return this.#parts.admin.deleteTopic(this.name, limits);
  }

  /** Returns the partitions with their replicas and leaders. @throws QuireError TOPIC_NOT_FOUND */
  async partitions(limits: CallLimits = {}): Promise<readonly PartitionDescription[]> {
    return (await this.describe(limits)).partitionStates;
  }

  /**
   * Returns the offset of a position in each partition, by partition number.
   * - `earliest`: the offset of the first record that is kept.
   * - `latest`: the offset after the last record. Records that were acknowledged with `acks: "quorum"` or committed
   *   before the call have lower offsets.
   * - a time: the first offset of the first batch with a record at or after this time, or the offset of `latest` if
   *   there is none. It is never after the first record of an open transaction.
   *
   * @throws QuireError INVALID_SETTING, TOPIC_NOT_FOUND, PARTITION_NOT_FOUND
   */
  async offsets(
    at: "earliest" | "latest" | Date | { readonly timestampMs: number },
    options: OffsetsOptions = {},
  ): Promise<ReadonlyMap<number, number>> {
    const position = toPositionMessage("at", at);
    const { partitions, ...limits } = options;
    if (partitions !== undefined) checkPartitions(partitions);
    const { metadata, closing, offsets } = this.#parts;
    const route = await metadata.newest(this.name, limits);
    return await offsets.offsets(
      this.name,
      partitionsToRead(this.name, route.partitions.length, partitions),
      position,
      limits,
      closing,
    );
  }

  /**
   * Makes the replica on broker `nodeId` the leader of a partition. The preferred leader, which is the first in
   * `PartitionDescription.replicas`, becomes the leader again after about ten seconds if its broker is connected.
   *
   * @throws QuireError INVALID_SETTING, TOPIC_NOT_FOUND, PARTITION_NOT_FOUND, NOT_READY if the replica cannot take over
   *   now, BROKER_UNREACHABLE if its broker is not connected, INVALID_FIELD if the broker has no replica
   */
  transferLeader(partition: number, nodeId: number, limits: CallLimits = {}): Promise<void> {
    return this.#parts.admin.transferLeader(this.name, partition, nodeId, limits);
  }

  /**
   * Deletes the records of a partition before `beforeOffset`, and returns the new log start offset. Queue groups
   * discard their jobs among them.
   *
   * @throws QuireError INVALID_SETTING, TOPIC_NOT_FOUND, PARTITION_NOT_FOUND, OFFSET_OUT_OF_RANGE if `beforeOffset` is
   *   above the high watermark
   */
  trim(partition: number, beforeOffset: number, limits: CallLimits = {}): Promise<number> {
    return this.#parts.admin.trim(this.name, partition, beforeOffset, limits);
  }

  #writer(): TopicWriter {
    if (this.#lastWriter === undefined || this.#lastWriter.isReleased)
      this.#lastWriter = this.#parts.writers.writerOf(this.name);
    return this.#lastWriter;
  }
}
