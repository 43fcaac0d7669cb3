import type { Server } from "node:net";

/**
 * Occupies the ports that the system has chosen in place of port 0, until their servers start. A broker needs its
 * addresses before it joins a cluster, but listens only afterwards. In between, the system could give a free port to
 * another listener, or to an outgoing connection.
 */
export class HeldPorts {
  readonly #servers = new Map<string, Server>();

  hold(address: string, server: Server): void {
    this.#servers.set(address, server);
  }

  /** Frees the port at once, if it is held. */
  release(address: string): void {
    this.#servers.get(address)?.close();
    this.#servers.delete(address);
  }

  releaseAll(): void {
    for (const address of this.#servers.keys()) this.release(address);
  }
}
