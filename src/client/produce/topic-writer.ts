import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { partitionNotFound } from "../../base/refusals.ts";
import { openPartitionsOf, routedByFor, routingKeyOf } from "../../base/topics/key-routing.ts";
import { LARGE_RECORD_REMEDY } from "../../base/topics/size-limits.ts";
import { closedError } from "../connection/connections.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { MetadataCache, TopicRoute } from "../connection/metadata-cache.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { Verdict } from "../schema/topic-schema.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { AdaptiveLinger } from "./adaptive-linger.ts";
import type { AppendOptions } from "./append-options.ts";
import type { Completion, OutgoingBatch, OutgoingRecord } from "./outgoing-batch.ts";
import type { PartitionProducer } from "./partition-producer.ts";
import { Partitioner, SURPLUS_BATCHES_MAX } from "./partitioner.ts";
import { placeAgain } from "./place-again.ts";
import type { Producer } from "./producer.ts";
import { RECORD_ENVELOPE_BYTES, recordSize, recordSizeAtMost } from "./record-size.ts";
import { RouteLookups } from "./route-lookups.ts";
import type { WaitingSend } from "./send-buffer.ts";
import { SendWindow } from "./send-window.ts";
import { ValidationQueue } from "./validation-queue.ts";

export interface WriteRequest extends OutgoingRecord {
  /** The partition that the program has chosen. Undefined if the client chooses one. */
  readonly partition: number | undefined;
  /** The same request without the headers that tracing has added, if any. */
  readonly untraced?: WriteRequest;
  /** Set if the schema of the topic has refused the value, or has not answered yet. */
  readonly validation?: Verdict;
}

/** What was decided for a record without a key, and holds for the next ones until the event loop goes on. */
interface Run {
  readonly producer: PartitionProducer;
  readonly partitions: number;
  readonly recordBytesMax: number;
  readonly options: KeylessOptions;
}

type KeylessOptions = Required<Omit<AppendOptions, "earlier">>;

/**
 * Writes the records of one topic: waits for room in the send buffer, checks the size of each record, and chooses its
 * partition.
 */
export class TopicWriter {
  /** Undefined if `sendDelayTargetMs` is 0. */
  readonly window: SendWindow | undefined;
  readonly #topic: string;
  readonly #options: ClientOptions;
  readonly #ports: ClientPorts;
  readonly #metadata: Metadata;
  readonly #producer: Producer;
  readonly #partitioner: Partitioner;
  /** Used for records that can go to any partition. */
  readonly #adaptiveLinger: AdaptiveLinger;
  /** The producers of the partitions, by partition number. Each is created when it is first needed. */
  readonly #partitions: PartitionProducer[] = [];
  readonly #lookups: RouteLookups;
  readonly #validations: ValidationQueue;
  readonly #queuedBy = (partition: number): number | undefined => this.#partitions[partition]?.routedBy;
  #run: Run | undefined;
  /** The monotonic time of the latest send. */
  #sentMs = Number.NEGATIVE_INFINITY;
  #holds = 0;
  #isReleased = false;

