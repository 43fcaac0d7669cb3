/** Decides where the brokers of a new cluster listen and keep their files. */
import { isIP } from "node:net";
import { join, resolve } from "node:path";
import { isLoopbackHost } from "../../base/address.ts";
import { QuireError } from "../../base/errors.ts";
import type { NamedListener } from "../../base/settings/protocol-settings.ts";
import { PORT_DISTANCE } from "../../tools/local-cluster/port-base.ts";
import type { Holder } from "../certs/certificate.ts";
import { holderFiles } from "../certs/certificate-folder.ts";
import { brokerHolder, checkHost } from "../certs/certificate-options.ts";
import type { ChosenListener } from "../options/listener-options.ts";

const BROKERS = 3;
/** The folders that deploy/quire.service expects or creates. */
export const SETTINGS_FOLDER = "/etc/quire";
const DATA_FOLDER = "/var/lib/quire";
const LOG_FOLDER = "/var/log/quire";

export interface BrokerPlan {
  readonly nodeId: number;
  readonly holder: Holder;
  /** As in an address: an IPv6 host is in brackets. */
  readonly host: string;
  /** The host on which the broker listens. */
  readonly listenHost: string;
  readonly ports: { readonly client: number; readonly peer: number; readonly http: number };
  readonly listeners: readonly (NamedListener & { readonly port: number })[];
  /** The folder into which `quire init` writes the broker's files. */
  readonly folder: string;
  /** The folder in which the running broker finds them. */
  readonly settingsFolder: string;
  readonly dataFolder: string;
  readonly auditFile: string;
}

export interface ClusterPlan {
  /**
   * Whether all brokers run on this machine, on loopback. They then use their files where they are, and need no
   * systemd.
   */
  readonly isLocal: boolean;
  readonly brokers: readonly BrokerPlan[];
  /** The value of `balance.rebuildAfterMs`; undefined if rebuilds stay off. */
  readonly rebuildAfterMs: number | undefined;
}

interface Wishes {
  readonly hosts: readonly string[];
  readonly root: string;
  readonly portBase: number;
  readonly listeners: readonly ChosenListener[];
  readonly rebuildAfterMs?: number | undefined;
}

/** @throws QuireError INVALID_FIELD unless `hosts` are three different machines, or all this machine */
export function planCluster({ hosts: given, root, portBase, listeners: chosen, rebuildAfterMs }: Wishes): ClusterPlan {
  if (given.length !== BROKERS) {
    throw new QuireError(
      "INVALID_FIELD",
      `give ${BROKERS} hosts, not ${given.length}; to try it on this machine: quire init localhost localhost localhost`,
    );
  }
  const hosts = given.map(checkHost).map((host) => (isIP(host) === 6 ? `[${host}]` : host));
  const isLocal = hosts.every(isLoopbackHost);
  const unreachable = isLocal ? undefined : hosts.find(isLoopbackHost);
  if (unreachable !== undefined)
    throw new QuireError("INVALID_FIELD", `other machines cannot reach ${unreachable}; give the name of each machine`);
  if (!isLocal && new Set(hosts).size < BROKERS)
    throw new QuireError(
      "INVALID_FIELD",
      "a host is given twice; give three different machines, or localhost three times",
    );
  const brokers = hosts.map((host, at): BrokerPlan => {
    const nodeId = at + 1;
    const holder = brokerHolder(nodeId, isLocal ? [host, "localhost", "127.0.0.1"] : [host], {
      coversMachine: !isLocal,
    });
    const { folder } = holderFiles(root, holder);
    const shift = isLocal ? at : 0;
    const client = portBase + shift;
    const listeners = chosen.map((listener) => ({ ...listener, port: listener.portBase + shift }));
    const common = {
      nodeId,
      holder,
      host,
      folder,
      listeners,
      ports: { client, peer: client + PORT_DISTANCE, http: client - PORT_DISTANCE },
    };
    if (isLocal)
      return {
        ...common,
        listenHost: host,
        settingsFolder: resolve(folder),
        dataFolder: resolve(folder, "data"),
        auditFile: resolve(folder, "audit.log"),
      };
    const listenHost = host.startsWith("[") ? "[::]" : "0.0.0.0";
    return {
      ...common,
      listenHost,
      settingsFolder: SETTINGS_FOLDER,
      dataFolder: DATA_FOLDER,
      auditFile: `${LOG_FOLDER}/audit.log`,
    };
  });
  return { isLocal, brokers, rebuildAfterMs };
}

export const settingsFileOf = ({ folder }: Pick<BrokerPlan, "folder">): string => join(folder, "quire.yaml");
