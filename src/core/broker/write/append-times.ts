import { Slots, withSlot } from "../../../base/algorithms/slots.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Offset, Term } from "../../../base/ids.ts";
import type { ClusterTime } from "../../../base/ports.ts";
import { Compression } from "../../../base/records/record-batch.ts";
import { usesAppendTime } from "../../../base/topics/topic-settings.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { FetchRequest, FetchResult, OfferedBatch, PreparedRequest, ProduceRequest } from "../data-plane-port.ts";
import type { RecordCodec } from "../formats/record-codec.ts";
import type { AdmittedTransaction } from "../transactions/transactions-port.ts";
import { checkForTopic, refuseBatch } from "./admit-batch.ts";
import { BatchWaitlists } from "./batch-waitlists.ts";
import type { Done } from "./pending-produce.ts";
import { produce } from "./produce.ts";
import type { ProduceOptions } from "./produce-options.ts";

/** The number of batches that are unpacked at a time, and of those that are read for retries. */
const AT_ONCE_MAX = 2;

interface Services {
  readonly records: RecordCodec;
  readonly time: ClusterTime;
  readonly fetch: (request: FetchRequest) => Promise<FetchResult>;
}

/**
 * In a topic with `timestampType: "append"`, writes the leader's time into each batch before `produce` sees it. The
 * stored bytes then have that time, so readers of every release, searches, compaction, tiers and copies agree without
 * knowing the setting.
 */
export class AppendTimes {
  readonly #options: ProduceOptions;
  readonly #services: Services;
  readonly #waitlists: BatchWaitlists;
  readonly #unpacking = new Slots(AT_ONCE_MAX);
  readonly #reading = new Slots(AT_ONCE_MAX);

  constructor(options: ProduceOptions, services: Services) {
    this.#options = options;
    this.#services = services;
    this.#waitlists = new BatchWaitlists(options);
  }

  /** Has the contract of `DataPlane.produce`. */
  produce(request: PreparedRequest, done: Done, transaction?: AdmittedTransaction): Term | undefined {
    const options = this.#options;
    const isWaiting = this.#waitlists.has(request);
    if (!isWaiting && !this.#isStamped(request)) return produce(options, request, done, transaction);
    let { batch } = request;
    let replica: Replica;
    try {
      const led = options.partitions.leading(request);
      replica = led.replica;
      // The producer's checksum is verified here, because it does not fit the changed bytes.
      if (batch.kafka === undefined) checkForTopic(options, batch, led.topic.settings);
      if (batch.kafka === undefined && batch.compression === Compression.none)
        batch = { ...batch, body: this.#services.records.clearDeltas(batch.body) };
    } catch (thrown) {
      refuseBatch(options, request, thrown, done);
      return undefined;
    }
    if (!isWaiting && batch.compression === Compression.none)
      return this.#stamp({ ...request, batch }, done, transaction);
    this.#enqueue(request, batch, replica, done);
    return replica.term;
  }

  #isStamped({ topic }: ProduceRequest): boolean {
    return usesAppendTime(this.#options.view.topic(topic)?.settings);
  }

  /** @param request has a Kafka batch, or records without timestamp deltas */
  #stamp(request: PreparedRequest, done: Done, transaction?: AdmittedTransaction): Term | undefined {
    const { records, time } = this.#services;
    let appendTimeMs = Math.floor(time.now().latestMs);
    const body =
      request.batch.kafka === undefined ? request.batch.body : records.stampKafka(request.batch.body, appendTimeMs);
    const batch = {
      ...request.batch,
      body,
      crc32: undefined,
      baseTimestampMs: appendTimeMs,
      maxTimestampMs: appendTimeMs,
    };
    let isNew = false;
    const onStampUsed = (timeMs: number): void => {
      isNew = true;
      appendTimeMs = timeMs;
    };
    const answer: Done = (outcome) => {
      if (outcome instanceof Error || request.acks === "none") done(outcome);
      else if (isNew) done({ ...outcome, appendTimeMs });
      else
        this.#storedTime(request, outcome.baseOffset).then(
          (ms) => done(ms === undefined ? outcome : { ...outcome, appendTimeMs: ms }),
          done,
        );
    };
    return produce(this.#options, { ...request, batch, onStampUsed }, answer, transaction);
  }

  /**
   * Reads the time of a retried batch from the log. Retries are rare, and a time in the producer table would enlarge
   * that of every partition.
   */
  async #storedTime({ topic, partition, batch }: ProduceRequest, offset: Offset): Promise<number | undefined> {
    const { inflight } = this.#options;
    inflight.takeAgain(batch.body.length);
    await this.#reading.acquire();
    try {
      const [frame] = (
        await this.#services.fetch({
          topic,
          partition,
          offset,
          uncommitted: true,
          bytesMax: 1,
          bytesMin: 1,
          waitMsMax: 0,
        })
      ).frames;
      if (frame === undefined || frame.baseOffset >= offset + batch.recordCount) return undefined;
      // The times differ if the original is older than the setting.
      return frame.batch.baseTimestampMs === frame.batch.maxTimestampMs ? frame.batch.maxTimestampMs : undefined;
    } catch (thrown) {
      // The batch is written, so an error would be the wrong answer.
      if (thrown instanceof QuireError) return undefined;
      throw thrown;
    } finally {
      this.#reading.release();
      inflight.give(batch.body.length);
    }
  }

  /** @param batch the request's batch, without deltas unless it is compressed @throws QuireError THROTTLED */
  #enqueue(request: ProduceRequest, batch: OfferedBatch, replica: Replica, done: Done): void {
    const prepare = (): OfferedBatch | Promise<OfferedBatch> =>
      batch.compression === Compression.none ? batch : this.#unpackAndClear(batch);
    const write = (cleared: OfferedBatch, answer: Done): void => {
      if (this.#isStamped(request)) this.#stamp({ ...request, batch: cleared, hasWaited: true }, answer);
      else produce(this.#options, { ...request, hasWaited: true }, answer);
    };
    this.#waitlists.add({ request, replica, prepare, write }, done);
  }

  async #unpackAndClear(batch: OfferedBatch): Promise<OfferedBatch> {
    const pause = (): Promise<void> => new Promise((resolve) => this.#options.clock.soon(resolve));
    return {
      ...batch,
      ...(await withSlot(this.#unpacking, () => this.#services.records.clearCompressedDeltas(batch, pause))),
    };
  }
}
