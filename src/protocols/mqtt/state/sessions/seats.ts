import type { SeatId } from "./steps.js";

/** The sessions or members that are online, by their seats. */
export class Seats<Holder> {
  readonly #byHost = new Map<string, Map<number, Holder>>();

  hosts(): Iterable<string> {
    return this.#byHost.keys();
  }

  get size(): number {
    let size = 0;
    for (const seats of this.#byHost.values()) size += seats.size;
    return size;
  }

  get({ host, seat }: SeatId): Holder | undefined {
    return this.#byHost.get(host)?.get(seat);
  }

  /** Sorted, because a replica that has restored a snapshot has added them in another order. */
  ofHost(host: string): [seat: number, holder: Holder][] {
    return [...(this.#byHost.get(host) ?? [])].sort(([a], [b]) => a - b);
  }

  add({ host, seat }: SeatId, holder: Holder): void {
    this.#byHost.set(host, (this.#byHost.get(host) ?? new Map<number, Holder>()).set(seat, holder));
  }

  delete({ host, seat }: SeatId): void {
    const seats = this.#byHost.get(host);
    if (seats?.delete(seat) && seats.size === 0) this.#byHost.delete(host);
  }
}
