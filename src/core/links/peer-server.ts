import type { ServiceDefinition, UntypedServiceImplementation } from "@grpc/grpc-js";
import { QuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { peerServerOptions } from "../../wire/channel-options.ts";
import { bindServer, stopServer } from "../../wire/server/grpc-server.ts";
import { loadedService } from "../../wire/server/loaded-service.ts";
import type { CreateServer, RpcServer } from "../../wire/transport.ts";
import { createPeerHandlers, type PeerHandlersOptions } from "./peer-handlers.ts";
import { peerService } from "./peer-service.ts";

/**
 * The server for other brokers. It listens before this broker belongs to a cluster, because founders must find each
 * other.
 */
export class PeerServer {
  readonly #server: RpcServer;
  readonly #clock: Clock;

  constructor(options: PeerHandlersOptions, createServer: CreateServer, clock: Clock) {
    this.#server = createServer(peerServerOptions);
    this.#clock = clock;
    // gRPC would answer UNIMPLEMENTED, which callers do not retry.
    this.#server.refuseUnknownMethods?.(
      new QuireError("NOT_READY", "the broker is starting; try again", { retryAfterMs: 200 }),
    );
    this.#server.addService(
      loadedService(peerService),
      createPeerHandlers(options) as unknown as UntypedServiceImplementation,
    );
  }

  /** @throws QuireError INVALID_SETTING if the address is not available */
  async start(listen: string): Promise<void> {
    await bindServer(this.#server, listen, "peerListen");
  }

  /** Serves a public service for the requests and streams that other brokers forward. Add all in one turn. */
  addService(service: ServiceDefinition, handlers: UntypedServiceImplementation): void {
    this.#server.addService(service, handlers);
    this.#server.refuseUnknownMethods?.(undefined);
  }

  stop(graceMs: number): Promise<void> {
    return stopServer(this.#server, this.#clock, graceMs);
  }
}
