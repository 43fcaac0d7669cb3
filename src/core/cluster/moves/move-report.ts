/** What the leaders of moving partitions tell the controller. */
import { type LogIndex, logIndex, type NodeId, type ReplicaId, type ReplicaSetId } from "../../../base/ids.ts";
import type { Clock } from "../../../base/ports.ts";
import type { Replica, ReplicaManager } from "../../replica/replica-ports.ts";
import { copiedAfter, estimateAfter } from "../completeness.ts";
import { LearnerCatchUp } from "../learner-catch-up.ts";
import type { ClusterView } from "../view.ts";

export interface MemberReport {
  readonly replicaId: ReplicaId;
  readonly isVoter: boolean;
  readonly isCaughtUp: boolean;
  readonly missingBytes: number;
}

export interface MoveReport {
  readonly replicaSetId: ReplicaSetId;
  /**
   * What a new replica copies: the leader's log, without the entries that it skips because the object store has them.
   */
  readonly bytes: number;
  /** The members of the configuration in force. */
  readonly members: readonly MemberReport[];
  /** `Configuration.basis` if the configuration in force is committed and not joint, otherwise 0. */
  readonly committedBasis: number;
}

/**
 * Asks a broker, which may be this one, about replica sets. The answer leaves out those that the broker does not lead.
 */
export type ReportMoves = (from: NodeId, ids: readonly ReplicaSetId[]) => Promise<readonly MoveReport[]>;

/** Reports on the replica sets that this broker leads. */
export class MoveReporter {
  readonly #host: Pick<ReplicaManager, "get">;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #catchUp = new LearnerCatchUp();
  #asked: readonly ReplicaSetId[] = [];

  constructor(host: Pick<ReplicaManager, "get">, clock: Pick<Clock, "monotonicMs">) {
    this.#host = host;
    this.#clock = clock;
  }

  report(ids: readonly ReplicaSetId[]): MoveReport[] {
    const asked = new Set(ids);
    for (const id of this.#asked) if (!asked.has(id)) this.#catchUp.forget(id);
    this.#asked = ids;
    return ids.flatMap((id) => {
      const replica = this.#host.get(id);
      return replica?.serving === true ? this.#reportOf(replica) : [];
    });
  }

  #reportOf(leader: Replica): MoveReport {
    const { replicaSetId, log, configuration } = leader;
    const { voters, learners, incoming, basis = 0 } = configuration;
    const ids = new Set([...voters, ...(incoming?.voters ?? []), ...learners].map(({ replicaId }) => replicaId));
    const stored = logIndex(leader.machine.storedThrough?.() ?? 0);
    const bytesAfter = (index: LogIndex): number => Math.ceil(estimateAfter(log, index).bytes);
    const members = [...ids].map((replicaId) => ({
      replicaId,
      isVoter: voters.some((voter) => voter.replicaId === replicaId),
      isCaughtUp: this.#catchUp.isCaughtUp(leader, replicaId, this.#clock.monotonicMs()),
      missingBytes: bytesAfter(copiedAfter(leader, leader.matchOf(replicaId) ?? logIndex(0))),
    }));
    // Uploads can overtake a replica that has begun to copy.
    const bytes =
      stored === 0
        ? log.bytes
        : Math.max(bytesAfter(stored), ...members.map(({ isVoter, missingBytes }) => (isVoter ? 0 : missingBytes)));
    return {
      replicaSetId,
      bytes,
      members,
      committedBasis: leader.isConfigurationCommitted && incoming === undefined ? basis : 0,
    };
  }
}

/**
 * Asks the leaders of the replica sets for their reports. A set whose leader is unknown or does not answer has no
 * report.
 */
export async function collectReports(
  { view, reportMoves }: { readonly view: Pick<ClusterView, "leader">; readonly reportMoves: ReportMoves },
  ids: Iterable<ReplicaSetId>,
): Promise<ReadonlyMap<ReplicaSetId, MoveReport>> {
  const byLeader = new Map<NodeId, ReplicaSetId[]>();
  for (const id of ids) {
    const leader = view.leader(id)?.nodeId;
    if (leader === undefined) continue;
    const led = byLeader.getOrInsert(leader, []);
    led.push(id);
  }
  const answers = await Promise.allSettled([...byLeader].map(async ([leader, led]) => await reportMoves(leader, led)));
  const reports = answers.flatMap((answer) => (answer.status === "fulfilled" ? answer.value : []));
  return new Map(reports.map((report) => [report.replicaSetId, report]));
}
