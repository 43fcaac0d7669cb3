import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer, isIPv6, type Server, type Socket } from "node:net";
import { splitAddress } from "../../base/address.ts";
import { securityOf } from "../../wire/tls/connection-security.ts";
import { TlsGate } from "../../wire/tls/tls-gate.ts";
import { fleetLimits } from "./listener-limits.ts";
import type { ListenSockets, Peer } from "./socket-port.ts";

const KEEP_ALIVE_MS = 60_000;

export const listenNodeSockets: ListenSockets = async ({
  address,
  receiveSockets,
  tls,
  protocolGate,
  proxyGate,
  isForFleet,
  accept,
  failed,
}) => {
  // A client that has ended its side may still wait for responses.
  const options = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS };
  const server = createServer(options, (socket) => accept(socket, peerOf(socket)));
  const descriptorsMax = isForFleet ? await readDescriptorsMax() : undefined;
  if (descriptorsMax !== undefined)
    server.maxConnections = Math.floor(descriptorsMax * fleetLimits.descriptorShareWithHandshakes);
  const limits = { ...(isForFleet && { queue: fleetLimits.tlsQueue }), ...tls?.limits };
  const refuse = (socket: Socket): void => void socket.destroy();
  const gate =
    tls && new TlsGate({ ...tls, limits, protocols: [], refusePlaintext: protocolGate?.before(refuse) ?? refuse });
  protocolGate?.guard(server);
  gate?.guard(server);
  proxyGate?.guard(server);
  const stopReceiving = await receiveSockets?.(address, admitTo(server));
  if (stopReceiving === undefined) {
    server.listen({ ...splitAddress(address), ...(isForFleet && { backlog: fleetLimits.listenBacklog }) });
    await once(server, "listening");
  }
  server.on("error", failed);
  return {
    descriptorsMax,
    resolve: async (host) => (await lookup(host, { family: 4 })).address,
    close() {
      stopReceiving?.();
      server.close();
      proxyGate?.close();
      gate?.close();
      protocolGate?.close();
    },
  };
};

/** Returns a function that treats a connection from the supervisor like one that `server` has accepted. */
function admitTo(server: Server): (socket: Socket) => void {
  let open = 0;
  return (socket) => {
    if (open >= server.maxConnections) return void socket.destroy();
    open += 1;
    socket.once("close", () => {
      open -= 1;
    });
    socket.allowHalfOpen = true;
    server.emit("connection", socket.setNoDelay().setKeepAlive(true, KEEP_ALIVE_MS));
  };
}

async function readDescriptorsMax(): Promise<number | undefined> {
  // Only Linux has this file.
  const limits = await readFile("/proc/self/limits", "utf8").catch(() => "");
  return Number(/^Max open files\s+(\d+)/m.exec(limits)?.[1]) || undefined;
}

function peerOf(socket: Socket): Peer {
  const { remoteAddress: host = "unknown", remotePort } = socket;
  return {
    host,
    address: `${isIPv6(host) ? `[${host}]` : host}:${remotePort}`,
    security: securityOf(socket, "clients"),
  };
}
