import type { LogIndex, ReplicaId, ReplicaSetId } from "../../base/ids.ts";
import type { Replica } from "../replica/replica-ports.ts";

interface Round {
  /** The log index of the leader's last entry when the round began. */
  readonly goal: LogIndex;
  readonly sinceMs: number;
}

/**
 * The time limit of a round. It must be longer than the longest pause between two checks. Otherwise, a learner could
 * complete a round in time, but be checked too late.
 */
const ROUND_MS_MAX = 2_000;

/**
 * Decides whether a learner has caught up. It has caught up if it has all committed entries. Under load, this may never
 * happen. It is therefore also enough if, within the time limit of a round, the learner receives all entries that the
 * leader had when the round began (Ongaro's dissertation, section 4.2.1).
 */
export class LearnerCatchUp {
  readonly #roundMsMax: number;
  readonly #rounds = new Map<ReplicaSetId, Map<ReplicaId, Round>>();

  constructor(roundMsMax = ROUND_MS_MAX) {
    this.#roundMsMax = roundMsMax;
  }

  isCaughtUp(
    leader: Pick<Replica, "replicaSetId" | "matchOf" | "log" | "commitIndex">,
    learner: ReplicaId,
    nowMs: number,
  ): boolean {
    const rounds = this.#rounds.getOrInsertComputed(leader.replicaSetId, () => new Map<ReplicaId, Round>());
    const match = leader.matchOf(learner);
    const goal = leader.log.lastIndex;
    if (match !== undefined && match >= leader.commitIndex) return true;
    const round = rounds.get(learner);
    if (round !== undefined && (match === undefined || match < round.goal)) return false;
    rounds.set(learner, { goal, sinceMs: nowMs });
    return round !== undefined && nowMs - round.sinceMs <= this.#roundMsMax;
  }

  /** Discards the rounds of a replica set, for example because this broker no longer leads it. */
  forget(id: ReplicaSetId): void {
    this.#rounds.delete(id);
  }
}
