import {
  indexPlus,
  type LogIndex,
  logIndex,
  type Offset,
  type ReplicaId,
  type Term,
  term,
} from "../../../src/base/ids.ts";
import type { Configuration, HardState, LogPosition, Role } from "../../../src/core/consensus/types.ts";
import type { FoundReplica, ReplicaView } from "./observations.ts";
import { ReplicaLog } from "./replica-log.ts";

/** The state of a running replica when it was last observed. */
export interface ReplicaState {
  readonly role: Role;
  readonly term: Term;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  readonly highWatermark: Offset;
  readonly serving: boolean;
  readonly configuration: Configuration;
}

/** Everything known about a replica: its log in memory, and what its disk must keep. */
export class TrackedReplica {
  readonly id: ReplicaId;
  /** The broker on which it runs, for reports. */
  readonly broker: string | undefined;
  /** The number of starts. */
  life = 0;
  log: ReplicaLog;
  /** The last entry on disk. */
  synced: LogPosition;
  hardState: HardState | undefined;
  /** The log indexes of the snapshots on disk; undefined if snapshots are not observed. */
  snapshots: readonly LogIndex[] | undefined;
  /** The last entry on disk before the disk was damaged. A leader may still count the acknowledgements from before. */
  heldBeforeDamage: LogIndex | undefined;
  /** Its disk has lost votes or entries without a trace, and it has not learned that yet. */
  isUnaware = false;
  /** The rollback of its disk from which this life has started. */
  rollback: { readonly isWitnessed: boolean } | undefined;
  /** Undefined while the replica is down, and until it is observed. */
  state: ReplicaState | undefined;
  /** The highest acknowledged entry, with the term of the acknowledgement. */
  acknowledged: LogPosition = { index: logIndex(0), term: term(0) };

  constructor(id: ReplicaId, found: FoundReplica) {
    this.id = id;
    this.broker = found.broker;
    this.log = new ReplicaLog(found);
    this.synced = this.log.last;
  }

  isUnchanged({
    role,
    term: inTerm,
    commitIndex,
    appliedIndex,
    highWatermark,
    serving,
    configuration,
  }: ReplicaView): boolean {
    const { state } = this;
    return (
      state !== undefined &&
      state.commit === commitIndex &&
      state.applied === appliedIndex &&
      state.term === inTerm &&
      state.role === role &&
      state.serving === serving &&
      state.highWatermark === highWatermark &&
      state.configuration === configuration
    );
  }

  /** Whether the disk has the entry, or a snapshot that covers it. */
  hasOnDisk(at: LogPosition): boolean {
    return this.log.start.index > at.index || (this.synced.index >= at.index && this.log.holds(at));
  }

  /** Whether the disk has the entry, or had it before it was damaged. */
  hadOnDisk(at: LogPosition): boolean {
    return this.hasOnDisk(at) || (this.heldBeforeDamage !== undefined && at.index <= this.heldBeforeDamage);
  }

  truncate(from: LogIndex): void {
    this.log.truncate(from);
    if (this.synced.index >= from)
      this.synced = { index: indexPlus(from, -1), term: this.log.termAt(indexPlus(from, -1)) ?? term(0) };
  }

  describe(): string {
    const { state, log, synced, hardState, id, broker } = this;
    const role =
      state === undefined
        ? "down"
        : `${state.serving ? "serving " : ""}${state.role} in term ${state.term}, committed ${state.commit}, applied ${state.applied}, high watermark ${state.highWatermark}`;
    const saved = hardState === undefined ? "" : `, saved term ${hardState.term} and vote ${hardState.votedFor}`;
    const name = `replica ${id}${broker === undefined ? "" : ` on ${broker}`}, life ${this.life}`;
    return `${name}: ${role}; log ${log.start.index}/${log.start.term} to ${log.last.index}/${log.last.term}, on disk up to ${synced.index}${saved}`;
  }
}
