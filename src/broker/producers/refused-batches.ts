import type { Clock } from "../../base/ports.js";
import type { ProduceRequest } from "../data-plane-port.js";
import { isAtOrBefore } from "./kafka-sequences.js";

/** Clients give up a batch after two to five minutes. */
const KEPT_MS = 300_000;
const KEPT_MAX = 10_000;

/**
 * The batches of Kafka producers that this broker has refused, and that their producers may send again. A partition accepts any first
 * sequence from a producer that it does not know. Without this memory, it would accept the batch after a refused one, and the retry would be out of order.
 */
export class RefusedBatches {
  readonly #clock: Clock;
  /** The lowest refused sequence of each producer and partition, the oldest refusal first. */
  readonly #lowest = new Map<string, { readonly epoch: number; readonly sequence: number; readonly sinceMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(request: ProduceRequest): void {
    if (this.precedes(request)) return;
    const { producerEpoch: epoch, baseSequence: sequence } = request.batch;
    this.#lowest.delete(keyOf(request));
    if (this.#lowest.size >= KEPT_MAX) this.#lowest.delete(this.#lowest.keys().next().value as string);
    this.#lowest.set(keyOf(request), { epoch, sequence, sinceMs: this.#clock.monotonicMs() });
  }

  /** Whether an earlier batch of the same producer was refused. */
  precedes(request: ProduceRequest): boolean {
    const { producerEpoch, baseSequence } = request.batch;
    const lowest = this.#lowest.get(keyOf(request));
    return lowest?.epoch === producerEpoch && !isAtOrBefore(baseSequence, lowest.sequence) && lowest.sinceMs + KEPT_MS > this.#clock.monotonicMs();
  }
}

/** The topic comes last and is cut, because its name has not been checked. */
const keyOf = ({ topic, partition, batch }: ProduceRequest): string => `${batch.producerId}/${partition}/${topic.slice(0, 249)}`;
