import { type CallContext, countdown, ownCall } from "../../../../base/call-context.ts";
import { QuireError, toRefusal } from "../../../../base/errors.ts";
import type { NodeId } from "../../../../base/ids.ts";
import { retryDelayMs } from "../../../../base/retry.ts";
import { delay } from "../../../../base/waiting.ts";
import { BROKER_WAIT_MS_MAX } from "../../../../server/routing/await-brokers.ts";
import { awaitView } from "../../../../server/routing/await-view.ts";
import type { AmqpCommand, AmqpOutcome } from "../../state/amqp-info.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import type { AmqpRouting } from "../amqp-routing.ts";

/** The maximum time for all attempts together, unless the caller's deadline is earlier. */
const RETRY_MS_MAX = 30_000;
/** A controller that hangs is replaced within this time. */
const ATTEMPT_MS_MAX = 5_000;
const DELAYS = { retryDelayMsMin: 10, retryDelayMsMax: 320 };

/** Repeats an idempotent attempt after the errors for which `mayPass` holds. */
export async function retrying<Result>(
  routing: AmqpRouting,
  { signal, remainingMs }: CallContext,
  mayPass: (error: QuireError) => boolean,
  attempt: () => Promise<Result>,
): Promise<Result> {
  const leftMs = countdown(routing.clock, Math.min(RETRY_MS_MAX, remainingMs()));
  for (let failures = 1; ; failures++) {
    try {
      return await attempt();
    } catch (thrown) {
      if (!(thrown instanceof QuireError) || !mayPass(thrown) || signal.aborted || leftMs() === 0) throw thrown;
      await awaitView(routing, retryDelayMs(failures, DELAYS, routing.random), signal, () => false);
    }
  }
}

/** A retry does not help with a limit, and after a conflict the caller must read the object again. */
const isFailover = ({ retry, reason }: QuireError): boolean =>
  retry !== "never" && reason !== "QUOTA_EXCEEDED" && reason !== "CONFLICT";

/** Changes the stored objects through the controller, also across its failover. */
export class StoredChanges {
  readonly #routing: AmqpRouting;
  /** The newest version for which this broker has waited, or is waiting, at the others. */
  #spread = { version: 0, done: Promise.resolve() };

  constructor(routing: AmqpRouting) {
    this.#routing = routing;
  }

  /**
   * Resolves when this broker and all connected ones have applied the command.
   *
   * @throws QuireError see `AmqpAdmin.changeAmqp`; CONFLICT, NOT_READY
   */
  async change(command: AmqpCommand, context: CallContext): Promise<AmqpOutcome> {
    const { view, clock } = this.#routing;
    const outcome = await retrying(this.#routing, context, isFailover, () =>
      this.#routing.amqp.calls.change({ command }, ownCall(countdown(clock, ATTEMPT_MS_MAX), context.signal)),
    );
    const isVisible = (): boolean => amqpOf(view).version >= outcome.version;
    const visible = isVisible()
      ? undefined
      : awaitView(this.#routing, Math.min(RETRY_MS_MAX, context.remainingMs()), context.signal, isVisible);
    await Promise.all([visible, this.awaitBrokers(outcome.version)]);
    if (!isVisible())
      throw new QuireError(
        "NOT_READY",
        `the change is committed, but broker ${view.self} has not received it yet; try again`,
      );
    return outcome;
  }

  /**
   * A declaration that changes nothing needs this too, because the same one of another client may still be on its way
   * to the brokers.
   */
  awaitBrokers(version = amqpOf(this.#routing.view).version): Promise<void> {
    if (version > this.#spread.version) this.#spread = { version, done: this.#outlastLeases(version) };
    return this.#spread.done;
  }

  /** A broker that this one cannot reach may still route messages under its lease. */
  async #outlastLeases(amqpVersion: number): Promise<void> {
    const { clock } = this.#routing;
    const leftMs = countdown(clock, BROKER_WAIT_MS_MAX);
    const holders = await this.#unanswered(amqpVersion);
    if (holders.length === 0 || leftMs() === 0) return;
    const leasedMs = await this.#routing.amqp.calls.leases({ holders }, ownCall(leftMs)).catch(toRefusal);
    const waitMs = typeof leasedMs === "number" ? Math.min(leasedMs, leftMs()) : leftMs();
    if (waitMs > 0) await delay(clock, Math.ceil(waitMs));
  }

  /**
   * Waits until the other brokers have a version, and returns those that have not answered. `MetadataLease` relies on
   * the full wait, so no caller's deadline may shorten it.
   */
  async #unanswered(version: number): Promise<NodeId[]> {
    const { view, clock, amqp } = this.#routing;
    const call = ownCall(countdown(clock, BROKER_WAIT_MS_MAX));
    const others = view.brokers().flatMap(({ nodeId }) => (nodeId === view.self ? [] : nodeId));
    const outcomes = await Promise.allSettled(others.map((id) => amqp.calls.awaitVersion(id, { version }, call)));
    return others.filter((_, at) => outcomes[at]?.status === "rejected");
  }
}
