/** The shared state of fake brokers: topics with their records and leaders, and the faults that a test wants. */

import { QuireError } from "../../src/base/errors.ts";
import { NEWEST_FEATURE_LEVEL } from "../../src/base/feature-level.ts";
import type { Growth } from "../../src/base/topics/growth.ts";
import { RecordsCursor } from "../../src/wire/codecs/records-codec.ts";
import type {
  BrokerMetadataMessage,
  MetadataMessage,
  TopicMetadataMessage,
} from "../../src/wire/generated/messages.ts";
import { growthMessages } from "../../src/wire/messages/admin-messages.ts";
import {
  NamedPosition,
  type PartitionLeaderMessage,
  type PositionMessage,
  type ProduceBatch,
  type RecordBatch,
} from "../../src/wire/messages/messages.ts";
import { FakeGroups } from "./fake-groups.ts";
import { FakeStatistics } from "./fake-statistics.ts";
import type { TcpProxy } from "./tcp-proxy.ts";

/** One fake broker. Fields that can be written change its behaviour. */
export interface FakeNode {
  readonly nodeId: number;
  readonly cluster: FakeCluster;
  readonly proxy: TcpProxy;
  readonly address: string;
  /** Its Subscribe streams send nothing, not even heartbeats. */
  isSilent: boolean;
  /** Its Subscribe streams send the first batch of the log again after every other batch. */
  sendsDuplicates: boolean;
  heartbeatMs: number;
  /** A topic that is missing from this broker's metadata. */
  hiddenTopic: string;
  /**
   * Set on a broker that is cut off from the others. It returns this old metadata, leads no partition and knows no
   * leader.
   */
  staleMetadata: MetadataMessage | undefined;
  /** The number of streams and subscriptions since the start. */
  subscribeStreams: number;
  subscriptionsStarted: number;
  metadataStreams: number;
  /** The topics that the newest metadata stream asked for. Undefined for all topics. */
  readonly watchedTopics: readonly string[] | undefined;
  /** The bytes of records sent on all Subscribe streams. */
  sentBytes: number;
}

export interface FakeRecord {
  readonly offset: number;
  readonly key: string | undefined;
  readonly value: string | undefined;
  readonly timestampMs: number;
}

export interface FakePartition {
  leader: number;
  term: number;
  logStart: number;
  nextOffset: number;
  readonly batches: RecordBatch[];
}

/** A partition's state of one idempotent producer. */
interface FakeProducer {
  readonly epoch: number;
  next: number;
  /** Offsets by base sequence. */
  readonly written: Map<number, number>;
}

/**
 * What a broker does with a batch instead of appending and acknowledging it:
 * - an error: refuses it;
 * - `append-only`: appends it and never answers;
 * - `drop`: breaks all connections without appending it;
 * - `append-and-drop`: appends it, and then breaks all connections;
 * - `append-and-exhaust`: appends it, and then ends the stream with gRPC's error RESOURCE_EXHAUSTED.
 */
export type BatchFault = QuireError | "append-only" | "drop" | "append-and-drop" | "append-and-exhaust" | undefined;

export class FakeCluster {
  readonly brokers: FakeNode[] = [];
  readonly groups = new FakeGroups(this);
  readonly statistics = new FakeStatistics();
  readonly topics = new Map<
    string,
    {
      readonly topicId: string;
      readonly partitions: FakePartition[];
      batchBytesMax: number;
      growths?: readonly Growth[];
    }
  >();
  /** The metadata streams. */
  readonly watchers = new Set<() => void>();
  /** The Subscribe streams, which also learn of new records. */
  readonly readers = new Set<() => void>();
  /** Chooses the fault of each batch. May delay the answer. */
  onBatch: (batch: ProduceBatch, broker: FakeNode) => BatchFault | Promise<BatchFault> = () => undefined;
  /** Accepts a batch after a refused one of the same run, like a broker that does not know runs. */
  acceptsAfterRefusal = false;
  /** All received batches, also refused ones. */
  received: { readonly nodeId: number; readonly batch: ProduceBatch }[] = [];

