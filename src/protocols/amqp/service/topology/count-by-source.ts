/** Counts bindings by their exchange. */
import { type Sliced, scan } from "../../../../base/scheduler/sliced.ts";
import type { AmqpName, BindingSpec } from "../../model/topology.ts";

export const exchangeKey = ({ vhost, name }: AmqpName): string => `${vhost}\0${name}`;

/** Returns the numbers by `exchangeKey`. */
export function* countBySource(bindings: readonly BindingSpec[]): Sliced<Map<string, number>> {
  const counts = new Map<string, number>();
  yield* scan(bindings, ({ vhost, source }) => {
    const key = exchangeKey({ vhost, name: source });
    counts.set(key, (counts.get(key) ?? 0) + 1);
  });
  return counts;
}
