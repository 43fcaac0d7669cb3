import type { Http2Session } from "node:http2";

/** The open connections of a server, by the address that grpc-js reports as the peer of their calls. */
export class OpenSessions {
  readonly #sessions = new Map<string, Http2Session>();
  /** The connections with an unanswered ping. */
  readonly #pinged = new WeakSet<Http2Session>();

  add(session: Http2Session): void {
    const address = `${session.socket.remoteAddress}:${session.socket.remotePort}`;
    this.#sessions.set(address, session);
    session.once("close", () => this.#sessions.get(address) === session && this.#sessions.delete(address));
  }

  /** See `RpcServer.ping`. */
  ping(address: string): number | undefined {
    const session = this.#sessions.get(address);
    // Node cancels the pings of a connection that closes gracefully, although its streams go on.
    if (session === undefined || session.destroyed || session.closed) return undefined;
    if (!this.#pinged.has(session)) {
      this.#pinged.add(session);
      session.ping(() => this.#pinged.delete(session));
    }
    return session.socket.bytesRead;
  }

  whenClosed(address: string, closed: () => void): void {
    const session = this.#sessions.get(address);
    if (session === undefined) closed();
    else session.once("close", closed);
  }
}
