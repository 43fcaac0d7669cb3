import { SetsByKey } from "../../../base/algorithms/sets-by-key.ts";
import { bindingKey } from "../model/binding-key.ts";
import type { BindingSpec } from "../model/topology.ts";
import type { StoredBinding } from "./amqp-info.ts";

/** Computing the key of a binding costs about as much as passing this many bindings. */
const PASSED_PER_KEY = 32;

/** The stored bindings of one virtual host, by both of their ends. */
export class BindingTable {
  #byKey = new Map<string, StoredBinding>();
  readonly #bySource = new SetsByKey<string, StoredBinding>();
  readonly #byDestination = {
    queue: new SetsByKey<string, StoredBinding>(),
    exchange: new SetsByKey<string, StoredBinding>(),
  };

  get all(): StoredBinding[] {
    return [...this.#byKey.values()];
  }

  find(binding: BindingSpec): StoredBinding | undefined {
    return this.#byKey.get(bindingKey(binding));
  }

  from(exchange: string): ReadonlySet<StoredBinding> {
    return this.#bySource.get(exchange);
  }

  to(type: BindingSpec["destinationType"], name: string): ReadonlySet<StoredBinding> {
    return this.#byDestination[type].get(name);
  }

  add(binding: StoredBinding): void {
    this.#byKey.set(bindingKey(binding), binding);
    this.#bySource.add(binding.source, binding);
    this.#byDestination[binding.destinationType].add(binding.destination, binding);
  }

  /** Deletes the bindings of an exchange, and returns them. */
  deleteFrom(exchange: string): ReadonlySet<StoredBinding> {
    const bindings = this.#bySource.take(exchange);
    this.#deleteKeys(bindings, ({ source }) => source === exchange);
    for (const binding of bindings) this.#byDestination[binding.destinationType].delete(binding.destination, binding);
    return bindings;
  }

  /** Deletes the bindings to a queue or an exchange, and returns them. */
  deleteTo(type: BindingSpec["destinationType"], name: string): ReadonlySet<StoredBinding> {
    const bindings = this.#byDestination[type].take(name);
    this.#deleteKeys(bindings, ({ destinationType, destination }) => destination === name && destinationType === type);
    for (const binding of bindings) this.#bySource.delete(binding.source, binding);
    return bindings;
  }

  delete(binding: StoredBinding): void {
    this.#byKey.delete(bindingKey(binding));
    this.#bySource.delete(binding.source, binding);
    this.#byDestination[binding.destinationType].delete(binding.destination, binding);
  }

  /** @param isAmong tells the same as `bindings.has`, but faster */
  #deleteKeys(bindings: ReadonlySet<StoredBinding>, isAmong: (binding: StoredBinding) => boolean): void {
    const all = this.#byKey;
    if (bindings.size * PASSED_PER_KEY < all.size) {
      for (const binding of bindings) all.delete(bindingKey(binding));
    } else if (bindings.size * 2 < all.size) {
      for (const [key, binding] of all) if (isAmong(binding)) all.delete(key);
    } else {
      this.#byKey = new Map();
      for (const [key, binding] of all) if (!isAmong(binding)) this.#byKey.set(key, binding);
    }
  }
}
