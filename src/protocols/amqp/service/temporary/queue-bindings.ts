import { authorsIn } from "../../../../base/access/authors.ts";
import { bindingKey } from "../../model/binding-key.ts";
import { type Packed, pack } from "../../model/packed.ts";
import type { AmqpQueue } from "../amqp-queue.ts";
import type { BindingWatcher, ExchangeBinding, TemporaryBinding } from "./temporary-port.ts";

/** Leaves out the other fields of the object, such as its queue. */
export const packBinding = ({
  exchangeId,
  source,
  routingKey,
  arguments: table,
  authors,
}: ExchangeBinding): Packed<ExchangeBinding> =>
  pack({ exchangeId, source, routingKey, arguments: table, ...authorsIn({ authors }) });

/** The bindings of one queue, on its owner or in a copy. Reports each change to `feed`. */
export class QueueBindings {
  readonly #queue: AmqpQueue;
  readonly #feed: BindingWatcher;
  readonly #bindings = new Map<string, TemporaryBinding>();

  constructor(queue: AmqpQueue, feed: BindingWatcher) {
    this.#queue = queue;
    this.#feed = feed;
  }

  all(): Iterable<TemporaryBinding> {
    return this.#bindings.values();
  }

  find(like: ExchangeBinding): TemporaryBinding | undefined {
    return this.#bindings.get(identityOf(this.#complete(like)));
  }

  /** The binding must be new. */
  add(declared: ExchangeBinding): TemporaryBinding {
    const binding = this.#complete(declared);
    this.#bindings.set(identityOf(binding), binding);
    this.#feed.added(binding);
    return binding;
  }

  remove(binding: TemporaryBinding, isInCharge: boolean): Promise<void> | undefined {
    this.#bindings.delete(identityOf(binding));
    return this.#feed.removed(binding, isInCharge);
  }

  removeAll(isInCharge: boolean): void {
    for (const [identity, binding] of this.#bindings) {
      this.#bindings.delete(identity);
      void this.#feed.removed(binding, isInCharge);
    }
  }

  #complete({ exchangeId, source, routingKey, arguments: table, authors }: ExchangeBinding): TemporaryBinding {
    const queue = this.#queue;
    return {
      exchangeId,
      source,
      routingKey,
      arguments: table,
      vhost: queue.spec.vhost,
      destination: queue.spec.name,
      destinationType: "queue",
      queue,
      ...authorsIn({ authors }),
    };
  }
}

const identityOf = (binding: TemporaryBinding): string => `${binding.exchangeId}${bindingKey(binding)}`;
