import { portOf } from "../base/address.ts";
import type { Config } from "../server/config/settings.ts";

interface CallTiming {
  /** The pause between two calls of a cluster to its absent founders. */
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** How long this broker waits for a call before it creates a cluster. 0 if it ignores calls. */
  readonly listenMs: number;
}

/**
 * A founder listens for longer than an unanswered call and the next pause take, and for twice the longest pause between
 * two dials of a link.
 */
export function callTimingOf({ timing: { electionTimeoutMs }, newCluster, peerListen }: Config): CallTiming {
  // No cluster knows a port that was chosen at this start.
  const isNew = newCluster || portOf(peerListen) === 0;
  return {
    intervalMs: electionTimeoutMs / 2,
    timeoutMs: electionTimeoutMs,
    listenMs: isNew ? 0 : 2 * electionTimeoutMs,
  };
}
