import { QuireError } from "../../../base/errors.js";
import type { CountedConnection } from "../../../security/quotas/connection-counts.js";
import type { Meter, Usage } from "../../../security/quotas/meter.js";
import type { Client } from "../../../security/quotas/precedence.js";
import type { Quotas } from "../../../security/quotas/quotas.js";
import { FETCH_KEY, PRODUCE_KEY } from "./api-table.js";

/**
 * Requests that keep a session alive or finish work: OffsetCommit, JoinGroup, Heartbeat, LeaveGroup, SyncGroup, EndTxn, TxnOffsetCommit and
 * ConsumerGroupHeartbeat. A client that loses its session causes more work, not less.
 */
const EXEMPT_KEYS: ReadonlySet<number> = new Set([8, 11, 12, 13, 14, 26, 28, 68]);

/** The debts for which a request waits. Its handler counts the bytes and records. */
function debtsOf(apiKey: number): Usage {
  if (apiKey === PRODUCE_KEY) return { requestsPerSecond: 0, bytesInPerSecond: 0, recordsInPerSecond: 0 };
  return apiKey === FETCH_KEY ? { requestsPerSecond: 0, bytesOutPerSecond: 0, recordsOutPerSecond: 0 } : { requestsPerSecond: 0 };
}

const INT32_MAX = 2 ** 31 - 1;

/**
 * The quotas of one connection. A response says how long the client's next request would wait, and most clients then pause by themselves. The request of any
 * other client waits here, also on a new connection.
 */
export class ConnectionQuota {
  readonly #quotas: Quotas;
  readonly #connection: CountedConnection;
  #meter: Meter | undefined;
  #unfollow: (() => void) | undefined;
  /** Ends the pause that a response has announced. The waiting room has it only for its log and metrics. */
  #endPause: (() => void) | undefined;
  /** Present while a request waits. */
  #abortWait: (() => void) | undefined;

  constructor(quotas: Quotas, connection: CountedConnection) {
    this.#quotas = quotas;
    this.#connection = connection;
  }

  get isLimited(): boolean {
    return this.#meter?.isLimited === true;
  }

  /** Returns the meter of the client that sends a request. @throws QuireError THROTTLED if the client has too many other connections */
  meterOf(user: Client["user"], clientId: string): Meter {
    if (this.#meter !== undefined && this.#meter.client.user === user && this.#meter.client.clientId === clientId) return this.#meter;
    const meter = this.#quotas.meter({ user, clientId });
    this.#quotas.connect(meter, this.#connection, () => {});
    this.#unfollow?.();
    this.#unfollow = this.#quotas.follow(meter, this.#connection);
    this.#meter = meter;
    return meter;
  }

  /** Counts a request. Returns undefined if it need not wait, and otherwise a promise that `giveUp` rejects. */
  enter(meter: Meter, apiKey: number, giveUp: AbortSignal): Promise<void> | undefined {
    if (!meter.isLimited || EXEMPT_KEYS.has(apiKey)) return undefined;
    this.#endPause?.();
    let done = (): void => {};
    const cancel = this.#quotas.room.enter(meter, { ...debtsOf(apiKey), requestsPerSecond: 1 }, { throttled() {}, done: () => done() });
    if (cancel === undefined) return undefined;
    return new Promise<void>((resolve, reject) => {
      const leave = (): void => {
        giveUp.removeEventListener("abort", abort);
        this.#abortWait = undefined;
      };
      const abort = (): void => {
        cancel();
        leave();
        reject(giveUp.reason ?? new QuireError("CANCELLED", "the connection is closed"));
      };
      done = () => {
        leave();
        resolve();
      };
      this.#abortWait = abort;
      if (giveUp.aborted) abort();
      else giveUp.addEventListener("abort", abort);
    });
  }

  /** Returns the `throttleTimeMs` for a response. */
  pauseMs(meter: Meter, apiKey: number): number {
    if (!meter.isLimited || EXEMPT_KEYS.has(apiKey) || this.#abortWait !== undefined) return 0;
    this.#endPause?.();
    let pauseMs = 0;
    this.#endPause = this.#quotas.room.enter(meter, debtsOf(apiKey), {
      throttled: ({ delayMs }) => {
        pauseMs = delayMs;
      },
      done() {},
    });
    return Math.min(pauseMs, INT32_MAX);
  }

  close(): void {
    this.#abortWait?.();
    this.#endPause?.();
    this.#unfollow?.();
  }
}
