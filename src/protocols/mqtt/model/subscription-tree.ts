import { FilterTree } from "./filter-tree.ts";
import type { StoredMessage } from "./message.ts";
import type { MqttConfig } from "./mqtt-settings.ts";
import { sizeProblem } from "./names.ts";

/**
 * Returns the filter for the names that messages from AMQP have, if it differs. RabbitMQ turns the filter `v1.2/#` into
 * the binding key `v1.2.#`, and every dot of a routing key into a slash.
 */
export function crossedFilterOf(filter: string): string | undefined {
  if (!filter.includes(".")) return undefined;
  const crossed = filter.replaceAll(".", "/");
  return sizeProblem(crossed) === undefined ? crossed : undefined;
}

/** A `FilterTree` in which a filter with a dot also matches the messages from AMQP that it matches in RabbitMQ. */
export class SubscriptionTree<Value> {
  readonly #tree = new FilterTree<Value>();
  /** The filters with dots, by their `crossedFilterOf`. Undefined without `mqtt.exchange`. */
  readonly #dotted: FilterTree<Set<string>> | undefined;

  constructor(config: MqttConfig) {
    this.#dotted = config.exchange === "" ? undefined : new FilterTree();
  }

  get isEmpty(): boolean {
    return this.#tree.isEmpty;
  }

  get(filter: string): Value | undefined {
    return this.#tree.get(filter);
  }

  set(filter: string, value: Value): void {
    this.#tree.set(filter, value);
    const crossed = this.#dotted && crossedFilterOf(filter);
    if (crossed !== undefined) this.#dotted?.set(crossed, (this.#dotted.get(crossed) ?? new Set<string>()).add(filter));
  }

  delete(filter: string): void {
    this.#tree.delete(filter);
    const crossed = this.#dotted && crossedFilterOf(filter);
    if (crossed === undefined) return;
    const filters = this.#dotted?.get(crossed);
    if (filters?.delete(filter) && filters.size === 0) this.#dotted?.delete(crossed);
  }

  /** Returns the values of all matching filters. */
  match({ name, hasCrossed }: Pick<StoredMessage, "name" | "hasCrossed">): Value[] {
    const found = this.#tree.match(name);
    if (hasCrossed !== true || this.#dotted === undefined) return found;
    // A name from AMQP has no dot, so no filter is found twice.
    if (name.includes(".")) return found;
    for (const filters of this.#dotted.match(name))
      for (const filter of filters) found.push(this.#tree.get(filter) as Value);
    return found;
  }
}
