import { type QuireError, toQuireError } from "../../../base/errors.ts";
import { compileFilter } from "../../../base/filters/compile-filter.ts";
import { offset } from "../../../base/ids.ts";
import { metricsOf } from "../../../base/metrics/metrics-of.ts";
import { onAbort } from "../../../base/on-abort.ts";
import type { Position } from "../../../core/broker/data-plane-port.ts";
import type { FollowedBatches } from "../../../server/routing/streams/follow/feed-reader.ts";
import type { TopicReader } from "../../../server/routing/streams/follow/topic-reader.ts";
import { followTopic } from "../../../server/routing/streams/follow.ts";
import type { SessionCall } from "../../../server/security/session-call.ts";
import { RecordsCursor } from "../../../wire/codecs/records-codec.ts";
import { amqpLimits } from "../model/amqp-limits.ts";
import { amqpMetrics } from "../model/amqp-metrics.ts";
import { amqpQueueNotFound } from "../model/amqp-refusals.ts";
import { longField, withField } from "../model/field-table.ts";
import { messageOfRecord } from "../model/message-record.ts";
import type { StoredQueueInfo } from "../model/topology.ts";
import type { Delivery, QueueConsumer, Subscription } from "./amqp-queue.ts";
import type { AmqpRouting } from "./amqp-routing.ts";
import { BriefDelivery } from "./brief-delivery.ts";
import { offsetsAt, type StreamStart } from "./stream-starts.ts";

export interface StreamReading {
  readonly routing: AmqpRouting;
  readonly stream: StoredQueueInfo;
  /** The topic of a deleted stream remains if it was adopted. */
  exists(): boolean;
  readonly consumer: QueueConsumer;
  readonly call: SessionCall;
}

/**
 * One consumer's cursor in a stream. It reads only while the consumer has room, and holds one portion at most.
 * Acknowledgements are only credit.
 */
export class StreamSubscription implements Subscription {
  readonly #reading: StreamReading;
  readonly #starts: readonly StreamStart[];
  /** The next offset to read, by partition. */
  readonly #positions: Map<number, number>;
  #reader: TopicReader | undefined;
  #unwatch: (() => void) | undefined;
  #isOffered = false;
  #hasEnded = false;
  #wake = (): void => {};

  static async open(reading: StreamReading, starts: readonly StreamStart[]): Promise<StreamSubscription> {
    const subscription = new StreamSubscription(reading, starts);
    await subscription.#follow();
    return subscription;
  }

  private constructor(reading: StreamReading, starts: readonly StreamStart[]) {
    this.#reading = reading;
    this.#starts = starts;
    this.#positions = new Map(starts.map(({ readFrom }, partition) => [partition, readFrom]));
  }

