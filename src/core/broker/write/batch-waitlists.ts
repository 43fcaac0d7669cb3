import { QuireError } from "../../../base/errors.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { ProduceRequest } from "../data-plane-port.ts";
import { refuseBatch } from "./admit-batch.ts";
import type { Done } from "./pending-produce.ts";
import type { ProduceOptions } from "./produce-options.ts";

/**
 * The batches of one producer id in one partition that wait for their own preparation, or for that of an earlier one.
 */
interface Waitlist {
  last: Promise<void>;
  /**
   * Counts the refusals after which a producer retries. Batches that wait at that moment are refused too, because they
   * would overtake the retry.
   */
  refusals: number;
}

interface WaitingBatch<Prepared> {
  readonly request: ProduceRequest;
  readonly replica: Replica;
  /** Called when the earlier batches have left the waitlist. */
  prepare(): Prepared | Promise<Prepared>;
  write(prepared: Prepared, done: Done): void;
}

/** Keeps the batches of a producer in order while some of them need a preparation that takes time. */
export class BatchWaitlists {
  readonly #options: ProduceOptions;
  /** By topic, and then by partition and producer id. */
  readonly #waitlists = new Map<string, Map<string, Waitlist>>();

  constructor(options: ProduceOptions) {
    this.#options = options;
  }

  /** Whether the batch must wait for earlier ones. */
  has(request: ProduceRequest): boolean {
    return (
      this.#waitlists.size > 0 &&
      this.#waitlists.get(request.topic)?.has(keyOf(request)) === true &&
      request.batch.kafka === undefined
    );
  }

  /** @throws QuireError THROTTLED */
  add<Prepared>({ request, replica, prepare, write }: WaitingBatch<Prepared>, done: Done): void {
    const { inflight, partitions } = this.#options;
    const bytes = request.batch.body.length;
    inflight.take(bytes);
    const waitlists = this.#waitlists.getOrInsertComputed(request.topic, () => new Map());
    const waitlist = waitlists.getOrInsertComputed(keyOf(request), () => ({ last: Promise.resolve(), refusals: 0 }));
    const { refusals } = waitlist;
    const { leadership } = replica;
    const answer: Done = (outcome) => {
      if (outcome instanceof QuireError && outcome.retry !== "never") waitlist.refusals += 1;
      done(outcome);
    };
    const last: Promise<void> = waitlist.last.then(async () => {
      try {
        const prepared = await prepare();
        if (waitlist.refusals !== refusals || partitions.leading(request).replica !== replica || !leadership.isLed)
          throw interrupted(request);
        write(prepared, answer);
      } catch (thrown) {
        refuseBatch(this.#options, request, thrown, answer);
      }
      inflight.give(bytes);
      if (waitlist.last === last) waitlists.delete(keyOf(request));
      if (waitlists.size === 0) this.#waitlists.delete(request.topic);
    });
    waitlist.last = last;
  }
}

const keyOf = ({ partition, batch }: ProduceRequest): string => `${partition}/${batch.producerId}`;

const interrupted = ({ topic, partition }: ProduceRequest): QuireError =>
  new QuireError(
    "NOT_READY",
    `${topic}/${partition} has had an election or refused an earlier batch while this one waited; ` +
      "try again in a moment",
    {
      retryAfterMs: 20,
    },
  );
