/**
 * The rules for the state of a running replica: no value goes back, a term has one leader, which has all committed
 * entries, and W disks have each of them.
 */
import { type LogIndex, logIndex, type ReplicaId, type Term } from "../../../src/base/ids.ts";
import type { Configuration, LogPosition, QuorumSet } from "../../../src/core/consensus/types.ts";
import type { EntryFacts, ReplicaView } from "./observations.ts";
import { type ReplicaSetRecord, show } from "./replica-set-record.ts";
import type { ReplicaState, TrackedReplica } from "./tracked-replica.ts";

const NEVER_BACK = "term, commit index and high watermark never go back";

export function observe(record: ReplicaSetRecord, view: ReplicaView): void {
  const replica = record.replica(view.replicaId);
  if (replica.isUnchanged(view)) return;
  const former = replica.state;
  const { role, term, commitIndex: commit, appliedIndex: applied, highWatermark, serving, configuration } = view;
  const state: ReplicaState = { role, term, commit, applied, highWatermark, serving, configuration };
  replica.state = state;
  record.note(
    replica.id,
    "is {} in term {}, has committed {}, applied {}, high watermark {}",
    serving ? `serving ${role}` : role,
    term,
    commit,
    applied,
    highWatermark,
  );
  checkNeverBack(record, replica, former, state);
  if (role === "leader" && (former?.role !== "leader" || former.term !== term)) elected(record, replica, term);
  if (former?.commit !== commit) committed(record, replica, view, former?.configuration ?? configuration);
  checkHighWatermark(record, replica, state);
  if (serving && (former?.serving !== true || former.term !== term)) checkServing(record, replica, state);
}

function checkNeverBack(
  record: ReplicaSetRecord,
  { id, hardState }: TrackedReplica,
  former: ReplicaState | undefined,
  state: ReplicaState,
): void {
  const expectAtLeast = (name: string, least: number, value: number): void => {
    if (value < least) record.violated(NEVER_BACK, `${name} ${least} or above`, `replica ${id} has ${value}`);
  };
  if (hardState !== undefined) expectAtLeast("term", hardState.term, state.term);
  if (state.applied > state.commit)
    record.violated(
      "only committed entries are applied",
      `entries up to ${state.commit}`,
      `replica ${id} has applied ${state.applied}`,
    );
  if (state.serving && state.role !== "leader")
    record.violated("only a leader serves", "a leader", `replica ${id} serves as ${state.role}`);
  if (former === undefined) return;
  expectAtLeast("term", former.term, state.term);
  expectAtLeast("commit index", former.commit, state.commit);
  expectAtLeast("applied index", former.applied, state.applied);
  expectAtLeast("high watermark", former.highWatermark, state.highWatermark);
}

function elected(record: ReplicaSetRecord, { id, life, log }: TrackedReplica, term: Term): void {
  const other = record.leaders.get(term);
  if (other !== undefined && (other.replica !== id || other.life !== life))
    record.violated(
      "a term has at most one leader",
      `only replica ${other.replica}, life ${other.life}, in term ${term}`,
      `replica ${id}, life ${life}, is a leader too`,
    );
  record.leaders.set(term, { replica: id, life });
  // A replica may learn late that it was elected, when the leader of a later term has committed more.
  const least = record.committed.lastBefore(term);
  if (log.agreesOn(least)) return;
  const actual = `replica ${id} leads term ${term} and has term ${log.termAt(least.index)} at this index; its last entry is ${show(log.last)}`;
  record.violated("an elected leader has every committed entry", `entry ${show(least)}`, actual);
}

function committed(record: ReplicaSetRecord, replica: TrackedReplica, view: ReplicaView, before: Configuration): void {
  const { id, log } = replica;
  const { commitIndex, term } = view;
  // While a snapshot is being installed, the log already begins after it.
  if (commitIndex < log.start.index) return;
  const at = log.termAt(commitIndex);
  if (at === undefined) {
    record.violated(
      "a replica commits only entries of its log",
      `${log.start.index} to ${log.last.index}`,
      `replica ${id} commits ${commitIndex}`,
    );
    return;
  }
  const { last } = record.committed;
  const through: LogPosition = { index: commitIndex, term: at };
  const isNew = commitIndex > last.index;
  // If the last entry that both have committed is equal, so are all entries before it.
  const shared = isNew ? last : { index: commitIndex, term: record.committed.termAt(commitIndex) ?? at };
  if (!log.agreesOn(shared))
    record.violated(
      "all replicas commit the same entries",
      `entry ${show(shared)}`,
      `replica ${id} commits ${show(through)} and has term ${log.termAt(shared.index)} at ${shared.index}`,
    );
  if (!isNew) return;
  const leader = record.replicas.get(record.leaders.get(term)?.replica ?? id) ?? replica;
  checkDisks(
    record,
    through,
    [before, view.configuration, ...(leader.state === undefined ? [] : [leader.state.configuration])],
    id,
  );
  if (view.role === "leader") checkCounted(record, view);
  record.committingConfiguration = view.configuration;
  checkMovedAway(record);
  for (let index = last.index + 1; index <= commitIndex; index++) {
    const entry = record.known.find({ index: logIndex(index), term: log.termAt(logIndex(index)) ?? at });
    if (entry === undefined) continue;
    record.committed.extend(entry, term);
    const expected = record.committed.producers.add(entry);
    if (expected !== undefined)
      record.violated(
        "each sequence of a producer is written once, in order, and not in a fenced epoch",
        expected,
        sequenceOf(entry),
      );
  }
}

