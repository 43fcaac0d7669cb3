import { QuireError } from "../../base/errors.ts";
import type { Term } from "../../base/ids.ts";
import type { ProduceRequest } from "../../core/broker/data-plane-port.ts";

/**
 * A stream forgets completed runs only when it has this many, so that a busy producer does not pay for each of its
 * partitions again and again.
 */
export const RUNS_KEPT = 10_000;

interface Run {
  readonly topic: string;
  readonly partition: number;
  readonly number: number;
  /** The term in which all batches of the run are appended. Undefined until the first of them is appended. */
  term: Term | undefined;
  isBroken: boolean;
}

/**
 * Keeps the batches of one stream in order when some are refused. A producer sends a run: several batches of one
 * partition, without waiting for their outcomes. A new leader that is not ready yet could refuse the first batch, and
 * accept the second one a moment later. The second batch would then be stored first. A refusal therefore breaks the
 * run, unless the refused batch can never be written. Every later batch of a broken run is refused too. The producer
 * continues with a new run, which has another number. A batch is also refused if it would be appended in a different
 * term than the earlier batches of its run.
 */
export class Runs {
  /** The newest run of each partition. */
  readonly #byPartition = new Map<string, Run>();
  readonly #isPending: (topic: string, partition: number) => boolean;
  #sizeMax = RUNS_KEPT;

  /** @param isPending returns whether a batch of the partition has no outcome yet */
  constructor(isPending: (topic: string, partition: number) => boolean) {
    this.#isPending = isPending;
  }

  /**
   * Passes the batch to `append`, which returns the term in which the batch was appended. Batches with run number 0 are
   * not kept in order.
   *
   * @throws QuireError EARLIER_BATCH_REFUSED
   */
  produce(number: number, request: ProduceRequest, append: (request: ProduceRequest) => Term | undefined): void {
    if (number === 0) {
      append(request);
      return;
    }
    const run = this.#begin(number, request);
    if (run.isBroken) throw earlierBatchRefused(request);
    const term = append(run.term === undefined ? request : inTerm(request, run.term));
    run.term ??= term;
  }

  /** Breaks the run of a batch that was refused or has an unknown outcome, unless the batch can never be written. */
  refused(number: number, request: ProduceRequest, error: QuireError): void {
    const key = keyOf(request);
    const run = this.#byPartition.get(key);
    if (run === undefined || run.number !== number) return;
    // The producer may continue the run without a batch that can never be written.
    if (error.retry !== "never") run.isBroken = true;
    // The topic of a batch that can never be written may not exist. Without this deletion, every invented topic name
    // would take memory.
    else if (run.term === undefined && !run.isBroken) this.#byPartition.delete(key);
  }

  #begin(number: number, request: ProduceRequest): Run {
    const key = keyOf(request);
    const known = this.#byPartition.get(key);
    if (known !== undefined && known.number === number) return known;
    if (this.#byPartition.size >= this.#sizeMax) this.#forgetCompleted();
    const run: Run = { topic: request.topic, partition: request.partition, number, term: undefined, isBroken: false };
    this.#byPartition.set(key, run);
    return run;
  }

  /**
   * Bounds the memory for short-lived topics. No batch of an unbroken run without pending batches is sent again, so
   * none can be overtaken.
   */
  #forgetCompleted(): void {
    for (const [key, { topic, partition, isBroken }] of this.#byPartition)
      if (!isBroken && !this.#isPending(topic, partition)) this.#byPartition.delete(key);
    this.#sizeMax = Math.max(RUNS_KEPT, 2 * this.#byPartition.size);
  }
}

const keyOf = ({ topic, partition }: ProduceRequest): string => `${partition}/${topic}`;

const earlierBatchRefused = ({ topic, partition }: ProduceRequest): QuireError =>
  new QuireError(
    "EARLIER_BATCH_REFUSED",
    `an earlier batch for ${topic}/${partition} was refused, and this one is refused to keep the order; ` +
      "send them again, in order, as another run",
    { details: { topic, partition } },
  );

const inTerm = (
  { topic, topicId, partition, routedBy, acks, timeoutMs, batch, jobs, isTransactional, lane }: ProduceRequest,
  ifTerm: Term,
): Required<ProduceRequest> => ({
  topic,
  topicId,
  partition,
  routedBy,
  acks,
  timeoutMs,
  ifTerm,
  batch,
  jobs,
  isTransactional,
  lane,
});
