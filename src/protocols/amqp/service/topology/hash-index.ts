/** Chooses the destination of a message among the bindings of a consistent-hash exchange. */
import { crc32 } from "../../../../base/algorithms/crc32.ts";
import { murmur2 } from "../../../../base/algorithms/murmur2.ts";
import { hashedBytesOf } from "../../model/consistent-hash.ts";
import type { AmqpMessage } from "../../model/message.ts";
import { bytesOf } from "../../model/short-text.ts";
import type { ExchangeSpec } from "../../model/topology.ts";
import type { Binding, BindingIndex } from "./binding-index.ts";

/** Scoring this many bindings costs about as much as following one. */
const SCORES_PER_WORK = 8;

interface Candidate {
  readonly binding: Binding;
  readonly name: string;
  /** Two hashes of the name, because destinations with equal seeds would tie for every message. */
  readonly seed: number;
  readonly salt: number;
  readonly weight: number;
}

/**
 * Chooses one destination by weighted rendezvous hashing (Schindelhauer and Schomaker, "Weighted Distributed Hash
 * Tables", 2005). The choice depends only on the message and on the names and weights of the destinations, not on the
 * order of the bindings, so it needs no stored state. A destination with several bindings has their highest weight.
 *
 * Brokers of all releases must choose alike: a change to this arithmetic would move keys during an upgrade.
 *
 * Every binding is scored for each message. A ring would be faster with thousands of bindings, but needs points in
 * proportion to the weights, and still divides the keys unevenly.
 */
export class HashIndex implements BindingIndex {
  readonly #candidates = new Map<Binding, Candidate>();
  readonly #hashedBytes: (message: AmqpMessage) => Buffer;

  constructor(exchange: ExchangeSpec) {
    this.#hashedBytes = hashedBytesOf(exchange);
  }

  get work(): number {
    return Math.floor(this.#candidates.size / SCORES_PER_WORK);
  }

  add(binding: Binding): void {
    const name = `${binding.destinationType} ${binding.destination}`;
    const bytes = bytesOf(name);
    const weight = Number(binding.routingKey);
    this.#candidates.set(binding, { binding, name, seed: murmur2(bytes), salt: crc32(bytes) | 0, weight });
  }

  delete(binding: Binding): void {
    this.#candidates.delete(binding);
  }

  match(_keys: readonly string[], message: AmqpMessage, found: Binding[]): undefined {
    const key = murmur2(this.#hashedBytes(message));
    let best: Candidate[] = [];
    let lowest = Number.POSITIVE_INFINITY;
    for (const candidate of this.#candidates.values()) {
      const draw = ((mix(mix(key ^ candidate.seed) ^ candidate.salt) >>> 0) + 0.5) / 2 ** 32;
      // The score is never below this bound, which saves nearly all logarithms.
      if (draw / candidate.weight > lowest) continue;
      const score = -Math.log1p(-draw) / candidate.weight;
      const bestName = best[0]?.name ?? "";
      if (score < lowest || (score === lowest && candidate.name < bestName)) best = [candidate];
      else if (score === lowest && candidate.name === bestName) best.push(candidate);
      lowest = Math.min(lowest, score);
    }
    for (const { binding } of best) found.push(binding);
    return undefined;
  }
}

/** The finalizer of MurmurHash3: each bit of the input changes half of the bits of the result. */
function mix(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85eb_ca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2_ae35);
  return second ^ (second >>> 16);
}
