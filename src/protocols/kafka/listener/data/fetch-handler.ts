import { topicSubscription } from "../../../../base/connections/subscription-log.ts";
import { QuireError } from "../../../../base/errors.ts";
import { offset } from "../../../../base/ids.ts";
import { MIB } from "../../../../base/limits.ts";
import { BodyFormat, type Frame } from "../../../../base/records/frame.ts";
import { frameBytes } from "../../../../base/records/frame-codec.ts";
import { usesAppendTime } from "../../../../base/topics/topic-settings.ts";
import type { FetchedPartition, MultiFetcher } from "../../../../core/broker/data-plane-port.ts";
import { decodeJobIndex } from "../../../../core/broker/formats/job-index.ts";
import { jobIndexOf } from "../../../../core/broker/formats/merged-index.ts";
import { untilOwnUnparked } from "../../../../core/cluster/until-unparked.ts";
import type { TopicInfo } from "../../../../core/cluster/view.ts";
import { limitFailureLog, type ReportFailure } from "../../../../wire/tls/failure-log.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import {
  FETCH_BATCHES_FROM,
  FETCH_BY_ID_FROM,
  type FetchRequest,
  type FetchResponse,
  type PartitionData,
  READ_COMMITTED,
} from "../../protocol/fetch.ts";
import { OldConsumer } from "../message-sets/old-consumer.ts";
import { ToMessageSets } from "../message-sets/to-message-sets.ts";
import { gapMarker } from "../records/gap-marker.ts";
import { KafkaBatches, SLICE_BYTES } from "../records/kafka-batches.ts";
import type { KafkaCall, KafkaEdge } from "../server/api.ts";
import { type GrownTarget, HeldFetches } from "./held-fetches.ts";
import { readErrorCode } from "./read-error-code.ts";
import { Referrals, returnsToLeader } from "./referrals.ts";
import { topicRefusal } from "./topic-refusal.ts";

/** Clients ask for 50 MiB. A response stays in memory until its client has read it, and larger ones are not faster. */
const RESPONSE_BYTES_MAX = 8 * MIB;
const WAIT_MS_MAX = 30_000;

/** A partition that the caller may read. */
interface Wanted extends GrownTarget {
  readonly topicId: string;
  readonly data: PartitionData;
}

/** What a response contains so far. */
interface Load {
  bytes: number;
  /** The size of the same batches in the log. */
  storedBytes: number;
  records: number;
  /** The stored size of the batches that were converted since the last pause. */
  sliceBytes: number;
  /** Lowered to `bytes` when a batch does not fit, so that no further batch is converted in vain. */
  bytesMax: number;
  readonly recordsMax: number;
}

/** What is kept between the fetches of a connection. */
interface Consumer {
  readonly fetcher: MultiFetcher;
  /**
   * The average in the last response with records. It converts a quota of records to the bytes that are worth reading.
   */
  bytesPerRecord: number;
  /**
   * The factor by which conversion has enlarged that response; at least 1. The next read is shorter by it, because
   * batches that do not fit are read again.
   */
  growth: number;
  readonly old: OldConsumer;
  /** Only for a consumer with a rack. */
  referrals?: Referrals;
  /** Only for a consumer of a topic that has grown. */
  held?: HeldFetches;
}

/**
 * Answers Fetch. Refuses sessions, so each request names all its partitions. Sessions would only save request bytes for
 * idle partitions; the costlier cursors are cached for each connection anyway.
 *
 * A follower refuses only with codes after which Java and librdkafka return to the leader. OFFSET_OUT_OF_RANGE is not
 * one of them: librdkafka would reset its offset.
 */
export class FetchHandler {
  readonly #edge: KafkaEdge;
  readonly #converted: KafkaBatches;
  readonly #messageSets: ToMessageSets;
  readonly #consumers = new WeakMap<object, Consumer>();
  readonly #logUnreadable: ReportFailure;

