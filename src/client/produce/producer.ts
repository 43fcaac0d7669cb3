import type { QuireError } from "../../base/errors.ts";
import type { Timer } from "../../base/ports.ts";
import { isRefusal } from "../access/refusal.ts";
import type { BatchCompressor } from "../compression/batch-compressor.ts";
import { type Connections, closedError } from "../connection/connections.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { EncoderPool } from "./encoder-pool.ts";
import { type Attempt, PartitionProducer, type PlaceAgain } from "./partition-producer.ts";
import type { PartitionProducerParts } from "./partition-producer-parts.ts";
import { ProduceConnection } from "./produce-connection.ts";
import { ProducerIdentity } from "./producer-identity.ts";
import { ReleasedNumbers } from "./released-numbers.ts";
import { SendBuffer } from "./send-buffer.ts";
import type { ProducerEpochs } from "./sequence-counter.ts";
import { bufferFullError } from "./write-errors.ts";

/** The transaction to which all batches of a `PartitionProducer` belong. */
export interface TransactionOfPartition {
  /** The only epoch is that of the transaction. */
  readonly epochs: ProducerEpochs;
  readonly timeoutMs: number;
  readonly onAccepted: (participant: number) => void;
  /** Called if a batch could be written only in another epoch. */
  readonly onGap: () => void;
}

/** The interval at which deadlines and leaders are checked while there are batches, sent or not. */
const TICK_MS = 100;

/**
 * Sends all records of one client. Each partition has a `PartitionProducer`, and each broker has a `ProduceConnection`.
 * All partitions share one timer.
 */
export class Producer {
  readonly buffer: SendBuffer;
  readonly #options: ClientOptions;
  readonly #ports: ClientPorts;
  readonly #metadata: Metadata;
  readonly #connections: Connections;
  readonly #parts: PartitionProducerParts;
  readonly #identity: ProducerIdentity | undefined;
  /** The options for the batches of transactions, by timeout. */
  readonly #transactionOptions = new Map<number, ClientOptions>();
  /** The connections to brokers, by address. */
  readonly #brokers = new Map<string, ProduceConnection<Attempt>>();
  /** The partitions that have batches. */
  readonly #busy = new Set<PartitionProducer>();
  /** The partitions that may be able to send a batch. */
  readonly #changed = new Set<PartitionProducer>();
  #isRunScheduled = false;
  #timer: Timer | undefined;
  #timerMs = Number.POSITIVE_INFINITY;
  /** The number of unfinished calls to `flush`. While it is not 0, batches do not wait for more records. */
  #flushes = 0;
  #isStopped = false;
  #isClosed = false;
  #fencedBy: QuireError | undefined;

  constructor(
    options: ClientOptions,
    ports: ClientPorts,
    metadata: Metadata,
    connections: Connections,
    compressor?: BatchCompressor,
  ) {
    this.#options = options;
    this.#ports = ports;
    this.#metadata = metadata;
    this.#connections = connections;
    this.buffer = new SendBuffer(options.bufferBytesMax, options.sendsWaitingMax);
    const identityEvents = {
      onKnown: () => this.#scheduleAll(),
      onRefused: (error: QuireError) => this.#rejectWaiting(error),
    };
    this.#identity = options.idempotence ? new ProducerIdentity(metadata.calls, options, identityEvents) : undefined;
    this.#parts = {
      options,
      ports,
      metadata,
      buffer: this.buffer,
      encoders: new EncoderPool(options.batchBytes),
      released: new ReleasedNumbers(),
      compressor,
      identity: this.#identity,
      onAccepted: undefined,
      connectionTo: (nodeId, address) => this.#brokers.get(address) ?? this.#connect(nodeId, address),
      onFenced: (error) => this.#fence(error),
      onBusy: (partition) => void this.#busy.add(partition),
      onIdle: (partition) => void this.#busy.delete(partition),
      onChange: (partition) => this.#schedule(partition),
    };
    metadata.onChange(() => {
      for (const partition of this.#busy) partition.onMetadataChange();
    });
  }

  /** Whether new records are refused because the client is closing. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /**
   * The error with which a broker reported that another client uses the name of this producer. All later records are
   * rejected with it.
   */
  get fencedBy(): QuireError | undefined {
    return this.#fencedBy;
  }