/** A replica is deleted only when no commit depends on it, and none will. */
export function checkMovedAway(record: ReplicaSetRecord): void {
  const { movedAway, committingConfiguration: configuration } = record;
  if (movedAway.size === 0 || configuration === undefined) return;
  const voter = [...configuration.voters, ...(configuration.incoming?.voters ?? [])].find(({ replicaId }) =>
    movedAway.has(replicaId),
  );
  if (voter !== undefined)
    record.violated(
      "a deleted replica counts in no quorum",
      `voters without replica ${voter.replicaId}`,
      JSON.stringify(configuration),
    );
}

const sequenceOf = (entry: EntryFacts): string =>
  `entry ${show(entry)} with ${entry.sequences?.map((part) => `sequence ${part.baseSequence} of producer ${part.producerId}, epoch ${part.producerEpoch}`).join("; ")}`;

/** A disk may be wiped while its acknowledgement is on the way, which no leader can know. */
function hadOnDisk({ replicas, lost }: ReplicaSetRecord, id: ReplicaId, through: LogPosition): boolean {
  const acknowledged = lost.get(id);
  return (
    replicas.get(id)?.hadOnDisk(through) ?? (acknowledged?.term === through.term && acknowledged.index >= through.index)
  );
}

/**
 * When an entry commits, W disks of each quorum set have it. The same event may have changed the configuration, so the
 * old or the new one will do.
 */
function checkDisks(
  record: ReplicaSetRecord,
  through: LogPosition,
  configurations: readonly Configuration[],
  by: ReplicaId,
): void {
  if (record.options.isSyncDeferred) return;
  const holders = ({ voters }: QuorumSet): number =>
    voters.filter((voter) => hadOnDisk(record, voter.replicaId, through)).length;
  const setsOf = (configuration: Configuration): QuorumSet[] =>
    configuration.incoming === undefined ? [configuration] : [configuration, configuration.incoming];
  if (configurations.some((configuration) => setsOf(configuration).every((set) => holders(set) >= set.w))) return;
  const sets = configurations.slice(0, 1).flatMap(setsOf);
  const quorums = sets
    .map(({ voters, w }) => `W=${w} of replicas ${voters.map((voter) => voter.replicaId).join(", ")}`)
    .join(" and ");
  record.violated(
    "a committed entry is on W disks",
    `entry ${show(through)} on ${quorums}`,
    `replica ${by} commits it, and the number of disks with it is ${sets.map(holders).join(" and ")}`,
  );
}

/** A leader counts only the entries that a follower has acknowledged in its term. */
function checkCounted(record: ReplicaSetRecord, view: ReplicaView): void {
  if (!record.observesReplies) return;
  const { voters, incoming } = view.configuration;
  for (const { replicaId: id } of [...voters, ...(incoming?.voters ?? [])]) {
    const counted: LogIndex = view.matchOf(id) ?? logIndex(0);
    const acknowledged = record.replicas.get(id)?.acknowledged ?? record.lost.get(id);
    const most = record.acknowledgedInTerm.get(`${id} ${view.term}`) ?? 0;
    if (id === view.replicaId || counted <= most) continue;
    const last = acknowledged === undefined ? "unknown" : show(acknowledged);
    record.violated(
      "a leader counts only acknowledgements of its own term",
      `at most entry ${most} of replica ${id} in term ${view.term}`,
      `leader ${view.replicaId} counts ${counted}; the last acknowledgement is ${last}`,
    );
  }
}

function checkHighWatermark(
  record: ReplicaSetRecord,
  { id, log }: TrackedReplica,
  { applied, highWatermark, term }: ReplicaState,
): void {
  const appliedTerm = log.termAt(applied);
  const entry = appliedTerm === undefined ? undefined : record.known.find({ index: applied, term: appliedTerm });
  if (entry !== undefined && entry.endOffset !== highWatermark)
    record.violated(
      "the high watermark is the offset after the last applied record",
      `${entry.endOffset} at entry ${show(entry)}`,
      `replica ${id} has ${highWatermark}`,
    );
  if (highWatermark > (record.highWatermarks.get(term) ?? -1)) record.highWatermarks.set(term, highWatermark);
}

/** A leader that starts to serve has the records that earlier leaders have shown and acknowledged. */
function checkServing(
  record: ReplicaSetRecord,
  { id, log }: TrackedReplica,
  { term, highWatermark }: ReplicaState,
): void {
  const actual = `replica ${id} serves in term ${term} with high watermark ${highWatermark} and a log up to ${show(log.last)}`;
  for (const [earlier, earlierWatermark] of record.highWatermarks) {
    if (earlier < term && earlierWatermark > highWatermark)
      record.violated(NEVER_BACK, `a high watermark of ${earlierWatermark} or above, as in term ${earlier}`, actual);
  }
  const newest = record.acknowledgements.at(-1);
  if (newest !== undefined && newest.term < term && highWatermark <= newest.baseOffset)
    record.violated(
      "the newest leader has every acknowledged batch",
      `offset ${newest.baseOffset}, acknowledged in term ${newest.term}`,
      actual,
    );
}