  /** Chooses the fault of a call of ListOffsets: an error for all its queries, or no answer. */
  onListOffsets: () => QuireError | "silent" | undefined = () => undefined;

  /** Returns an error to refuse a call of InitProducer. */
  onInitProducer: (name: string) => QuireError | undefined = () => undefined;
  /** The producer names in all calls of InitProducer. */
  readonly startedProducers: string[] = [];
  /** The number of epochs that a producer reserves with each call of InitProducer. */
  epochsPerStart = 100;
  readonly #producers = new Map<string, FakeProducer>();

  get addresses(): string[] {
    return this.brokers.map((broker) => broker.address);
  }

  /** The number of Produce streams that clients have opened. */
  produceStreams = 0;
  /** The answer to every GetMetadata request. */
  metadataRefusal: QuireError | undefined;

  broker(nodeId: number): FakeNode {
    return this.brokers[nodeId - 1] as FakeNode;
  }

  partition(topic: string, partition: number): FakePartition {
    const found = this.topics.get(topic)?.partitions[partition];
    if (found === undefined)
      throw new QuireError(
        this.topics.has(topic) ? "PARTITION_NOT_FOUND" : "TOPIC_NOT_FOUND",
        `no ${topic}/${partition}`,
      );
    return found;
  }

  /** Distributes the leaders evenly over the brokers. */
  createTopic(name: string, partitions = 1): void {
    const made = (_: unknown, at: number): FakePartition => ({
      leader: (at % this.brokers.length) + 1,
      term: 1,
      logStart: 0,
      nextOffset: 0,
      batches: [],
    });
    this.topics.set(name, {
      topicId: `${name}-${this.topics.size}`,
      partitions: Array.from({ length: partitions }, made),
      batchBytesMax: 0,
    });
    this.changed();
  }

  addPartition(topic: string): void {
    this.topics.get(topic)?.partitions.push({ leader: 1, term: 1, logStart: 0, nextOffset: 0, batches: [] });
    this.changed();
  }

  /** Makes a broker the leader in the next term. With `isHidden`, no watcher is informed. */
  elect(topic: string, partition: number, nodeId: number, isHidden = false): void {
    const elected = this.partition(topic, partition);
    elected.leader = nodeId;
    elected.term += 1;
    if (!isHidden) this.changed();
  }

  /** Disconnects brokers from the other brokers, but not from clients. */
  cutOff(...nodeIds: readonly number[]): void {
    for (const nodeId of nodeIds) this.broker(nodeId).staleMetadata = this.metadata(nodeId);
  }

  /** Returns a new id for a producer without a name. A producer with a name keeps its id and gets higher epochs. */
  initProducer(name: string): { producerId: number; epoch: number; epochs: number } {
    const refusal = this.onInitProducer(name);
    if (refusal !== undefined) throw refusal;
    this.startedProducers.push(name);
    const starts = this.startedProducers.filter((other) => other === name).length;
    const { epochsPerStart: epochs } = this;
    return name === ""
      ? { producerId: this.startedProducers.length, epoch: 0, epochs }
      : { producerId: 1_000 + name.length, epoch: (starts - 1) * epochs, epochs };
  }

  /** Removes the state of all producers from all partitions, like after a long idle time. */
  forgetProducers(): void {
    this.#producers.clear();
  }

  /**
   * Returns the offset of a batch that was written before, or undefined for the next batch of its producer.
   * @throws QuireError PRODUCER_FENCED, OUT_OF_ORDER_SEQUENCE
   */
  #written(place: string, batch: RecordBatch): number | undefined {
    const { producerId, producerEpoch: epoch, baseSequence } = batch;
    if (producerId === 0) return undefined;
    const key = `${place} ${producerId}`;
    let known = this.#producers.get(key);
    if (known !== undefined && epoch < known.epoch)
      throw new QuireError("PRODUCER_FENCED", `epoch ${epoch} is older than ${known.epoch}`);
    if (known?.epoch !== epoch) known = { epoch, next: 0, written: new Map() };
    const offset = known.written.get(baseSequence);
    if (offset !== undefined) return offset;
    if (baseSequence !== known.next)
      throw new QuireError("OUT_OF_ORDER_SEQUENCE", `received sequence ${baseSequence}, expected ${known.next}`);
    known.next += batch.recordCount;
    known.written.set(baseSequence, this.#log(place).nextOffset);
    this.#producers.set(key, known);
    return undefined;
  }

