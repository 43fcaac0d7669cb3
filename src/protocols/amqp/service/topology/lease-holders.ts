import type { NodeId } from "../../../../base/ids.js";
import { BROKER_WAIT_MS_MAX } from "../../../../server/routing/await-brokers.js";
import type { AmqpRouting } from "../amqp-routing.js";

/**
 * The controller's record of each `MetadataLease`. With it, a change waits for a broker that is cut off, and not for
 * one that has been down for long.
 */
export class LeaseHolders {
  readonly #routing: AmqpRouting;
  #term = 0;
  /** A time after this controller's election. Its predecessors have granted their leases before. */
  #sinceMs = 0;
  readonly #grantedMs = new Map<NodeId, number>();

  constructor(routing: AmqpRouting) {
    this.#routing = routing;
  }

  /** Returns the version that the holder must reach. Brokers of release 0.3.0 do not name themselves. */
  grant(holder: NodeId | undefined): Promise<number> {
    const nowMs = this.#nowInTerm();
    if (holder === undefined) this.#sinceMs = nowMs;
    else this.#grantedMs.set(holder, nowMs);
    return this.#routing.amqpAdmin.newestAmqpVersion();
  }

  /** Returns the time after which the present leases of these brokers have ended. */
  async remainingMs(holders: readonly NodeId[]): Promise<number> {
    await this.#routing.queuesAdmin.confirmController();
    const nowMs = this.#nowInTerm();
    const lastMs = Math.max(this.#sinceMs, ...holders.flatMap((holder) => this.#grantedMs.get(holder) ?? []));
    return Math.max(0, lastMs + BROKER_WAIT_MS_MAX - nowMs);
  }

  /** @throws QuireError unless this broker is the controller */
  #nowInTerm(): number {
    const [term, nowMs] = [this.#routing.queuesAdmin.controllerTerm(), this.#routing.clock.monotonicMs()];
    if (term !== this.#term) {
      this.#term = term;
      this.#sinceMs = nowMs;
      this.#grantedMs.clear();
    }
    return nowMs;
  }
}
