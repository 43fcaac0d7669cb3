/**
 * The interface of partition modules. A module is a feature that keeps replicated state in partitions, for example
 * idempotent producers. Every module has a folder with a file `…-module.ts`, and a line in `installed/state.ts`.
 */

import type { Offset } from "../../../base/ids.ts";
import type { Clock, ClusterTime } from "../../../base/ports.ts";
import type { EntryKindCode } from "../../../base/records/entry-kind.ts";
import type { Frame } from "../../../base/records/frame.ts";
import type { Sliced } from "../../../base/scheduler/sliced.ts";
import type { GroupsView } from "../../cluster/group-info.ts";
import type { ClusterView } from "../../cluster/view.ts";
import type { LeaderState, Leadership, Replica, StateMachine } from "../../replica/replica-ports.ts";

export interface PartitionModule {
  /** Identifies the module in the list of the kinds of state. It is not stored. */
  readonly name: string;
  /**
   * The kinds of log entries, apart from record batches, that change the state of this module. Several modules may use
   * the same kind.
   */
  readonly entryKinds: readonly EntryKindCode[];
  /** Whether a record batch changes the state of this module. Called for every batch. */
  readonly isChangedBy?: (batch: Frame) => boolean;
  /** The section of partition snapshots that contains the module's state. */
  readonly section: {
    /** Identifies the section. A tag is never changed or reused. Tag 1 belongs to the partition itself. */
    readonly tag: number;
    /** The version of the section's encoding. A snapshot that has the section in a newer version is refused. */
    readonly version: number;
  };
  readonly stateClass: StateClass<ModuleState>;
  /** Absent if the module starts its state of a leadership by itself, with `Leadership.state`. */
  readonly leadershipClass?: LeadershipClass<ModuleLeadership>;
  /** Returns the time between two calls to `ModuleLeadership.tick`. If absent, `tick` is never called. */
  readonly tickMs?: (settings: PartitionSettings) => number;
  /** Whether a partition with state of this module may be parked. Its `LeaderState.idleUntilMs` says for how long. */
  readonly mayPark?: true;
}

/** `states` lets the entries of one module change the state of another. */
export type StateClass<State extends ModuleState> = new (states: ModuleStates) => State;

/**
 * The state of one module in one partition. It depends only on the applied entries, and is therefore equal on all
 * replicas.
 */
export interface ModuleState {
  /** An empty state is left out of snapshots. */
  readonly isEmpty: boolean;
  /** Applies a committed entry: one of the module's kinds, or a record batch for which `isChangedBy` returned true. */
  apply(entry: Frame, logStartOffset: Offset): void;
  /**
   * Returns the first offset whose record the module needs in its original place. No `trim` entry deletes this record.
   * Infinity if there is none.
   */
  firstNeededOffset?(logStartOffset: Offset): number;
  /** Called when a `trim` entry has raised the log start offset. */
  trimmed?(logStartOffset: Offset): void;
  /** See `StateMachine.firstBatchOffset`. */
  firstBatchOffset?(): number;
  /** See `StateMachine.oldestNeededIndex`. */
  oldestNeededIndex?(): number;
  /** See `StateMachine.storedThrough`. */
  storedThrough?(): number;
  /** Returns the content of the snapshot section. */
  encode(): Buffer;
  /** Returns `encode`'s result in parts, which saves a copy of a large state. Later entries must not change them. */
  encodeInParts?(): Buffer[];
  /**
   * Captures the present state, and returns a computation of `encode`'s result. Entries may be applied while it runs.
   * Returns undefined if the state is small.
   */
  encodeInSlices?(): Sliced<Buffer> | undefined;
  /**
   * Replaces the state with the content of a snapshot section. `version` is the section's version in the snapshot: the
   * present one or an older one.
   */
  decode(content: Buffer, version: number): void;
  /** Like `decode`, but the state stays unchanged until the returned function is called. */
  decodeInSlices?(content: Buffer, version: number): Sliced<() => void>;
  clear(): void;
}

/**
 * The part of a module that is active while this broker leads a partition: requests in progress, proposals and timers.
 * The object is created when the leader begins to serve in its term, or at first use if the partition has no state of
 * the module. It is discarded when the term ends, but may receive outcomes of its proposals afterwards.
 */
export interface ModuleLeadership extends LeaderState {
  /** Called every `PartitionModule.tickMs` milliseconds while the partition has state of this module. */
  tick?(): void;
}

export type LeadershipClass<Led extends ModuleLeadership> = new (
  partition: LedPartition,
  services: ModuleServices,
) => Led;

/** A partition during one term in which this broker leads it. */
export interface LedPartition {
  /** The name of the partition in error messages, for example `orders/3`. */
  readonly name: string;
  readonly leadership: Leadership;
  readonly replica: Pick<Replica, "log" | "machine">;
  readonly states: ModuleStates & Required<Pick<StateMachine, "firstBatchOffset">>;
}

/** The states of all modules in one partition. */
export interface ModuleStates {
  /**
   * Returns the state object of a module, and creates it at first use. The object stays the same while the replica
   * runs, even if a snapshot is installed.
   */
  stateOf<State extends ModuleState>(stateClass: StateClass<State>): State;
  /** Like `stateOf`, but returns undefined if the module was not used yet. Also accepts a base class of the state. */
  find<State extends ModuleState>(stateClass: abstract new (states: ModuleStates) => State): State | undefined;
}

export interface ModuleServices {
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly view: ClusterView;
  readonly groups: GroupsView;
  /**
   * Returns the first epoch of a named producer's newest instance, as far as this broker knows; undefined without a
   * name. Counts as a use of the name.
   */
  readonly producerEpoch: (producerId: number) => number | undefined;
  readonly settings: PartitionSettings;
}

export interface PartitionSettings {
  readonly producers: {
    /** The time in milliseconds after which a partition forgets an idle producer. */
    readonly expireMs: number;
    /** The number of producers above which a partition forgets those that have been idle for the longest time. */
    readonly perPartitionMax: number;
  };
}

const HOUSEKEEPING_PER_EXPIRY = 32;
const HOUSEKEEPING_MS_MIN = 100;
const HOUSEKEEPING_MS_MAX = 3_600_000;

/**
 * Returns the `tickMs` of modules whose work is not urgent: a fraction of the time after which idle producers expire,
 * but at least 100 ms and at most an hour.
 */
export const housekeepingMs = ({ producers }: PartitionSettings): number =>
  Math.min(
    HOUSEKEEPING_MS_MAX,
    Math.max(HOUSEKEEPING_MS_MIN, Math.round(producers.expireMs / HOUSEKEEPING_PER_EXPIRY)),
  );