  offer(): void {
    if (this.#isOffered || this.#hasEnded) return this.#wake();
    this.#isOffered = true;
    const { routing, stream, exists } = this.#reading;
    const check = (): void => (exists() ? undefined : this.#fail(amqpQueueNotFound(stream)));
    this.#unwatch = routing.view.watch(check);
    check();
    this.#run().catch((thrown: unknown) => this.#fail(toQuireError(thrown)));
  }

  settle(): Promise<void> {
    return Promise.resolve();
  }

  cancel(): Promise<void> {
    return this.close();
  }

  close(): Promise<void> {
    this.#end();
    return Promise.resolve();
  }

  async #follow(): Promise<void> {
    const { routing, stream, call } = this.#reading;
    const starts = new Map(
      [...this.#positions].map(([partition, at]): [number, Position] => [
        partition,
        { kind: "offset", offset: offset(at) },
      ]),
    );
    const listing = { group: "", stream: { vhost: stream.vhost, name: stream.name } };
    // A filter that matches everything turns batches of any format and compression into plain records.
    const reader = await followTopic(
      routing,
      { topic: stream.topic, starts, from: { kind: "earliest" }, filter: compileFilter({}), listing },
      call,
    );
    this.#reader = reader;
    onAbort(reader.signal, () => this.#wake());
    if (this.#hasEnded) reader.close();
  }

  async #run(): Promise<void> {
    const { consumer } = this.#reading;
    while (await this.#hasRoom()) {
      const deliveries = this.#deliveriesOf(await this.#read());
      for (let next = deliveries.next(); !next.done && (await this.#hasRoom());) {
        const some: Delivery[] = [];
        // The room may have changed during the await.
        for (const { room } = consumer; !next.done && some.length < room; next = deliveries.next())
          some.push(next.value);
        if (some.length > 0 && !this.#hasEnded) consumer.deliver(some);
      }
    }
  }

  /**
   * Waits for room. Returns false if the subscription has ended.
   *
   * @throws QuireError the reason why the reader has ended
   */
  async #hasRoom(): Promise<boolean> {
    while (!this.#hasEnded) {
      this.#reader?.signal.throwIfAborted();
      if (this.#reading.consumer.room > 0) return true;
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    return false;
  }

  /** As in RabbitMQ, a consumer that retention has overtaken continues at the oldest message. */
  async #read(): Promise<FollowedBatches> {
    const { routing, stream, call } = this.#reading;
    for (;;) {
      try {
        const read = await (this.#reader as TopicReader).next(amqpLimits.streamPortionBytes);
        this.#positions.set(read.partition, read.nextOffset);
        return read;
      } catch (thrown) {
        if (await this.#skipUnreadable(toQuireError(thrown))) continue;
        if (toQuireError(thrown).reason !== "OFFSET_OUT_OF_RANGE") throw thrown;
        const earliest = await offsetsAt(routing, stream.topic, { kind: "earliest" }, call);
        const overtaken = [...earliest.entries()].filter(
          ([partition, first]) => first > (this.#positions.get(partition) ?? first),
        );
        if (overtaken.length === 0) throw thrown;
        for (const [partition, first] of overtaken) this.#positions.set(partition, first);
        await this.#follow();
      }
    }
  }

  /**
   * Nobody checks a compressed batch when it is written, and AMQP clients would resume at the same offset for ever.
   * Returns false for any other error.
   */
  async #skipUnreadable({ reason, details }: QuireError): Promise<boolean> {
    const partition = Number(details["partition"]);
    const first = Number(details["offset"]);
    const next = Number(details["nextOffset"]);
    if ((reason !== "CORRUPT_BATCH" && reason !== "RECORD_TOO_LARGE") || Number.isNaN(partition + first + next))
      return false;
    metricsOf(this.#reading.routing.brokerMetrics, amqpMetrics)
      .counter("quire_amqp_stream_skipped_total", {})
      .add(next - first);
    this.#positions.set(partition, next);
    await this.#follow();
    return true;
  }

  *#deliveriesOf({ partition, batches }: FollowedBatches): Generator<Delivery, void> {
    const { stream } = this.#reading;
    const deliverFrom = this.#starts[partition]?.deliverFrom ?? 0;
    for (const { baseOffset, body } of batches) {
      const cursor = new RecordsCursor(body);
      for (let at = baseOffset; cursor.next(); at++) {
        if (at < deliverFrom) continue;
        const message = messageOfRecord(
          { key: cursor.key, value: cursor.value, headers: cursor.headers() },
          stream.name,
        );
        const withOffset = withField(message.properties.headers, "x-stream-offset", longField(at));
        const headers = stream.ownsTopic ? withOffset : withField(withOffset, "quire-partition", longField(partition));
        yield new BriefDelivery({ ...message, properties: { ...message.properties, headers } }, false);
      }
    }
  }

  #fail(error: QuireError): void {
    if (this.#hasEnded) return;
    this.#end();
    const { consumer, stream, call } = this.#reading;
    if (call.signal.aborted) return;
    if (error.reason === "TOPIC_NOT_FOUND" || error.reason === "QUEUE_NOT_FOUND")
      consumer.cancelled(amqpQueueNotFound(stream));
    else if (error.reason === "PERMISSION_DENIED") consumer.cancelled(error);
    else consumer.lost(error);
  }

  #end(): void {
    this.#hasEnded = true;
    this.#unwatch?.();
    this.#reader?.close();
    this.#wake();
  }
}
