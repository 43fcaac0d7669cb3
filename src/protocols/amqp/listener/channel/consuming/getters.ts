import { amqpLimits } from "../../../model/amqp-limits.ts";
import { describeObject, preconditionFailed } from "../../../model/amqp-refusals.ts";
import type { AmqpQueue, Getter } from "../../../service/amqp-queue.ts";
import type { ChannelPort } from "../channel-port.ts";
import type { Deliveries } from "./deliveries.ts";
import type { Origin } from "./settlements.ts";

/** A client that polls this many queues in turn keeps their getters. */
const KEPT_MAX = 32;

interface QueueGetter extends Origin {
  readonly source: Getter;
  held: number;
}

/** Serves `basic.get`, with one getter for each queue. No prefetch limit applies. */
export class Getters {
  readonly #port: ChannelPort;
  readonly #deliveries: Deliveries;
  readonly #getters = new Map<AmqpQueue, QueueGetter>();

  constructor(port: ChannelPort, deliveries: Deliveries) {
    this.#port = port;
    this.#deliveries = deliveries;
  }

  async get(queue: AmqpQueue, noAck: boolean): Promise<void> {
    const getter = this.#getters.get(queue) ?? this.#open(queue);
    if (getter.held >= amqpLimits.unacknowledgedMessages) {
      const problem =
        `the channel holds ${getter.held} unacknowledged messages of ${describeObject("queue", queue.spec)}, ` +
        "which is the limit";
      throw preconditionFailed(`${problem}; acknowledge some of them`, queue.spec);
    }
    // Counted in advance, so that the getter stays open meanwhile.
    getter.held += 1;
    const got = await getter.source.get();
    if (got !== undefined) return this.#deliveries.send(getter, [got.delivery], { messageCount: got.remaining }, noAck);
    getter.freed(1);
    this.#port.routing.amqp.counters?.emptyGets.add();
    this.#port.send({ kind: "basic.get-empty" });
  }

  close(): void {
    for (const getter of this.#getters.values()) this.#close(getter);
  }

  #open(queue: AmqpQueue): QueueGetter {
    const getter: QueueGetter = {
      source: queue.getter({ lost: (error) => this.#port.fail(error) }, this.#port.consumerCall("basic.get")),
      queue,
      held: 0,
      get timeoutMs() {
        return queue.rules.consumerTimeoutMs;
      },
      freed: (count) => {
        getter.held -= count;
        if (getter.held === 0 && this.#getters.size > KEPT_MAX) this.#close(getter, { isUnhurried: true });
      },
    };
    this.#getters.set(queue, getter);
    return getter;
  }

  #close({ queue, source }: QueueGetter, { isUnhurried = false } = {}): void {
    if (this.#getters.delete(queue)) this.#deliveries.settlements.track(source.close(isUnhurried));
  }
}
