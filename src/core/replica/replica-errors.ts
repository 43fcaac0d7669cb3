import { unreachable } from "../../base/assert.ts";
import { QuireError } from "../../base/errors.ts";
import type { ProposalRefusal } from "../consensus/types.ts";
import type { LeaderHint, Placed } from "./replica-ports.ts";

export function notLeader(leader: LeaderHint | null): QuireError {
  if (leader === null)
    return new QuireError("LEADER_UNKNOWN", "no leader is known; an election may be under way", { retryAfterMs: 100 });
  return new QuireError("NOT_LEADER", `broker ${leader.nodeId} leads, in term ${leader.term}`, {
    details: { leaderNodeId: leader.nodeId, term: leader.term },
  });
}

export const tooManyReads = (): QuireError =>
  new QuireError("THROTTLED", "too many linearizable reads wait for the leader's confirmation; try again in a moment", {
    retryAfterMs: 100,
  });

export const readOverdue = (): QuireError =>
  new QuireError(
    "QUORUM_UNAVAILABLE",
    "too few replicas confirmed that this broker leads; try again when more are up",
    { retryAfterMs: 500 },
  );

/** Returns the error for a proposal that the core refused. Nothing was appended. */
export function proposalRefused(why: ProposalRefusal, leader: LeaderHint | null): QuireError {
  switch (why) {
    case "not-leader":
      return notLeader(leader);
    case "transferring":
      return new QuireError("LEADER_UNKNOWN", "the leadership is being transferred; try again in a moment", {
        retryAfterMs: 50,
      });
    case "reconfiguring":
      return new QuireError(
        "RECONFIGURATION_IN_PROGRESS",
        "another change of members, W or R is in progress, and only one is made at a time; " +
          "try again when it is complete",
        { retryAfterMs: 500 },
      );
    case "term-not-committed":
      return new QuireError(
        "NOT_READY",
        "the leader has just been elected and has not committed an entry of its term; try again in a moment",
        {
          retryAfterMs: 50,
        },
      );
    case "invalid":
      return new QuireError("INVALID_QUORUM", "the requested members, W and R are not a safe configuration");
    default:
      return unreachable(why);
  }
}

/** Returns the error for an entry that can never commit. */
export const notWritten = (at: Placed): QuireError =>
  new QuireError(
    "NOT_LEADER",
    `entry ${at.index} of term ${at.term} was replaced by an entry of a later leader and is not committed; ` +
      "send the request to the new leader",
    {
      details: { term: at.term },
    },
  );

export const unknownOutcome = (at: Placed, why: string): QuireError =>
  new QuireError(
    "WRITE_OUTCOME_UNKNOWN",
    `${why} before entry ${at.index} at offset ${at.baseOffset} was confirmed; ` +
      "the entry may or may not have been written, so send the request again only if duplicates do no harm",
    { details: { baseOffset: at.baseOffset, term: at.term } },
  );
