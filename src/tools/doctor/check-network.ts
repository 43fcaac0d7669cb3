/** Checks the broker's own addresses, and judges the answers of the other brokers. */
import { resolve } from "node:path";
import { toQuireError } from "../../base/errors.ts";
import { decodeFoundingRecord } from "../../core/cluster/formation/cluster-membership.ts";
import type { ProbeAnswer } from "../../core/cluster/formation/formation-types.ts";
import type { Identity } from "../../core/storage/identity.ts";
import { advertisedAddress, freeAddress } from "../../node/addresses.ts";
import { clientsOf, listenersOn, sharedSettingsOf } from "../../server/config/listeners.ts";
import { listeningAddresses } from "../../server/config/listening-addresses.ts";
import type { Config } from "../../server/config/settings.ts";
import { moveAwayCommand } from "./check-folder.ts";
import { type Finding, ok, problem, refusal, warning } from "./finding.ts";
import { type Probe, whyUnreachable, whyUnresolved } from "./probe-broker.ts";

export interface PeerAddress {
  /** Undefined for an address in `join`. */
  readonly nodeId: number | undefined;
  readonly address: string;
}

export interface ProbedPeer extends PeerAddress {
  readonly probe: Probe;
}

export const peerName = ({ nodeId, address }: PeerAddress): string =>
  nodeId === undefined ? `the broker at ${address}` : `broker ${nodeId} at ${address}`;

/** The address at which clients reach the broker. */
export const clientAddressOf = ({ advertise, listen }: Config): string => advertise || listen;

export const peerAddressOf = ({ peerAdvertise, peers, nodeId, peerListen }: Config): string =>
  peerAdvertise || peers.find((peer) => peer.nodeId === nodeId)?.address || peerListen;

export async function checkOwnAddresses(config: Config, isRunning: boolean): Promise<Finding[]> {
  const findings: Finding[] = [];
  const listening = listeningAddresses(config);
  for (const [setting, address] of isRunning ? [] : listening) {
    // The supervisor keeps a shared port open for the other brokers of the machine.
    if (sharedSettingsOf(config).includes(setting)) continue;
    // A broker that waits for the upgrade of its cluster holds ports, but has not opened its folder.
    const meaning =
      `The broker ${setting === "http.listen" ? "cannot serve its console, metrics and probes" : "does not start"}. ` +
      "If it holds the port itself, it is still starting, and its log says what it waits for.";
    await freeAddress(setting, address).catch((thrown: unknown) =>
      findings.push(refusal("network", toQuireError(thrown).message, meaning)),
    );
  }
  const advertised = [
    ["Clients", clientAddressOf(config), "listen and advertise"],
    ["Other brokers", peerAddressOf(config), "peerListen, peerAdvertise and peers"],
    ...listenersOn(config).map(
      (one) => [clientsOf(one), advertisedAddress(config, one), Object.values(one.settingNames).join(" and ")] as const,
    ),
  ] as const;
  for (const [who, address, settings] of advertised.filter(([, address]) => !address.endsWith(":0"))) {
    const why = (await whyUnresolved(address)) ?? (isRunning ? await whyUnreachable(address) : undefined);
    if (why === undefined) continue;
    findings.push(
      problem("network", `this broker's address ${address}: ${why}`, {
        meaning:
          `${who} cannot reach the broker there. ` +
          "A broker opens its port for clients only when it belongs to a cluster.",
        remedy: `Check the settings ${settings}, DNS and the firewall, and read the broker's log.`,
      }),
    );
  }
  if (findings.length > 0) return findings;
  return [
    ok(
      "network",
      isRunning
        ? "the broker accepts connections at its addresses"
        : `can listen at ${listening.map(([, at]) => at).join(", ")}`,
    ),
  ];
}

