import { METADATA_REPLICA_SET, type NodeId, type ReplicaSetId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import { Backoff } from "../../base/retry.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import { filterSliced, runSliced, type Sliced, scan } from "../../base/scheduler/sliced.ts";
import { delay } from "../../base/waiting.ts";
import { scanPartitions } from "./all-topics.ts";
import type { CompletenessReport, IncompleteReplica, Quorums } from "./completeness.ts";
import { type Goals, judge, quorumsInEffect, type ReplicaSetMembers, Reports } from "./completeness-judge.ts";
import type { ClusterView, PartitionInfo, TopicInfo } from "./view.ts";

export interface Completeness {
  readonly incomplete: readonly IncompleteReplica[];
  /**
   * The estimated time until all replicas of a broker are complete, at the rate measured during the survey. Brokers
   * without a known rate are left out.
   */
  readonly remainingMs: ReadonlyMap<NodeId, number>;
  /** The quorums that the replica sets use, as far as they are known. Only a survey of a topic asks for all. */
  readonly quorums?: ReadonlyMap<ReplicaSetId, Quorums>;
}

export interface CompletenessSurveyOptions {
  readonly view: ClusterView;
  /**
   * Requests the report of a live broker, which may be this one, on the given replica sets. An empty list means all
   * replica sets.
   */
  readonly report: (from: NodeId, ids: readonly ReplicaSetId[]) => Promise<CompletenessReport>;
  /** Returns the brokers whose replicas of the cluster metadata should be voters. */
  readonly metadataVoters: () => readonly NodeId[];
  readonly clock: Clock;
  readonly lane: Pick<Lane, "each">;
}

/**
 * The time after which a survey does not collect the reports again. It is long enough for replicas that are slightly
 * behind to reach the commit index from the beginning of the survey.
 */
const REACH_MS_MAX = 1_000;
const RATE_MS_MIN = REACH_MS_MAX / 2;
const PAUSE_MS_MIN = 10;
const PAUSE_MS_MAX = 250;

/**
 * Finds incomplete replicas. Collects the reports of all live brokers, and collects them again for up to about a second
 * while an incomplete replica may still become complete.
 */
export class CompletenessSurvey {
  readonly #options: CompletenessSurveyOptions;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<Completeness> | undefined;

  constructor(options: CompletenessSurveyOptions) {
    this.#options = options;
  }

  /**
   * Surveys all replicas of the cluster, including those of its metadata. A call during a running survey gets the
   * result of the next survey, because the reports of the running survey may be older than the call.
   */
  ofCluster(): Promise<Completeness> {
    this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      const answer = runSliced(this.#options.lane, this.#allSets()).then((sets) => this.#survey(sets, []));
      this.#running = answer.catch(() => undefined);
      return answer;
    });
    return this.#next;
  }

  ofTopic(topic: TopicInfo): Promise<Completeness> {
    return this.#survey(
      topic.assignments.map(membersOf),
      topic.assignments.map(({ replicaSetId }) => replicaSetId),
    );
  }

  /** Returns the quorums that the partitions of the topics use, as far as they are known. Asks each broker once. */
  async quorumsOf(topics: readonly TopicInfo[]): Promise<ReadonlyMap<ReplicaSetId, Quorums>> {
    const ids = topics.flatMap(({ assignments }) => assignments.map(({ replicaSetId }) => replicaSetId));
    const quorums = new Map<ReplicaSetId, Quorums>();
    if (ids.length > 0) await this.#collect(ids, quorums);
    return quorums;
  }

  *#allSets(): Sliced<ReplicaSetMembers[]> {
    const { view, metadataVoters } = this.#options;
    const voters = metadataVoters();
    // A metadata learner on a broker that is down is not counted as incomplete, because no quorum needs it.
    const nodeIds = view
      .brokers()
      .map(({ nodeId }) => nodeId)
      .filter((nodeId) => voters.includes(nodeId) || view.isAlive(nodeId));
    const sets: ReplicaSetMembers[] = [{ replicaSetId: METADATA_REPLICA_SET, nodeIds }];
    yield* scanPartitions(view, (partition) => sets.push(membersOf(partition)));
    return sets;
  }

  /** @param about the ids of the replica sets, which are passed to `report`; empty for a survey of the whole cluster */
  async #survey(sets: readonly ReplicaSetMembers[], about: readonly ReplicaSetId[]): Promise<Completeness> {
    const { clock, lane } = this.#options;
    const beganMs = clock.monotonicMs();
    const goals: Goals = new Map();
    const quorums = new Map<ReplicaSetId, Quorums>();
    let incomplete = await this.#judgeAll(sets, about, goals, quorums);
    const before = await runSliced(lane, missingBytes(incomplete));
    const backoff = new Backoff(PAUSE_MS_MIN, PAUSE_MS_MAX);
    while (incomplete.some(mayReach) && clock.monotonicMs() - beganMs < REACH_MS_MAX) {
      await delay(clock, backoff.next());
      const rest = await runSliced(lane, setsWith(incomplete, sets));
      incomplete = await this.#judgeAll(
        rest,
        rest.map(({ replicaSetId }) => replicaSetId),
        goals,
        quorums,
      );
    }
    const elapsedMs = clock.monotonicMs() - beganMs;
    const remainingMs = remaining(before, await runSliced(lane, missingBytes(incomplete)), elapsedMs);
    return { incomplete, remainingMs, quorums };
  }

  /** Collects the reports once. Updates `goals` and `quorums`. */
  async #judgeAll(
    sets: readonly ReplicaSetMembers[],
    about: readonly ReplicaSetId[],
    goals: Goals,
    quorums: Map<ReplicaSetId, Quorums>,
  ): Promise<readonly IncompleteReplica[]> {
    const { view, lane } = this.#options;
    const reports = await this.#collect(about, quorums);
    return await runSliced(lane, judge(sets, { reports, goals, isAlive: (id) => view.isAlive(id) }));
  }

  /** Returns the reports of all live brokers. Updates `quorums`. */
  async #collect(about: readonly ReplicaSetId[], quorums: Map<ReplicaSetId, Quorums>): Promise<Reports> {
    const { view, report, lane } = this.#options;
    const reports = new Reports();
    const alive = view.brokers().filter(({ nodeId }) => view.isAlive(nodeId));
    // A broker whose report fails is left out of `reports`.
    await Promise.allSettled(
      alive.map(async ({ nodeId }) => runSliced(lane, reports.add(nodeId, await report(nodeId, about)))),
    );
    const noteQuorums = (id: ReplicaSetId): void => {
      const used = quorumsInEffect(reports.own(id));
      if (used !== undefined) quorums.set(id, used);
    };
    if (about.length > 0) await runSliced(lane, scan(about, noteQuorums));
    return reports;
  }
}

