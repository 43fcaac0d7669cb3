import type { JWK } from "jose";
import type { Clock, Logger } from "../../../base/ports.ts";
import { delay } from "../../../base/waiting.ts";
import { fetchProviderKeys, type KeySource } from "./fetch-provider-keys.ts";

/** Keys in use are fetched again after this time, so that a withdrawn key stops working. */
const FRESH_MS = 300_000;
const RETRY_MS = 30_000;
/** Anybody can send a JWT with an unknown key, so downloads keep this distance. */
const DISTANCE_MS = 1_000;
/**
 * For the discovery document and the keys together. A download continues after the logins have stopped waiting, so that
 * their retries succeed.
 */
const DOWNLOAD_MS_MAX = 20_000;
/** After this time of a download, the known keys serve logins again. */
export const KNOWN_KEYS_WAIT_MS = 1_000;

/**
 * The public keys of an OpenID Connect provider. While the provider is down or slow, the known keys stay valid.
 * `createRemoteJWKSet` of jose refuses all JWTs then, and refuses a new key during its cooldown.
 */
export class ProviderKeys {
  readonly #source: KeySource;
  readonly #clock: Clock;
  readonly #logger: Logger;
  #keys: readonly JWK[] = [];
  #dueMs = Number.NEGATIVE_INFINITY;
  #startedMs = Number.NEGATIVE_INFINITY;
  /** When the last download has ended, or has turned out to be slow. */
  #triedMs = Number.NEGATIVE_INFINITY;
  #isDown = false;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<boolean> | undefined;

  constructor(source: KeySource, { clock, logger }: { readonly clock: Clock; readonly logger: Logger }) {
    this.#source = source;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** The known keys. The array stays the same object until they change. */
  get keys(): readonly JWK[] {
    return this.#keys;
  }

  /**
   * Whether the last download is long overdue, because no JWT was in use. The keys may then have been withdrawn any
   * time ago.
   */
  get isStale(): boolean {
    return this.#clock.monotonicMs() - this.#triedMs > FRESH_MS + RETRY_MS;
  }

  /**
   * Starts a download if the keys are old. Returns it if it is worth waiting for, which it is not after a failed one.
   */
  refreshIfOld(): Promise<boolean> | undefined {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#dueMs) return undefined;
    this.#dueMs = nowMs + RETRY_MS;
    const download = this.refresh();
    return this.#isDown ? undefined : download;
  }

  /**
   * Resolves after a download that began after the call, and says whether it has succeeded. Callers share downloads.
   */
  refresh(): Promise<boolean> {
    this.#next ??= this.#running.then(async () => {
      const waitMs = this.#startedMs + DISTANCE_MS - this.#clock.monotonicMs();
      if (waitMs > 0) await delay(this.#clock, waitMs);
      this.#next = undefined;
      const download = this.#download();
      this.#running = download;
      return await download;
    });
    return this.#next;
  }

  /** Resolves with the result of a download, or with false after `waitMs`. */
  within(download: Promise<boolean>, waitMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = this.#clock.after(waitMs, () => resolve(false));
      void download.finally(() => timer.cancel()).then(resolve);
    });
  }

  async #download(): Promise<boolean> {
    const { issuer } = this.#source;
    const abort = new AbortController();
    const timer = this.#clock.after(DOWNLOAD_MS_MAX, () =>
      abort.abort(new Error(`there was no answer within ${DOWNLOAD_MS_MAX} ms`)),
    );
    const slow = this.#clock.after(KNOWN_KEYS_WAIT_MS, () => {
      this.#triedMs = this.#clock.monotonicMs();
    });
    this.#startedMs = this.#clock.monotonicMs();
    this.#dueMs = this.#startedMs + RETRY_MS;
    try {
      const keys = await fetchProviderKeys(this.#source, abort.signal);
      if (JSON.stringify(keys) !== JSON.stringify(this.#keys)) this.#keys = keys;
      if (this.#isDown) this.#logger.info({ issuer }, "the keys of the OpenID Connect provider are available again");
      this.#isDown = false;
    } catch (error) {
      if (!this.#isDown)
        this.#logger.warn(
          { issuer, error },
          "the keys of the OpenID Connect provider could not be fetched; only known keys are accepted",
        );
      this.#isDown = true;
    } finally {
      timer.cancel();
      slow.cancel();
    }
    this.#triedMs = this.#clock.monotonicMs();
    this.#dueMs = this.#triedMs + (this.#isDown ? RETRY_MS : FRESH_MS);
    return !this.#isDown;
  }
}
