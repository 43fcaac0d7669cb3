import type { findState } from "../../../src/core/broker/partition/partition-state.ts";
import type { SimBroker } from "./sim-broker.ts";

export type StateOf = (
  replica: Parameters<typeof findState>[0],
) => { readonly isEmpty: boolean; encode(): Buffer } | undefined;

/** Returns a function that compares each replica with all that it has seen at the same index. */
export function stateComparer(
  brokers: readonly SimBroker[],
  stateOf: StateOf,
  onDifference: (text: string) => void,
): () => void {
  const seen = new Map<string, Buffer>();
  return () => {
    for (const replica of brokers.flatMap(({ replicas }) => [...(replicas?.all() ?? [])])) {
      const state = stateOf(replica);
      if (state === undefined || state.isEmpty || replica.failure !== undefined) continue;
      const [place, content] = [`replica set ${replica.replicaSetId} at index ${replica.appliedIndex}`, state.encode()];
      if (seen.get(place)?.equals(content) === false) onDifference(`${place} differs`);
      seen.set(place, content);
    }
  };
}