/**
 * Whether the replica may become complete during the survey. A replica takes longer if its broker is down or a report
 * is missing.
 */
const mayReach = ({ condition }: IncompleteReplica): boolean => condition !== "down" && condition !== "unknown";

const membersOf = ({ replicaSetId, replicas }: PartitionInfo): ReplicaSetMembers => ({
  replicaSetId,
  nodeIds: replicas.map(({ nodeId }) => nodeId),
});

function* setsWith(
  replicas: readonly IncompleteReplica[],
  sets: readonly ReplicaSetMembers[],
): Sliced<ReplicaSetMembers[]> {
  const ids = new Set<ReplicaSetId>();
  yield* scan(replicas, ({ replicaSetId }) => ids.add(replicaSetId));
  return yield* filterSliced(sets, ({ replicaSetId }) => ids.has(replicaSetId));
}

/** Returns the number of bytes that the replicas of each broker lack; undefined if the number is unknown. */
function* missingBytes(incomplete: readonly IncompleteReplica[]): Sliced<ReadonlyMap<NodeId, number | undefined>> {
  const bytes = new Map<NodeId, number | undefined>();
  yield* scan(incomplete, ({ nodeId, missing }) => {
    const sum = bytes.has(nodeId) ? bytes.get(nodeId) : 0;
    bytes.set(nodeId, missing === undefined || sum === undefined ? undefined : sum + missing.bytes);
  });
  return bytes;
}

function remaining(
  before: ReadonlyMap<NodeId, number | undefined>,
  now: ReadonlyMap<NodeId, number | undefined>,
  elapsedMs: number,
): ReadonlyMap<NodeId, number> {
  const left = new Map<NodeId, number>();
  if (elapsedMs < RATE_MS_MIN) return left;
  for (const [nodeId, bytes = 0] of now) {
    const done = (before.get(nodeId) ?? 0) - bytes;
    if (bytes > 0 && done > 0) left.set(nodeId, Math.round((bytes / done) * elapsedMs));
  }
  return left;
}
