/**
 * Defines which replicas are complete. A survey asks all brokers for reports on their replicas. A replica is complete
 * if it has on disk every entry that was committed when the survey began, is in the term of its leader, and votes if it
 * should be a voter. Entries that are committed during the survey do not count. Otherwise, a replica that is a few
 * milliseconds behind might never be complete under load.
 *
 * Every broker reports on its own replicas, and reports the commit index of each replica set that it leads. The
 * replicas exchange no messages for this, so sleeping replica sets are not woken.
 *
 * Two decisions deliberately require less than a complete replica: when a learner may vote (`learner-catch-up.ts`), and
 * when a voter may become the leader (`transfer-leader.ts`).
 */

import type { ReplicaCondition } from "../../base/cluster/replica-condition.ts";
import {
  indexPlus,
  type LogIndex,
  logIndex,
  type NodeId,
  type ReplicaId,
  type ReplicaSetId,
  type Term,
} from "../../base/ids.ts";
import { type Sliced, scan } from "../../base/scheduler/sliced.ts";
import type { ParkedReplica, Replica, ReplicaManager } from "../replica/replica-ports.ts";
import type { TargetConfiguration } from "./metadata/metadata-state.ts";

/** An estimated number of records and their size. */
export interface Amount {
  readonly records: number;
  readonly bytes: number;
}

export interface IncompleteReplica {
  readonly replicaSetId: ReplicaSetId;
  readonly nodeId: NodeId;
  readonly condition: ReplicaCondition;
  /** The amount of data that the replica lacks; undefined if unknown. */
  readonly missing: Amount | undefined;
}

/**
 * The part of a report that only a leader provides. A former leader that has not learned of the new term provides this
 * part too. The reports of the voters then show the new term.
 */
export interface Leading {
  readonly committed: LogIndex;
  readonly voters: readonly ReplicaId[];
  readonly readQuorum: number;
}

/** The N, W and R of a replica set. */
export interface Quorums {
  readonly replicas: number;
  readonly writeQuorum: number;
  readonly readQuorum: number;
}

/** The quorums in the configuration of one replica. */
export interface OwnQuorums extends Quorums {
  /** Whether the configuration is joint. The quorums are then the former ones, which still count. */
  readonly isChanging: boolean;
  /** See `Configuration.basis`. */
  readonly basis: number;
}

/** A broker's report on one of its replicas. */
export interface OwnReplica {
  readonly replicaSetId: ReplicaSetId;
  readonly replicaId: ReplicaId;
  readonly term: Term;
  /** The last log index up to which the replica's log on disk is known to equal the log of this term's leader. */
  readonly match: LogIndex;
  /** Present if the replica is a leader that may serve clients, or is parked. */
  readonly leading: Leading | undefined;
  /** `complete` if the broker knows of no problem, otherwise `failed` or `doubt`. */
  readonly condition: ReplicaCondition;
  /** Absent in a report on all replica sets, which must stay small. */
  readonly quorums?: OwnQuorums;
}

export interface CompletenessReport {
  readonly own: readonly OwnReplica[];
  /** The incomplete replicas of the replica sets that the reporting broker leads. */
  readonly lagging: readonly IncompleteReplica[];
}

export interface ReportOptions {
  readonly host: Pick<ReplicaManager, "get" | "all" | "parked">;
  readonly targetOf: (id: ReplicaSetId) => TargetConfiguration | undefined;
}

/** Returns this broker's report on the given replica sets, or on all if the list is empty. */
export function* reportCompleteness(
  { host, targetOf }: ReportOptions,
  ids: readonly ReplicaSetId[],
): Sliced<CompletenessReport> {
  const report = { own: [] as OwnReplica[], lagging: [] as IncompleteReplica[] };
  const all = (): ReplicaSetId[] => [...host.all(), ...(host.parked?.all() ?? [])].map((each) => each.replicaSetId);
  yield* scan(ids.length === 0 ? all() : ids, (id) => {
    // A replica may be removed or replaced between two slices.
    const row = host.parked?.get(id);
    const target = row && targetOf(id);
    if (row !== undefined && target !== undefined) {
      const own = parkedReplica(row, target);
      report.own.push(ids.length === 0 ? own : { ...own, quorums: quorumsOf(target) });
    }
    const replica = host.get(id);
    if (replica === undefined) return;
    const own = ownReplica(replica);
    report.own.push(ids.length === 0 ? own : { ...own, quorums: quorumsOf(replica.configuration) });
    if (replica.serving) report.lagging.push(...lagging(replica, targetOf(id)));
  });
  return report;
}

