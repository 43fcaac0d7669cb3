import type { AmqpQueue, Delivery, DeliverySource, Disposition } from "../../../service/amqp-queue.ts";
import type { Barrier } from "../channel-port.ts";

/** A consumer or a getter, with the deliveries that the channel holds from it. */
export interface Origin {
  readonly source: DeliverySource;
  readonly queue: AmqpQueue;
  /** The time in which the client must settle a delivery. Undefined if there is no limit. */
  readonly timeoutMs: number | undefined;
  /** Called when this number of its deliveries no longer counts against a prefetch limit. */
  freed(count: number): void;
}

interface Run {
  readonly disposition: Disposition;
  readonly deliveries: Delivery[];
}

/** Passes the results of a channel to their sources, in one call for each source and run of equal results. */
export class Settlements {
  readonly #waiting = new Map<Origin, Run[]>();
  /** Acknowledgements have their source here, because it may let them linger. */
  readonly #inFlight = new Map<Promise<void>, DeliverySource | undefined>();

  add(origin: Origin, delivery: Delivery, disposition: Disposition): void {
    const runs = this.#waiting.get(origin);
    const last = runs?.at(-1);
    if (last?.disposition === disposition) last.deliveries.push(delivery);
    else if (runs === undefined) this.#waiting.set(origin, [{ disposition, deliveries: [delivery] }]);
    else runs.push({ disposition, deliveries: [delivery] });
  }

  flush(): void {
    for (const [origin, runs] of this.#waiting) {
      this.#waiting.delete(origin);
      for (const { disposition, deliveries } of runs) {
        const settled = origin.source.settle(deliveries, disposition);
        const free = (): void => origin.freed(deliveries.length);
        // A returned message must be back in its place before its credit is, or the next message would overtake it.
        const returns = disposition === "requeue" || disposition === "release";
        this.track(returns ? settled.then(free) : settled, disposition === "ack" ? origin.source : undefined);
        if (!returns) free();
      }
    }
  }

  /** Makes `settled` wait for further work, which must not reject. */
  track(work: Promise<void>, acknowledging?: DeliverySource): void {
    const tracked = work.then(() => void this.#inFlight.delete(tracked));
    this.#inFlight.set(tracked, acknowledging);
  }

  settled(barrier: Barrier = "all"): Promise<void> | undefined {
    this.flush();
    const awaited = [...this.#inFlight].filter(([, acknowledging]) => barrier === "all" || acknowledging === undefined);
    for (const [, acknowledging] of awaited) acknowledging?.hurry?.();
    return awaited.length === 0 ? undefined : Promise.all(awaited.map(([work]) => work)).then(() => undefined);
  }
}
