import { QuireError } from "../../../../base/errors.ts";
import { overflowError } from "../../../../base/queues/overflow.ts";
import { Compression } from "../../../../base/records/record-batch.ts";
import type { ProduceRequest } from "../../../../core/broker/data-plane-port.ts";
import type { RecordCodec } from "../../../../core/broker/formats/record-codec.ts";
import type { Reservation } from "../../../../core/broker/queues/queues-port.ts";
import type { QueueGroupInfo } from "../../../../core/cluster/queue-info.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { queueFull } from "../../model/amqp-refusals.ts";
import { fieldOf, stringOf } from "../../model/field-table.ts";
import { type MessageRecord, messageOfRecord } from "../../model/message-record.ts";
import type { ServedQueue } from "../../model/topology.ts";
import type { BodySizes } from "./body-sizes.ts";

/** A queue at the moment at which a batch arrives. */
export interface Occupancy {
  /** The ready messages before `end`, and their bytes. The bytes are infinite while they are unknown. */
  readonly count: number;
  readonly bytes: number;
  readonly end: number;
  /** Whether `bytes` is only an upper bound. */
  readonly isEstimate: boolean;
  /**
   * Returns the number of messages that consumers would take at once, or at least `enough`. RabbitMQ hands them over
   * without counting them.
   */
  wanted(enough: number): number;
}

interface Reserved {
  readonly count: number;
  readonly bytes: number;
}

export const hasLengthLimit = ({ rules }: ServedQueue): boolean =>
  rules.lengthMax !== undefined || rules.lengthBytesMax !== undefined;

/**
 * Whether the leader must see each batch first. The limit of a queue must not stop the other producers and readers of
 * an adopted topic.
 */
export const checksBatches = ({ amqp }: QueueGroupInfo): boolean => amqp?.ownsTopic === true && hasLengthLimit(amqp);

/** Decides which messages of a batch fit into a queue, and counts the admitted ones until they are readable. */
export class LengthAdmission {
  readonly #records: RecordCodec;
  /** The committed batches that still count here, in log order. Only an open transaction keeps them for long. */
  readonly #committed = new Set<Reserved & { readonly end: number }>();
  #count = 0;
  #bytes = 0;

  constructor(records: RecordCodec) {
    this.#records = records;
  }

  /** @throws QuireError QUEUE_FULL; NOT_READY if the decision needs the exact bytes; CORRUPT_BATCH */
  admit(request: ProduceRequest, queue: ServedQueue, now: Occupancy, sizes: BodySizes | undefined): Reservation {
    this.#release(now.end);
    const bodies = sizes && this.#bodiesOf(request);
    const reserved =
      queue.rules.overflow === "drop-head" ? { count: 0, bytes: 0 } : this.#reserve(request, queue, now, bodies);
    return {
      proposed: () => this.#add(reserved, 1),
      settled: (baseOffset) => {
        if (baseOffset === undefined) return this.#add(reserved, -1);
        bodies?.forEach((bytes, position) => sizes?.set(baseOffset + position, bytes));
        if (reserved.count > 0) this.#committed.add({ ...reserved, end: baseOffset + request.batch.recordCount });
      },
    };
  }

  /**
   * Checks a batch for a queue whose own dead letters pile up. Every cycle of queues has a rejection, so rejected
   * messages must pass. Two queues that retry through each other would otherwise refuse each other's letters for ever.
   *
   * @throws QuireError QUEUE_FULL, CORRUPT_BATCH
   */
  admitOnlyRejected({ batch: { body, recordCount, compression, kafka } }: ProduceRequest, queue: ServedQueue): void {
    const ends =
      compression === Compression.none && kafka === undefined
        ? this.#records.layout(body, recordCount, body.length).ends
        : undefined;
    const isRefused = (at: number): boolean =>
      ends === undefined || !wasRejected(this.#records.decode(body.subarray(ends[at - 1] ?? 0, ends[at])));
    const refused = Array.from({ length: recordCount }, (_, at) => at).filter(isRefused);
    if (refused.length > 0)
      throw overflowError(
        queueFull(queue, `its limit of ${amqpLimits.dyingMessages} dead letters that wait for a target`),
        refused,
      );
  }

  #reserve(
    { batch, jobs = [] }: ProduceRequest,
    queue: ServedQueue,
    now: Occupancy,
    bodies: readonly number[] | undefined,
  ): Reserved {
    const { lengthMax = Number.POSITIVE_INFINITY, lengthBytesMax = Number.POSITIVE_INFINITY } = queue.rules;
    const delayed = new Set(jobs.flatMap(({ position, options }) => ((options?.delayMs ?? 0) > 0 ? position : [])));
    const reserved = { count: 0, bytes: 0 };
    const refused: number[] = [];
    const wanted = now.wanted(now.count + this.#count + batch.recordCount);
    let limit = "";
    for (let position = 0; position < batch.recordCount; position++) {
      if (delayed.has(position)) continue;
      const ahead = now.count + this.#count + reserved.count - wanted;
      const bytes = bodies?.[position] ?? 0;
      const isTooMany = Math.max(0, ahead) >= lengthMax;
      const isTooLarge = bytes + (ahead < 0 ? 0 : now.bytes + this.#bytes + reserved.bytes) > lengthBytesMax;
      if (isTooLarge && !isTooMany && now.isEstimate) throw stillMeasuring(queue);
      if (isTooMany || isTooLarge) {
        refused.push(position);
        limit ||= isTooMany ? `its max-length of ${lengthMax}` : `its max-length-bytes of ${lengthBytesMax}`;
      } else {
        reserved.count += 1;
        reserved.bytes += ahead < 0 ? 0 : bytes;
      }
    }
    if (refused.length > 0) throw overflowError(queueFull(queue, limit), refused);
    return reserved;
  }

  /**
   * A leader does not unpack a batch to admit it, so each record of a compressed batch or of a Kafka batch gets an
   * equal share.
   */
  #bodiesOf({ batch }: ProduceRequest): number[] {
    const { recordCount, uncompressedBytes, compression, kafka, body } = batch;
    if (compression !== Compression.none || kafka !== undefined)
      return new Array(recordCount).fill(Math.ceil(uncompressedBytes / recordCount));
    return bodySizesIn(body, this.#records);
  }

  #release(end: number): void {
    for (const batch of this.#committed) {
      if (batch.end > end) return;
      this.#committed.delete(batch);
      this.#add(batch, -1);
    }
  }

  #add({ count, bytes }: Reserved, sign: 1 | -1): void {
    this.#count += sign * count;
    this.#bytes += sign * bytes;
  }
}

export function bodySizesIn(records: Buffer, codec: RecordCodec): number[] {
  const sizes: number[] = [];
  for (const cursor = codec.cursor(records); cursor.next();)
    sizes.push(cursor.valueStart < 0 ? 0 : cursor.valueEnd - cursor.valueStart);
  return sizes;
}

function wasRejected(record: MessageRecord): boolean {
  const { isDeadLetter, properties } = messageOfRecord(record, "");
  return isDeadLetter === true && stringOf(fieldOf(properties.headers, "x-last-death-reason")) === "rejected";
}

const stillMeasuring = ({ name }: ServedQueue): QuireError =>
  new QuireError(
    "NOT_READY",
    `the leader of queue '${name}' is still reading the sizes of its messages; try again in a moment`,
    { retryAfterMs: 20 },
  );