  constructor(topic: string, options: ClientOptions, ports: ClientPorts, metadata: Metadata, producer: Producer) {
    this.#topic = topic;
    this.#options = options;
    this.#ports = ports;
    this.#metadata = metadata;
    this.#producer = producer;
    this.window = options.sendDelayTargetMs === 0 ? undefined : new SendWindow(options, ports.clock);
    this.#adaptiveLinger = new AdaptiveLinger(options.batchBytes);
    this.#partitioner = new Partitioner(
      ports.random,
      (partition) => this.#partitions[partition]?.size ?? 0,
      () =>
        producer.buffer.bytes < SURPLUS_BATCHES_MAX * options.batchBytes
          ? undefined
          : metadata.cache.topic(topic)?.partitions,
    );
    this.#lookups = new RouteLookups(topic, options, metadata, producer.buffer);
    this.#validations = new ValidationQueue(topic, options, ports.clock);
  }

  /**
   * Whether a record can be added now, without a wait for room or for a lookup of the topic. The record may still have
   * to wait for a lookup of its partition.
   */
  get hasRoom(): boolean {
    return this.#isOpen() && this.#hasRoomInLookups() && this.#validations.isEmpty;
  }

  #isOpen(): boolean {
    return !this.#producer.isStopped && this.#isRouted() && this.#producer.buffer.hasRoom;
  }

  /**
   * Whether a record may wait for the lookup of its topic. The records of a topic lookup that has just ended do not
   * count. They would overtake a `sendAll` that was called before them.
   */
  #hasRoomInLookups(): boolean {
    return !this.#lookups.hasPartitions || this.#lookups.hasRoom;
  }

  #isRouted(): boolean {
    return !this.#lookups.hasTopic && this.#metadata.cache.topic(this.#topic) !== undefined;
  }

  /**
   * Writes a record, if necessary after a wait for room or for a lookup of its topic or partition. `completion`
   * receives the outcome. Never throws.
   *
   * @param sentMs the monotonic time at which the program sent the record
   */
  write(request: WriteRequest, completion: Completion, sentMs: number): void {
    this.#run = undefined;
    if (sentMs > this.#sentMs) this.#sentMs = sentMs;
    if (request.validation !== undefined || !this.#validations.isEmpty)
      this.#writeValidated(request, completion, sentMs);
    else if (this.#isOpen()) this.#append(request, completion, sentMs);
    else {
      const admit = (): void => this.#append(request, completion, sentMs);
      this.#wait({ sentMs, admit, refuse: (error: QuireError) => completion.rejected(error, 1) }, request);
    }
  }

  /**
   * Whether `extend` may be called. Implies `hasRoom`. Counts only if the event loop has not gone on since the last
   * `write`.
   */
  get canExtend(): boolean {
    return this.#run !== undefined && !this.#producer.isStopped && this.#producer.buffer.hasRoom;
  }

  /** Like `write`, but much faster for a record that just joins the batch of the one before it. */
  extend(request: WriteRequest, completion: Completion, sentMs: number): void {
    const run = this.#run;
    const isPlain =
      request.key === undefined &&
      request.partition === undefined &&
      // A job id chooses the partition.
      (request.job === undefined || request.job.jobId === "") &&
      request.validation === undefined;
    const bytesAtMost = recordSizeAtMost(request);
    if (run === undefined || !isPlain || bytesAtMost > run.recordBytesMax)
      return this.write(request, completion, sentMs);
    const { batchBytes, batchBytesMax } = run.options;
    const bytes = run.producer.extend(request, completion, Math.min(batchBytes, batchBytesMax) - bytesAtMost);
    if (bytes === 0) this.write(request, completion, sentMs);
    else this.#count(run, bytes);
  }

  /**
   * Resolves when the topic is known and there is memory for another record.
   *
   * @throws QuireError if the lookup of the topic fails, the client is closing, too many sends are waiting, or the wait
   *   takes longer than `deliveryTimeoutMs`
   */
  room(): Promise<void> {
    if (this.hasRoom) return Promise.resolve();
    // `sendAll` must learn that a value is invalid before it sends the next one.
    if (!this.#validations.isEmpty) return this.#validations.settled().then(() => this.#roomInBuffer());
    return this.#roomInBuffer();
  }

  #roomInBuffer(): Promise<void> {
    if (this.#isOpen() && this.#hasRoomInLookups()) return Promise.resolve();
    // The memory is full of records whose partitions are being looked up.
    if (this.#isOpen()) return this.#lookups.settled().then(() => this.room());
    return new Promise((resolve, reject) =>
      this.#wait({ sentMs: this.#ports.clock.monotonicMs(), admit: resolve, refuse: reject }),
    );
  }

  /** Whether a record would now wait for the lookup of the topic. */
  get needsTopic(): boolean {
    return !this.#isRouted() && !this.#producer.isStopped;
  }

  /** See `RouteLookups.lookUpTopic`. */
  lookUpTopic(): Promise<void> {
    return this.#lookups.lookUpTopic();
  }

  get isLookingUpPartitions(): boolean {
    return this.#lookups.hasPartitions;
  }

  /** Resolves when the current validations, and the lookups of the topic and its partitions, have ended. */
  lookupsDone(): Promise<void> {
    return this.#validations.isEmpty
      ? this.#lookups.settled()
      : this.#validations.settled().then(() => this.#lookups.settled());
  }

  /** Keeps this writer from being released until `use` has ended. */
  async hold<Result>(use: () => Promise<Result>): Promise<Result> {
    this.#holds += 1;
    try {
      return await use();
    } finally {
      this.#holds -= 1;
    }
  }

  /**
   * Whether the last send was before this monotonic time, the writer is not held, and no record is in a validation, a
   * lookup or a batch.
   */
  isIdleSince(sinceMs: number): boolean {
    const isWaiting = this.#lookups.hasTopic || this.#lookups.hasPartitions || !this.#validations.isEmpty;
    return (
      this.#sentMs < sinceMs && this.#holds === 0 && !isWaiting && this.#partitions.every(({ isEmpty }) => isEmpty)
    );
  }

  /** Allows another writer for the topic. This one must be idle, and must not be used again. */
  release(): void {
    this.#isReleased = true;
    for (const partition of this.#partitions.splice(0)) partition?.release();
    this.#run = undefined;
  }

  get isReleased(): boolean {
    return this.#isReleased;
  }

  /** Rejects the records that still wait for a validator. */
  close(): void {
    if (!this.#validations.isEmpty) this.#validations.close(closedError());
  }

  /**
   * Writes a record after its validation. A record that was sent before the client began to close is written even if
   * its validation ends afterwards.
   */
  #writeValidated(request: WriteRequest, completion: Completion, sentMs: number): void {
    const { validation } = request;
    const refuse = (error: QuireError): void => completion.rejected(error, 1);
    if (validation instanceof QuireError) return refuse(validation);
    if (this.#producer.isStopped) return refuse(closedError());
    const append = (): void => this.#append(request, completion, sentMs);
    const admit = (): void =>
      this.#isRouted() && this.#producer.buffer.hasRoom
        ? append()
        : this.#enqueue({ sentMs, admit: append, refuse }, request);
    this.#validations.add({ sentMs, admit, refuse }, recordSize(request), validation);
  }

  #wait(send: WaitingSend, request?: WriteRequest): void {
    if (this.#producer.isStopped) send.refuse(closedError());
    else this.#enqueue(send, request);
  }

  #enqueue(send: WaitingSend, request: WriteRequest | undefined): void {
    // The cache forgets a topic that the client has only created or changed. After the wait, it would then count as
    // deleted.
    this.#metadata.follow(this.#topic);
    if (this.#isRouted()) this.#producer.buffer.wait(send);
    else this.#lookups.waitForTopic(send, request === undefined ? RECORD_ENVELOPE_BYTES : recordSize(request));
  }

  #append(request: WriteRequest, completion: Completion, sentMs: number, isLookedUp = false): void {
    const route = this.#metadata.cache.topic(this.#topic);
    if (route === undefined) {
      completion.rejected(
        new QuireError("TOPIC_NOT_FOUND", `topic ${this.#topic} was deleted`, { details: { topic: this.#topic } }),
        1,
      );
      return;
    }
    const { partition } = request;
    if (partition !== undefined && !isLookedUp && this.#needsLookup(partition, route)) {
      const admit = (): void => this.#append(request, completion, sentMs, true);
      this.#lookups.waitForPartition(
        partition,
        { sentMs, admit, refuse: (error) => completion.rejected(error, 1) },
        recordSize(request),
      );
      return;
    }
    const bytesAtMost = recordSizeAtMost(request);
    const error = this.#check(request, route, bytesAtMost) ?? this.#producer.fencedBy;
    if (error !== undefined) {
      if (error.reason === "RECORD_TOO_LARGE" && request.untraced !== undefined)
        this.#append(request.untraced, completion, sentMs, isLookedUp);
      else completion.rejected(error, 1);
      return;
    }
    const { lingerMs } = this.#options;
    const { window } = this;
    const batchBytesMax = batchBytesMaxOf(this.#metadata.cache, route);
    const key = partition === undefined ? routingKeyOf(request) : undefined;
    if (partition === undefined && key === undefined) {
      const partitions = openPartitionsOf(route, route.partitions.length);
      // If the send buffer is empty, the program may wait for the acknowledgement of each record before it sends the
      // next one. A batch that waits for more records would then only lose time.
      const adaptiveMs =
        this.#producer.buffer.bytes > 0
          ? Math.max(this.#adaptiveLinger.lingerMs(sentMs), window?.lingerMs(sentMs) ?? 0)
          : 0;
      const beginsBatch = this.#partitions[this.#partitioner.sticky]?.hasOpenBatch === false;
      const handoverMs = beginsBatch ? this.#partitioner.beginBatch(partitions, sentMs) : 0;
      const batchBytes = window?.batchBytes ?? this.#options.batchBytes;
      const options = {
        sentMs,
        bytesAtMost,
        batchBytesMax,
        batchBytes,
        lingerMs: Math.max(lingerMs, adaptiveMs, handoverMs),
        window,
        isPinned: false,
        routedBy: undefined,
      };
      this.#appendAnywhere(request, completion, options, route, partitions);
    } else {
      const among = partition ?? this.#partitioner.choose(key, route.partitions.length);
      const routedBy = key === undefined ? undefined : this.#routedByFor(route, among);
      const options = { sentMs, bytesAtMost, batchBytesMax, lingerMs, window, isPinned: true, routedBy };
      this.#partition(routedBy === undefined ? among : among % routedBy).append(request, completion, options);
    }
  }

  #routedByFor({ partitions: { length }, growths }: TopicRoute, partition: number): number {
    return growths === undefined ? length : routedByFor({ partitions: length, growths }, partition, this.#queuedBy);
  }

  #placeAgain(batches: readonly OutgoingBatch[], route: TopicRoute): void {
    this.#run = undefined;
    placeAgain(batches, {
      partitions: route.partitions.length,
      batchBytesMax: batchBytesMaxOf(this.#metadata.cache, route),
      deliveryTimeoutMs: this.#options.deliveryTimeoutMs,
      routedByFor: (partition) => this.#routedByFor(route, partition),
      producerOf: (partition) => this.#partition(partition),
    });
  }

  /**
   * Whether a record for `partition` must wait for a lookup of this partition. During the lookup, all records that name
   * the partition wait, which keeps their order. A number that cannot be a partition is not looked up.
   */
  #needsLookup(partition: number, route: TopicRoute): boolean {
    return (
      this.#lookups.hasPartition(partition) || (Number.isSafeInteger(partition) && partition >= route.partitions.length)
    );
  }

  /**
   * Adds a record without a key to the sticky partition. Counts its encoded size, because the upper bound is three
   * times too high for ASCII text.
   */
  #appendAnywhere(
    request: WriteRequest,
    completion: Completion,
    options: KeylessOptions,
    route: TopicRoute,
    partitions: number,
  ): void {
    const producer = this.#partition(this.#partitioner.choose(undefined, partitions));
    const run = { producer, partitions, recordBytesMax: recordBytesMaxOf(this.#metadata.cache, route), options };
    this.#run = this.#lookups.hasRoom && this.#validations.isEmpty ? run : undefined;
    this.#count(run, producer.append(request, completion, options));
  }

  #count({ producer, partitions, options }: Run, bytes: number): void {
    this.#adaptiveLinger.add(bytes, options.sentMs);
    this.#partitioner.add(bytes, partitions, options.batchBytes, producer.hasOpenBatch);
    if (producer.partition === this.#partitioner.sticky) return;
    // No further records would fill the batch.
    this.#run = undefined;
    producer.closeBatch();
  }

  #partition(partition: number): PartitionProducer {
    const known = this.#partitions[partition];
    if (known !== undefined) return known;
    const created = this.#producer.partition(this.#topic, partition, (batches, route) =>
      this.#placeAgain(batches, route),
    );
    this.#partitions[partition] = created;
    return created;
  }

  #check(request: WriteRequest, route: TopicRoute, bytesAtMost: number): QuireError | undefined {
    const recordBytesMax = recordBytesMaxOf(this.#metadata.cache, route);
    if (bytesAtMost > recordBytesMax) {
      const bytes = recordSize(request);
      if (bytes > recordBytesMax) return recordTooLarge(this.#topic, bytes, recordBytesMax);
    }
    const { partition } = request;
    if (
      partition !== undefined &&
      (!Number.isInteger(partition) || partition < 0 || partition >= route.partitions.length)
    ) {
      return partitionNotFound(this.#topic, partition, route.partitions.length);
    }
    return undefined;
  }
}

/**
 * The size up to which a batch is filled. A larger record has a batch of its own. The limit of the brokers can be lower
 * than that of a topic, if it was lowered after the topic was created.
 */
export const batchBytesMaxOf = (cache: MetadataCache, route: TopicRoute): number =>
  Math.min(
    cache.limits?.batchBytesMax || limits.batchBytes,
    route.batchBytesMax || limits.batchBytes,
    limits.batchBytes,
  );

export const recordBytesMaxOf = (cache: MetadataCache, route: TopicRoute): number =>
  route.recordBytesMax ||
  Math.min(cache.limits?.recordBytesMax || limits.recordBytes, limits.recordBytes, batchBytesMaxOf(cache, route));

export function recordTooLarge(topic: string, bytes: number, limit: number): QuireError {
  const message = `a record of ${bytes} bytes is too large for topic ${topic}; the limit is ${limit}; ${LARGE_RECORD_REMEDY}`;
  return new QuireError("RECORD_TOO_LARGE", message, { details: { bytes, limit } });
}
