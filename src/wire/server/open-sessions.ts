import type { Http2Session } from "node:http2";

/** The open connections of a server, by the address that grpc-js reports as the peer of their calls. */
export class OpenSessions {
  readonly #sessions = new Map<string, Http2Session>();
  readonly #pings = new WeakMap<Http2Session, { answers: number; isPending: boolean }>();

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
    const pings = this.#pings.get(session) ?? { answers: 0, isPending: false };
    this.#pings.set(session, pings);
    if (pings.isPending) return pings.answers;
    pings.isPending = true;
    session.ping((error) => {
      pings.isPending = false;
      if (error === null) pings.answers += 1;
    });
    return pings.answers;
  }

  whenClosed(address: string, closed: () => void): void {
    const session = this.#sessions.get(address);
    if (session === undefined) closed();
    else session.once("close", closed);
  }
}
