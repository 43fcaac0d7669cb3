import { type CallContext, countdown, ownCall } from "../../../../base/call-context.ts";
import { QuireError, toRefusal } from "../../../../base/errors.ts";
import type { NodeId } from "../../../../base/ids.ts";
import { BROKER_WAIT_MS_MAX } from "../../../../server/routing/await-brokers.ts";
import { awaitView } from "../../../../server/routing/await-view.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import type { AmqpRouting } from "../amqp-routing.ts";

/**
 * Shorter than the time for which a change waits for a broker. The difference allows for clocks that run at different
 * rates.
 */
const LEASE_MS = 0.9 * BROKER_WAIT_MS_MAX;
const RENEWAL_MS_MAX = 1_000;
/**
 * A request outlasts its renewal. Its deadline replaces the connection to the controller, and a new connection to a
 * busy one is slower still.
 */
const ANSWER_MS_MAX = 5_000;
const WAIT_MS_MAX = 10_000;
const PAUSE_MS = 50;
/**
 * One failure does not show that the controller is out of reach, because this process may have stalled during the
 * renewal.
 */
const FAILURES_MAX = 2;

/** The controller's version at some time after `askedMs`. */
interface Answer {
  readonly version: number;
  readonly askedMs: number;
  readonly controller: NodeId | undefined;
}

/**
 * Shows that this broker has every change of AMQP's stored objects that was confirmed to a client, without a request
 * for each message.
 *
 * A change is confirmed when each broker has applied it or has no older lease, or after `BROKER_WAIT_MS_MAX`. A broker
 * that has caught up with the controller therefore misses no confirmed change for that long. The lease is renewed ahead
 * of time, but only while it is used.
 */
export class MetadataLease {
  readonly #routing: AmqpRouting;
  #untilMs = Number.NEGATIVE_INFINITY;
  /** The lease ends early when this broker loses the controller that has granted it. */
  #controller: NodeId | undefined;
  #renewal: Promise<void> | undefined;
  /** The renewals that have failed in a row. */
  #failures = 0;
  /**
   * An answer that came late, or was not reached in time. It remains the target, because a lagging broker never reaches
   * the newest version during many changes.
   */
  #missed: Answer | undefined;
  /** The last failure of `catchUpToConfirm`. */
  #refusal: { readonly error: QuireError; readonly untilMs: number } | undefined;

  constructor(routing: AmqpRouting) {
    this.#routing = routing;
  }

  get isValid(): boolean {
    return this.#covers(this.#routing.clock.monotonicMs());
  }

  /** See `TopologyView.catchUp`. */
  catchUp(context: CallContext): Promise<void> | undefined {
    const nowMs = this.#routing.clock.monotonicMs();
    return this.#use(nowMs) ? undefined : this.#await(nowMs, context);
  }

  /** See `TopologyView.catchUpIfPossible`. */
  catchUpIfPossible(): Promise<void> | undefined {
    const nowMs = this.#routing.clock.monotonicMs();
    return this.#use(nowMs) || !this.#mayReachController ? undefined : this.#awaitIfPossible(nowMs);
  }

  /**
   * Like `catchUp`, but repeats a failure for a moment. A channel routes its messages one by one, and each would wait
   * for the full time.
   */
  catchUpToConfirm(context: CallContext): Promise<void> | undefined {
    const { view, clock } = this.#routing;
    const nowMs = clock.monotonicMs();
    if (this.#use(nowMs)) return undefined;
    if (this.#refusal !== undefined && nowMs < this.#refusal.untilMs) return Promise.reject(this.#refusal.error);
    return this.#await(nowMs, context).catch((thrown: unknown) => {
      const endMs = clock.monotonicMs();
      if (endMs - nowMs >= WAIT_MS_MAX || view.endsWaits)
        this.#refusal = { error: toRefusal(thrown), untilMs: endMs + RENEWAL_MS_MAX };
      throw thrown;
    });
  }

  get #mayReachController(): boolean {
    return this.#failures < FAILURES_MAX && this.#routing.view.controller !== undefined;
  }

  async #awaitIfPossible(atMs: number): Promise<void> {
    while (!this.#covers(atMs) && this.#mayReachController) await this.#renew();
  }

  #use(nowMs: number): boolean {
    const isCovered = this.#covers(nowMs);
    if (!isCovered || this.#untilMs - nowMs < LEASE_MS / 2) void this.#renew();
    return isCovered;
  }

  #covers(atMs: number): boolean {
    const { view } = this.#routing;
    return view.ready && atMs < this.#untilMs && view.controller === this.#controller;
  }

  async #await(atMs: number, { signal, remainingMs }: CallContext): Promise<void> {
    const { view, clock } = this.#routing;
    const leftMs = countdown(clock, Math.min(WAIT_MS_MAX, remainingMs()));
    for (await this.#renew(); !this.#covers(atMs); await this.#renew()) {
      if (signal.aborted || leftMs() === 0 || view.endsWaits) {
        throw new QuireError(
          "NOT_READY",
          `broker ${view.self} cannot reach the controller, so its exchanges and queues may be out of date; try again`,
        );
      }
    }
  }

  #renew(): Promise<void> {
    this.#renewal ??= this.#reachAnswer().finally(() => {
      this.#renewal = undefined;
    });
    return this.#renewal;
  }

  async #reachAnswer(): Promise<void> {
    const { view } = this.#routing;
    const { signal } = ownCall(() => RENEWAL_MS_MAX);
    const missed = this.#missed;
    const answer = missed ?? (await this.#askInTime());
    const isCurrent = (): boolean => answer !== undefined && view.ready && amqpOf(view).version >= answer.version;
    if (!isCurrent())
      await awaitView(this.#routing, answer === undefined ? PAUSE_MS : RENEWAL_MS_MAX, signal, isCurrent);
    if (answer === undefined || !isCurrent()) {
      this.#missed ??= answer;
      this.#failures += 1;
      return;
    }
    this.#missed = undefined;
    // Publishes do not wait for a broker that stays behind.
    if (missed === undefined) this.#failures = 0;
    if (answer.askedMs + LEASE_MS < this.#untilMs) return;
    this.#untilMs = answer.askedMs + LEASE_MS;
    this.#controller = answer.controller;
  }

  #askInTime(): Promise<Answer | undefined> {
    return new Promise((resolve, reject) => {
      let isLate = false;
      const timer = this.#routing.clock.after(RENEWAL_MS_MAX, () => {
        isLate = true;
        resolve(undefined);
      });
      this.#ask().then((answer) => {
        timer.cancel();
        if (isLate) this.#missed ??= answer;
        resolve(answer);
      }, reject);
    });
  }

  async #ask(): Promise<Answer | undefined> {
    const { view, clock } = this.#routing;
    const askedMs = clock.monotonicMs();
    const version = await this.#routing.amqp.calls
      .version({ holder: view.self }, ownCall(countdown(clock, ANSWER_MS_MAX)))
      .catch(toRefusal);
    return typeof version === "number" ? { version, askedMs, controller: view.controller } : undefined;
  }
}