  constructor(edge: KafkaEdge) {
    this.#edge = edge;
    this.#converted = new KafkaBatches(edge.routing.clock);
    this.#messageSets = new ToMessageSets(edge.routing.clock);
    this.#logUnreadable = limitFailureLog(edge.routing.clock, ({ address: partition, why }) =>
      edge.logger.warn(
        { partition, why },
        "a Kafka consumer has met a batch that cannot be converted; it must continue at a later offset",
      ),
    );
  }

  async fetch(request: FetchRequest, call: KafkaCall): Promise<FetchResponse> {
    if (request.sessionId !== 0) return { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND, topics: [] };
    const { topics, wanted: asked, isRefused } = await this.#lookUp(request, call);
    const consumer = this.#consumerOf(call);
    const isOld = call.version < FETCH_BATCHES_FROM;
    const mayBeReferred = request.rack !== undefined && returnsToLeader(call);
    const kept = mayBeReferred ? asked.filter((partition) => !this.#refer(partition, consumer)) : asked;
    if (asked.some(({ grown }) => grown !== undefined)) consumer.held ??= new HeldFetches(this.#edge.routing, call);
    const { held } = consumer;
    held?.begin(asked);
    const free = held === undefined ? kept : kept.filter((partition) => !isHeld(partition, held));
    const wanted = isOld ? consumer.old.arrange(free) : free;
    const recordsMax = call.perSecond("recordsOutPerSecond");
    const bytesMax = Math.min(
      request.maxBytes,
      RESPONSE_BYTES_MAX,
      call.perSecond("bytesOutPerSecond"),
      recordsMax * consumer.bytesPerRecord,
    );
    // Kafka's Java consumer sends a request without partitions when it closes, and waits for the response.
    const mustAnswer = isRefused || kept.length === 0 || kept.length < asked.length;
    const waitMsMax = mustAnswer ? 0 : Math.min(request.maxWaitMs, WAIT_MS_MAX, held?.waitMsMax ?? WAIT_MS_MAX);
    const uncommitted = request.isolationLevel !== READ_COMMITTED;
    const read = {
      targets: wanted,
      uncommitted,
      bytesMax: Math.ceil(bytesMax / consumer.growth),
      bytesMin: request.minBytes,
      waitMsMax,
    };
    const elections = untilOwnUnparked(this.#edge.routing, wanted);
    if (elections !== undefined) await elections;
    const outcomes = await consumer.fetcher.fetch({ ...read, interrupt: call.interrupt, lane: call.lane }, call.signal);
    const withheld = held && (await held.withhold(wanted, outcomes));
    const load: Load = { bytes: 0, storedBytes: 0, records: 0, sliceBytes: 0, bytesMax, recordsMax };
    for (const [at, outcome] of outcomes.entries()) {
      const partition = wanted[at] as Wanted;
      if (outcome instanceof QuireError) partition.data.errorCode = readErrorCode(outcome);
      else if (!this.#isStillWanted(partition, call)) partition.data.errorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER;
      else if (withheld?.has(partition) === true) setRange(partition.data, outcome);
      else {
        setRange(partition.data, outcome);
        const { frames, nextOffset } = outcome;
        const recordsBefore = load.records;
        const early = request.isDueOnly ? frames.findIndex((frame) => this.#hasDelayedJob(frame)) : -1;
        if (early === 0) partition.data.errorCode = ErrorCode.POLICY_VIOLATION;
        else if (frames.length > 0) {
          await call.lane?.pace();
          await this.#fill(partition, early < 0 ? frames : frames.slice(0, early), load, call.version);
        } else if (nextOffset > partition.offset && isOld) consumer.old.noteGap(partition, nextOffset);
        else if (nextOffset > partition.offset)
          partition.data.batches.push(gapMarker({ from: partition.offset, to: nextOffset }, call.version));
        // The position is approximate if the records have gaps, and the next request corrects it.
        const records = load.records - recordsBefore;
        call.subscriptions?.fetched(partition.topic, partition.partition, partition.offset + records, records);
      }
    }
    if (load.records > 0) {
      consumer.bytesPerRecord = Math.ceil(load.bytes / load.records);
      consumer.growth = Math.max(1, load.bytes / load.storedBytes);
    }
    call.charge({ bytesOutPerSecond: load.bytes, recordsOutPerSecond: load.records });
    return { errorCode: ErrorCode.NONE, topics };
  }

  async #lookUp(
    request: FetchRequest,
    call: KafkaCall,
  ): Promise<{ topics: FetchResponse["topics"]; wanted: Wanted[]; isRefused: boolean }> {
    const { view } = this.#edge.routing;
    const isById = call.version >= FETCH_BY_ID_FROM;
    const topics: { topic: string; partitions: PartitionData[] }[] = [];
    const wanted: Wanted[] = [];
    let isRefused = false;
    for (const { topic, partitions } of request.topics) {
      const turn = call.lane?.pace();
      if (turn !== undefined) await turn;
      const info = isById ? view.topicWithId(topic) : view.topic(topic);
      const refusal =
        isById && info === undefined ? ErrorCode.UNKNOWN_TOPIC_ID : topicRefusal(call, "read", info?.name ?? topic);
      const errorCode =
        (typeof refusal === "number" ? refusal : await refusal) ||
        (info ? ErrorCode.NONE : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
      isRefused ||= errorCode !== ErrorCode.NONE;
      if (info !== undefined && errorCode === ErrorCode.NONE) call.subscriptions?.touch(topicSubscription(info.name));
      const answers = partitions.map(({ index, offset: from, maxBytes, leaderEpoch = 0 }) => {
        const data: PartitionData = {
          index,
          errorCode,
          highWatermark: -1,
          lastStableOffset: -1,
          logStartOffset: -1,
          batches: [],
        };
        if (info !== undefined && errorCode === ErrorCode.NONE) {
          wanted.push({
            topic: info.name,
            topicId: info.topicId,
            grown: info.growths === undefined ? undefined : info,
            partition: index,
            offset: offset(from),
            bytesMax: maxBytes,
            rack: request.rack && this.#knowsEpoch(info, index, leaderEpoch) ? request.rack : undefined,
            data,
          });
        }
        return data;
      });
      topics.push({ topic, partitions: answers });
    }
    return { topics, wanted, isRefused };
  }

  /** A follower that does not know the consumer's leader may follow one that was replaced, and must not serve. */
  #knowsEpoch({ assignments }: TopicInfo, partition: number, leaderEpoch: number): boolean {
    const id = assignments[partition]?.replicaSetId;
    return id !== undefined && (this.#edge.routing.view.leader(id)?.term ?? 0) >= leaderEpoch;
  }

  /** Returns whether the consumer is sent to a follower. librdkafka would drop records in the same answer. */
  #refer(partition: Wanted, consumer: Consumer): boolean {
    consumer.referrals ??= new Referrals(this.#edge);
    const referral = consumer.referrals.refer(partition);
    if (referral === undefined) return false;
    setRange(partition.data, referral);
    partition.data.preferredReplica = referral.follower;
    return true;
  }

  #hasDelayedJob(frame: Frame): boolean {
    const index = jobIndexOf(frame);
    const nowMs = this.#edge.routing.time.now().latestMs;
    return index !== undefined && decodeJobIndex(index).jobs.some(({ dueMs }) => dueMs > nowMs);
  }

  /**
   * During the wait, the topic may have been deleted and created again, or the permission withdrawn. The client's next
   * request meets the exact error.
   */
  #isStillWanted({ topic, topicId }: Wanted, { permissions }: KafkaCall): boolean {
    return (
      this.#edge.routing.view.topic(topic)?.topicId === topicId &&
      (permissions?.allows({ operation: "read", resource: "topic", name: topic }) ?? true)
    );
  }

  async #fill(
    { topic, topicId, partition, data, offset, bytesMax }: Wanted,
    frames: readonly Frame[],
    load: Load,
    fetchVersion: number,
  ): Promise<void> {
    const hasAppendTimes = usesAppendTime(this.#edge.routing.view.topic(topic)?.settings);
    const partitionEnd = Math.min(load.bytes + bytesMax, load.bytesMax);
    for (const frame of frames) {
      if (load.bytes > 0 && load.bytes >= load.bytesMax) return;
      if (load.records >= load.recordsMax) return;
      let bytes = frame.body;
      let count = frame.batch.recordCount;
      let isCut = false;
      try {
        if (frame.bodyFormat !== BodyFormat.kafkaBatch)
          bytes = await this.#convert(frame, `${topicId}/${partition}`, load, hasAppendTimes);
        if (fetchVersion < FETCH_BATCHES_FROM) {
          const messages = {
            partition: `${topicId}/${partition}`,
            fetchVersion,
            offset,
            bytesMax: partitionEnd - load.bytes,
          };
          ({ bytes, count, isCut } = await this.#messageSets.messagesOf(frame, bytes, messages));
          if (data.batches.length > 0 && bytes.length > messages.bytesMax) return;
        }
      } catch (thrown) {
        if (!(thrown instanceof QuireError)) throw thrown;
        if (data.batches.length > 0) return;
        data.errorCode = ErrorCode.CORRUPT_MESSAGE;
        this.#logUnreadable(`${topic}/${partition}`, thrown.message);
        return;
      }
      // A conversion can enlarge a batch. Only the first one may exceed the limit: librdkafka closes the connection
      // after a response that is too large.
      if (load.bytes > 0 && load.bytes + bytes.length > load.bytesMax) {
        load.bytesMax = load.bytes;
        return;
      }
      data.batches.push({ baseOffset: frame.baseOffset, leaderEpoch: frame.term, bytes });
      load.bytes += bytes.length;
      load.storedBytes += frameBytes(frame);
      load.records += count;
      if (isCut) return;
    }
  }

  /** A small batch is converted without a pause, and a response may have thousands of them. */
  async #convert(frame: Frame, partition: string, load: Load, hasAppendTimes: boolean): Promise<Buffer> {
    if (load.sliceBytes >= SLICE_BYTES) {
      load.sliceBytes = 0;
      await new Promise<void>((resolve) => this.#edge.routing.clock.soon(resolve));
    }
    load.sliceBytes += frameBytes(frame);
    return await this.#converted.toKafkaBatch(frame, partition, hasAppendTimes);
  }

  #consumerOf({ connection }: KafkaCall): Consumer {
    return this.#consumers.getOrInsertComputed(connection, () => ({
      fetcher: this.#edge.routing.dataPlane.multiFetcher(),
      bytesPerRecord: 1,
      growth: 1,
      old: new OldConsumer(),
    }));
  }
}

/** Returns whether a partition is answered without records. */
function isHeld(partition: Wanted, held: HeldFetches): boolean {
  const found = held.heldAt(partition);
  if (found !== undefined) setRange(partition.data, found);
  return found !== undefined;
}

function setRange(data: PartitionData, { range }: Pick<FetchedPartition, "range">): void {
  data.highWatermark = range.highWatermark;
  data.lastStableOffset = range.readableOffset;
  data.logStartOffset = range.logStartOffset;
}
