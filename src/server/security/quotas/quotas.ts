import type { Clock, Logger, Metrics } from "../../../base/ports.ts";
import type { AccessView } from "../../../core/cluster/access-info.ts";
import { Accounts } from "./accounts.ts";
import { ConnectionCounts, type CountedConnection } from "./connection-counts.ts";
import { Meter, type MeterParts } from "./meter.ts";
import type { Client } from "./precedence.ts";
import { QuotaReports, throttleOf } from "./quota-reports.ts";
import { SharedUse, type Sharing } from "./shared-use.ts";
import { type Waiter, WaitingRoom } from "./waiting-room.ts";

export interface QuotasOptions {
  readonly access: Pick<AccessView, "quota" | "quotaCount" | "watch">;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** The maximum number of calls that wait for their quotas. */
  readonly waitingCallsMax: number;
  /** Present if the quotas count once for all brokers of the machine. */
  readonly sharing?: Sharing | undefined;
}

/** Enforces the quotas on one broker, for any protocol. */
export class Quotas {
  readonly room: WaitingRoom;
  readonly #parts: MeterParts;
  readonly #reports: QuotaReports;
  readonly #connections = new ConnectionCounts();
  readonly #streams = new Map<Meter, CountedConnection>();

  constructor(options: QuotasOptions) {
    const { access, clock, waitingCallsMax, sharing } = options;
    const accounts = new Accounts(clock);
    this.#parts = { access, accounts, clock };
    if (sharing !== undefined) new SharedUse({ ...sharing, ...this.#parts });
    this.#reports = new QuotaReports({ ...options, scope: sharing === undefined ? "broker" : "machine" });
    this.room = new WaitingRoom(clock, this.#reports, waitingCallsMax);
    access.watch(() => {
      accounts.update(access);
      if (!this.isEmpty) for (const [meter, connection] of this.#streams) this.#connections.add(meter, connection);
      this.room.update();
    });
  }

  /** Whether the cluster has no quotas. */
  get isEmpty(): boolean {
    return this.#parts.access.quotaCount === 0;
  }

  /** The number of users and client ids whose use is in memory. */
  get accounts(): number {
    return this.#parts.accounts.size;
  }

  meter(client: Client): Meter {
    return new Meter(client, this.#parts);
  }

  /** Counts the connection of a call. @throws QuireError THROTTLED if the client has too many other connections */
  connect(meter: Meter, connection: CountedConnection, throttled: Waiter["throttled"]): void {
    const excess = this.#connections.excess(meter, connection);
    if (excess !== undefined) {
      throttled(throttleOf(excess));
      throw this.#reports.refused(
        excess,
        "this connection would be one more; close another connection, or share one client",
      );
    }
    this.#connections.add(meter, connection);
  }

  /** Makes the connection of a stream count for quotas that are set later, until the returned function is called. */
  follow(meter: Meter, connection: CountedConnection): () => void {
    this.#streams.set(meter, connection);
    return () => this.#streams.delete(meter);
  }
}
