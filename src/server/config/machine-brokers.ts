/**
 * Derives the settings of each broker of a machine from the one set of settings that has `processes`. Data folders and
 * certificates depend on these rules, so the rules can never change.
 */

import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { hostOf, portOf } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import { type ProtocolSettings, sectionOf } from "../../base/settings/protocol-settings.ts";
import { addressKeysOf, addressOf, sharedSettingsOf } from "./listeners.ts";
import type { Config } from "./settings.ts";

/** Returns the node id of the broker at a place of the machine. The first broker has the place 0. */
export const nodeIdAt = ({ nodeId }: Config, place: number): number => nodeId + place * limits.nodeIdStep;

/**
 * The name of the folder with the data of a further broker, and of the one with its certificate, as `quire certs issue`
 * names it.
 */
export const folderNameOf = (nodeId: number): string => `broker-${nodeId}`;

/** The file in the first broker's data folder with the number that `processes: auto` has chosen. */
export const PROCESSES_FILE = "processes";

export const isBrokerFolder = (name: string): boolean => /^broker-\d+$/.test(name);

export const folderAt = (config: Config, place: number): string =>
  join(config.dataFolder, folderNameOf(nodeIdAt(config, place)));

/** Returns the places of the further brokers whose folders have data. */
export const placesWithData = (config: Config): number[] =>
  [...Array(limits.processesPerMachine).keys()].filter((place) =>
    existsSync(join(folderAt(config, place), "identity")),
  );

/** Returns the settings of all brokers of the machine. The first broker has the given ones. */
export const machineBrokers = (config: Config): Config[] =>
  Array.from({ length: config.processes }, (_, place) => (place === 0 ? config : furtherBroker(config, place)));

function furtherBroker(first: Config, place: number): Config {
  const { http, tls, peers } = first;
  const nodeId = nodeIdAt(first, place);
  const shifted = (address: string, by = place): string =>
    address === "" || address === "off" || portOf(address) === 0
      ? address
      : `${hostOf(address)}:${portOf(address) + by}`;
  const shared = sharedSettingsOf(first);
  const shiftedSection = (protocol: ProtocolSettings): object => ({
    ...sectionOf(first, protocol),
    ...Object.fromEntries(
      addressKeysOf(protocol)
        .filter((key) => !shared.includes(`${protocol.name}.${key}`))
        .map((key) => [key, shifted(addressOf(first, protocol, key))]),
    ),
  });
  const own = (file: string): string => (file === "" ? "" : join(dirname(file), folderNameOf(nodeId), basename(file)));
  // Without a certificate of its own, the broker uses that of the first one, which must name the machine.
  const hasOwnCertificate = existsSync(own(tls.certFile));
  const peerAdvertise = first.peerAdvertise || (peers.find((peer) => peer.nodeId === first.nodeId)?.address ?? "");
  const firstAddress = peerAdvertise || first.peerListen;
  const named = [...new Set([firstAddress, ...peers.map(({ address }) => address), ...first.join])];
  const onMachine = Array.from({ length: first.processes }, (_, at) => shifted(firstAddress, at)).filter(
    (_, at) => at !== place,
  );
  return {
    ...first,
    nodeId,
    // The name that the cluster uses for the machine of a broker without this setting.
    machine: first.machine || `broker-${first.nodeId}`,
    // Inside the first folder, because a systemd unit or a container may write nowhere else.
    dataFolder: join(first.dataFolder, folderNameOf(nodeId)),
    listen: shifted(first.listen),
    advertise: shifted(first.advertise),
    peerListen: shifted(first.peerListen),
    peerAdvertise: shifted(peerAdvertise),
    peers: [],
    // The address of the first broker is not enough, because that broker may have been removed.
    join: named.length > 1 ? named : onMachine,
    http: { ...http, listen: shifted(http.listen) },
    ...Object.fromEntries(first.protocols.map((protocol) => [protocol.name, shiftedSection(protocol)])),
    tls: hasOwnCertificate ? { ...tls, certFile: own(tls.certFile), keyFile: own(tls.keyFile) } : tls,
  };
}