  partition(topic: string, partition: number, placeAgain: PlaceAgain): PartitionProducer {
    this.#metadata.follow(topic);
    return new PartitionProducer(topic, partition, this.#parts, placeAgain);
  }

  partitionIn(transaction: TransactionOfPartition, topic: string, partition: number): PartitionProducer {
    this.#metadata.follow(topic);
    return new PartitionProducer(topic, partition, this.#partsFor(transaction));
  }

  /**
   * Returns the id and the epochs of the client's name, or undefined if it has none.
   *
   * @throws QuireError the error of the request for them
   */
  async namedInstance(): Promise<ProducerEpochs | undefined> {
    return this.#options.producer === "" ? undefined : await this.#identity?.known();
  }

  /**
   * Resolves when every record that is in the send buffer now, or waits for room there, is acknowledged or rejected.
   */
  async flush(): Promise<void> {
    this.#flushes += 1;
    try {
      this.#scheduleAll();
      await this.buffer.waitingDone(this.#ports.clock.monotonicMs());
      this.#scheduleAll();
      await Promise.all([...this.#busy].map((partition) => partition.settled()));
    } finally {
      this.#flushes -= 1;
    }
  }

  /** Refuses new records. Records in the send buffer are still sent. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Closes the connections, and rejects all records that are not acknowledged yet. */
  close(): void {
    this.#isStopped = true;
    this.#isClosed = true;
    this.#timer?.cancel();
    this.buffer.expire(Number.POSITIVE_INFINITY, closedError);
    for (const broker of this.#brokers.values()) broker.close();
    this.#brokers.clear();
    for (const partition of this.#busy) partition.close(closedError());
    this.#busy.clear();
  }

  #partsFor({ epochs, timeoutMs, onAccepted, onGap }: TransactionOfPartition): PartitionProducerParts {
    const { ports, metadata, buffer, encoders, released, compressor, connectionTo, onBusy, onIdle, onChange } =
      this.#parts;
    const options = this.#transactionOptions.getOrInsertComputed(timeoutMs, () => ({
      ...this.#options,
      acks: "quorum",
      deliveryTimeoutMs: timeoutMs,
    }));
    const identity = { epochs: () => epochs, renew: onGap, error: undefined };
    return {
      options,
      ports,
      metadata,
      buffer,
      encoders,
      released,
      compressor,
      identity,
      onAccepted,
      connectionTo,
      onFenced: onGap,
      onBusy,
      onIdle,
      onChange,
    };
  }

  /** Schedules one call to `#run` for all partitions that change in this turn of the event loop. */
  #schedule(partition: PartitionProducer): void {
    this.#changed.add(partition);
    if (this.#isRunScheduled || this.#isClosed) return;
    this.#isRunScheduled = true;
    this.#ports.clock.soon(() => this.#run());
  }

  #scheduleAll(): void {
    for (const partition of this.#busy) this.#schedule(partition);
  }

  #run(): void {
    this.#isRunScheduled = false;
    if (this.#isClosed) return;
    const nowMs = this.#ports.clock.monotonicMs();
    let wakeMs = this.#busy.size > 0 ? nowMs + TICK_MS : Number.POSITIVE_INFINITY;
    const partitions = [...this.#changed];
    this.#changed.clear();
    for (const partition of partitions) wakeMs = Math.min(wakeMs, partition.send(nowMs, this.#flushes > 0));
    for (const broker of this.#brokers.values()) broker.flush();
    this.#wakeAt(wakeMs);
  }

  #wakeAt(wakeMs: number): void {
    if (wakeMs >= this.#timerMs) return;
    this.#timer?.cancel();
    this.#timerMs = wakeMs;
    this.#timer = this.#ports.clock.after(Math.max(0, wakeMs - this.#ports.clock.monotonicMs()), () => {
      this.#timerMs = Number.POSITIVE_INFINITY;
      this.#tick();
    });
  }

  #tick(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const { deliveryTimeoutMs } = this.#options;
    this.buffer.expire(nowMs - deliveryTimeoutMs, () =>
      bufferFullError(deliveryTimeoutMs, this.buffer.bytes, this.#findRefusal()),
    );
    for (const partition of this.#busy) {
      partition.onTick(nowMs);
      this.#schedule(partition);
    }
    for (const broker of this.#brokers.values()) if (broker.isStalled(nowMs)) this.#metadata.suspect(broker.nodeId);
  }

  #findRefusal(): QuireError | undefined {
    for (const { refusal } of this.#busy) if (refusal !== undefined) return refusal;
    return undefined;
  }

  #connect(nodeId: number, address: string): ProduceConnection<Attempt> {
    const parts = { nodeId, address, connections: this.#connections, ports: this.#ports, options: this.#options };
    const broker = new ProduceConnection<Attempt>(parts, {
      onWritable: () => this.#scheduleAll(),
      onResult: ({ partition, batch }, result) => partition.onResult(batch, result, nodeId),
      onClosed: (error, unanswered) => {
        if (!isRefusal(error)) this.#metadata.suspect(nodeId);
        // Only a credential that expires or is revoked ends a stream that the broker has accepted.
        const isUnread =
          error.reason === "CREDENTIALS_REQUIRED" ||
          error.reason === "ENCRYPTION_REQUIRED" ||
          error.reason === "TLS_FAILED";
        for (const { partition, batch } of unanswered) {
          if (isUnread) partition.onUnread(batch, error, nodeId);
          else partition.onOutcomeUnknown(batch, error);
        }
        if (isRefusal(error)) this.#rejectLedBy(nodeId, error);
        this.#options.logger.debug({ address, error, unanswered: unanswered.length }, "the produce stream ended");
        this.#scheduleAll();
      },
    });
    this.#brokers.set(address, broker);
    return broker;
  }

  #fence(error: QuireError): void {
    this.#fencedBy = error;
    this.#options.logger.error(
      { error, producer: this.#options.producer },
      "another client uses the name of this producer; this client can no longer send",
    );
    this.#rejectWaiting(error);
  }

  #rejectLedBy(nodeId: number, error: QuireError): void {
    for (const each of this.#busy)
      if (this.#metadata.cache.leader(each.topic, each.partition)?.nodeId === nodeId) each.rejectWaiting(error);
  }

  #rejectWaiting(error: QuireError): void {
    for (const partition of this.#busy) partition.rejectWaiting(error);
  }
}
