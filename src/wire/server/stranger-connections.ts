import type { Socket } from "node:net";

/**
 * Limits the connections on which nobody has logged in. Health checks need no login and keep a connection open, so
 * strangers could otherwise hold all connections of a server. The oldest one gives way, because an honest client logs
 * in with its first call.
 */
export class StrangerConnections {
  readonly #countMax: number;
  /** By the address that grpc-js reports as the peer of their calls, the oldest first. */
  readonly #sockets = new Map<string, Socket>();

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /** Returns whether an older connection gave way. */
  add(socket: Socket): boolean {
    const address = `${socket.remoteAddress}:${socket.remotePort}`;
    // A client can use one port for several addresses of this machine. The earlier connection would no longer be
    // counted.
    this.#drop(address);
    const [oldest] = this.#sockets.keys();
    const isFull = oldest !== undefined && this.#sockets.size >= this.#countMax;
    if (isFull) this.#drop(oldest);
    this.#sockets.set(address, socket);
    socket.once("close", () => this.#sockets.get(address) === socket && this.#sockets.delete(address));
    return isFull;
  }

  loggedIn(address: string): void {
    this.#sockets.delete(address);
  }

  #drop(address: string): void {
    this.#sockets.get(address)?.destroy();
    this.#sockets.delete(address);
  }
}
