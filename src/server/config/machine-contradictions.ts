/** Finds settings from which the further brokers of a machine cannot be derived. */
import { hostOf, isWildcard, portOf } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import { listenersOf, sharedSettingsOf } from "./listeners.ts";
import { listeningAddresses, type NamedAddress } from "./listening-addresses.ts";
import type { Config, Resolved } from "./settings.ts";

const PORT_MAX = 65_535;

export function machineContradictions({ config }: Resolved): string[] {
  const { processes, nodeId, peerListen } = config;
  if (processes === 1) return [];
  const problems = portProblems(config);
  if (nodeId >= limits.nodeIdStep) {
    problems.push(
      `nodeId is ${nodeId}; with processes above 1 the limit is ${limits.nodeIdStep - 1}, ` +
        `because the further brokers add multiples of ${limits.nodeIdStep} to it: ` +
        "use a broker with a lower node id, or start each broker by itself with the same value of machine",
    );
  }
  if (portOf(peerListen) === 0)
    problems.push(
      "peerListen has port 0, so the further brokers of this machine cannot find the first one; set a port",
    );
  return problems;
}

function portProblems(config: Config): string[] {
  const { processes, nodeId, advertise, peerAdvertise, peers } = config;
  const hasPort = ([, address]: NamedAddress): boolean => portOf(address) > 0;
  const listening = listeningAddresses(config).filter(hasPort);
  const founder = peers.find((peer) => peer.nodeId === nodeId)?.address ?? "";
  const ofListeners = Object.fromEntries(listenersOf(config).map((row) => [row.settingNames.advertise, row.advertise]));
  const advertised = Object.entries({ advertise, peerAdvertise, ...ofListeners, peers: founder }).filter(hasPort);
  const shared = sharedSettingsOf(config);
  const lastPort = ([name, address]: NamedAddress): number =>
    portOf(address) + (shared.includes(name) ? 0 : processes - 1);
  const ports = (named: NamedAddress): string => {
    const [name, address] = named;
    return `${portOf(address)}${shared.includes(name) ? "" : ` to ${lastPort(named)}`} (${name})`;
  };
  const onSameHost = (a: string, b: string): boolean => hostOf(a) === hostOf(b) || isWildcard(a) || isWildcard(b);
  const overlap = (a: NamedAddress, b: NamedAddress): boolean =>
    portOf(a[1]) <= lastPort(b) && portOf(b[1]) <= lastPort(a) && onSameHost(a[1], b[1]);
  const apart = `set ports that are at least ${processes} apart`;
  const otherFounders = peers
    .filter((peer) => peer.nodeId !== nodeId)
    .map((peer): NamedAddress => [`broker ${peer.nodeId}`, peer.address]);
  return [
    ...[...listening, ...advertised]
      .filter((named) => lastPort(named) > PORT_MAX)
      .map(
        (named) => `${processes} processes need the ports ${ports(named)}; the limit is ${PORT_MAX}: set a lower port`,
      ),
    ...listening.flatMap((a, at) =>
      listening
        .slice(at + 1)
        .flatMap((b) =>
          overlap(a, b) ? `${processes} processes need the ports ${ports(a)} and ${ports(b)}; ${apart}` : [],
        ),
    ),
    ...otherFounders
      .filter((other) => portOf(other[1]) > portOf(founder) && overlap(["peers", founder], other))
      .map(
        ([name, address]) =>
          `${processes} processes need the ports ${ports(["peers", founder])}, but ${name} has ${address}; ${apart}`,
      ),
  ];
}
