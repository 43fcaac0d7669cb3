import { Fifo } from "../../../../base/algorithms/fifo.ts";
import { InFlightMap } from "../../../../base/algorithms/in-flight-map.ts";
import { Slots } from "../../../../base/algorithms/slots.ts";
import { countdown, ownCall } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { type ReplicaSetId, offset as toOffset } from "../../../../base/ids.ts";
import { KIB } from "../../../../base/limits.ts";
import { ownCopy } from "../../../../base/own-buffer.ts";
import { Compression, type RecordBatchHeader } from "../../../../base/records/record-batch.ts";
import { servedBytesMaxOf } from "../../../../base/topics/size-limits.ts";
import { decodeExpiries } from "../../../../core/broker/formats/job-expiries.ts";
import { fetch } from "../../../../server/routing/fetch.ts";
import type { FetchedBatch } from "../../../../server/routing/fetched-batch.ts";
import { RecordsCursor } from "../../../../wire/codecs/records-codec.ts";
import type { StoredMessage } from "../../model/message.ts";
import { isMeantForMqtt, messageOfRecord } from "../../model/message-record.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { Place } from "../../state/sessions/steps.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { expected, retrying } from "../retrying.ts";
import { newestPartitionAt, partitionAt } from "./source-ranges.ts";

/** Bounds the work for a key that is too long for a name. */
const KEY_BYTES_COMPARED = 1_024;

export interface DecodedBatch {
  readonly source: ReplicaSetId;
  readonly baseOffset: number;
  readonly recordCount: number;
  readonly bytes: number;
  readonly decodedMs: number;
  /** By position. Undefined for a record that is no message. */
  readonly messages: readonly (StoredMessage | undefined)[];
  /** By position. Only these records count as dropped if they are no admitted message. */
  readonly areMeantForMqtt: readonly boolean[];
  /** The messages whose names the mappings admit, once a feed has checked them. */
  admitted?: readonly StoredMessage[];
}

/** The approximate memory of a decoded batch, of each message without its bytes, and of a user property. */
const BATCH_BYTES = 500;
const MESSAGE_BYTES = 400;
const PROPERTY_BYTES = 100;
/** Decoding pauses after this much memory, because a compressed batch can take longer than an election timeout. */
const BYTES_PER_TURN = 2_000 * KIB;
const READ_BYTES = 16 * KIB;
/** Each may hold a whole batch. */
const READS_MAX = 64;
/** The reads of a source without a leader must leave room for the others. */
const READS_PER_SOURCE = 8;
const READ_MS_MAX = 3_000;

/** Decodes each batch once for all subscribers and coordinators of a broker, and reads the records of backlogs. */
export class MessageCache {
  readonly #routing: MqttRouting;
  readonly #hasQueued: () => boolean;
  readonly #byOffset = new Map<ReplicaSetId, InFlightMap<number, DecodedBatch>>();
  readonly #batches = new Fifo<DecodedBatch>();
  readonly #decoding = new InFlightMap<string, Promise<DecodedBatch>>();
  readonly #loading = new InFlightMap<string, Promise<StoredMessage | undefined>>();
  readonly #reads = new Slots(READS_MAX);
  readonly #readsOfSource = new Map<ReplicaSetId, Slots>();
  #bytes = 0;

  /** @param hasQueued whether a connection has queued messages, which it may need from the cache */
  constructor(routing: MqttRouting, hasQueued: () => boolean) {
    this.#routing = routing;
    this.#hasQueued = hasQueued;
  }

  find({ source, offset }: Place): StoredMessage | undefined {
    const batch = this.#byOffset.get(source)?.get(offset);
    return batch?.messages[offset - batch.baseOffset];
  }