  #log(place: string): FakePartition {
    const [topic = "", partition = ""] = place.split("/");
    return this.partition(topic, Number(partition));
  }

  append(topic: string, partition: number, batch: RecordBatch): number {
    const log = this.partition(topic, partition);
    const written = this.#written(`${topic}/${partition}`, batch);
    if (written !== undefined) return written;
    const baseOffset = log.nextOffset;
    log.batches.push({ ...batch, baseOffset, term: log.term, body: Buffer.from(batch.body) });
    log.nextOffset += batch.recordCount;
    for (const reader of this.readers) reader();
    return baseOffset;
  }

  /** Removes the batches that begin at these offsets, like compaction. */
  removeBatches(topic: string, partition: number, offsets: readonly number[]): void {
    const { batches } = this.partition(topic, partition);
    batches.splice(0, batches.length, ...batches.filter(({ baseOffset }) => !offsets.includes(baseOffset)));
  }

  records(topic: string, partition = 0): FakeRecord[] {
    const records: FakeRecord[] = [];
    for (const { body, baseOffset, baseTimestampMs } of this.partition(topic, partition).batches) {
      const cursor = new RecordsCursor(body);
      for (let at = 0; cursor.next(); at++) {
        records.push({
          offset: baseOffset + at,
          key: cursor.key?.toString(),
          value: cursor.value?.toString(),
          timestampMs: baseTimestampMs + cursor.timestampDeltaMs,
        });
      }
    }
    return records;
  }

  offsetAt(topic: string, partition: number, position: PositionMessage | null): number {
    return offsetOf(this.partition(topic, partition), position);
  }

  values(topic: string, partition = 0): (string | undefined)[] {
    return this.records(topic, partition).map((record) => record.value);
  }

  hint(topic: string, partition: number): PartitionLeaderMessage {
    const { leader, term } = this.partition(topic, partition);
    return { nodeId: leader, term, address: leader === 0 ? "" : this.broker(leader).address, topicId: "" };
  }

  metadata(nodeId: number): MetadataMessage {
    const brokers: BrokerMetadataMessage[] = this.brokers.map((broker) => ({
      nodeId: broker.nodeId,
      address: broker.address,
      rack: "",
      alive: true,
    }));
    const topics = [...this.topics.keys()].map((name) => this.topicMetadata(name));
    return {
      clusterId: "fake",
      controllerNodeId: 1,
      brokers,
      topics,
      limits: null,
      answeredByNodeId: nodeId,
      moreTopics: false,
      featureLevel: NEWEST_FEATURE_LEVEL,
    };
  }

  topicMetadata(name: string): TopicMetadataMessage {
    const topic = this.topics.get(name);
    const partitions = (topic?.partitions ?? []).map(({ leader, term }, partition) => ({
      partition,
      leaderNodeId: leader,
      term,
      replicaNodeIds: [1, 2, 3],
    }));
    return {
      name,
      topicId: topic?.topicId ?? "",
      partitions,
      batchBytesMax: topic?.batchBytesMax ?? 0,
      growths: growthMessages(topic?.growths),
    };
  }

  changed(): void {
    for (const watcher of [...this.watchers, ...this.readers]) watcher();
  }
}

export function offsetOf(log: FakePartition, position: PositionMessage | null): number {
  if (position?.position === "offset") return position.offset;
  if (position?.position === "timestampMs")
    return log.batches.find((batch) => batch.maxTimestampMs >= position.timestampMs)?.baseOffset ?? log.nextOffset;
  return position?.position === "named" && position.named === NamedPosition.earliest ? log.logStart : log.nextOffset;
}
