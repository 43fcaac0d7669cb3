import type { ReplicaSetId } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { decodeTrimEntry } from "../../../src/core/broker/formats/trim-entry.ts";
import { GroupOffsetTable } from "../../../src/core/broker/group-offsets/group-offset-table.ts";
import { decodeGroupOffsetsEntry } from "../../../src/core/broker/group-offsets/group-offsets-entry.ts";
import type { PartitionState } from "../../../src/core/broker/partition/partition-state.ts";
import type { GroupChange, GroupInfo } from "../../../src/core/cluster/group-info.ts";
import { decodeCommand } from "../../../src/core/cluster/metadata/metadata-command.ts";
import type { MetadataMachine } from "../../../src/core/cluster/metadata/metadata-machine.ts";
import { RingBuffer } from "../../../src/testing/kernel/ring-buffer.ts";
import { type AppliedChange, AppliedGroupOffsets } from "../checkers/applied-group-offsets.ts";
import { GroupAssignments } from "../checkers/group-assignments.ts";
import { type ConsumeRules, HandledRecords } from "../checkers/handled-records.ts";
import { type Problem, Violation } from "../checkers/violation.ts";
import { OwnedPartitions } from "./owned-partitions.ts";
import { ProcessedPartitions } from "./processed-partitions.ts";

/** What all replicas of a partition together show. */
interface ObservedPartition {
  readonly offsets: AppliedGroupOffsets;
  /** By group. */
  readonly handled: Map<string, HandledRecords>;
  trimmedBefore: number;
}

const EVENTS_MAX = 40;

/**
 * Reports to the checkers of consumer groups what replicas apply, what members own, and which records their handlers
 * get. In a mixed run, it ignores the groups of other workloads, which have further rules.
 */
export class GroupObserver {
  readonly owned = new OwnedPartitions((event) => this.note(event));
  readonly assignments: GroupAssignments;
  readonly processed = new ProcessedPartitions();
  /** The number of applied commits, and of processed records. */
  commits = 0;
  processedRecords = 0;
  readonly #partitions = new Map<ReplicaSetId, ObservedPartition>();
  readonly #rules = new Map<string, ConsumeRules>();
  /** By `topic/partition`, also of deleted topics. No name is used twice in a run. */
  readonly #ids = new Map<string, ReplicaSetId>();
  readonly #names = new Map<ReplicaSetId, string>();
  #existingPartitions: readonly (readonly [string, ReplicaSetId])[] = [];
  /** The log index of the metadata from which the names were taken. */
  #namesIndex = 0;
  readonly #machines = new WeakSet<MetadataMachine>();
  readonly #events = new RingBuffer<{ readonly atMs: number; readonly text: string }>(EVENTS_MAX);
  readonly #now: () => number;
  readonly #isMixed: boolean;
  readonly #onViolation: (violation: Violation) => void;

  /** `now` returns simulated milliseconds, for reports. */
  constructor(now: () => number, onViolation: (violation: Violation) => void, { isMixed = false } = {}) {
    this.#isMixed = isMixed;
    this.#now = now;
    this.#onViolation = onViolation;
    this.assignments = new GroupAssignments(
      (_group, memberId, id, generation) => this.owned.generationOf(memberId, this.nameOf(id)) === generation,
    );
  }

  addGroup(rules: ConsumeRules): void {
    this.#rules.set(rules.group, rules);
  }

  /** All existing partitions according to the newest metadata. */
  partitions(): readonly (readonly [partition: string, id: ReplicaSetId])[] {
    return this.#existingPartitions;
  }

  nameOf(id: ReplicaSetId): string {
    return this.#names.get(id) ?? `replica set ${id}`;
  }

  replicaSetOf(partition: string): ReplicaSetId | undefined {
    return this.#ids.get(partition);
  }

  offsetsOf(id: ReplicaSetId): AppliedGroupOffsets {
    return this.#of(id).offsets;
  }

  trimmedBefore(id: ReplicaSetId): number {
    return this.#of(id).trimmedBefore;
  }

  handledBy(group: string, id: ReplicaSetId): HandledRecords | undefined {
    const rules = this.#rules.get(group);
    if (rules === undefined) return undefined;
    const partition = this.#of(id);
    return partition.handled.getOrInsertComputed(
      group,
      () => new HandledRecords(rules, partition.offsets, () => partition.trimmedBefore),
    );
  }

  /** Adds an event to the evidence of later reports. */
  note(text: string): void {
    this.#events.add({ atMs: this.#now(), text });
  }

  /** Reports the problem, if there is one. */
  report(subject: string, problem: Problem | undefined): void {
    if (problem === undefined) return;
    this.#onViolation(new Violation({ ...problem, subject, evidence: this.lastEvents() }));
  }

  lastEvents(): string[] {
    return this.#events.items().map(({ atMs, text }) => `${atMs.toFixed(1)} ${text}`);
  }

