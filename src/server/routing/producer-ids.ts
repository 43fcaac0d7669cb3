import { ownedId, SERIAL_NUMBERS } from "../../base/access/producer-owner.ts";
import { type CallContext, countdown, ownCall } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { COORDINATOR_PARTITIONS, coordinatorOf } from "../../base/topics/coordinator-topic.ts";
import type { ProducerInfo } from "../../core/cluster/view.ts";
import type { Routing } from "./routing.ts";
import { fenceEarlier } from "./transactions/transaction-steps.ts";

/**
 * The maximum time that this broker waits for a block of ids. All callers share the wait, so none of their deadlines
 * applies to it.
 */
const BLOCK_MS_MAX = 5_000;

/**
 * Provides ids for idempotent producers. The controller gives each broker blocks of ids, so that a thousand new
 * producers need only one entry in the log of the cluster metadata. The unused ids of a block are lost when the broker
 * stops, which does no harm.
 */
export class ProducerIds {
  readonly #routing: Routing;
  #next = 0;
  #end = 0;
  #fetching: Promise<void> | undefined;

  constructor(routing: Routing) {
    this.#routing = routing;
  }

  /**
   * Returns the first of `count` consecutive unused ids. Reserves more ids at the controller when this broker has too
   * few left.
   *
   * @param owner the only user who may write with the ids; undefined for all users
   */
  async take(owner: string | undefined, count = 1): Promise<ProducerInfo> {
    while (this.#end - this.#next < count) {
      this.#fetching ??= this.#fetchBlock().finally(() => {
        this.#fetching = undefined;
      });
      await this.#fetching;
    }
    const first = this.#next;
    this.#next += count;
    if ((first % SERIAL_NUMBERS) + count > SERIAL_NUMBERS) return await this.take(owner, count);
    return { producerId: ownedId(first, owner), epoch: 0, epochs: limits.sequenceMax };
  }

  /**
   * Returns an unused id that belongs to a coordinator, and uses up one for each coordinator. Participants find the
   * coordinator by the id.
   */
  async takeFor(coordinator: number, owner: string | undefined): Promise<number> {
    const { producerId: first } = await this.take(owner, COORDINATOR_PARTITIONS);
    return first + ((coordinator - coordinatorOf(first).partition + COORDINATOR_PARTITIONS) % COORDINATOR_PARTITIONS);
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

  /**
   * Starts a new instance of a named producer. Returns the producer's id and new epochs, which fence the former
   * instance.
   */
  initNamed(name: string, context: CallContext): Promise<ProducerInfo> {
    const { admin, forwarder } = this.#routing;
    return forwarder.run(context, {
      to: "controller",
      writes: true,
      local: async () => {
        const instance = await admin.initProducer(name, context.caller.principal);
        await fenceEarlier(this.#routing, instance, context);
        return instance;
      },
      remote: (broker) => broker.initProducer(name),
    });
  }

  async #fetchBlock(): Promise<void> {
    const { clock } = this.#routing;
    const giveUp = new AbortController();
    const timer = clock.after(BLOCK_MS_MAX, () =>
      giveUp.abort(new QuireError("DEADLINE", "the controller did not provide producer ids in time; try again")),
    );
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
