import { QuireError } from "../../base/errors.ts";
import type { Clock, Logger, Timer } from "../../base/ports.ts";
import type { Login } from "../options/security-options.ts";
import { PassingError } from "./refusal.ts";

/** One value of the header `authorization`, and what the brokers have made of it. */
export interface Credential {
  /** Empty for a client without a secret. */
  readonly header: string;
  /**
   * The monotonic time until which a refusal is final, because this value has just replaced a refused one. 0 once a
   * broker has accepted it.
   */
  lastTryUntilMs: number;
  state: "untried" | "accepted" | "refused";
}

/** The time limit for the program's function. A later result is ignored, and the function is called again. */
const ASK_MS = 10_000;
const LAST_TRY_MS = 5_000;
/** A JWT is replaced after half of its remaining time, within these bounds. */
const REFRESH_MS = { min: 250, max: 3_600_000 };

/** Keeps the current credential of a client, and replaces it after a refusal and before a JWT expires. */
export class Credentials {
  readonly #login: Login | undefined;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #listeners = new Set<(header: string) => void>();
  #current: Credential = { header: "", lastTryUntilMs: 0, state: "untried" };
  #asking: Promise<void> | undefined;
  #askTimer: Timer | undefined;
  #refreshTimer: Timer | undefined;
  #isClosed = false;

  constructor(login: Login | undefined, clock: Clock, logger: Logger) {
    this.#login = login;
    this.#clock = clock;
    this.#logger = logger;
  }

  get current(): Credential {
    return this.#current;
  }

  get isRenewable(): boolean {
    return this.#login?.isRenewable === true;
  }

  /** Whether the current value has just replaced a refused one, and no broker has accepted it yet. */
  get isLastTry(): boolean {
    return this.#clock.monotonicMs() < this.#current.lastTryUntilMs;
  }

  /** Whether `renew` must be awaited before the next call. */
  get isDue(): boolean {
    return (
      this.#login !== undefined &&
      (this.#current.header === "" || (this.#login.isRenewable && this.#current.state === "refused"))
    );
  }

  /**
   * Asks for a new value. Concurrent calls share one.
   *
   * @throws QuireError CREDENTIALS_REQUIRED if the program's function fails
   */
  renew(): Promise<void> {
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  /** Uses `header` from now on. */
  replace(header: string): void {
    const { state, header: former } = this.#current;
    if (header === former && state !== "refused") return;
    this.#current = {
      header,
      lastTryUntilMs: state === "refused" ? this.#clock.monotonicMs() + LAST_TRY_MS : 0,
      state: "untried",
    };
    for (const listener of this.#listeners) listener(header);
  }

  /** Calls `listener` with each new value. */
  onChange(listener: (header: string) => void): void {
    this.#listeners.add(listener);
  }

  close(): void {
    this.#isClosed = true;
    this.#askTimer?.cancel();
    this.#refreshTimer?.cancel();
  }

  async #ask(): Promise<void> {
    const { header, state } = this.#current;
    try {
      const next = await new Promise<string>((resolve, reject) => {
        this.#askTimer = this.#clock.after(ASK_MS, () => reject(new Error(`no result within ${ASK_MS} ms`)));
        this.#login?.header(state === "refused" ? header : undefined).then(resolve, reject);
      });
      this.replace(next);
    } catch (cause) {
      const message =
        "the function for the password, token or JWT has failed: " +
        `${cause instanceof Error ? cause.message : String(cause)}`;
      const error = new PassingError(new QuireError("CREDENTIALS_REQUIRED", message, { cause }));
      this.#logger.warn({ error }, "the client could not get new credentials; trying again");
      throw error;
    } finally {
      this.#askTimer?.cancel();
      this.#scheduleRefresh();
    }
  }

  #scheduleRefresh(): void {
    this.#refreshTimer?.cancel();
    if (this.#isClosed || !this.isRenewable) return;
    const remainingMs = expiryMsOf(this.#current.header) - this.#clock.wallMs();
    if (!(remainingMs > 0)) return;
    const delayMs = Math.min(REFRESH_MS.max, Math.max(REFRESH_MS.min, remainingMs / 2));
    // `#ask` logs a failure and schedules the next attempt.
    this.#refreshTimer = this.#clock.after(delayMs, () => void this.renew().catch(() => {}));
  }
}

/** Returns the time at which the JWT in a header expires, or NaN for any other secret. */
function expiryMsOf(header: string): number {
  try {
    return Number(JSON.parse(Buffer.from(header.split(".")[1] ?? "", "base64url").toString()).exp) * 1_000;
  } catch {
    return Number.NaN;
  }
}
