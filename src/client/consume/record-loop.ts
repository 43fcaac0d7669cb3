import { QuireError } from "../../base/errors.ts";
import type { Handler } from "../handlers/handler.ts";
import type { ReceivedRecord } from "../read/received-record.ts";
import type { Consumer } from "./consumer.ts";

/** A record that waits for the loop or is being processed by the loop. */
interface OfferedRecord<Value> {
  readonly record: ReceivedRecord<Value>;
  /** Reports that the record is processed. */
  readonly done: () => void;
  /** Reports that the record was not processed. */
  readonly refuse: (error: unknown) => void;
}

/**
 * Runs a consumer for a `for await` loop. A record counts as processed when the loop asks for the next one.
 *
 * @param start starts a consumer that handles one record at a time, without retries
 */
export async function* recordLoop<Value>(
  start: (handler: Handler<Value>) => Promise<Consumer>,
  signal: AbortSignal | undefined,
): AsyncGenerator<ReceivedRecord<Value>, undefined> {
  const queue = new LoopQueue<Value>();
  const consumer = await start((record, { signal: stop }) => queue.offer(record, stop));
  consumer.done.then(
    () => queue.end(undefined),
    (error: unknown) => queue.end({ error }),
  );
  let current: OfferedRecord<Value> | undefined;
  try {
    for (;;) {
      current = await queue.next();
      if (current === undefined) {
        signal?.throwIfAborted();
        return undefined;
      }
      yield current.record;
      current.done();
    }
  } finally {
    const closed = consumer.close();
    queue.close();
    // After a `break`, the current record does not count as processed. Its handler call ends here, because
    // `consumer.close` would otherwise wait for it until `drainTimeoutMs` has passed.
    current?.refuse(loopEnded());
    await closed;
  }
}

const loopEnded = (): QuireError => new QuireError("CANCELLED", "the loop has ended");

class LoopQueue<Value> {
  #offered: OfferedRecord<Value>[] = [];
  #isClosed = false;
  /** Set when the consumer has ended. */
  #end: { readonly failure: { readonly error: unknown } | undefined } | undefined;
  #wake: () => void = () => {};

  /** Offers a record to the loop. Resolves when the record is processed. */
  offer(record: ReceivedRecord<Value>, stop: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed || stop.aborted) return reject(loopEnded());
      const onStop = (): void => {
        this.#offered = this.#offered.filter((other) => other !== offered);
        reject(stop.reason);
      };
      const settle = (run: () => void): void => {
        stop.removeEventListener("abort", onStop);
        run();
      };
      const offered: OfferedRecord<Value> = {
        record,
        done: () => settle(resolve),
        refuse: (error) => settle(() => reject(error)),
      };
      stop.addEventListener("abort", onStop, { once: true });
      this.#offered.push(offered);
      this.#wake();
    });
  }

  /**
   * Waits for the next record. Returns undefined when the consumer has ended.
   *
   * @throws the error that ended the consumer
   */
  async next(): Promise<OfferedRecord<Value> | undefined> {
    for (;;) {
      const next = this.#offered.shift();
      if (next !== undefined) return next;
      if (this.#end?.failure !== undefined) throw this.#end.failure.error;
      if (this.#end !== undefined) return undefined;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  end(failure: { readonly error: unknown } | undefined): void {
    this.#end = { failure };
    this.#wake();
  }

  close(): void {
    this.#isClosed = true;
    for (const offered of this.#offered.splice(0)) offered.refuse(loopEnded());
  }
}
