/**
 * Decides the next step of a broker that belongs to no cluster. The functions are pure. `formation.ts` carries out
 * their decisions.
 */

import { toQuireError } from "../../../base/errors.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../base/feature-level.ts";
import type { NodeId } from "../../../base/ids.ts";
import type { BrokerInfo } from "../view.ts";
import { decodeFoundingRecord, type FoundingRecord, founderOf } from "./cluster-membership.ts";
import type { ProbeAnswer } from "./formation-types.ts";
import { whyTooOld } from "./older-broker.ts";
import { canonicalPeerList, type FoundingPeer } from "./peer-list.ts";

export interface Probed {
  readonly peerAddress: string;
  /** The node id in the peer list; undefined for a join address. */
  readonly nodeId: NodeId | undefined;
  /** Undefined if the broker did not answer. */
  readonly answer: ProbeAnswer | undefined;
}

export interface FormationSituation {
  readonly self: BrokerInfo;
  /** The founders, including this broker. Empty for a broker that was started with join addresses. */
  readonly peers: readonly FoundingPeer[];
  /** The outcomes of the probes of all founders except this broker, and of all join addresses. */
  readonly probed: readonly Probed[];
  /** The outcome of the probe of a broker that has called this one to its cluster. Undefined if none has called. */
  readonly caller?: Probed | undefined;
  /** Why this broker must not create a cluster. It may still join one. */
  readonly foundingObstacle?: string | undefined;
}

export type FormationStep =
  /**
   * This broker creates the cluster. All founders answer and have empty disks, and this broker has the lowest node id.
   */
  | {
      readonly kind: "found";
      readonly brokers: readonly BrokerInfo[];
      readonly peerList: string;
      /** The highest feature level that all founders support. */
      readonly featureLevel: number;
    }
  /** This broker accepts a founding record that names this broker and its present disk. */
  | { readonly kind: "accept"; readonly founding: FoundingRecord }
  /** This broker joins a cluster that was founded without this broker's present disk. */
  | { readonly kind: "join"; readonly founding: FoundingRecord; readonly through: readonly string[] }
  | { readonly kind: "wait"; readonly why: string }
  /** Only an operator can solve the problem. This broker keeps trying meanwhile. */
  | { readonly kind: "problem"; readonly why: string };

/**
 * Returns this broker's next step. A cluster is founded only when every founder answers and has an empty disk, and only
 * by the founder with the lowest node id. The founding record names each founder's incarnation. A broker with a new
 * disk therefore never accepts a record for its former disk, however late the record arrives.
 *
 * The peer list is ignored if a cluster answers at a join address. That cluster may have replaced all its founders, and
 * they must not found a second one. Without a join address, founders learn of such a cluster only from its calls
 * (`founder-calls.ts`).
 */
export function decideFormation({ self, peers, probed, caller, foundingObstacle }: FormationSituation): FormationStep {
  const joinable = probed.filter(({ nodeId }) => nodeId === undefined);
  if (peers.length === 0 || joinable.some(({ answer }) => answer?.state === "formed"))
    return decide({ self, peers: [], probed: joinable });
  const step = decide({ self, peers, probed: probed.filter(({ nodeId }) => nodeId !== undefined) });
  if (caller !== undefined && (step.kind === "found" || step.kind === "wait"))
    return answerCall(caller, { self, peers });
  return step.kind === "found" && foundingObstacle !== undefined ? { kind: "problem", why: foundingObstacle } : step;
}

/**
 * Joins the caller's cluster if this broker has the peer list of that cluster. With another list, it may be a different
 * broker that only has the address of a member, and its registration would retire that member's disk.
 */
function answerCall(caller: Probed, { self, peers }: Pick<FormationSituation, "self" | "peers">): FormationStep {
  const formed = formedOf([caller]);
  const [first] = typeof formed === "string" ? [] : formed;
  const step = first && joinOrAccept(first.founding, [first.through], { self, peers, probed: [caller] });
  if (step !== undefined && step.kind !== "problem") return step;
  const why =
    step?.why ??
    (typeof formed === "string"
      ? formed
      : "it does not answer now; start it, or set join to the peer address of a running broker");
  return {
    kind: "problem",
    why:
      `the broker at ${caller.peerAddress} has called this broker to an existing cluster, but ${why}. ` +
      "To create another cluster instead, start all founders once with newCluster: true",
  };
}

