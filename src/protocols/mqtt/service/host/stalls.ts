import type { Place } from "../../state/sessions/steps.ts";

/** The connections in a row that must stall at one message. */
const STALLS_MAX = 3;
const CLIENTS_MAX = 10_000;

/**
 * Remembers the message at which each client has stopped reading. At a name with a `WIDE_CHARACTER`, Paho for Java
 * loses its reading thread. It still sends PINGREQ, misses the answer, and connects again. A connection that merely
 * breaks sends no PINGREQ after the message, and does not count.
 */
export class Stalls {
  /** By client id, with the latest stall last. */
  readonly #latest = new Map<string, Place & { readonly count: number }>();

  add(clientId: string, { source, offset }: Place): void {
    const count = this.#countAt(clientId, { source, offset }) + 1;
    this.#latest.delete(clientId);
    this.#latest.set(clientId, { source, offset, count });
    if (this.#latest.size > CLIENTS_MAX) this.#latest.delete(this.#latest.keys().next().value as string);
  }

  blocks(clientId: string, place: Place): boolean {
    return this.#countAt(clientId, place) >= STALLS_MAX;
  }

  #countAt(clientId: string, { source, offset }: Place): number {
    const latest = this.#latest.get(clientId);
    return latest?.source === source && latest.offset === offset ? latest.count : 0;
  }
}
