/** The texts of the files that `quire init` writes beside the certificates. */

import { readFileSync } from "node:fs";
import { stringify } from "yaml";
import { packageFile } from "../../base/package-file.ts";
import { clientsOf } from "../../server/config/listeners.ts";
import type { BrokerPlan, ClusterPlan } from "./cluster-plan.ts";

/** Quotes a value where YAML would misread it, such as an IPv6 address or a user named `true`. */
const scalar = (value: string): string => stringify(value, { lineWidth: 0, blockQuote: false }).trimEnd();

/** Without a time, the setting is a comment that shows how to turn it on. */
const rebuildSection = (afterMs: number | undefined): string =>
  afterMs === undefined
    ? "# balance:\n#   rebuildAfterMs: 30min"
    : `balance:\n  rebuildAfterMs: ${afterMs % 60_000 === 0 ? `${afterMs / 60_000}min` : `${afterMs}ms`}`;

/** Not for three brokers on one machine, which share its cores already, and have adjacent ports. */
const PROCESSES = `
# One broker for every two cores. Each further one adds 1 to the ports below, unless they are shared.
processes: auto
`;

export function settingsText(
  broker: BrokerPlan,
  { isLocal, brokers, rebuildAfterMs }: ClusterPlan,
  administrator: string,
): string {
  const { nodeId, host, listenHost, ports, listeners, settingsFolder, dataFolder, auditFile } = broker;
  const file = (name: string): string => scalar(`${settingsFolder}/${name}`);
  const section = (protocol: string): string => {
    const own = listeners.filter((listener) => listener.protocol === protocol);
    return `
# The ${own.length === 1 ? "port" : "ports"} for ${own.map(clientsOf).join(" and ")}, with the same certificate and logins.
${protocol}:
${own.map(({ keys, port }) => `  ${keys.listen}: ${scalar(`${listenHost}:${port}`)}\n`).join("")}`;
  };
  return `# Settings of broker ${nodeId}; \`quire config --config quire.yaml\` checks them and lists all others.
nodeId: ${nodeId} # never changes
dataFolder: ${scalar(dataFolder)}
${isLocal ? "" : PROCESSES}
listen: ${scalar(`${listenHost}:${ports.client}`)}
advertise: ${scalar(`${host}:${ports.client}`)}
peerListen: ${scalar(`${listenHost}:${ports.peer}`)}

# The founders of the cluster: the same on all three.
peers:
${brokers.map((peer) => `  - ${scalar(`${peer.nodeId}@${peer.host}:${peer.ports.peer}`)}`).join("\n")}

# The console, metrics and probes, over HTTPS. Only the probes need no login.
http:
  listen: ${scalar(`${listenHost}:${ports.http}`)}
${[...new Set(listeners.map(({ protocol }) => protocol))].map(section).join("")}
# The broker reloads these files when they change. \`quire certs renew\` makes new ones.
tls:
  certFile: ${file("broker.crt")}
  keyFile: ${file("broker.key")}
  caFile: ${file("ca.crt")}
  clientCaFile: ${file("ca.crt")}
  mode: require

auth:
  mode: required
  administrators:
    - ${scalar(administrator)}

audit:
  file: ${scalar(auditFile)}

# The replicas of a broker that is down for this long are rebuilt on a spare machine: the same on all brokers.
${rebuildSection(rebuildAfterMs)}

# The broker refuses to start if a later change turns TLS or logins off.
security:
  required: true
`;
}

/** The paths are relative to the profile, so that its folder can be moved. */
export function profileText({ brokers }: ClusterPlan): string {
  const addresses = brokers.map(({ host, ports }) => `${host}:${ports.client}`);
  return stringify({ brokers: addresses, tls: true, caFile: "ca.crt", certFile: "user.crt", keyFile: "user.key" });
}

export const unitText = (): string => readFileSync(packageFile("deploy/quire.service"), "utf8");
