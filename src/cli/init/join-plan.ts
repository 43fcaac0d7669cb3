/**
 * Decides the node id of a broker that joins a cluster, and how its settings differ from those of an existing broker.
 */
import { isIP } from "node:net";
import { resolve } from "node:path";
import { hostOf, isLoopbackHost, isWildcard, portOf } from "../../base/address.ts";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { listenersOn } from "../../server/config/listeners.ts";
import { listeningAddresses } from "../../server/config/listening-addresses.ts";
import { machineBrokers } from "../../server/config/machine-brokers.ts";
import type { Config } from "../../server/config/settings.ts";
import { filesIn, holderFiles } from "../certs/certificate-folder.ts";
import { brokerHolder, checkHost } from "../certs/certificate-options.ts";
import { type BrokerPlan, SETTINGS_FOLDER } from "./cluster-plan.ts";

export interface JoinWishes {
  readonly host: string;
  readonly root: string;
  readonly nodeId: number | undefined;
  readonly rack: string | undefined;
  readonly port: number | undefined;
}

export interface KnownCluster {
  /** The settings from which those of the new broker are derived. */
  readonly model: Config;
  /** Includes the model. */
  readonly configs: readonly Config[];
  /** Further node ids that are in use. */
  readonly nodeIds: readonly number[];
}

export interface JoinPlan extends Pick<BrokerPlan, "nodeId" | "holder" | "host" | "folder"> {
  readonly isLocal: boolean;
  /** For clients. */
  readonly address: string;
  /** By the name of the setting. Undefined removes it. */
  readonly changes: Readonly<Record<string, unknown>>;
  readonly notes: readonly string[];
}

/** One running broker is enough to join. The newest ones are least likely to have been removed. */
const JOIN_ADDRESSES_MAX = 5;

export const clientAddressOf = ({ advertise, listen }: Config): string => advertise || listen;
const peerAddressOf = ({ nodeId, peers, peerAdvertise, peerListen }: Config): string =>
  peerAdvertise || (peers.find((peer) => peer.nodeId === nodeId)?.address ?? peerListen);

/** @throws QuireError INVALID_FIELD */
export function planJoin(wishes: JoinWishes, known: KnownCluster): JoinPlan {
  const { model, configs } = known;
  const name = checkHost(wishes.host);
  const host = isIP(name) === 6 ? `[${name}]` : name;
  const isLocal = isLoopbackHost(hostOf(peerAddressOf(model)));
  if (isLocal && !isLoopbackHost(host))
    refuse(`${host} cannot reach this cluster, which listens on loopback; give localhost`);
  if (!isLocal && isLoopbackHost(host)) refuse(`other machines cannot reach ${host}; give the name of the machine`);
  if (model.tls.certFile === "")
    refuse(`broker ${model.nodeId} has no TLS; such a cluster grows with quire server --join`);
  if (model.rack !== "" && wishes.rack === undefined)
    refuse(`broker ${model.nodeId} is in rack ${model.rack}; name the rack of the new broker with --rack`);
  const twin =
    isLocal || wishes.nodeId !== undefined
      ? undefined
      : configs.find((config) => hostOf(clientAddressOf(config)) === host);
  if (twin !== undefined)
    refuse(`${host} already has broker ${twin.nodeId}; for its successor on that machine, give a new --node-id`);
  const nodeId = chooseNodeId(wishes.nodeId, known);
  const isAuto = model.hasAutoProcesses && !isLocal && nodeId < limits.nodeIdStep;
  const holder = brokerHolder(nodeId, isLocal ? [host, "localhost", "127.0.0.1"] : [host], { coversMachine: isAuto });
  const { folder } = holderFiles(wishes.root, holder);
  const addresses = addressesAt(host, portShift(wishes.port, model, isLocal ? configs : []), model);
  const others = new Set([...model.peers.map(({ address }) => address), ...model.join, ...configs.map(peerAddressOf)]);
  const changes = {
    nodeId,
    rack: wishes.rack,
    peers: undefined,
    newCluster: undefined,
    machine: undefined,
    processes: isAuto ? "auto" : undefined,
    ...addresses,
    join: [...others].filter((address) => address !== addresses.peerAdvertise).slice(-JOIN_ADDRESSES_MAX),
    ...pathsIn(isLocal ? resolve(folder) : SETTINGS_FOLDER, model),
    ...(isLocal && { dataFolder: resolve(folder, "data") }),
    ...(isLocal && model.audit.file !== "" && { "audit.file": resolve(folder, "audit.log") }),
  };
  // Without `join`, the broker would found a cluster of its own.
  if (changes.join.length === 0) refuse(`the cluster has no other broker than the one at ${host}; give another host`);
  const notes =
    model.processes > 1 && !isAuto
      ? [`The setting processes: ${model.processes} is not copied, because the machines may differ; consider auto.`]
      : [];
  return { nodeId, holder, host, folder, isLocal, address: addresses.advertise, changes, notes };
}

