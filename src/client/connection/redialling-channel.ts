import type { Clock } from "../../base/ports.ts";
import type { Channel, ChannelTls, RpcClient } from "../../wire/transport.ts";
import { isTlsFailure } from "../access/refusal.ts";

/** The time without a connection after which a further attempt begins. TCP repeats its first packet after a second. */
const REDIAL_MS = 1_250;

/**
 * A channel that connects soon after a long outage. While packets are lost, TCP doubles its pauses up to a minute, and
 * gRPC waits for it. A spare channel therefore begins again at a steady interval, and takes over if it connects first.
 * The first attempt is never given up, because a slow link or a busy broker may need all that time.
 */
export class RediallingChannel implements Channel {
  readonly #dial: () => Channel;
  readonly #clock: Clock;
  #current: Channel;
  #spare: Channel | undefined;
  /** The monotonic time at which the newest attempt began. Undefined while the channel is connected. */
  #dialledMs: number | undefined;
  #isClosed = false;

  constructor(dial: () => Channel, clock: Clock) {
    this.#dial = dial;
    this.#clock = clock;
    this.#current = dial();
  }

  get tls(): ChannelTls | undefined {
    return this.#current.tls;
  }

  async ready(deadline: number): Promise<void> {
    const channel = this.#current;
    this.#dialledMs ??= this.#clock.monotonicMs();
    const timer = this.#clock.every(REDIAL_MS / 5, () => this.#redialIfDue());
    try {
      await channel.ready(deadline);
      this.#endAttempts();
    } catch (thrown) {
      if (channel !== this.#current) return await this.ready(deadline);
      if (isTlsFailure(thrown)) this.#endAttempts();
      else this.#redialIfDue();
      throw thrown;
    } finally {
      timer.cancel();
    }
  }

  makeUnaryRequest = this.#passing("makeUnaryRequest");
  makeServerStreamRequest = this.#passing("makeServerStreamRequest");
  makeBidiStreamRequest = this.#passing("makeBidiStreamRequest");

  close(): void {
    this.#isClosed = true;
    this.#endAttempts();
    this.#current.close();
  }

  #passing<Name extends keyof RpcClient>(name: Name): RpcClient[Name] {
    return ((...values: unknown[]) => Reflect.apply(this.#current[name], this.#current, values)) as RpcClient[Name];
  }

  #redialIfDue(): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#isClosed || this.#dialledMs === undefined || nowMs - this.#dialledMs < REDIAL_MS) return;
    this.#endAttempts();
    this.#dialledMs = nowMs;
    const spare = this.#dial();
    this.#spare = spare;
    const takeOver = (): void => {
      if (this.#spare !== spare) return;
      const former = this.#current;
      this.#current = spare;
      this.#spare = undefined;
      this.#dialledMs = undefined;
      former.close();
    };
    const giveUp = (): void => {
      if (this.#spare !== spare) return;
      this.#spare = undefined;
      spare.close();
    };
    spare.ready(this.#clock.wallMs() + 2 * REDIAL_MS).then(takeOver, giveUp);
  }

  #endAttempts(): void {
    this.#spare?.close();
    this.#spare = undefined;
    this.#dialledMs = undefined;
  }
}
