import type { QuireError } from "../../../base/errors.ts";
import type { Clock } from "../../../base/ports.ts";
import type { ProduceRequest } from "../data-plane-port.ts";
import { isAtOrBefore } from "./kafka-sequences.ts";

/** Clients give up a batch after two to five minutes. */
const KEPT_MS = 300_000;
const KEPT_MAX = 10_000;
/** Ten times the longest default pause between two retries of librdkafka and of Java's client. */
const GIVEN_UP_MS = 10_000;

/** The refused batches of one producer in one partition. */
interface Refusals {
  readonly epoch: number;
  /** The base sequences of the first and the last batch. */
  readonly lowest: number;
  highest: number;
  /** The base sequence of the most recently refused batch. */
  latest: number;
  /** The batch after `lowest` with which the producer begins its retries. */
  retriesFrom?: { readonly sequence: number; readonly sinceMs: number };
  /** Whether the producer sends all of them again. */
  areRetried: boolean;
  readonly sinceMs: number;
}

/**
 * The batches of Kafka producers that this broker has refused, and that their producers may send again. A partition
 * accepts any first sequence from a producer that it does not know. Without this memory, it would accept the batch
 * after a refused one, and the retry would be out of order.
 */
export class RefusedBatches {
  readonly #clock: Clock;
  /** The oldest first. */
  readonly #refusals = new Map<string, Refusals>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(request: ProduceRequest, { retry, reason }: QuireError): void {
    if (!hasKafkaSequence(request)) return;
    const { producerEpoch: epoch, baseSequence } = request.batch;
    // Kafka's clients expect that a broker learns of a new partition later than they do.
    const isRetried = retry !== "never" || reason === "TOPIC_NOT_FOUND" || reason === "PARTITION_NOT_FOUND";
    const earlier = this.before(request);
    const nowMs = this.#clock.monotonicMs();
    if (earlier !== undefined && !hasGivenUp(earlier, { baseSequence, nowMs })) {
      const beginsRetries = isAtOrBefore(baseSequence, earlier.latest);
      if (beginsRetries && earlier.retriesFrom?.sequence !== baseSequence)
        earlier.retriesFrom = { sequence: baseSequence, sinceMs: nowMs };
      earlier.latest = baseSequence;
      if (isAtOrBefore(earlier.highest, baseSequence)) earlier.highest = baseSequence;
      earlier.areRetried &&= isRetried;
      return;
    }
    this.#refusals.delete(keyOf(request));
    if (this.#refusals.size >= KEPT_MAX) this.#refusals.delete(this.#refusals.keys().next().value as string);
    this.#refusals.set(keyOf(request), {
      epoch,
      lowest: baseSequence,
      highest: baseSequence,
      latest: baseSequence,
      areRetried: isRetried,
      sinceMs: nowMs,
    });
  }

  /**
   * Forgets the refusals when the last refused batch is committed. They would otherwise stop the producer if the
   * partition forgets it.
   */
  committed(request: ProduceRequest): void {
    if (this.#refusals.size === 0 || !hasKafkaSequence(request)) return;
    const { producerEpoch, baseSequence } = request.batch;
    const found = this.#refusals.get(keyOf(request));
    if (found?.epoch === producerEpoch && isAtOrBefore(found.highest, baseSequence))
      this.#refusals.delete(keyOf(request));
  }

  /** Returns undefined unless an earlier batch of the same producer was refused. */
  before(request: ProduceRequest): Refusals | undefined {
    const { producerEpoch, baseSequence } = request.batch;
    const found = this.#refusals.get(keyOf(request));
    const isEarlier = found?.epoch === producerEpoch && !isAtOrBefore(baseSequence, found.lowest);
    return isEarlier && found.sinceMs + KEPT_MS > this.#clock.monotonicMs() ? found : undefined;
  }
}

/**
 * Whether the producer no longer sends the batches before this one. Another leader may have written them, and
 * librdkafka drops the batches for a deleted topic without a new epoch.
 */
const hasGivenUp = (
  { retriesFrom }: Refusals,
  { baseSequence, nowMs }: { baseSequence: number; nowMs: number },
): boolean => retriesFrom?.sequence === baseSequence && retriesFrom.sinceMs + GIVEN_UP_MS <= nowMs;

const hasKafkaSequence = ({ batch }: ProduceRequest): boolean => batch.kafka !== undefined && batch.producerId !== 0;

/** The topic comes last and is cut, because its name has not been checked. */
const keyOf = ({ topic, partition, batch }: ProduceRequest): string =>
  `${batch.producerId}/${partition}/${topic.slice(0, 249)}`;
