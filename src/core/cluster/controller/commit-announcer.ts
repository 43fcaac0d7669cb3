import { QuireError } from "../../../base/errors.js";
import type { Clock, Timer } from "../../../base/ports.js";
import type { MetadataLeader } from "./metadata-leader.js";

/**
 * A heartbeat tells a follower only of the commits that it has acknowledged, so the slower followers need later rounds.
 */
const PAUSES_MS = [2, 4, 10];

/**
 * Returns a function that tells the followers of a commit now. They would otherwise learn of it with the next
 * heartbeat, and a client that waits for all brokers could make only about ten changes a second. A read sends a round
 * of heartbeats.
 */
export function commitAnnouncer(leader: Pick<MetadataLeader, "check">, clock: Clock): () => void {
  let timer: Timer | undefined;
  const announce = async (round: number): Promise<void> => {
    const pauseMs = PAUSES_MS[round];
    timer?.cancel();
    try {
      const read = leader.check().readIndex();
      if (pauseMs !== undefined) timer = clock.after(pauseMs, () => void announce(round + 1));
      await read;
    } catch (thrown) {
      // The next controller announces its commits when it takes office.
      if (!(thrown instanceof QuireError)) throw thrown;
    }
  };
  return () => void announce(0);
}
