/** The addresses on which a broker listens, and those at which clients and other brokers reach it. */

import { createServer, isIP } from "node:net";
import { hostOf, isWildcard, portOf } from "../base/address.ts";
import type { AddressByProtocol } from "../base/cluster/listener-addresses.ts";
import { QuireError } from "../base/errors.ts";
import { type NodeId, nodeId } from "../base/ids.ts";
import type { FoundingPeer } from "../core/cluster/formation/peer-list.ts";
import type { BrokerInfo } from "../core/cluster/view.ts";
import {
  type ConfiguredListener,
  listenersOn,
  managementPortsOn,
  sharedSettingsOf,
} from "../server/config/listeners.ts";
import type { Config } from "../server/config/settings.ts";
import type { BrokerPorts } from "./broker-ports.ts";
import type { HeldPorts } from "./held-ports.ts";

export interface ListenerAddresses {
  readonly name: string;
  readonly listen: string;
  readonly advertise: string;
}

export interface Addresses {
  readonly listen: string;
  readonly peerListen: string;
  readonly advertise: string;
  readonly peerAdvertise: string;
  /** Only the listeners that are on. */
  readonly listeners: readonly ListenerAddresses[];
  /** The founders of a new cluster. Only this broker if neither `peers` nor `join` is set. Empty if `join` is set. */
  readonly founders: readonly FoundingPeer[];
}

/** @throws QuireError INVALID_SETTING if an address is not available */
export async function resolveAddresses(
  config: Config,
  freeAddress: BrokerPorts["freeAddress"],
  held?: HeldPorts,
): Promise<Addresses> {
  const listen = await freeAddress("listen", config.listen, held);
  const peerListen = await freeAddress("peerListen", config.peerListen, held);
  const listeners: ListenerAddresses[] = [];
  for (const { name, settingNames, listen: wanted, advertise } of listenersOn(config)) {
    // The supervisor has checked a shared port, and may listen there already.
    const isShared = sharedSettingsOf(config).includes(settingNames.listen);
    const free = isShared ? wanted : await freeAddress(settingNames.listen, wanted, held);
    listeners.push({ name, listen: free, advertise: advertisedAddress(config, { listen: free, advertise }) });
  }
  for (const port of managementPortsOn(config)) await freeAddress(port.setting, port.listen);
  const listed = config.peers.find((peer) => peer.nodeId === config.nodeId)?.address;
  const peerAdvertise = config.peerAdvertise || listed || peerListen;
  const self: NodeId = nodeId(config.nodeId);
  const founders = config.peers.map((peer) => ({ nodeId: nodeId(peer.nodeId), peerAddress: peer.address }));
  const alone = founders.length === 0 && config.join.length === 0;
  return {
    listen,
    peerListen,
    advertise: config.advertise || listen,
    peerAdvertise,
    listeners,
    founders: alone ? [{ nodeId: self, peerAddress: peerAdvertise }] : founders,
  };
}

/** Returns the address at which clients reach a listener. */
export const advertisedAddress = (
  config: Config,
  { listen, advertise }: Pick<ConfiguredListener, "listen" | "advertise">,
): string =>
  advertise || (isWildcard(listen) ? `${hostOf(config.advertise || config.listen)}:${portOf(listen)}` : listen);

export const advertisedBy = (listeners: readonly ListenerAddresses[]): AddressByProtocol =>
  Object.fromEntries(listeners.map(({ name, advertise }) => [name, advertise]));

export const brokerInfoOf = (
  config: Config,
  incarnation: string,
  { advertise, peerAdvertise }: Addresses,
): BrokerInfo => ({
  nodeId: nodeId(config.nodeId),
  incarnation,
  address: advertise,
  peerAddress: peerAdvertise,
  rack: config.rack,
  ...(config.machine !== "" && { machine: config.machine }),
});

/**
 * Returns the address if its port is free, with a free port in place of port 0. A starting broker checks its ports
 * before it writes to its disk or contacts other brokers, because a broker that cannot listen must not create or join a
 * cluster.
 *
 * @param held keeps the port that was chosen in place of port 0
 */
export async function freeAddress(setting: string, address: string, held?: HeldPorts): Promise<string> {
  const colon = address.lastIndexOf(":");
  const host = address.slice(0, colon).replace(/^\[|\]$/g, "");
  const wanted = Number(address.slice(colon + 1));
  const withPort = (port: number): string => `${address.slice(0, colon)}:${port}`;
  return await new Promise<string>((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once("error", (cause: NodeJS.ErrnoException) => {
      // A host name can have several addresses, of which only some belong to this machine. The server later listens on
      // those.
      if (cause.code === "EADDRNOTAVAIL" && isIP(host) === 0) resolve(withPort(wanted));
      else reject(cannotListen(setting, address, cause));
    });
    server.listen(wanted, host, () => {
      const bound = server.address();
      const free = withPort(typeof bound === "object" && bound !== null ? bound.port : 0);
      if (wanted === 0 && held !== undefined) {
        held.hold(free, server);
        resolve(free);
      } else server.close(() => resolve(free));
    });
  });
}

const NO_ADDRESS = "correct the host name, or wait until DNS resolves it; 0.0.0.0 means all addresses of this machine";
const REMEDIES: Readonly<Record<string, string>> = {
  EADDRINUSE: "stop the program that listens there, or choose another address",
  EADDRNOTAVAIL: "choose an address of this machine, or 0.0.0.0 for all of them",
  EACCES: "this user is not permitted to listen on this port; choose port 1024 or higher",
  ENOTFOUND: NO_ADDRESS,
  EAI_AGAIN: NO_ADDRESS,
};

const cannotListen = (setting: string, address: string, cause: NodeJS.ErrnoException): QuireError =>
  new QuireError(
    "INVALID_SETTING",
    `cannot listen at ${address}: ${cause.message}; ` +
      `${REMEDIES[cause.code ?? ""] ?? "choose another address"} (${setting})`,
    {
      details: { setting, address },
      cause,
    },
  );
