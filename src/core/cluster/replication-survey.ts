import { type LogIndex, METADATA_REPLICA_SET, type NodeId, type ReplicaSetId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import { type Sliced, scan } from "../../base/scheduler/sliced.ts";
import type { ParkedRows, Replica } from "../replica/replica-ports.ts";
import { allTopics } from "./all-topics.ts";
import { type Amount, copiedAfter, estimateAfter } from "./completeness.ts";
import { shownLeader, standsIn } from "./shown-leader.ts";
import type { ClusterView } from "./view.ts";

export interface ReplicationState {
  /** The number of partitions that this broker leads. */
  readonly led: number;
  /** The number of partitions of which this broker has a replica. */
  readonly replicas: number;
  /** The led partitions of which a replica is down or lacks records. */
  readonly underReplicated: ReadonlySet<ReplicaSetId>;
  /** The number of partitions in the cluster whose leader is unknown or not connected. */
  readonly leaderless: number;
  /** What the other brokers lack in the led partitions. Estimated. Contains every broker that has a replica of one. */
  readonly missing: ReadonlyMap<NodeId, Amount>;
}

interface SurveyOptions {
  readonly view: Pick<ClusterView, "self" | "isAlive" | "topics" | "topic" | "leader" | "standIn" | "partitionOf">;
  readonly parked?: Pick<ParkedRows, "all"> | undefined;
  readonly replicas: () => Iterable<Replica>;
  readonly clock: Pick<Clock, "monotonicMs">;
}

interface Findings {
  readonly goals: Map<ReplicaSetId, LogIndex>;
  readonly underReplicated: Set<ReplicaSetId>;
  readonly missing: Map<NodeId, { records: number; bytes: number }>;
}

/** All readers share a result for this time, because with 10,000 partitions a survey takes milliseconds. */
const PERIOD_MS = 1_000;

/**
 * Surveys the replication of the partitions that this broker leads, from what it knows as their leader. Unlike
 * `CompletenessSurvey`, this survey asks no other broker.
 *
 * Under load, every follower lacks the entries of the last milliseconds. A partition therefore counts as
 * under-replicated only if a follower still lacks an entry that was already committed in the previous survey. A new
 * leader has the same time to learn about the logs of its followers.
 */
export class ReplicationSurvey {
  readonly #options: SurveyOptions;
  #state: ReplicationState | undefined;
  #running: Sliced<ReplicationState> | undefined;
  #surveyedMs = 0;
  /**
   * For each partition that was not fully replicated in the last survey: the commit index that all followers have to
   * reach.
   */
  #goals: ReadonlyMap<ReplicaSetId, LogIndex> = new Map();

  constructor(options: SurveyOptions) {
    this.#options = options;
  }

  /** Returns the result of a recent survey. Callers that overlap take the steps of the same one. */
  *state(): Sliced<ReplicationState> {
    while (this.#state === undefined || this.#options.clock.monotonicMs() - this.#surveyedMs >= PERIOD_MS) {
      this.#running ??= this.#survey();
      const step = this.#running.next();
      if (step.done !== true) yield;
      else {
        this.#running = undefined;
        this.#state = step.value;
        this.#surveyedMs = this.#options.clock.monotonicMs();
      }
    }
    return this.#state;
  }

  *#survey(): Sliced<ReplicationState> {
    const findings: Findings = { goals: new Map(), underReplicated: new Set(), missing: new Map() };
    let led = 0;
    let replicas = 0;
    yield* scan(this.#options.replicas(), (replica) => {
      if (replica.replicaSetId === METADATA_REPLICA_SET) return;
      replicas += 1;
      if (!replica.serving) return;
      led += 1;
      this.#surveyFollowers(replica, findings);
    });
    const { view, parked } = this.#options;
    yield* scan(parked?.all() ?? [], ({ replicaSetId }) => {
      replicas += 1;
      if (!standsIn(view, replicaSetId)) return;
      led += 1;
      const members = view.partitionOf(replicaSetId)?.partition.replicas ?? [];
      if (members.some(({ nodeId }) => !view.isAlive(nodeId))) findings.underReplicated.add(replicaSetId);
    });
    this.#goals = findings.goals;
    return {
      led,
      replicas,
      underReplicated: findings.underReplicated,
      leaderless: yield* this.#leaderless(),
      missing: findings.missing,
    };
  }

  #surveyFollowers(leader: Replica, { goals, underReplicated, missing }: Findings): void {
    const { replicaSetId, configuration, commitIndex, log } = leader;
    /** The last committed entry that all followers have; undefined if a follower is down or its log is unknown. */
    let common: LogIndex | undefined = commitIndex;
    let isAnyDown = false;
    // The new replicas of a move come on top of a complete set.
    const joining =
      configuration.learners.length === 0
        ? undefined
        : this.#options.view.partitionOf(replicaSetId)?.partition.move?.joining;
    for (const members of [configuration.voters, configuration.learners]) {
      for (const { replicaId, nodeId } of members) {
        if (replicaId === leader.replicaId || joining?.some((replica) => replica.replicaId === replicaId)) continue;
        const lack = missing.getOrInsertComputed(nodeId, () => ({ records: 0, bytes: 0 }));
        const isDown = !this.#options.view.isAlive(nodeId);
        isAnyDown ||= isDown;
        if (!isDown && (leader.matchOf(replicaId) ?? 0) >= log.lastIndex) continue;
        const progress = leader.progressOf(replicaId);
        if (progress !== undefined) add(lack, log, copiedAfter(leader, progress.probableMatch));
        const match = isDown ? undefined : progress?.match;
        if (match === undefined) common = undefined;
        else if (common !== undefined && match < common) common = match;
      }
    }
    if (common === commitIndex) return;
    const goal = this.#goals.get(replicaSetId);
    const isBehind = isAnyDown || (goal !== undefined && (common === undefined || common < goal));
    if (isBehind) underReplicated.add(replicaSetId);
    goals.set(replicaSetId, common !== undefined && isBehind && goal !== undefined ? goal : commitIndex);
  }

  *#leaderless(): Sliced<number> {
    const { view } = this.#options;
    let leaderless = 0;
    yield* scan(allTopics(view), ({ assignments }) => {
      for (const { replicaSetId } of assignments) if (shownLeader(view, replicaSetId) === undefined) leaderless += 1;
    });
    return leaderless;
  }
}

/** Adds what a follower lacks whose log ends at `match`. */
function add(lack: { records: number; bytes: number }, log: Replica["log"], match: LogIndex): void {
  if (match >= log.lastIndex) return;
  const { records, bytes } = estimateAfter(log, match);
  lack.records += records;
  lack.bytes += bytes;
}
