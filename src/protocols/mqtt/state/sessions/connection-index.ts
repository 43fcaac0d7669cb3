import type { ConnectionId } from "./steps.ts";

/** The sessions or members that are online, by their connections. */
export class ConnectionIndex<Holder> {
  readonly #byHost = new Map<string, Map<number, Holder>>();

  hosts(): Iterable<string> {
    return this.#byHost.keys();
  }

  get size(): number {
    let size = 0;
    for (const byConnection of this.#byHost.values()) size += byConnection.size;
    return size;
  }

  get({ host, seat: connectionId }: ConnectionId): Holder | undefined {
    return this.#byHost.get(host)?.get(connectionId);
  }

  /** Sorted, because a replica that has restored a snapshot has added them in another order. */
  ofHost(host: string): [connectionId: number, holder: Holder][] {
    return [...(this.#byHost.get(host) ?? [])].sort(([a], [b]) => a - b);
  }

  add({ host, seat: connectionId }: ConnectionId, holder: Holder): void {
    this.#byHost.getOrInsertComputed(host, () => new Map<number, Holder>()).set(connectionId, holder);
  }

  delete({ host, seat: connectionId }: ConnectionId): void {
    const byConnection = this.#byHost.get(host);
    if (byConnection?.delete(connectionId) && byConnection.size === 0) this.#byHost.delete(host);
  }
}