export interface PeerSituation {
  readonly config: Config;
  readonly identity: Identity | undefined;
  /** The brokers that are known to run, because they or others have reported it. */
  readonly running: ReadonlySet<number>;
  /** The reason that a TLS handshake with this address has logged. */
  readonly tlsFailureAt: (address: string) => string | undefined;
}

export function judgePeer(peer: ProbedPeer, situation: PeerSituation): Finding {
  const { probe, address } = peer;
  if (probe.kind === "answer") return judgeAnswer(peer, probe.answer, situation);
  const meaning = "This broker cannot replicate with it.";
  if (probe.kind === "name")
    return problem("network", `${peerName(peer)}: ${probe.why}`, {
      meaning,
      remedy: "Correct the name in DNS, or in peers or join.",
    });
  const tlsFailure = situation.tlsFailureAt(address);
  if (tlsFailure === undefined && situation.running.has(peer.nodeId ?? 0)) {
    const why = probe.kind === "connection" ? probe.why : "it accepts connections, but does not answer";
    return problem("network", `${peerName(peer)} runs, but the link to it is broken: ${why}`, {
      meaning,
      remedy:
        "Check the network and the firewall between this machine and that address, " +
        "and that both brokers have the same tls.mode.",
    });
  }
  if (probe.kind === "connection") {
    const remedy = "Start that broker, or open the firewall for its port. If it runs, use quire doctor on its machine.";
    return problem("network", `${peerName(peer)}: ${probe.why}`, { meaning, remedy });
  }
  return problem(
    "network",
    `${peerName(peer)} accepts connections, ` +
      `but ${tlsFailure === undefined ? `does not answer: ${probe.why}` : `TLS fails: ${tlsFailure}`}`,
    {
      meaning,
      remedy:
        "Check that this is its port for brokers, " +
        "and that both brokers have the same tls.mode and certificates from the same authority.",
    },
  );
}

function judgeAnswer(
  peer: PeerAddress,
  { broker, clusterId, foundingRecord }: ProbeAnswer,
  { config, identity }: PeerSituation,
): Finding {
  const name = peerName(peer);
  const own = identity?.clusterId;
  const recoveredFrom = (foundingRecord && decodeFoundingRecord(foundingRecord).recoveredFrom) ?? [];
  if (own !== undefined && recoveredFrom.includes(own)) {
    const folder = resolve(config.dataFolder);
    return problem("network", `${name} has recovered the cluster without this data folder`, {
      meaning:
        "The folder can never rejoin, and the broker stops when it meets that cluster. " +
        "The folder may contain records that the recovery lost.",
      remedy:
        "If this broker is a survivor of that recovery, " +
        "run the same quire doctor recover here. Otherwise move the folder away, and start the broker.",
      command: moveAwayCommand(folder, "lost"),
    });
  }
  if (peer.nodeId !== undefined && broker.nodeId !== peer.nodeId) {
    const advice = {
      meaning: "The brokers refuse this connection.",
      remedy: "Correct peers, or the node id of that broker.",
    };
    return problem("network", `broker ${broker.nodeId} answers at ${peer.address}, not broker ${peer.nodeId}`, advice);
  }
  if (own !== undefined && clusterId !== undefined && clusterId !== own) {
    const advice = {
      meaning: "The brokers refuse each other.",
      remedy: "Correct the address, or the setting dataFolder of the broker that is in the wrong cluster.",
    };
    return problem("network", `${name} belongs to cluster ${clusterId}, and this broker to ${own}`, advice);
  }
  if (own !== undefined && clusterId === undefined) {
    return warning("network", `${name} has an empty data folder, and has not joined yet`, {
      meaning: "It counts in no quorum. It can join only while the cluster has a controller.",
      remedy: "Read its log, which says what it waits for.",
    });
  }
  const usesTls = config.tls.certFile !== "" && config.tls.mode !== "allow";
  return ok(
    "network",
    `${name} answers${usesTls ? " with TLS" : ""}${own === undefined ? "" : ", and belongs to this cluster"}`,
  );
}
