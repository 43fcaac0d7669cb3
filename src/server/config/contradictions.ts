/** Finds problems that the parser of each setting does not find, such as settings that contradict each other. */

import { hostOf, isWildcard, portOf } from "../../base/address.ts";
import { timing } from "../../base/limits.ts";
import { formatBytes, formatDuration } from "../../base/text/exact-units.ts";
import { isListenerAddress, listenersOn } from "./listeners.ts";
import { listeningAddresses } from "./listening-addresses.ts";
import { machineContradictions } from "./machine-contradictions.ts";
import { securityContradictions } from "./security-contradictions.ts";
import type { Config, Resolved } from "./settings.ts";

/**
 * An upper bound for the difference, in bytes, between the size of a batch with one record and the size of that record.
 */
const BATCH_OVERHEAD_BYTES = 1024;

export const contradictions = (resolved: Resolved): string[] => [
  ...times(resolved),
  ...sizes(resolved),
  ...addressing(resolved),
  ...listenerAddressing(resolved),
  ...membership(resolved),
  ...machineContradictions(resolved),
  ...securityContradictions(resolved),
];

function times({ config: { timing: times } }: Resolved): string[] {
  const problems: string[] = [];
  for (const [name, value] of Object.entries(times)) {
    if (value % timing.tickMs !== 0)
      problems.push(`timing.${name} is ${formatDuration(value)}; it must be a multiple of ${timing.tickMs} ms`);
  }
  const { heartbeatMs, electionTimeoutMs, suspicionMs } = times;
  if (heartbeatMs * 3 > electionTimeoutMs) {
    const remedy =
      `set timing.electionTimeoutMs to ${formatDuration(heartbeatMs * 3)} or more, ` +
      `or timing.heartbeatMs to ${formatDuration(Math.floor(electionTimeoutMs / 3))} or less`;
    problems.push(
      `three heartbeats (timing.heartbeatMs, ${formatDuration(heartbeatMs)}) do not fit ` +
        `into timing.electionTimeoutMs, ${formatDuration(electionTimeoutMs)}; ${remedy}`,
    );
  }
  if (suspicionMs > electionTimeoutMs) {
    problems.push(
      `timing.suspicionMs, ${formatDuration(suspicionMs)}, is above timing.electionTimeoutMs, ` +
        `${formatDuration(electionTimeoutMs)}; ` +
        `set timing.suspicionMs to ${formatDuration(electionTimeoutMs)} or less`,
    );
  }
  return problems;
}

function sizes({ config: { produce } }: Resolved): string[] {
  const problems: string[] = [];
  if (produce.recordBytesMax + BATCH_OVERHEAD_BYTES > produce.batchBytesMax) {
    problems.push(
      `a record of produce.recordBytesMax, ${formatBytes(produce.recordBytesMax)}, ` +
        `does not fit into a batch of produce.batchBytesMax, ${formatBytes(produce.batchBytesMax)}; ` +
        `set the first to ${formatBytes(produce.batchBytesMax - BATCH_OVERHEAD_BYTES)} or less`,
    );
  }
  return problems;
}

/** Whether servers at the two addresses would need the same port of the same interface. */
const collide = (a: string, b: string): boolean =>
  portOf(a) !== 0 && portOf(a) === portOf(b) && (hostOf(a) === hostOf(b) || isWildcard(a) || isWildcard(b));

/** Returns the setting whose server needs the port of `http.listen`, if there is one. */
export function httpPortTakenBy({ http, listen, peerListen }: Config): "listen" | "peerListen" | undefined {
  if (http.listen === "off") return undefined;
  if (collide(http.listen, listen)) return "listen";
  return collide(http.listen, peerListen) ? "peerListen" : undefined;
}

function addressing({ config, origins }: Resolved): string[] {
  const problems: string[] = [];
  const { listen, peerListen } = config;
  if (collide(listen, peerListen))
    problems.push(`listen and peerListen are both port ${portOf(listen)}; set different ports`);
  const sameAsHttp = httpPortTakenBy(config);
  // Without a choice of the user, the broker runs without HTTP: settings that worked before there was HTTP still work.
  if (sameAsHttp !== undefined && origins["http.listen"] !== "default") {
    problems.push(
      `http.listen and ${sameAsHttp} are both port ${portOf(config.http.listen)}; ` +
        "set different ports, or http.listen to off",
    );
  }
  if (isWildcard(listen) && config.advertise === "") {
    problems.push(
      `listen is ${listen}, which no client can dial; ` +
        `set advertise to this machine's name, such as broker-1.example:${portOf(listen) || 9701}`,
    );
  }
  const isFounder = config.peers.some((founder) => founder.nodeId === config.nodeId);
  if (isWildcard(peerListen) && config.peerAdvertise === "" && !isFounder) {
    problems.push(
      `peerListen is ${peerListen}, which no broker can dial; ` +
        `set peerAdvertise to this machine's name, such as broker-1.example:${portOf(peerListen) || 9801}`,
    );
  }
  return problems;
}

function listenerAddressing({ config }: Resolved): string[] {
  const listening = listeningAddresses(config);
  const collisions = listening.flatMap(([setting, listen], place) =>
    listening
      .filter(([, other], at) => isListenerAddress(config.protocols, setting) && at < place && collide(listen, other))
      .map(([other]) => `${setting} and ${other} are both port ${portOf(listen)}; set different ports`),
  );
  const wildcards = listenersOn(config).flatMap(({ settingNames, listen, advertise, usualPort }) => {
    const remedy = `set it to this machine's name, such as broker-1.example:${portOf(listen) || usualPort}`;
    return isWildcard(advertise)
      ? `${settingNames.advertise} is ${advertise}, which no client can dial; ${remedy}`
      : [];
  });
  return [...collisions, ...wildcards];
}

function membership({ config, origins }: Resolved): string[] {
  const { nodeId, peers, join } = config;
  if (peers.length === 0 && join.length === 0) return [];
  const problems: string[] = [];
  if (origins.nodeId === "default") {
    problems.push(
      "nodeId is not set, and each broker of a cluster needs its own; " +
        "set --node-id, QUIRE_NODE_ID or nodeId in the file",
    );
  }
  if (peers.length > 0 && origins.nodeId !== "default" && !peers.some((founder) => founder.nodeId === nodeId)) {
    problems.push(
      `nodeId ${nodeId} is not among peers (${peers.map((founder) => founder.nodeId).join(", ")}); ` +
        `add ${nodeId}@host:port, or set join instead`,
    );
  }
  return problems;
}
