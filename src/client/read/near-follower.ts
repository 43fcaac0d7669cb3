import { FollowerPause } from "../../base/follower-pause.ts";
import type { PartitionSubscription, PartitionSubscriptionParts } from "./partition-subscription.ts";
import type { SubscribeConnection } from "./subscribe-connection.ts";

/** The interval at which `needsLeader` is asked again. */
const RECHECK_MS = 500;

/** Decides when a client with a rack reads a partition from the follower in that rack. */
export class NearFollower {
  readonly pause = new FollowerPause();
  /** The monotonic time at which `find` may have another result without an event. Set by `find`. */
  recheckMs = Number.POSITIVE_INFINITY;
  readonly #parts: PartitionSubscriptionParts;
  readonly #partition: number;

  constructor(parts: PartitionSubscriptionParts, partition: number) {
    this.#parts = parts;
    this.#partition = partition;
  }

  /** The rack to name in a subscription. A leader that becomes a follower would keep a subscription with a rack. */
  get rack(): string | undefined {
    return this.#parts.needsLeader?.(this.#partition) === true ? undefined : this.#parts.options.rack;
  }

  /**
   * Returns the connection to the follower, and begins to open it. Returns undefined if the leader must serve the
   * partition, which it also does while a failed connection is opened again.
   */
  find(nowMs: number): SubscribeConnection<PartitionSubscription> | undefined {
    const { topic, metadata, connectionTo, hasRoom } = this.#parts;
    this.recheckMs = Number.POSITIVE_INFINITY;
    const address = metadata.cache.nearFollower(topic, this.#partition);
    if (address === undefined) return undefined;
    const fromMs = this.rack === undefined ? nowMs + RECHECK_MS : this.pause.untilMs;
    if (fromMs > nowMs) {
      this.recheckMs = fromMs;
      return undefined;
    }
    const connection = connectionTo(address);
    if (connection.isOpen) return connection;
    if (hasRoom()) this.recheckMs = connection.open(nowMs);
    return connection.hasFailed ? undefined : connection;
  }
}
