/** The state of all replicas in running brokers, for deciding whether a cluster has settled. */
import { METADATA_REPLICA_SET, type NodeId, type ReplicaId, type ReplicaSetId } from "../../../src/base/ids.ts";
import type { Configuration, Member, QuorumSet } from "../../../src/core/consensus/types.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import type { LocalReplicaManager } from "../../../src/core/replica/replica-manager.ts";
import { whyUnsettled } from "../checkers/final-agreement.ts";
import type { SettlingReplica } from "../checkers/observations.ts";
import type { SimBroker } from "./sim-broker.ts";

export const managersOf = (brokers: readonly SimBroker[]): LocalReplicaManager[] =>
  brokers.flatMap(({ replicas }) => replicas ?? []);

export function replicasBySet(managers: readonly LocalReplicaManager[]): Map<ReplicaSetId, LocalReplica[]> {
  const sets = new Map<ReplicaSetId, LocalReplica[]>();
  for (const manager of managers) {
    for (const replica of manager.all()) {
      sets.getOrInsert(replica.replicaSetId, []).push(replica);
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
  return replicasBySet(managers)
    .values()
    .every((replicas) => {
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
 * Whether all replica sets without a leader may have halted for good, which is safe. A halted cluster metadata explains
 * every other set, because brokers no longer learn which replicas to run.
 */
export function mayHaveHalted(managers: readonly LocalReplicaManager[]): boolean {
  const sets = replicasBySet(managers);
  const metadata = sets.get(METADATA_REPLICA_SET) ?? [];
  const leaderless = [...sets.values()].filter((replicas) => !replicas.some(({ serving }) => serving));
  return hasHalted(metadata) || (leaderless.length > 0 && leaderless.every(hasHalted));
}

/** Whether these voters can elect a leader and commit. */
export const hasQuorum = (configuration: Configuration, counts: (voter: Member) => boolean): boolean =>
  quorumSetsOf(configuration).every(({ voters, w, r }) => voters.filter(counts).length >= Math.max(w, r));

/**
 * Whether a replica set has too few voters on these brokers to elect a leader and commit. A replica that does not run
 * counts as a voter, unless a fault has damaged its disk.
 */
export function lacksSoundQuorum(core: readonly SimBroker[], damaged: ReadonlySet<SimBroker>): boolean {
  return replicasBySet(managersOf(core))
    .values()
    .some((replicas) => {
      const isSound = ({ nodeId, replicaId }: Member): boolean => {
        const broker = core.find((each) => each.nodeId === nodeId && !each.isOff);
        const replica = replicas.find((each) => each.replicaId === replicaId);
        return broker !== undefined && (replica === undefined ? !damaged.has(broker) : !isInDoubt(replica));
      };
      return !hasQuorum(newestOf(replicas).configuration, isSound);
    });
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
    isInDoubt: log.doubt !== undefined,
    matchOf,
  };
}

/**
 * Whether every election needs a replica in doubt, in one of the cases that docs/reference/safety.md lists under "When
 * a partition halts". Torn logs alone are none of them.
 */
function hasHalted(replicas: readonly LocalReplica[]): boolean {
  if (!replicas.some(isInDoubt) || replicas.some(({ serving }) => serving)) return false;
  const { configuration } = newestOf(replicas);
  const exists = ({ replicaId }: Member): boolean => replicas.some((each) => each.replicaId === replicaId);
  const isIntact = ({ replicaId }: Member): boolean =>
    replicas.some((each) => each.replicaId === replicaId && !isInDoubt(each));
  if (hasQuorum(configuration, isIntact)) return false;
  const sets = replicas.flatMap((replica) => quorumSetsOf(replica.configuration));
  // A forgetful replica has no doubt in its log, and counts as damaged.
  const damaged = replicas.filter((replica) => isInDoubt(replica) && replica.log.doubt?.kind !== "torn");
  const hasLostDisk = quorumSetsOf(configuration).some(({ voters }) => !voters.every(exists));
  const areVotersChanging = new Set(replicas.map((replica) => votersIn(replica.configuration))).size > 1;
  return sets.some(({ w, r }) => damaged.length >= Math.min(w, r)) || hasLostDisk || areVotersChanging;
}

const isInDoubt = (replica: LocalReplica): boolean =>
  replica.log.doubt !== undefined || replica.progressOf(replica.replicaId)?.isInDoubt === true;

const quorumSetsOf = (configuration: Configuration): QuorumSet[] =>
  configuration.incoming === undefined ? [configuration] : [configuration, configuration.incoming];

const votersIn = (configuration: Configuration): string =>
  [
    ...new Set(quorumSetsOf(configuration).map(({ voters }) => `${voters.map(({ replicaId }) => replicaId).sort()}`)),
  ].join(" and ");

/** After a restart the committed configuration is not known. That of the longest log is the most likely one. */
const newestOf = (replicas: readonly LocalReplica[]): LocalReplica =>
  replicas.reduce((best, each) => (compareLength(best, each) >= 0 ? best : each));

function compareLength(a: LocalReplica, b: LocalReplica): number {
  const lastTerm = ({ log }: LocalReplica): number => log.termAt(log.lastIndex) ?? 0;
  return a.commitIndex - b.commitIndex || lastTerm(a) - lastTerm(b) || a.log.lastIndex - b.log.lastIndex;
}

export function areAllLinked(brokers: readonly SimBroker[]): boolean {
  const members = brokers.filter(({ isOff }) => !isOff);
  return members.every(({ routing }) => members.every(({ nodeId }) => routing?.view.isAlive(nodeId as NodeId)));
}
