/** The state of all replicas in running brokers, for deciding whether a cluster has settled. */
import { METADATA_REPLICA_SET, type ReplicaId, type ReplicaSetId } from "../../../src/base/ids.js";
import type { LocalReplica } from "../../../src/core/replica/replica.js";
import type { LocalReplicaManager } from "../../../src/core/replica/replica-manager.js";
import { whyUnsettled } from "../checkers/final-agreement.js";
import type { SettlingReplica } from "../checkers/observations.js";

export function replicasBySet(managers: readonly LocalReplicaManager[]): Map<ReplicaSetId, LocalReplica[]> {
  const sets = new Map<ReplicaSetId, LocalReplica[]>();
  for (const manager of managers) {
    for (const replica of manager.all()) {
      const found = sets.get(replica.replicaSetId);
      if (found === undefined) sets.set(replica.replicaSetId, [replica]);
      else found.push(replica);
    }
  }
  return sets;
}

/** Returns why a replica set of the cluster has not settled; undefined if all have. */
export function whyClusterUnsettled(managers: readonly LocalReplicaManager[]): string | undefined {
  for (const [id, replicas] of replicasBySet(managers)) {
    const why = whyUnsettled(replicas.map(settlingReplica));
    if (why !== undefined) return `replica set ${id}: ${why}`;
  }
  return undefined;
}

/** Whether each replica set has a serving leader, and sound voters that have committed entries of its term. */
export function hasRecovered(managers: readonly LocalReplicaManager[]): boolean {
  return [...replicasBySet(managers).values()].every((replicas) => {
    const leader = replicas.find(({ serving }) => serving);
    const isSound = ({ replicaId, failure, log, commitIndex }: LocalReplica, voter: ReplicaId): boolean =>
      replicaId === voter &&
      failure === undefined &&
      log.doubt === undefined &&
      log.termAt(commitIndex) === leader?.term;
    return leader?.configuration.voters.every(({ replicaId }) => replicas.some((each) => isSound(each, replicaId)));
  });
}

/**
 * Whether all unsettled replica sets may have halted for good, which is safe. After power losses or failed syncs, logs
 * may be in doubt (safety rule 10). If too few other voters can answer what is missing, no election can succeed.
 * A halted cluster metadata explains every other unsettled set, because brokers no longer learn which replicas to run.
 */
export function mayHaveHalted(managers: readonly LocalReplicaManager[]): boolean {
  const sets = replicasBySet(managers);
  const metadata = sets.get(METADATA_REPLICA_SET) ?? [];
  const unsettled = [...sets.values()].filter((replicas) => whyUnsettled(replicas.map(settlingReplica)) !== undefined);
  return isShortOfVoters(metadata) || (unsettled.length > 0 && unsettled.every(isShortOfVoters));
}

/** One line for each replica. */
export function describeReplicas(managers: readonly LocalReplicaManager[]): string[] {
  return managers.flatMap((manager) => [...manager.all()].map(describeReplica));
}

function describeReplica({
  replicaSetId,
  replicaId,
  role,
  term,
  commitIndex,
  appliedIndex,
  log,
  serving,
  failure,
  configuration,
}: LocalReplica): string {
  const voters = `${configuration.voters.map((voter) => voter.replicaId).join(",")} with W=${configuration.w}, R=${configuration.r}`;
  const state = `${serving ? "serving " : ""}${role} in term ${term}, committed ${commitIndex}, applied ${appliedIndex}, last entry ${log.lastIndex}, voters ${voters}`;
  const problem = `${log.doubt === undefined ? "" : ", in doubt"}${failure === undefined ? "" : `, failed: ${failure.message}`}`;
  return `replica ${replicaId} of set ${replicaSetId}: ${state}${problem}`;
}

function settlingReplica(replica: LocalReplica): SettlingReplica {
  const { replicaId, role, term, commitIndex, appliedIndex, highWatermark, serving, configuration, failure, log } =
    replica;
  const isInDoubt = log.doubt !== undefined;
  const matchOf: SettlingReplica["matchOf"] = (id) => replica.matchOf(id);
  return {
    replicaId,
    role,
    term,
    commitIndex,
    appliedIndex,
    highWatermark,
    serving,
    configuration,
    failure,
    lastIndex: log.lastIndex,
    isInDoubt,
    matchOf,
  };
}

/** Whether a log is in doubt, and fewer voters than a quorum are left without a doubt. */
function isShortOfVoters(replicas: readonly LocalReplica[]): boolean {
  // After a restart the committed configuration is not known. That of the longest log is the most likely one.
  const newest = replicas.reduce<LocalReplica | undefined>(
    (best, each) => (best !== undefined && compareLength(best, each) >= 0 ? best : each),
    undefined,
  );
  if (newest === undefined) return false;
  const isCertain = (id: ReplicaId): boolean =>
    replicas.some(({ replicaId, log }) => replicaId === id && log.doubt === undefined);
  const { configuration } = newest;
  const sets = configuration.incoming === undefined ? [configuration] : [configuration, configuration.incoming];
  const isShort = sets.some(
    ({ voters, w, r }) => voters.filter(({ replicaId }) => isCertain(replicaId)).length < Math.max(w, r),
  );
  return isShort && replicas.some(({ log }) => log.doubt !== undefined);
}

function compareLength(a: LocalReplica, b: LocalReplica): number {
  const lastTerm = ({ log }: LocalReplica): number => log.termAt(log.lastIndex) ?? 0;
  return a.commitIndex - b.commitIndex || lastTerm(a) - lastTerm(b) || a.log.lastIndex - b.log.lastIndex;
}
