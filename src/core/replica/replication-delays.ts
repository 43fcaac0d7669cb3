import type { LogIndex, NodeId } from "../../base/ids.ts";
import type { Clock, Histogram, Metrics } from "../../base/ports.ts";

/**
 * Measures how long each other broker takes to have entries on its disk. A slow disk or a slow network link shows as
 * the delay of its broker.
 */
export class ReplicationDelays {
  readonly #clock: Clock;
  readonly #metrics: Metrics;
  readonly #seconds = new Map<NodeId, Histogram>();

  constructor({ clock, metrics }: { readonly clock: Clock; readonly metrics: Metrics }) {
    this.#clock = clock;
    this.#metrics = metrics;
  }

  /** Returns the measurement for one follower on the broker `to`. */
  follower(to: NodeId): ReplicationDelay {
    const seconds = this.#seconds.getOrInsertComputed(to, () =>
      this.#metrics.histogram("quire_replication_delay_seconds", { broker: String(to) }),
    );
    return new ReplicationDelay(this.#clock, seconds);
  }

  /** Removes the metric of a broker that has left the cluster. */
  forget(broker: NodeId): void {
    if (this.#seconds.delete(broker))
      this.#metrics.removeHistogram("quire_replication_delay_seconds", { broker: String(broker) });
  }
}

/**
 * Measures one message to a follower at a time. Messages that are sent while another one is measured are not measured,
 * so that each message costs little.
 */
export class ReplicationDelay {
  readonly #clock: Clock;
  readonly #seconds: Histogram;
  /** The last entry of the measured message; undefined between measurements. */
  #through: LogIndex | undefined;
  #sentMs = 0;

  constructor(clock: Clock, seconds: Histogram) {
    this.#clock = clock;
    this.#seconds = seconds;
  }

  get isMeasuring(): boolean {
    return this.#through !== undefined;
  }

  /** Begins to measure a message that ends with entry `through`, unless another one is being measured. */
  sent(through: LogIndex): void {
    if (this.#through !== undefined) return;
    this.#through = through;
    this.#sentMs = this.#clock.monotonicMs();
  }

  /**
   * Ends the measurement if the follower has acknowledged the entry. `match` is the last entry that the follower has
   * acknowledged, undefined if this replica no longer leads. The leader sets it to 0 when the follower's broker goes
   * down. The measurement is then discarded, because it would contain the downtime.
   */
  acknowledged(match: LogIndex | undefined): void {
    if (this.#through === undefined) return;
    if (match !== undefined && match > 0) {
      if (match < this.#through) return;
      this.#seconds.record((this.#clock.monotonicMs() - this.#sentMs) / 1_000);
    }
    this.#through = undefined;
  }
}
