import { createServer as createSocketServer } from "node:net";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { createServer } from "../../../src/wire/server/grpc-server.ts";
import type { CreateServer, Dial } from "../../../src/wire/transport.ts";
import { TcpProxy } from "../../support/tcp-proxy.ts";
import type { World } from "../kernel/world.ts";

/** A transport under test: the real one, or the simulated one of `test-network.ts`. */
export interface Transport {
  readonly dial: Dial;
  readonly createServer: CreateServer;
  readonly wallMs: () => number;
  readonly wait: (ms: number) => Promise<void>;
  /** The address at which a server listens. */
  readonly listen: string;
  /** Returns the address at which a client reaches the server with this port. */
  readonly reach: (port: number) => Promise<string>;
  /** Returns an address without a server. */
  readonly closedAddress: () => Promise<string>;
  /** Resets all connections to addresses of `reach`. */
  readonly breakConnections: () => void;
  /** Holds all packets between client and server until `thaw`. */
  readonly freeze: () => void;
  readonly thaw: () => void;
}

/** Runs a scenario on a transport. */
export type RunOn = <Result>(scenario: (transport: Transport) => Promise<Result>) => Promise<Result>;

export const onGrpc: RunOn = async (scenario) => {
  const proxies: TcpProxy[] = [];
  try {
    return await scenario({
      dial,
      createServer,
      wallMs: () => Date.now(),
      wait: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
      listen: "127.0.0.1:0",
      reach: async (port) => {
        const proxy = await TcpProxy.start(port);
        proxies.push(proxy);
        return proxy.address;
      },
      closedAddress: async () => `127.0.0.1:${await closedPort()}`,
      breakConnections: () => {
        for (const proxy of proxies) proxy.drop();
      },
      freeze: () => {
        for (const proxy of proxies) proxy.freeze();
      },
      thaw: () => {
        for (const proxy of proxies) proxy.restore();
      },
    });
  } finally {
    for (const proxy of proxies) await proxy.close();
  }
};

function closedPort(): Promise<number> {
  return new Promise((resolve) => {
    const server = createSocketServer();
    server.listen(0, "127.0.0.1", () => {
      const address = server.address();
      server.close(() => resolve(typeof address === "object" && address !== null ? address.port : 0));
    });
  });
}

/** Runs simulated time until `work` has ended. @throws Error after `limitMs` */
export async function settledIn<T>(world: World, work: Promise<T>, limitMs = 600_000): Promise<T> {
  let isSettled = false;
  const settled = work.finally(() => {
    isSettled = true;
  });
  settled.catch(() => undefined);
  for (const endMs = world.nowMs + limitMs; !isSettled && world.nowMs < endMs;) await world.run(world.nowMs + 50);
  if (!isSettled) throw new Error(`no result within ${limitMs} simulated ms`);
  return settled;
}
