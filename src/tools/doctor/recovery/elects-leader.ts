/**
 * Predicts whether a replica set gets a leader when its surviving replicas start. Pure. It follows
 * `core/consensus/voter.ts`. A doubt that ends only with a lucky order of replies counts as a halt.
 */
import type { ReplicaId } from "../../../base/ids.ts";
import { isVoterOf } from "../../../core/consensus/configuration.ts";
import { floorOf } from "../../../core/consensus/doubt.ts";
import type { Tail } from "../../../core/consensus/forgotten-terms.ts";
import { compareLogs } from "../../../core/consensus/log-view.ts";
import { hasQuorum } from "../../../core/consensus/quorum.ts";
import type { LogPosition } from "../../../core/consensus/types.ts";
import type { LogExtent } from "../replica-copy.ts";

export type StartingLog = Pick<LogExtent, "last" | "configuration" | "doubt">;
type Logs = ReadonlyMap<ReplicaId, StartingLog>;

/** Each replica acts on the configuration in its own log, and only a replica without doubt campaigns. */
export function electsLeader(given: Logs): boolean {
  const logs = afterDoubts(given);
  const votesFor = (candidate: StartingLog, id: ReplicaId): boolean => {
    const voter = logs.get(id);
    if (voter === undefined || compareLogs(candidate.last, voter.last) < 0) return false;
    return voter.doubt === undefined || reaches(candidate, floorAmong(id, voter, logs));
  };
  const whole = [...logs].filter(([, log]) => log.doubt === undefined);
  // A replica that is no voter in its own log campaigns only while another one still needs its vote (`isPromotable`).
  const candidates = whole.filter(([id]) => whole.some(([, { configuration }]) => isVoterOf(configuration, id)));
  return candidates.some(([, log]) => hasQuorum(log.configuration, "pre-vote", (id) => votesFor(log, id)));
}

/** Ends the doubts of the logs that reach their floors. Each log that becomes whole may give another one its floor. */
function afterDoubts(logs: Logs): Logs {
  const found = [...logs].find(([id, log]) => log.doubt !== undefined && reaches(log, floorAmong(id, log, logs)));
  if (found === undefined) return logs;
  const [id, { last, configuration }] = found;
  return afterDoubts(new Map(logs).set(id, { last, configuration }));
}

const reaches = ({ last }: StartingLog, floor: LogPosition | undefined): boolean =>
  floor !== undefined && compareLogs(last, floor) >= 0;

/** The floor of safety rule 10 when all surviving voters have replied. Undefined if their replies prove nothing. */
function floorAmong(self: ReplicaId, { configuration, doubt }: StartingLog, logs: Logs): LogPosition | undefined {
  const voters = [...logs].filter(([id]) => id !== self && isVoterOf(configuration, id));
  const replies = new Map<ReplicaId, Tail>(voters.map(([id, log]) => [id, { ...log, log: log.doubt ?? "whole" }]));
  return floorOf({ self, configuration, log: doubt ?? "whole" }, replies);
}
