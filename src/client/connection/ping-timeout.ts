import type { ClientOptions } from "../options/connect-options.js";

const GROWTH = 4;
const FACTOR_MAX = 16;

type KeepaliveOptions = Pick<ClientOptions, "keepaliveTimeMs" | "keepaliveTimeoutMs">;

/**
 * The time for the answer to a keepalive ping on a channel for records. A ping waits behind the records. On a slow
 * link, a fixed timeout would end every connection before its first large message has arrived.
 */
export class PingTimeout {
  readonly #options: KeepaliveOptions;
  #factor = 1;
  #connectedMs: number | undefined;

  constructor(options: KeepaliveOptions) {
    this.#options = options;
  }

  get ms(): number {
    return this.#factor * this.#options.keepaliveTimeoutMs;
  }

  onConnected(nowMs: number): void {
    this.#connectedMs ??= nowMs;
  }

  /** Raises the timeout if one of the first pings can have ended the connection. Any other loss resets it. */
  onLost(nowMs: number): void {
    if (this.#connectedMs === undefined) return;
    const ageMs = nowMs - this.#connectedMs;
    this.#connectedMs = undefined;
    const isEarlyTimeout = ageMs >= this.ms && ageMs <= 2 * (this.#options.keepaliveTimeMs + this.ms);
    this.#factor = isEarlyTimeout ? Math.min(this.#factor * GROWTH, FACTOR_MAX) : 1;
  }
}
