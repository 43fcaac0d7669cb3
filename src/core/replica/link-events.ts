import { METADATA_REPLICA_SET, type NodeId, type ReplicaSetId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import { membersOf } from "../consensus/configuration.ts";
import type { Inbox } from "./inbox.ts";
import { type ClaimsOf, orphansOf } from "./leadership-claims.ts";
import { Pace } from "./pace.ts";
import type { PaceLimits } from "./pace-limits.ts";
import type { LocalReplica } from "./replica.ts";
import type { Peers, Replica } from "./replica-ports.ts";
import type { ReplicaTicker } from "./replica-ticker.ts";

export interface LinkEventsOptions {
  readonly self: NodeId;
  readonly peers: Pick<Peers, "queuedBytes">;
  readonly replicas: ReadonlyMap<ReplicaSetId, LocalReplica>;
  readonly inbox: Inbox;
  readonly ticker: Pick<ReplicaTicker, "review" | "isInUse">;
  readonly clock: Clock;
  readonly limits: PaceLimits;
  readonly tickMs: number;
  readonly electionTicks: number;
}

/**
 * Tells the replicas that the link to a broker is down or up, and what that broker leads. The metadata comes first,
 * then the replicas that are in use. Sleeping leaders learn of a returning broker a few at a time, because each of them
 * wakes and probes its replica there.
 */
export class LinkEvents {
  readonly #options: LinkEventsOptions;
  readonly #down = new Set<NodeId>();
  readonly #probes: Pace<LocalReplica>;
  /** The brokers whose return each sleeping leader has not learned yet. */
  readonly #returned = new Map<LocalReplica, readonly NodeId[]>();

  constructor(options: LinkEventsOptions) {
    const { clock, tickMs, electionTicks } = options;
    this.#options = options;
    this.#probes = new Pace({
      clock,
      tickMs,
      runningMax: options.limits.probesMax,
      // The returning broker may have to open its replica first.
      ticksMax: 3 * electionTicks,
      isDone: (leader) => !leader.ticking || !leader.consensus.isProbing,
      start: (leader) => this.reportReturns(leader),
    });
  }

  /** The brokers whose links have gone down. It lacks those that have never connected to this process. */
  get down(): ReadonlySet<NodeId> {
    return this.#down;
  }

  peerDown(nodeId: NodeId): void {
    this.#down.add(nodeId);
    this.#options.inbox.run(this.#eachWith(nodeId, (replica) => replica.step({ kind: "peer-down", nodeId })));
  }

  peerUp(nodeId: NodeId): void {
    this.#down.delete(nodeId);
    this.#options.inbox.run(this.#eachWith(nodeId, (replica) => this.#reportUp(replica, nodeId)));
  }

  /**
   * The sleeping followers of a leader that has resigned get the same events as after a broken link. Followers that
   * only a broken link has woken sleep again if their leader still leads.
   */
  onClaims(claims: ClaimsOf): void {
    this.#options.inbox.run(this.#claimed(claims));
  }

  /** Ends the wait of a leader that has not learned of a returning broker yet, because it needs its members now. */
  reportReturns(leader: LocalReplica): void {
    const returned = this.#returned.size === 0 ? undefined : this.#returned.get(leader);
    if (returned === undefined) return;
    this.forget(leader);
    for (const nodeId of returned) if (!this.#down.has(nodeId)) leader.step({ kind: "peer-up", nodeId });
  }

  /**
   * A new leader assumes that all members are up, and every leader assumes this of a new member. It would never sleep
   * while the broker of one is down, and would accept a transfer to that member. `down` does not suffice
   * here, because it lacks the brokers that have never connected to this process.
   */
  reportDownMembers(replica: Replica): void {
    const { self, peers, replicas } = this.#options;
    for (const { nodeId } of membersOf(replica.configuration)) {
      const isDown = nodeId !== self && peers.queuedBytes(nodeId) === Number.POSITIVE_INFINITY;
      if (isDown) replicas.get(replica.replicaSetId)?.step({ kind: "peer-down", nodeId });
    }
  }

  forget(replica: LocalReplica): void {
    if (this.#returned.delete(replica)) this.#probes.leave(replica);
  }

  stop(): void {
    this.#probes.stop();
    this.#returned.clear();
  }

  #reportUp(replica: LocalReplica, nodeId: NodeId): void {
    const maySleepOn = replica.role === "leader" && !replica.ticking && replica.replicaSetId !== METADATA_REPLICA_SET;
    if (!maySleepOn || this.#probes.enter(replica)) return replica.step({ kind: "peer-up", nodeId });
    const returned = this.#returned.get(replica) ?? [];
    if (!returned.includes(nodeId)) this.#returned.set(replica, [...returned, nodeId]);
  }

  *#eachWith(nodeId: NodeId, visit: (replica: LocalReplica) => void): Iterator<void> {
    const { replicas, ticker, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const inUse: LocalReplica[] = [];
    const idle: LocalReplica[] = [];
    for (const replica of replicas.values()) {
      if (replica.replicaSetId === METADATA_REPLICA_SET) inUse.unshift(replica);
      else (replica.ticking || ticker.isInUse(replica, nowMs) ? inUse : idle).push(replica);
    }
    for (const replica of inUse.concat(idle)) {
      if (replicas.get(replica.replicaSetId) === replica && hasMemberOn(replica, nodeId)) {
        visit(replica);
        ticker.review(replica);
      }
      yield;
    }
  }

  *#claimed(report: ClaimsOf): Iterator<void> {
    const { replicas, ticker } = this.#options;
    const { broker: nodeId, claims, isComplete } = report;
    for (const replica of orphansOf(replicas, report)) {
      replica.step({ kind: "peer-down", nodeId });
      if (!this.#down.has(nodeId)) replica.step({ kind: "peer-up", nodeId });
      yield;
    }
    if (!isComplete) return;
    for (const { replicaSetId, term, leads } of claims) {
      if (this.#down.has(nodeId)) return;
      const replica = replicas.get(replicaSetId);
      if (!leads || replica?.ticking !== true) continue;
      replica.step({ kind: "leader-up", nodeId, term });
      ticker.review(replica);
      yield;
    }
  }
}

function hasMemberOn(replica: LocalReplica, nodeId: NodeId): boolean {
  const { voters, learners, incoming } = replica.configuration;
  const isThere = (member: { nodeId: NodeId }): boolean => member.nodeId === nodeId;
  return (
    voters.some(isThere) ||
    learners.some(isThere) ||
    (incoming?.voters.some(isThere) ?? false) ||
    replica.leader?.nodeId === nodeId
  );
}
