import type { Quota, Throttle } from "../../../base/access/access.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Clock, Logger, Metrics } from "../../../base/ports.ts";
import { type Client, LIMIT_NAMES, type Limit } from "./precedence.ts";

/** In each period, the log has one line for each client and limit, and at most this many lines. */
const LOG_PERIOD_MS = 60_000;
const LOG_LINES_MAX = 20;

/** A limit that a client has reached. */
export interface Excess {
  readonly client: Client;
  readonly quota: Quota;
  readonly limit: Limit;
  /** The expected time until the client may continue. */
  readonly delayMs: number;
}

export const throttleOf = ({ quota, limit, delayMs }: Excess): Throttle => ({
  quota: LIMIT_NAMES[limit],
  limit: quota[limit],
  delayMs,
});

interface QuotaReportsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** For which unit a quota counts. */
  readonly scope: "broker" | "machine";
}

/**
 * Reports delays and refusals in the metrics and the log. The labels are those of the quota, so clients cannot create
 * time series.
 */
export class QuotaReports {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #metrics: Metrics;
  readonly #scope: QuotaReportsOptions["scope"];
  readonly #logged = new Set<string>();
  #periodEndMs = Number.NEGATIVE_INFINITY;

  constructor({ clock, logger, metrics, scope }: QuotaReportsOptions) {
    this.#scope = scope;
    this.#clock = clock;
    this.#logger = logger;
    this.#metrics = metrics;
  }

  delayBegan(excess: Excess): void {
    this.#log(excess, "a quota slows a client down");
  }

  delayEnded(excess: Excess, waitedMs: number): void {
    this.#metrics.counter("quire_quota_delay_seconds_total", labelsOf(excess)).add(waitedMs / 1_000);
  }

  /** Returns the error for the client. @param why the reason why the call cannot wait, with a remedy */
  refused(excess: Excess, why: string): QuireError {
    this.#metrics.counter("quire_quota_refusals_total", labelsOf(excess)).add();
    this.#log(excess, "a quota refuses calls of a client");
    const { quota, limit, delayMs } = throttleOf(excess);
    const { user, clientId } = excess.quota;
    const owner = [user === "" ? [] : `user ${user}`, clientId === "" ? [] : `client id ${clientId}`]
      .flat()
      .join(" and ");
    const message = `the quota of ${owner} limits ${quota} to ${limit} on this ${this.#scope}, and ${why}`;
    return new QuireError("THROTTLED", message, {
      details: { quota, limit, user, clientId },
      retryAfterMs: delayMs,
    });
  }

  #log(excess: Excess, message: string): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#periodEndMs) {
      this.#periodEndMs = nowMs + LOG_PERIOD_MS;
      this.#logged.clear();
    }
    if (this.#logged.size >= LOG_LINES_MAX) return;
    const { user, clientId } = excess.client;
    const key = JSON.stringify([user, excess.quota.clientId === "" ? "" : clientId, excess.limit]);
    if (this.#logged.has(key)) return;
    this.#logged.add(key);
    this.#logger.warn(
      { user, clientId, ...throttleOf(excess), quotaUser: excess.quota.user, quotaClientId: excess.quota.clientId },
      message,
    );
  }
}

const labelsOf = ({ quota, limit }: Excess) => ({
  quota: LIMIT_NAMES[limit],
  user: quota.user,
  client_id: quota.clientId,
});
