import { assert } from "../../base/assert.ts";

export interface PeerTiming {
  /**
   * A control stream sends heartbeats at this interval. Links check their timeouts at the same interval.
   */
  readonly heartbeatMs: number;
  /**
   * A bulk stream sends heartbeats at this interval. These heartbeats only have to detect a broken
   * bulk connection, because the control stream detects dead peers.
   */
  readonly bulkHeartbeatMs: number;
  /** A peer is `silent` after this time without any message from it. */
  readonly silentMs: number;
  /**
   * All streams of a link close after this time without a message from the peer. A single stream closes after this time
   * without an answer to its heartbeats. Closed streams are dialled again.
   */
  readonly cutMs: number;
  /** The maximum time until the Hello of the peer arrives on a new stream. A TLS handshake adds its own limit. */
  readonly handshakeMs: number;
  /** The pause before the first redial. It doubles up to `backoffMsMax`, and half of it is random. */
  readonly backoffMsMin: number;
  readonly backoffMsMax: number;
}

/**
 * Derives the timeouts from the election settings. A peer becomes `silent` after the election timeout, the minimum time
 * after which a follower replaces a silent leader.
 */
export function peerTimingOf({
  heartbeatMs,
  electionTimeoutMs,
}: {
  readonly heartbeatMs: number;
  readonly electionTimeoutMs: number;
}): PeerTiming {
  return {
    heartbeatMs: Math.floor(Math.min(1.5 * heartbeatMs, electionTimeoutMs / 3)),
    bulkHeartbeatMs: electionTimeoutMs,
    silentMs: electionTimeoutMs,
    cutMs: 3 * electionTimeoutMs,
    handshakeMs: 2 * electionTimeoutMs,
    backoffMsMin: 50,
    backoffMsMax: electionTimeoutMs,
  };
}

export function checkPeerTiming(timing: PeerTiming): void {
  assert(timing.heartbeatMs * 3 <= timing.silentMs, "three heartbeats fit into the time after which a peer is silent");
  assert(
    timing.heartbeatMs <= timing.bulkHeartbeatMs && timing.bulkHeartbeatMs < timing.cutMs,
    "a bulk stream sends at most one heartbeat per tick, and sends one before the timeout closes it",
  );
  assert(timing.silentMs < timing.cutMs, "a peer is silent before its streams close");
}
