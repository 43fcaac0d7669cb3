/** Applies a client's quotas to the messages that it gets from temporary queues. */
import type { CallOutflow, SessionCall } from "../../../../../server/security/session-call.ts";
import type { Delivery, Getter, QueueConsumer } from "../../amqp-queue.ts";

export class PacedConsumer {
  readonly #consumer: QueueConsumer;
  readonly #outflow: CallOutflow;
  /** A consumer gets no delivery before the first offer. */
  isOffered = false;

  /** @param opened called when the quota allows deliveries again */
  constructor(consumer: QueueConsumer, call: SessionCall, opened: () => void) {
    this.#consumer = consumer;
    this.#outflow = call.outflow(opened);
  }

  get hasRoom(): boolean {
    return this.isOffered && this.#consumer.room > 0 && this.#outflow.isOpen();
  }

  deliver(delivery: Delivery): void {
    this.#outflow.sent(1, delivery.message.body.length);
    this.#consumer.deliver([delivery]);
  }

  close(): void {
    this.#outflow.close();
  }
}

export async function pacedGet(call: SessionCall, get: Getter["get"]): ReturnType<Getter["get"]> {
  if (!call.isLimited()) return get();
  await call.turn({ bytesOutPerSecond: 0, recordsOutPerSecond: 0 });
  const got = await get();
  if (got !== undefined) call.charge({ bytesOutPerSecond: got.delivery.message.body.length, recordsOutPerSecond: 1 });
  return got;
}
