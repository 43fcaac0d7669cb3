import { type CallContext, countdown, ownCall } from "../../../../base/call-context.ts";
import { QuireError, toRefusal } from "../../../../base/errors.ts";
import type { Timer } from "../../../../base/ports.ts";
import type { ExchangeInfo } from "../../model/topology.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import type { Binding } from "./binding-index.ts";
import type { Router } from "./router.ts";
import type { StoredChanges } from "./stored-changes.ts";

/** The time after which any broker deletes an exchange that the broker in charge has left. */
const FALLBACK_MS = 10_000;
const ATTEMPT_MS_MAX = 5_000;
const ATTEMPTS_MAX = 10;

interface Unused {
  readonly exchange: ExchangeInfo;
  /** The version of the stored objects when the last binding was removed. */
  readonly version: number;
  attempts: number;
  timer?: Timer;
}

interface AutoDeleteParts {
  readonly router: Router;
  readonly changes: StoredChanges;
  catchUp(context: CallContext): Promise<void> | undefined;
}

/**
 * Deletes the auto-delete exchanges that have lost their last binding. A metadata command cannot do that, because it
 * knows no temporary queues. The broker that has removed the binding deletes the exchange before it answers. The others
 * do so later, in case that broker has failed.
 */
export class AutoDelete {
  readonly #routing: AmqpRouting;
  readonly #parts: AutoDeleteParts;
  readonly #unused = new Map<number, Unused>();

  constructor(routing: AmqpRouting, parts: AutoDeleteParts) {
    this.#routing = routing;
    this.#parts = parts;
  }

  /** Must be called after the router has removed a binding. */
  unbound({ vhost, source, exchangeId }: Binding): void {
    const amqp = amqpOf(this.#routing.view);
    const exchange = amqp.exchange({ vhost, name: source });
    if (exchange?.id !== exchangeId || !exchange.autoDelete || this.#parts.router.hasBindings(exchange)) return;
    this.forget(exchangeId);
    const unused = { exchange, version: amqp.version, attempts: 0 };
    this.#unused.set(exchangeId, unused);
    this.#deleteLater(unused);
  }

  forget(exchangeId: number): void {
    this.#unused.get(exchangeId)?.timer?.cancel();
    this.#unused.delete(exchangeId);
  }

  /** Deletes the exchange if it has lost its last binding. Never rejects. */
  deleteNow(exchangeId: number): Promise<void> | undefined {
    const unused = this.#unused.get(exchangeId);
    return unused && this.#delete(unused);
  }

  /** Deletes the exchanges whose last binding was removed by the command with this version. Never rejects. */
  async afterChange(version: number): Promise<void> {
    await Promise.all(
      [...this.#unused.values()].filter((unused) => unused.version === version).map((unused) => this.#delete(unused)),
    );
  }

  #deleteLater(unused: Unused): void {
    unused.timer?.cancel();
    unused.timer = this.#routing.clock.after(FALLBACK_MS, () => void this.#delete(unused));
  }

  async #delete(unused: Unused): Promise<void> {
    const { id } = unused.exchange;
    const version = await this.#attempt(unused.exchange).catch(toRefusal);
    if (typeof version === "number") await this.afterChange(version);
    if (this.#unused.get(id) !== unused) return;
    unused.attempts += 1;
    if (version instanceof QuireError && version.retry !== "never" && unused.attempts < ATTEMPTS_MAX)
      this.#deleteLater(unused);
    else this.forget(id);
  }

  /** Returns the version of the deletion, which may have removed the last binding of other exchanges. */
  async #attempt(exchange: ExchangeInfo): Promise<number | undefined> {
    const { router, changes, catchUp } = this.#parts;
    const { vhost, name, id } = exchange;
    const context = ownCall(countdown(this.#routing.clock, ATTEMPT_MS_MAX));
    await catchUp(context);
    if (router.hasBindings(exchange)) return undefined;
    const { version, isChanged } = await changes.change(
      { kind: "delete-exchange", vhost, name, id, ifUnused: true },
      context,
    );
    return isChanged ? version : undefined;
  }
}