  /** Observes the metadata of a broker. All metadata replicas that a broker opens share one state machine. */
  observeMetadata(machine: MetadataMachine): void {
    if (this.#machines.has(machine)) return;
    this.#machines.add(machine);
    const [apply, restore] = [machine.apply.bind(machine), machine.restore.bind(machine)];
    let isRestored = false;
    const groups = (): ReadonlyMap<string, GroupInfo> => this.#ownOf(machine.state.sections.groups.all);
    machine.restore = (bytes) => {
      restore(bytes);
      isRestored = true;
    };
    machine.apply = (frame) => {
      const subject = `cluster metadata at index ${frame.index}`;
      if (isRestored) this.report(subject, this.assignments.restored(frame.index - 1, groups()));
      isRestored = false;
      apply(frame);
      const isFirst = frame.index > this.#namesIndex;
      const command = frame.kind === EntryKind.command ? decodeCommand(frame.body) : undefined;
      this.#updatePartitions(frame.index, machine);
      const isOwn = command?.kind === "change-group" && this.#isOwn(command.change.group);
      if (isOwn && isFirst) this.note(`${subject}: ${describe(command.change)}`);
      this.report(
        subject,
        this.assignments.applied(frame.index, groups(), (id) => exists(machine, id), command),
      );
    };
  }

  observePartition(id: ReplicaSetId, machine: PartitionState): void {
    const partition = this.#of(id);
    const { offsets } = partition;
    const [apply, restore] = [machine.apply.bind(machine), machine.restore.bind(machine)];
    let isRestored = false;
    machine.restore = (state) => {
      restore(state);
      isRestored = true;
    };
    const table = {
      get: (group: string) => machine.stateOf(GroupOffsetTable).get(group),
      get size() {
        return machine.stateOf(GroupOffsetTable).size;
      },
    };
    machine.apply = (frame) => {
      const { index, kind } = frame;
      const subject = `${this.nameOf(id)} at index ${index}`;
      if (isRestored) this.report(subject, offsets.tableProblem(index - 1, this.#ownOf(table)));
      isRestored = false;
      if (kind === EntryKind.trim)
        partition.trimmedBefore = Math.max(
          partition.trimmedBefore,
          Math.min(decodeTrimEntry(frame.body), offsets.nextOffset),
        );
      if (kind !== EntryKind.groupOffsets) {
        apply(frame);
        offsets.applied(index, machine.nextOffset);
        return;
      }
      const whole = decodeGroupOffsetsEntry(frame.body);
      const entry = { ...whole, changes: whole.changes.filter(({ group }) => this.#isOwn(group)) };
      const names = new Set(entry.changes.map(({ group }) => group));
      const before = new Map([...names].map((group) => [group, table.get(group)]));
      for (const applied of offsets.applied(index, machine.nextOffset, entry))
        this.#changeApplied(id, subject, applied);
      apply(frame);
      for (const group of names)
        this.report(subject, offsets.groupProblem(index, group, table.get(group), before.get(group), entry.changes));
    };
  }

  #isOwn(group: string): boolean {
    return !this.#isMixed || this.#rules.has(group);
  }

  #ownOf<State, All>(byGroup: All & Pick<ReadonlyMap<string, State>, "get">): All | Map<string, State> {
    if (!this.#isMixed) return byGroup;
    const own = new Map<string, State>();
    for (const group of this.#rules.keys()) {
      const state = byGroup.get(group);
      if (state !== undefined) own.set(group, state);
    }
    return own;
  }

  #changeApplied(id: ReplicaSetId, subject: string, applied: AppliedChange): void {
    const { change, before, after } = applied;
    if (after === before) return;
    if (change.kind === "commit") {
      this.commits += 1;
      this.report(subject, this.handledBy(change.group, id)?.committed(applied));
    }
    if (change.kind === "forget")
      this.report(subject, this.assignments.deletedOffsetsProblem(change.group, before?.generation ?? 0));
    if (change.kind !== "reset") return;
    const members = this.assignments.membersAt(change.group, change.generation);
    if (members === 0) return;
    this.report(subject, {
      invariant: "offsets are reset only while a group has no members",
      expected: `group ${change.group} without members in generation ${change.generation}`,
      actual: members === undefined ? "the group never had this generation" : `it has ${members} members`,
    });
  }

  #updatePartitions(index: number, machine: MetadataMachine): void {
    if (index <= this.#namesIndex) return;
    this.#namesIndex = index;
    const existing: [string, ReplicaSetId][] = [];
    for (const { name, assignments } of machine.state.sections.topics.all.values()) {
      for (const { replicaSetId, partition } of assignments) existing.push([`${name}/${partition}`, replicaSetId]);
    }
    for (const [name, id] of existing) {
      this.#ids.set(name, id);
      this.#names.set(id, name);
    }
    this.#existingPartitions = existing;
  }

  #of(id: ReplicaSetId): ObservedPartition {
    return this.#partitions.getOrInsertComputed(id, () => ({
      offsets: new AppliedGroupOffsets(),
      handled: new Map(),
      trimmedBefore: 0,
    }));
  }
}

function exists(machine: MetadataMachine, id: ReplicaSetId): boolean {
  for (const { assignments } of machine.state.sections.topics.all.values())
    if (assignments.some(({ replicaSetId }) => replicaSetId === id)) return true;
  return false;
}

function describe({
  group,
  version,
  coordinator,
  left,
  released,
  entered,
  assigned,
  newGeneration,
}: GroupChange): string {
  const joined = entered?.map(({ memberId }) => memberId);
  return `broker ${coordinator} changes version ${version} of ${group}: ${JSON.stringify({ left, released, joined, assigned, newGeneration })}`;
}
