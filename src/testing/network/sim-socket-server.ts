import type { ListeningPort, ListenOptions } from "../../server/listener/socket-port.js";
import { PLAINTEXT } from "../../wire/tls/connection-security.js";
import type { SimProcess } from "../kernel/sim-process.js";
import type { Acceptor, ServerNetwork } from "./sim-server.js";
import { SimSocket, SOCKET_OWNER, type SocketNetwork } from "./sim-socket.js";

/**
 * The adapter of `ListenSockets` for the simulated network, which has no TLS.
 *
 * @throws Error if the address is not available
 */
export function listenSimSockets(
  process: SimProcess,
  network: ServerNetwork & SocketNetwork,
  { address, accept }: ListenOptions,
): ListeningPort {
  let accepted = 0;
  const server: Acceptor = {
    ...SOCKET_OWNER,
    process,
    accept(endpoint) {
      const host = endpoint.other?.process.name ?? "unknown";
      accepted += 1;
      accept(SimSocket.accept(network, endpoint), { host, address: `${host}:${accepted}`, security: PLAINTEXT });
    },
  };
  network.listen(process, address, server);
  return { close: () => network.unlisten(server) };
}
