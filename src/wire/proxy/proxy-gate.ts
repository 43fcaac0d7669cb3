/** Reads the PROXY header of a listed load balancer before a port handles its connection. */
import type { Server, Socket } from "node:net";
import { inRanges } from "../../base/address-ranges.ts";
import type { Clock, Logger } from "../../base/ports.ts";
import { limitFailureLog, type ReportFailure } from "../tls/failure-log.ts";
import { setRemoteAddress } from "../tls/remote-address.ts";
import { parseProxyHeader } from "./proxy-header.ts";

export interface ProxyGateOptions {
  /** The addresses and CIDR ranges of the load balancers. */
  readonly balancers: readonly string[];
  readonly clock: Clock;
  readonly logger: Logger;
  /** Replaces the maximum number of connections whose header is incomplete. */
  readonly waitingMax?: number;
}

/** A balancer sends its header at once. This leaves time for lost packets. */
const HEADER_MS = 10_000;
const WAITING_MAX = 5_000;

/**
 * Stands between a server and its connections, and gives those of load balancers the addresses of their clients.
 *
 * A listed address must send a header, and no other may. An optional header would hide a balancer that passes on
 * headers forged by its clients.
 *
 * The socket itself gets the client's address, because grpc-js and Node's HTTP server read it there. No later layer
 * knows about balancers.
 */
export class ProxyGate {
  readonly #options: ProxyGateOptions;
  readonly #isBalancer: (host: string) => boolean;
  readonly #log: ReportFailure;
  /** For each connection without a complete header, oldest first, the function that closes it. */
  readonly #waiting = new Set<(why?: string) => void>();

  constructor(options: ProxyGateOptions) {
    this.#options = options;
    this.#isBalancer = inRanges(options.balancers);
    this.#log = limitFailureLog(options.clock, (fields) =>
      options.logger.warn(fields, "refused a connection from an address in proxy.addresses"),
    );
  }

  /** Takes over the new connections of a server. Call it after the other gates, so that this one reads first. */
  guard(server: Server): void {
    const listeners = server.listeners("connection");
    server.removeAllListeners("connection").on("connection", (socket: Socket) => {
      const admit = (): void => {
        for (const listener of listeners) listener.call(server, socket);
      };
      const host = socket.remoteAddress;
      // A connection that was reset has no address. It may be a balancer's, with a header that is still readable.
      if (host === undefined) socket.destroy();
      else if (this.#isBalancer(host)) this.#awaitHeader(socket, host, admit);
      else admit();
    });
  }

  /** Closes the connections that the server has not received. A server that stops would wait for them. */
  close(): void {
    for (const drop of this.#waiting) drop();
  }

  /** Leaves the socket paused, with the bytes after the header put back. */
  #awaitHeader(socket: Socket, host: string, admit: () => void): void {
    const { clock, waitingMax = WAITING_MAX } = this.#options;
    let received: Buffer = Buffer.alloc(0);
    const leave = (): void => {
      timer.cancel();
      this.#waiting.delete(drop);
      socket.off("data", read).off("end", ended).off("close", ended).pause();
    };
    const drop = (why?: string): void => {
      leave();
      socket.destroy();
      if (why !== undefined) this.#log(host, why);
    };
    // A health check may connect and close without a header.
    const ended = (): void => drop();
    const read = (bytes: Buffer): void => {
      received = Buffer.concat([received, bytes]);
      const header = parseProxyHeader(received);
      if (header.kind === "incomplete") return;
      if (header.kind === "invalid") return drop(header.why);
      leave();
      if (received.length > header.bytes) socket.unshift(received.subarray(header.bytes));
      if (header.client !== undefined) setRemoteAddress(socket, header.client);
      admit();
    };
    const timer = clock.after(HEADER_MS, () => drop(`no PROXY header arrived within ${HEADER_MS} ms`));
    const [dropOldest] = this.#waiting;
    if (this.#waiting.size >= waitingMax)
      dropOldest?.(`${waitingMax} connections lack a PROXY header, which is the limit`);
    this.#waiting.add(drop);
    socket.on("error", ignore).on("data", read).on("end", ended).on("close", ended);
  }
}

/** An error closes the socket. */
const ignore = (): void => {};
