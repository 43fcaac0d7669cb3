import type { Throttle } from "../../base/access/access.ts";
import { awaitTurn, callQuota, type TurnOptions } from "../security/quotas/call-quota.ts";
import type { CountedConnection } from "../security/quotas/connection-counts.ts";
import type { Meter, Usage } from "../security/quotas/meter.ts";
import type { Client } from "../security/quotas/precedence.ts";
import type { Quotas } from "../security/quotas/quotas.ts";
import type { CallQuota } from "../security/session-call.ts";

const ignore = (): void => {};

/** Reads the signal of a call only when a quota applies, because that may create the signal. */
class Waits implements TurnOptions {
  readonly throttled = ignore;
  readonly #call: Pick<TurnOptions, "signal">;

  constructor(call: Pick<TurnOptions, "signal">) {
    this.#call = call;
  }

  get signal(): AbortSignal {
    return this.#call.signal;
  }
}

/**
 * The quotas of one client on one connection. Debts belong to the client, so they also delay its requests on a new
 * connection.
 */
export class SessionQuota {
  readonly #quotas: Quotas;
  readonly #meter: Meter;
  readonly #unfollow: () => void;
  /** Ends the pause that was announced. The waiting room has it only for its log and metrics. */
  #endPause: (() => void) | undefined;
  #waits = 0;
  #isClosed = false;

  /** Counts the connection. @throws QuireError THROTTLED if the client has too many other connections */
  constructor(quotas: Quotas, client: Client, connection: CountedConnection) {
    this.#quotas = quotas;
    this.#meter = quotas.meter(client);
    quotas.connect(this.#meter, connection, ignore);
    this.#unfollow = quotas.follow(this.#meter, connection);
  }

  get client(): Client {
    return this.#meter.client;
  }

  get isLimited(): boolean {
    return this.#meter.isLimited;
  }

  /**
   * Counts a request before it starts. Returns undefined if it need not wait, and otherwise a promise that `giveUp`
   * rejects.
   */
  turn(usage: Usage, giveUp: AbortSignal): Promise<void> | undefined {
    if (!this.isLimited) return undefined;
    this.#endPause?.();
    const turn = awaitTurn(this.#quotas.room, this.#meter, usage, { signal: giveUp, throttled: ignore });
    if (turn === undefined) return undefined;
    this.#waits += 1;
    return turn.finally(() => {
      this.#waits -= 1;
    });
  }

  /**
   * Returns how long a request with these debts would wait, for a protocol that lets the client pause by itself. 0
   * while a request waits already.
   */
  announcePause(debts: Usage): number {
    if (!this.isLimited || this.#waits > 0 || this.#isClosed) return 0;
    this.#endPause?.();
    let pauseMs = 0;
    const throttled = ({ delayMs }: Throttle): void => {
      pauseMs = delayMs;
    };
    this.#endPause = this.#quotas.room.enter(this.#meter, debts, { throttled, done: ignore });
    return pauseMs;
  }

  ofCall(call: { readonly signal: AbortSignal }): CallQuota {
    return callQuota(this.#quotas.room, this.#meter, new Waits(call));
  }

  close(): void {
    this.#isClosed = true;
    this.#endPause?.();
    this.#unfollow();
  }
}