/** `situation.probed` contains either founders or join addresses. */
function decide(situation: FormationSituation): FormationStep {
  const { self, peers, probed } = situation;
  const conflict = conflictWith(situation);
  if (conflict !== undefined) return { kind: "problem", why: conflict };
  const formed = formedOf(probed);
  if (typeof formed === "string") return { kind: "problem", why: formed };
  const [first] = formed;
  if (first !== undefined)
    return joinOrAccept(
      first.founding,
      formed.map(({ through }) => through),
      situation,
    );

  const missing = probed
    .filter(({ answer }) => answer === undefined)
    .map(({ nodeId, peerAddress }) => (nodeId === undefined ? peerAddress : `broker ${nodeId} (${peerAddress})`));
  if (peers.length === 0) {
    const silence =
      `no answer from ${missing.join(", ")}; ` +
      "join must name the peer address of a running broker, and a cluster that requires TLS answers only with TLS";
    return { kind: "wait", why: missing.length > 0 ? silence : "none of the join addresses belongs to a cluster yet" };
  }
  const joining = probed.find(({ answer }) => answer?.state === "joining");
  if (joining !== undefined) return { kind: "wait", why: `broker ${joining.nodeId} is about to become a member` };
  if (missing.length > 0) return { kind: "wait", why: `no answer from ${missing.join(", ")}` };
  const lowest = Math.min(...peers.map((peer) => peer.nodeId));
  if (self.nodeId !== lowest) return { kind: "wait", why: `broker ${lowest} must create the cluster first` };
  const answers = probed.flatMap(({ answer }) => (answer === undefined ? [] : [answer]));
  return {
    kind: "found",
    brokers: [self, ...answers.map(({ broker }) => broker)],
    peerList: canonicalPeerList(peers),
    featureLevel: Math.min(NEWEST_FEATURE_LEVEL, ...answers.map(({ featureLevel }) => featureLevel)),
  };
}

function joinOrAccept(
  founding: FoundingRecord,
  through: readonly string[],
  { self, peers, probed }: FormationSituation,
): FormationStep {
  if (founderOf(founding, self) !== undefined) return { kind: "accept", founding };
  const own = canonicalPeerList(peers);
  // If the addresses of founders have changed, their present peer lists differ from the list in the founding record.
  // This broker's list only has to equal one of these lists.
  const lists = [
    founding.peerList,
    ...probed.flatMap(({ answer }) => (answer?.state === "formed" ? [answer.founders] : [])),
  ];
  if (peers.length > 0 && !lists.includes(own)) {
    return {
      kind: "problem",
      why:
        `the cluster was founded with the peers ${founding.peerList}, but this broker has the peers ${own}; ` +
        "give this broker the same list, or set join instead of peers to add it to that cluster",
    };
  }
  return { kind: "join", founding, through };
}

/**
 * Returns the founding records of the probed brokers. If a record is invalid, or if the records are of different
 * clusters, returns a description of the problem.
 */
function formedOf(probed: readonly Probed[]): { founding: FoundingRecord; through: string }[] | string {
  const formed: { founding: FoundingRecord; through: string }[] = [];
  for (const { answer, peerAddress } of probed) {
    if (answer?.foundingRecord === undefined) continue;
    try {
      formed.push({ founding: decodeFoundingRecord(answer.foundingRecord), through: peerAddress });
    } catch (error) {
      return `broker ${answer.broker.nodeId} at ${peerAddress}: ${toQuireError(error).message}`;
    }
  }
  const ids = [...new Set(formed.map(({ founding }) => founding.clusterId))];
  if (ids.length > 1)
    return (
      "the peers belong to different clusters: " +
      `${formed.map(({ founding, through }) => `${through} to ${founding.clusterId}`).join(", ")}`
    );
  return formed;
}

/**
 * Returns a description of the first contradiction between the answers, the peer list and this broker; undefined if
 * there is none.
 */
function conflictWith({ self, peers, probed }: FormationSituation): string | undefined {
  const own = canonicalPeerList(peers);
  const incarnations = new Map<string, NodeId>([[self.incarnation, self.nodeId]]);
  for (const { nodeId, peerAddress, answer } of probed) {
    if (answer === undefined) continue;
    const { broker, state, founders } = answer;
    const tooOld = whyTooOld(answer);
    if (tooOld !== undefined) return tooOld;
    if (nodeId !== undefined && broker.nodeId !== nodeId)
      return `the peer list has broker ${nodeId} at ${peerAddress}, but broker ${broker.nodeId} answers there`;
    if (nodeId === undefined && broker.nodeId === self.nodeId && broker.incarnation !== self.incarnation) {
      return (
        `a broker with node id ${broker.nodeId} is already running at ${peerAddress}; ` +
        "give this broker another node id"
      );
    }
    const twin = incarnations.get(broker.incarnation);
    if (twin !== undefined && twin !== broker.nodeId)
      return `brokers ${twin} and ${broker.nodeId} have copies of the same data folder; empty the folder of one of them`;
    incarnations.set(broker.incarnation, broker.nodeId);
    if (peers.length > 0 && state !== "formed" && founders !== own) {
      return (
        `broker ${broker.nodeId} was started with the peers ${founders || "(none)"}, and this broker with ${own}; ` +
        "give all founders the same list"
      );
    }
  }
  return undefined;
}
