import { QuireError } from "../../base/errors.ts";
import { onAbort } from "../../base/on-abort.ts";
import { retryDelayMs } from "../../base/retry.ts";
import { systemClock, systemRandom } from "../../base/system-ports.ts";
import { abortable, pause } from "../../base/waiting.ts";
import type { Quire } from "../quire.ts";
import { Deliverer } from "./deliverer.ts";
import { RelayConnection } from "./relay-connection.ts";
import type { ResolvedRelayOptions } from "./relay-options.ts";
import { RelayTables } from "./relay-tables.ts";
import type { SqlPool } from "./sql-client.ts";
import type { TableNames } from "./table-names.ts";
import { Tickets } from "./tickets.ts";

interface Session {
  readonly connection: RelayConnection;
  readonly tables: RelayTables;
  readonly tickets: Tickets;
}

const RETRY_DELAYS = { retryDelayMsMin: 50, retryDelayMsMax: 5_000 };
const CLEAN_UP_MS_MAX = 60_000;
/** More than a delivery can have, so that the clean-up keeps pace with one statement after each delivery. */
const CLEAN_UP_RECORDS = 20_000;
const RELEASE_MS_MAX = 2_000;

/**
 * Delivers the records of an outbox while it has the lease. The lease only saves work: two relays that both deliver
 * repeat no record.
 */
export class Relay implements AsyncDisposable {
  readonly #id = systemRandom.uuid();
  readonly #quire: Quire;
  readonly #pool: SqlPool;
  readonly #names: TableNames;
  readonly #options: ResolvedRelayOptions;
  readonly #deliverer: Deliverer;
  readonly #closing = new AbortController();
  /** Replaced before each look at the table, so that a notification during the look is not lost. */
  #woken = new AbortController();
  #session: Session | undefined;
  #ended: Promise<void> = Promise.resolve();
  #isActive = false;
  #cleanUpMs = 0;

  private constructor(quire: Quire, pool: SqlPool, names: TableNames, options: ResolvedRelayOptions) {
    this.#quire = quire;
    this.#pool = pool;
    this.#names = names;
    this.#options = options;
    this.#deliverer = new Deliverer({ ...options, onError: (error) => this.#report(error) });
  }

  /** @internal */
  static async start(quire: Quire, pool: SqlPool, names: TableNames, options: ResolvedRelayOptions): Promise<Relay> {
    // An empty transaction sends nothing, but fails if the client is closed or the cluster has no transactions.
    await quire.transaction(() => {});
    const relay = new Relay(quire, pool, names, options);
    relay.#session = await relay.#connect();
    relay.#ended = relay.#run();
    return relay;
  }

  /** Whether this relay is the one that delivers, as far as it knows. */
  get isActive(): boolean {
    return this.#isActive;
  }

  /**
   * Stops at once, gives up the lease, and ends the connection. The next relay finishes a delivery that is in progress.
   * Never rejects.
   */
  close(): Promise<void> {
    this.#closing.abort();
    this.#woken.abort();
    return this.#ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #connect(): Promise<Session> {
    const { signal } = this.#closing;
    const connection = await RelayConnection.open(
      this.#pool,
      this.#names.channel,
      () => this.#isActive && this.#woken.abort(),
      systemClock,
      signal,
    );
    try {
      const tables = new RelayTables(connection, this.#names);
      const { ticketTopic } = await abortable(tables.state(), signal);
      return { connection, tables, tickets: await Tickets.open(this.#quire, ticketTopic, signal) };
    } catch (thrown) {
      connection.close();
      throw thrown;
    }
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    const stopListening = onAbort(this.#quire.closedSignal, () => void this.close());
    let failures = 0;
    while (!signal.aborted && !this.#quire.closedSignal.aborted) {
      try {
        this.#session ??= await this.#connect();
        this.#woken = new AbortController();
        const waitMs = await abortable(this.#step(this.#session), signal);
        failures = 0;
        if (waitMs > 0) await pause(systemClock, waitMs, this.#woken.signal);
      } catch (thrown) {
        if (signal.aborted) break;
        // CANCELLED means that the client is closing.
        if (!(thrown instanceof QuireError && thrown.reason === "CANCELLED")) this.#report(thrown);
        await this.#disconnect();
        await pause(systemClock, retryDelayMs(++failures, RETRY_DELAYS, systemRandom), signal);
      }
    }
    stopListening();
    await this.#disconnect();
  }

  /** Returns the time to wait before the next step. */
  async #step({ tables, tickets }: Session): Promise<number> {
    const { leaseMs, pollMs, keepMs } = this.#options;
    const state = await tables.state();
    const isMine = state.relay === this.#id;
    const isActive =
      (isMine && state.leaseLeftMs > leaseMs / 2) ||
      ((isMine || state.leaseLeftMs === 0) && (await tables.lease(this.#id, leaseMs)));
    if (this.#closing.signal.aborted) return 0;
    this.#isActive = isActive;
    if (!isActive) return pollMs;
    let hasMore = await this.#deliverer.run(tables, tickets, state);
    if (systemClock.monotonicMs() >= this.#cleanUpMs) {
      if ((await tables.cleanUp(keepMs, CLEAN_UP_RECORDS)) === CLEAN_UP_RECORDS) hasMore = true;
      else this.#cleanUpMs = systemClock.monotonicMs() + Math.min(CLEAN_UP_MS_MAX, Math.max(keepMs, pollMs));
    }
    return hasMore ? 0 : Math.min(pollMs, leaseMs / 3);
  }

  /**
   * Also gives up the lease, because another relay may not have this one's problem. If that fails, the lease expires.
   */
  async #disconnect(): Promise<void> {
    const session = this.#session;
    this.#session = undefined;
    this.#isActive = false;
    if (session === undefined) return;
    const released = new AbortController();
    const end = (): void => released.abort();
    session.tables.release(this.#id).then(end, end);
    await pause(systemClock, RELEASE_MS_MAX, released.signal);
    session.connection.close();
  }

  #report(thrown: unknown): void {
    try {
      this.#options.onError(thrown instanceof Error ? thrown : new Error(String(thrown)));
    } catch (failure) {
      process.emitWarning(`onError of an outbox relay has thrown: ${String(failure)}`, "QuireOutboxWarning");
    }
  }
}
