import type { QuireError } from "../../base/errors.ts";
import type { Random, Timer } from "../../base/ports.ts";
import { OutgoingStream, type OutgoingStreamEvents, type OutgoingStreamOptions } from "./outgoing-stream.ts";

/**
 * The grace of a bulk stream, as a multiple of `cutMs`, by the number of its predecessors in a row that have timed out.
 */
const GRACE_FACTORS = [0, 3, 15, 63];

export interface PeerDialerOptions extends Omit<OutgoingStreamOptions, "address" | "graceMsMax"> {
  /** Returns the greeting for the Hello of a new stream. */
  readonly greeting?: (() => string) | undefined;
  /** Returns at least one address, the most likely first. */
  readonly addresses: () => readonly string[];
}

/**
 * Keeps one outgoing stream open: when the stream closes, the dialer pauses and dials again. The pause doubles up to a
 * maximum, and half of it is random. After an attempt without an answer, the dialer uses the next address.
 */
export class PeerDialer {
  readonly #options: PeerDialerOptions;
  readonly #random: Random;
  readonly #events: OutgoingStreamEvents;
  #stream: OutgoingStream | undefined;
  #pause: Timer | undefined;
  #failures = 0;
  /**
   * A slow link looks like a broken connection. Without more time for the next stream, a large message would never
   * arrive.
   */
  #timeoutsInRow = 0;
  /**
   * The number of attempts without an answer since the last `redial`. It selects the address from the list. As long as
   * the list does not change, the dialer therefore stays at an address that has answered.
   */
  #unanswered = 0;
  #address = "";
  /** When the peer answered on the current stream; undefined until then. */
  #openedMs: number | undefined;
  #stopped = false;

  constructor(options: PeerDialerOptions, random: Random, events: OutgoingStreamEvents) {
    this.#options = options;
    this.#random = random;
    this.#events = events;
  }

  /** The stream; undefined until the peer has answered on it. */
  get open(): OutgoingStream | undefined {
    return this.#stream?.peer === undefined ? undefined : this.#stream;
  }

  /** The address that was dialled last. */
  get address(): string {
    return this.#address;
  }

  /** Dials immediately, even during a pause. Does nothing while a stream exists. */
  dial(): void {
    if (this.#stopped || this.#stream !== undefined) return;
    this.#pause?.cancel();
    this.#pause = undefined;
    this.#openedMs = undefined;
    const { hello, greeting } = this.#options;
    const addresses = this.#options.addresses();
    this.#address = addresses[this.#unanswered % addresses.length] ?? "";
    this.#stream = new OutgoingStream(
      {
        ...this.#options,
        hello: greeting === undefined ? hello : { ...hello, greeting: greeting() },
        address: this.#address,
        graceMsMax: (GRACE_FACTORS[this.#timeoutsInRow] ?? 0) * this.#options.timing.cutMs,
      },
      {
        onOpen: () => {
          this.#openedMs = this.#options.clock.monotonicMs();
          this.#events.onOpen();
        },
        onReceived: () => this.#events.onReceived(),
        onClosed: (error) => this.#closed(error),
      },
    );
  }

  /**
   * Dials again, beginning with the first address. Used when the addresses have changed. Does nothing while a stream is
   * open.
   */
  redial(): void {
    if (this.open !== undefined) return;
    this.#stream?.close();
    this.#stream = undefined;
    this.#unanswered = 0;
    this.dial();
  }

  tick(nowMs: number): void {
    this.#stream?.tick(nowMs);
  }

  restartTimeout(nowMs: number): void {
    this.#stream?.restartTimeout(nowMs);
  }

  stop(): void {
    this.#stopped = true;
    this.#pause?.cancel();
    this.#stream?.close();
    this.#stream = undefined;
  }

  #closed(error: QuireError): void {
    const { clock, timing, kind } = this.#options;
    if (kind === "bulk" && this.#openedMs !== undefined)
      this.#timeoutsInRow = this.#stream?.hasTimedOut ? Math.min(this.#timeoutsInRow + 1, GRACE_FACTORS.length - 1) : 0;
    this.#stream = undefined;
    if (this.#openedMs === undefined) this.#unanswered += 1;
    // A stream that closes soon after its handshake counts as a failure too. Otherwise, the pauses would not grow if
    // the peer closed every stream.
    if (this.#openedMs !== undefined && clock.monotonicMs() - this.#openedMs > timing.backoffMsMax) this.#failures = 0;
    const pauseMs = Math.min(timing.backoffMsMax, timing.backoffMsMin * 2 ** Math.min(this.#failures, 16));
    this.#failures += 1;
    this.#pause = clock.after(pauseMs / 2 + this.#random.below(Math.ceil(pauseMs / 2)), () => this.dial());
    this.#events.onClosed(error);
  }
}