function chooseNodeId(given: number | undefined, { configs, nodeIds }: KnownCluster): number {
  const used = [
    ...nodeIds,
    ...configs.flatMap((config) => [...machineBrokers(config), ...config.peers]).map(({ nodeId }) => nodeId),
  ];
  // The higher ids belong to the further processes of machines.
  const nodeId = given ?? Math.max(0, ...used.filter((id) => id < limits.nodeIdStep)) + 1;
  if (nodeId < 1 || nodeId > limits.nodeIdMax) refuse(`--node-id ${nodeId} is outside 1 to ${limits.nodeIdMax}`);
  if (used.includes(nodeId)) refuse(`node id ${nodeId} is taken; give a --node-id that the cluster has never had`);
  return nodeId;
}

/**
 * Returns the distance from the ports of the model to those of the new broker.
 *
 * @param neighbours the brokers on the same machine
 */
function portShift(port: number | undefined, model: Config, neighbours: readonly Config[]): number {
  const portsOf = (config: Config): number[] =>
    listeningAddresses(config).flatMap(([, address]) => portOf(address) || []);
  const taken = new Set([
    ...neighbours.flatMap(machineBrokers).flatMap(portsOf),
    ...neighbours.flatMap(({ peers }) => peers.map(({ address }) => portOf(address))),
  ]);
  for (let shift = port === undefined ? 0 : port - portOf(model.listen); ; shift++) {
    const clash = portsOf(model).find((each) => taken.has(each + shift));
    if (clash === undefined) return shift;
    if (port !== undefined)
      refuse(`--port ${port} needs port ${clash + shift}, which another broker has; give another one`);
  }
}

function addressesAt(
  host: string,
  shift: number,
  model: Config,
): { readonly advertise: string; readonly peerAdvertise: string } {
  const moved = (address: string, to = host): string => `${to}:${portOf(address) && portOf(address) + shift}`;
  const listenHost = (address: string): string => {
    if (isWildcard(address)) return host.startsWith("[") ? "[::]" : hostOf(address);
    // A port that the model keeps on loopback must not become public.
    return isLoopbackHost(hostOf(address)) && !isLoopbackHost(host) ? hostOf(address) : host;
  };
  return {
    ...Object.fromEntries(
      listeningAddresses(model).map(([setting, address]) => [setting, moved(address, listenHost(address))]),
    ),
    ...Object.fromEntries(
      listenersOn(model).flatMap(({ settingNames, advertise }) =>
        advertise === "" ? [] : [[settingNames.advertise, moved(advertise)]],
      ),
    ),
    advertise: moved(clientAddressOf(model)),
    peerAdvertise: moved(peerAddressOf(model)),
  };
}

function pathsIn(folder: string, { tls }: Config): Record<string, string> {
  const { certFile, keyFile, caFile } = filesIn(folder, "broker");
  return {
    "tls.certFile": certFile,
    "tls.keyFile": keyFile,
    "tls.caFile": caFile,
    ...(tls.clientCaFile === tls.caFile && { "tls.clientCaFile": caFile }),
  };
}

function refuse(message: string): never {
  throw new QuireError("INVALID_FIELD", message);
}