function ownReplica(replica: Replica): OwnReplica {
  const { replicaSetId, replicaId, term, serving, commitIndex, configuration, failure, log } = replica;
  const progress = replica.progressOf(replicaId);
  const isInDoubt = log.doubt !== undefined || progress?.isInDoubt === true;
  return {
    replicaSetId,
    replicaId,
    term,
    match: progress?.match ?? logIndex(0),
    leading: serving
      ? {
          committed: commitIndex,
          voters: configuration.voters.map((voter) => voter.replicaId),
          readQuorum: configuration.r,
        }
      : undefined,
    condition: failure !== undefined ? "failed" : isInDoubt ? "doubt" : "complete",
  };
}

/** All members had its whole log when it was parked, so it vouches for that term like a leader. */
function parkedReplica({ replicaSetId, replicaId, parking }: ParkedReplica, target: TargetConfiguration): OwnReplica {
  const { term, lastIndex } = parking;
  const voters = target.voters.map((voter) => voter.replicaId);
  const leading = { committed: lastIndex, voters, readQuorum: target.r };
  return { replicaSetId, replicaId, term, match: lastIndex, leading, condition: "complete" };
}

const quorumsOf = ({ voters, w, r, incoming, basis = 0 }: Replica["configuration"]): OwnQuorums => ({
  replicas: voters.length,
  writeQuorum: w,
  readQuorum: r,
  isChanging: incoming !== undefined,
  basis,
});

function lagging(leader: Replica, target: TargetConfiguration | undefined): IncompleteReplica[] {
  const { replicaSetId, log, commitIndex } = leader;
  const { voters = [], learners = [] } = target ?? {};
  return [...voters, ...learners].flatMap((member): IncompleteReplica[] => {
    // A replica that has not been added to the configuration of its replica set is assumed to have no entries.
    const { match, takesSnapshot, votes } = leader.progressOf(member.replicaId) ?? {
      match: logIndex(0),
      takesSnapshot: false,
      votes: false,
    };
    const isMeantToVote = voters.includes(member);
    const condition = takesSnapshot ? "snapshot" : isMeantToVote && !votes ? "joining" : "behind";
    if (condition === "behind" && (match === undefined || match >= commitIndex)) return [];
    return [
      {
        replicaSetId,
        nodeId: member.nodeId,
        condition,
        missing: match === undefined ? undefined : amountAfter(log, copiedAfter(leader, match)),
      },
    ];
  });
}

/**
 * Returns the log index after which a follower copies entries. One that is empty, or behind the leader's log, skips
 * those in the object store.
 */
export const copiedAfter = ({ log, machine }: Pick<Replica, "log" | "machine">, match: LogIndex): LogIndex =>
  match === 0 || match < log.logStart.index ? logIndex(Math.max(match, machine.storedThrough?.() ?? 0)) : match;

type MeasuredLog = Pick<Replica["log"], "logStart" | "startOffset" | "endOffset" | "bytes" | "lastIndex" | "segments">;

/** Estimates like `estimateAfter`. The number of records is exact if the entry after `match` is in memory. */
export function amountAfter(log: MeasuredLog & Pick<Replica["log"], "readCached">, match: LogIndex): Amount {
  const { records, bytes } = estimateAfter(log, match);
  const next = indexPlus(match, 1);
  const frame =
    match < log.logStart.index || match >= log.lastIndex ? undefined : log.readCached(next, next, 1, "outline")?.[0];
  return {
    records: frame === undefined ? Math.ceil(records) : log.endOffset - frame.baseOffset,
    bytes: Math.ceil(bytes),
  };
}

/**
 * Estimates how many records and bytes a log contains after the log index `match`, without reading it. They are assumed
 * to be spread evenly over the entries of each segment. The results are not rounded.
 */
export function estimateAfter(log: MeasuredLog, match: LogIndex): Amount {
  const closed = log.segments();
  const closedBytes = closed.reduce((sum, { bytes }) => sum + bytes, 0);
  const head = { last: { index: log.lastIndex }, endOffset: log.endOffset, bytes: log.bytes - closedBytes };
  let records = 0;
  let bytes = 0;
  let before: Pick<typeof head, "last" | "endOffset"> = { last: log.logStart, endOffset: log.startOffset };
  for (const segment of [...closed, head]) {
    const entries = segment.last.index - before.last.index;
    const share = entries === 0 ? 0 : Math.min(1, Math.max(0, (segment.last.index - match) / entries));
    records += share * (segment.endOffset - before.endOffset);
    bytes += share * segment.bytes;
    before = segment;
  }
  return { records, bytes };
}