  /**
   * Waits as long as the source has no leader. Returns undefined if the record is gone.
   *
   * @throws QuireError when the broker stops
   */
  load(place: Place): Promise<StoredMessage | undefined> {
    const ofSource = this.#readsOfSource.getOrInsertComputed(place.source, () => new Slots(READS_PER_SOURCE));
    const read = async (): Promise<StoredMessage | undefined> => {
      await ofSource.acquire();
      await this.#reads.acquire();
      try {
        return this.find(place) ?? (await this.#read(place));
      } finally {
        this.#reads.release();
        ofSource.release();
      }
    };
    return shared(this.#loading, `${place.source}/${place.offset}`, () =>
      retrying(this.#routing, this.#routing.mqtt.stopped, read),
    );
  }

  /** @throws QuireError UNSUPPORTED if this process lacks the compression */
  decode(source: ReplicaSetId, batch: FetchedBatch): DecodedBatch | Promise<DecodedBatch> {
    const { baseOffset, recordCount } = batch;
    const known = this.#byOffset.get(source)?.get(baseOffset);
    if (known?.baseOffset === baseOffset && known.recordCount === recordCount) return known;
    return shared(this.#decoding, `${source}/${baseOffset}/${recordCount}`, () => this.#decode(source, batch));
  }

  async #read({ source, offset }: Place): Promise<StoredMessage | undefined> {
    const routing = this.#routing;
    const at = await newestPartitionAt(routing, source);
    if (at === undefined) return void this.#readsOfSource.delete(source);
    // A feed has seen the record committed, but a new leader may not know the outcome of its transaction yet.
    const request = {
      ...at,
      offset: toOffset(offset),
      bytesMax: READ_BYTES,
      bytesMin: 0,
      waitMsMax: 0,
      kafkaCompressions: 0,
      uncommitted: true,
    };
    const read = await fetch(routing, request, ownCall(countdown(routing.clock, READ_MS_MAX))).catch(
      (thrown: unknown) => {
        if (expected(thrown).reason !== "OFFSET_OUT_OF_RANGE") throw thrown;
      },
    );
    if (read === undefined || partitionAt(routing, source) === undefined) return undefined;
    if (read.nextOffset <= offset)
      throw new QuireError(
        "NOT_READY",
        `the leader of ${at.topic}/${at.partition} does not serve offset ${offset} yet`,
      );
    let found: StoredMessage | undefined;
    for (const batch of read.batches)
      found = (await this.decode(source, batch)).messages[offset - batch.baseOffset] ?? found;
    return found;
  }

  async #decode(source: ReplicaSetId, batch: FetchedBatch): Promise<DecodedBatch> {
    const { clock, view, mqttBroker } = this.#routing;
    const { baseOffset, recordCount, baseTimestampMs, body } = batch;
    const recordBytesMax = servedBytesMaxOf(view.partitionOf(source)?.topic.settings);
    const messages: (StoredMessage | undefined)[] = [];
    const areMeantForMqtt: boolean[] = [];
    const expiries = decodeExpiries(batch.expiries);
    let bytes = BATCH_BYTES + recordCount * MESSAGE_BYTES;
    let pausedAt = 0;
    try {
      // A slice would keep the whole read in memory.
      const plain =
        batch.compression === Compression.none
          ? ownCopy(body)
          : await mqttBroker.records.uncompress({ baseOffset, batch: batch as RecordBatchHeader, body });
      bytes += plain.length;
      for (
        let cursor = new RecordsCursor(plain), work = 0;
        messages.length < recordCount && cursor.nextWithin(recordBytesMax);
      ) {
        const record = {
          key: cursor.key,
          value: cursor.value,
          headers: cursor.headers(),
          timestampMs: baseTimestampMs + cursor.timestampDeltaMs,
        };
        const message = messageOfRecord(record, baseOffset + messages.length, expiries?.get(messages.length));
        const propertyBytes = (message?.properties.user?.length ?? 0) * PROPERTY_BYTES;
        messages.push(message);
        areMeantForMqtt.push(isMeantForMqtt(record) || (message === undefined && this.#isMapped(source, record)));
        bytes += propertyBytes;
        work += MESSAGE_BYTES + propertyBytes + cursor.bytes;
        if (work - pausedAt < BYTES_PER_TURN) continue;
        pausedAt = work;
        await new Promise<void>((resolve) => clock.soon(resolve));
      }
    } catch (thrown) {
      // Nobody has checked a compressed batch yet. Its damage must not stop the messages behind it.
      if (expected(thrown).reason !== "CORRUPT_BATCH") throw thrown;
    }
    return this.#keep({
      source,
      baseOffset,
      recordCount,
      bytes,
      decodedMs: clock.monotonicMs(),
      messages,
      areMeantForMqtt,
    });
  }

  /** Whether the mappings would admit a key that is no valid name, such as `devices/a+b` under `devices/#`. */
  #isMapped(source: ReplicaSetId, { key, timestampMs }: { key: Buffer | undefined; timestampMs: number }): boolean {
    const { view, mqtt } = this.#routing;
    const topic = view.partitionOf(source)?.topic.name;
    if (key === undefined || topic === undefined) return false;
    return mqtt.mappings.admits(topic, key.toString("utf8", 0, KEY_BYTES_COMPARED), timestampMs);
  }

  /** Evicts by size, and by age while nothing is queued. The newest batch stays even if it exceeds the size. */
  #keep(batch: DecodedBatch): DecodedBatch {
    const hasQueued = this.#hasQueued();
    for (let oldest = this.#batches.at(0); oldest !== undefined; oldest = this.#batches.at(0)) {
      const hasRoom = this.#bytes + batch.bytes <= mqttLimits.cacheBytes;
      if (hasRoom && (hasQueued || batch.decodedMs - oldest.decodedMs <= mqttLimits.cacheMs)) break;
      this.#batches.shift();
      this.#forget(oldest);
    }
    const byOffset = this.#byOffset.getOrInsertComputed(batch.source, () => new InFlightMap());
    for (let at = 0; at < batch.recordCount; at++) byOffset.set(batch.baseOffset + at, batch);
    this.#batches.push(batch);
    this.#bytes += batch.bytes;
    return batch;
  }

  #forget({ source, baseOffset, recordCount, bytes }: DecodedBatch): void {
    const byOffset = this.#byOffset.get(source);
    for (let at = 0; at < recordCount; at++) byOffset?.delete(baseOffset + at);
    if (byOffset?.size === 0) this.#byOffset.delete(source);
    this.#bytes -= bytes;
  }
}

function shared<T>(running: InFlightMap<string, Promise<T>>, key: string, begin: () => Promise<T>): Promise<T> {
  const work = running.get(key) ?? begin().finally(() => running.delete(key));
  running.set(key, work);
  return work;
}
