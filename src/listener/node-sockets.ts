import { once } from "node:events";
import { createServer, isIPv6, type Socket } from "node:net";
import { splitAddress } from "../base/address.js";
import { securityOf } from "../tls/connection-security.js";
import { TlsGate } from "../tls/tls-gate.js";
import type { ListenSockets, Peer } from "./socket-port.js";

const KEEP_ALIVE_MS = 60_000;

export const listenNodeSockets: ListenSockets = async ({ address, tls, accept, failed }) => {
  // A client that has ended its side may still wait for responses.
  const options = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS };
  const server = createServer(options, (socket) => accept(socket, peerOf(socket)));
  const gate = tls && new TlsGate({ ...tls, protocols: [], refusePlaintext: (socket) => socket.destroy() });
  gate?.guard(server);
  await once(server.listen(splitAddress(address)), "listening");
  server.on("error", failed);
  return {
    close() {
      server.close();
      gate?.close();
    },
  };
};

function peerOf(socket: Socket): Peer {
  const { remoteAddress: host = "unknown", remotePort } = socket;
  return { host, address: `${isIPv6(host) ? `[${host}]` : host}:${remotePort}`, security: securityOf(socket, "clients") };
}
