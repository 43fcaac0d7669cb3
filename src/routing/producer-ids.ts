import { type CallContext, countdown, ownCall } from "../base/call-context.js";
import { QuireError } from "../base/errors.js";
import { limits } from "../base/limits.js";
import type { ProducerInfo } from "../cluster/view.js";
import type { Routing } from "./routing.js";
import { fenceEarlier } from "./transactions/transaction-steps.js";

/** The maximum time that this broker waits for a block of ids. All callers share the wait, so none of their deadlines applies to it. */
const BLOCK_MS_MAX = 5_000;

/**
 * Provides ids for idempotent producers. The controller gives each broker blocks of ids, so that a thousand new producers need only one entry in the log of the
 * cluster metadata. The unused ids of a block are lost when the broker stops, which does no harm.
 */
export class ProducerIds {
  readonly #routing: Routing;
  #next = 0;
  #end = 0;
  #fetching: Promise<void> | undefined;

  constructor(routing: Routing) {
    this.#routing = routing;
  }

  /** Returns an unused id. Reserves more ids at the controller when this broker has none left. */
  async take(): Promise<ProducerInfo> {
    while (this.#next === this.#end) {
      this.#fetching ??= this.#fetchBlock().finally(() => {
        this.#fetching = undefined;
      });
      await this.#fetching;
    }
    const producerId = this.#next;
    this.#next += 1;
    return { producerId, epoch: 0, epochs: limits.sequenceMax };
  }

  /** Reserves `count` consecutive ids at the controller, and returns the first. */
  reserve(count: number, context: CallContext): Promise<ProducerInfo> {
    const { admin, forwarder } = this.#routing;
    return forwarder.run(context, {
      to: "controller",
      writes: true,
      local: () => admin.reserveProducerIds(count),
      remote: (broker) => broker.reserveProducerIds(count),
    });
  }

  /** Starts a new instance of a named producer. Returns the producer's id and new epochs, which fence the former instance. */
  initNamed(name: string, context: CallContext): Promise<ProducerInfo> {
    const { admin, forwarder } = this.#routing;
    return forwarder.run(context, {
      to: "controller",
      writes: true,
      local: async () => {
        const instance = await admin.initProducer(name);
        await fenceEarlier(this.#routing, instance, context);
        return instance;
      },
      remote: (broker) => broker.initProducer(name),
    });
  }

  async #fetchBlock(): Promise<void> {
    const { clock } = this.#routing;
    const giveUp = new AbortController();
    const timer = clock.after(BLOCK_MS_MAX, () => giveUp.abort(new QuireError("DEADLINE", "the controller did not provide producer ids in time; try again")));
    const context = ownCall(countdown(clock, BLOCK_MS_MAX), giveUp.signal);
    try {
      const { producerId } = await this.reserve(limits.producerIdsAtOnce, context);
      this.#next = producerId;
      this.#end = producerId + limits.producerIdsAtOnce;
    } finally {
      timer.cancel();
    }
  }
}
