import type { NodeId } from "../../../../base/ids.ts";
import { BROKER_WAIT_MS_MAX } from "../../../../server/routing/await-brokers.ts";
import type { AmqpRouting } from "../amqp-routing.ts";

/** The leases that the controller has granted in its term. */
class Grants {
  /** A time after this controller's election. Its predecessors have granted their leases before. */
  readonly sinceMs: number;
  readonly grantedMs = new Map<NodeId, number>();

  constructor(sinceMs: number) {
    this.sinceMs = sinceMs;
  }
}

/**
 * The controller's record of each `MetadataLease`. With it, a change waits for a broker that is cut off, and not for
 * one that has been down for long.
 */
export class LeaseHolders {
  readonly #routing: AmqpRouting;

  constructor(routing: AmqpRouting) {
    this.#routing = routing;
  }

  /** Returns the version that the holder must reach. */
  grant(holder: NodeId): Promise<number> {
    const nowMs = this.#routing.clock.monotonicMs();
    this.#grants(nowMs).grantedMs.set(holder, nowMs);
    return this.#routing.amqpAdmin.newestAmqpVersion();
  }

  /** Returns the time after which the present leases of these brokers have ended. */
  async remainingMs(holders: readonly NodeId[]): Promise<number> {
    await this.#routing.queuesAdmin.confirmController();
    const nowMs = this.#routing.clock.monotonicMs();
    const grants = this.#grants(nowMs);
    const lastMs = Math.max(grants.sinceMs, ...holders.flatMap((holder) => grants.grantedMs.get(holder) ?? []));
    return Math.max(0, lastMs + BROKER_WAIT_MS_MAX - nowMs);
  }

  /** @throws QuireError unless this broker is the controller */
  #grants(nowMs: number): Grants {
    return this.#routing.queuesAdmin.controllerLeadership().state(Grants, () => new Grants(nowMs));
  }
}
