/** Predicts whether a replica set gets a leader when its surviving replicas start. Pure. It follows `consensus/doubt.ts` and `consensus/voter.ts`. */
import type { ReplicaId } from "../../base/ids.js";
import { hasSameQuorums, hasSameVoters, isVoterOf } from "../../consensus/configuration.js";
import { compareLogs } from "../../consensus/log-view.js";
import { countVoters, everySet, hasQuorum } from "../../consensus/quorum.js";
import type { LogPosition, QuorumSet } from "../../consensus/types.js";
import type { LogExtent } from "../replica-copy.js";

type Log = Pick<LogExtent, "last" | "configuration" | "doubt">;
type Logs = ReadonlyMap<ReplicaId, Log>;

/** Each replica acts on the configuration in its own log, and only a replica without doubt campaigns. */
export function electsLeader(given: Logs): boolean {
  const logs = afterDoubts(given);
  const votesFor = (candidate: Log, id: ReplicaId): boolean => {
    const voter = logs.get(id);
    if (voter === undefined || compareLogs(candidate.last, voter.last) < 0) return false;
    return voter.doubt === undefined || reaches(candidate, floorOf(id, voter, logs));
  };
  const whole = [...logs].filter(([, log]) => log.doubt === undefined);
  // A replica that is no voter in its own log campaigns only while another one still needs its vote (`isPromotable`).
  const candidates = whole.filter(([id]) => whole.some(([, { configuration }]) => isVoterOf(configuration, id)));
  return candidates.some(([, log]) => hasQuorum(log.configuration, "pre-vote", (id) => votesFor(log, id)));
}

/** Ends the doubts of the logs that reach their floors. Each log that becomes whole may give another one its floor. */
function afterDoubts(logs: Logs): Logs {
  const found = [...logs].find(([id, log]) => log.doubt !== undefined && reaches(log, floorOf(id, log, logs)));
  if (found === undefined) return logs;
  const [id, { last, configuration }] = found;
  return afterDoubts(new Map(logs).set(id, { last, configuration }));
}

const reaches = ({ last }: Log, floor: LogPosition | undefined): boolean => floor !== undefined && compareLogs(last, floor) >= 0;

/** The floor of safety rule 10 when all surviving voters have replied. Undefined if their replies prove nothing. */
function floorOf(self: ReplicaId, { configuration: own }: Log, logs: Logs): LogPosition | undefined {
  if (!isVoterOf(own, self)) return undefined;
  const replies = [...logs].filter(([id]) => isVoterOf(own, id)).map(([, log]) => log);
  const differing = replies.map(({ configuration }) => configuration).filter((other) => !hasSameQuorums(other, own));
  if (!differing.every((other) => hasSameVoters(other, own))) return undefined;
  const isEnough = (set: QuorumSet): boolean => {
    const count = (doubt: Log["doubt"]): number => countVoters(set, (id) => logs.has(id) && logs.get(id)?.doubt === doubt);
    if (differing.length === 0 && count(undefined) > set.voters.length - set.w) return true;
    return set.voters.every(({ replicaId }) => logs.has(replicaId)) && count("damaged") < set.w;
  };
  if (![own, ...differing].every((configuration) => everySet(configuration, isEnough))) return undefined;
  return replies
    .map(({ last }) => last)
    .sort(compareLogs)
    .at(-1);
}
