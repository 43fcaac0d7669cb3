/** The group coordinators of three brokers that share one metadata, and members that follow the protocol. */

import assert from "node:assert/strict";
import type { QuireError } from "../../../../src/base/errors.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import {
  type LogIndex,
  METADATA_REPLICA_SET,
  type NodeId,
  type ReplicaSetId,
  type Term,
} from "../../../../src/base/ids.ts";
import { silentLogger } from "../../../../src/base/ports.ts";
import { GroupCoordinator, type MemberHandle } from "../../../../src/core/broker/groups/group-coordinator.ts";
import type { MemberFilter } from "../../../../src/core/broker/groups/group-filter.ts";
import type { MemberStream, Owned } from "../../../../src/core/broker/groups/member-session.ts";
import type {
  AssignmentStrategy,
  GroupChange,
  GroupInfo,
  GroupMemberInfo,
} from "../../../../src/core/cluster/group-info.ts";
import { LocalView } from "../../../../src/core/cluster/local-view.ts";
import { encodeCommand } from "../../../../src/core/cluster/metadata/metadata-command.ts";
import { MetadataMachine } from "../../../../src/core/cluster/metadata/metadata-machine.ts";
import type { MetadataCommand } from "../../../../src/core/cluster/metadata/metadata-sections.ts";
import { EntryKind, type Frame } from "../../../../src/core/replica/replica-ports.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";
import { MemoryMetrics } from "../../../support/memory-metrics.ts";
import { wallTime } from "../../../support/wall-time.ts";
import { founding, node, spec } from "../../cluster/examples.ts";
import { ManualClock } from "../../cluster/manual-clock.ts";

export class Coordinators {
  readonly clock = new ManualClock();
  /** The metrics of all coordinators together. */
  readonly metrics = new MemoryMetrics();
  readonly machine = new MetadataMachine(founding(1, 2, 3));
  readonly views = new Map<number, LocalView>();
  readonly coordinators = new Map<number, GroupCoordinator>();
  /** All applied changes of groups. */
  readonly changes: GroupChange[] = [];
  /** How long a change takes. Each of the failures is thrown once, instead of an answer. */
  changeMs = 5;
  readonly failures: Error[] = [];
  /** Returns the error with which the metadata refuses a change, if any. */
  refusalOf = (_change: GroupChange): Error | undefined => undefined;
  #index = 0;
  #term = 0;

  constructor() {
    for (const id of [1, 2, 3]) this.start(id);
  }

  start(id: number): void {
    const view = new LocalView({ self: node(id), incarnation: `disk-${id}`, machine: this.machine, clock: this.clock });
    view.attachMetadata({ current: true });
    for (const [other, otherView] of this.views) {
      view.onPeerUp(node(other), `disk-${other}`, NEWEST_FEATURE_LEVEL);
      otherView.onPeerUp(node(id), `disk-${id}`, NEWEST_FEATURE_LEVEL);
    }
    this.views.set(id, view);
    this.elect();
    const admin = {
      // The changes of a killed broker are lost.
      changeGroup: (change: GroupChange) =>
        this.views.get(id) === view ? this.#change(change) : new Promise<never>(() => undefined),
      deleteGroup: async (name: string) => this.#apply({ kind: "delete-group", name }),
    };
    this.coordinators.set(
      id,
      new GroupCoordinator({
        lane: immediateLane,
        view,
        groups: view,
        admin,
        clock: this.clock,
        time: wallTime(this.clock),
        logger: silentLogger,
        metrics: this.metrics,
        findReadable: async (_, children) => children,
      }),
    );
  }

  /** Ends a broker process and the streams of its members. */
  kill(id: number, members: Iterable<TestMember>): void {
    this.views.delete(id);
    this.coordinators.delete(id);
    for (const view of this.views.values()) view.onPeerDown(node(id));
    this.elect();
    for (const member of members) if (member.at === id) member.cut();
  }

  /** Makes the first live broker the controller. */
  elect(): void {
    const [id = 0] = [...this.views.keys()].sort();
    this.#term += 1;
    const leadership = { replicaSetId: METADATA_REPLICA_SET, term: this.#term as Term, leads: true };
    for (const [self, view] of this.views) {
      if (self !== id) view.onLeaderships(node(id), [leadership], false);
      else
        view.onOwnReplica({
          replicaSetId: METADATA_REPLICA_SET,
          role: "leader",
          serving: true,
          term: leadership.term,
          leader: null,
          failure: undefined,
        });
    }
  }

  /** Connects or disconnects two brokers. Their links to the other brokers stay. */
  link(a: number, b: number, stands: boolean): void {
    for (const [self, other] of [
      [a, b],
      [b, a],
    ] as const) {
      const view = this.views.get(self);
      if (!this.views.has(other)) continue;
      if (stands) view?.onPeerUp(node(other), `disk-${other}`, NEWEST_FEATURE_LEVEL);
      else view?.onPeerDown(node(other));
    }
  }

  createTopic(name: string, partitions: number): void {
    const placements = Array<NodeId[]>(partitions).fill([1, 2, 3].map(node));
    this.#apply({
      kind: "create-topic",
      topicId: `id-of-${name}`,
      createdMs: 0,
      spec: spec(name, partitions),
      placements,
    });
  }

  deleteTopic(name: string): void {
    this.#apply({ kind: "delete-topic", name });
  }

  growTopic(name: string, by: number): void {
    const topic = this.machine.state.sections.topics.all.get(name);
    assert.ok(topic);
    const added = Array<NodeId[]>(by).fill([1, 2, 3].map(node));
    this.#apply({ kind: "update-topic", name, topicId: topic.topicId, partitionsBefore: topic.partitions, added });
  }

  /** Another broker takes the group over, removes its members and deletes it, before any view is updated. */
  takeAndDelete(coordinator: number, name = "billing"): void {
    const { version, strategy, members } = this.group(name);
    this.#apply({
      kind: "change-group",
      change: { group: name, version, coordinator: node(coordinator), strategy, nowMs: 0, left: [...members.keys()] },
    });
    this.#apply({ kind: "delete-group", name });
  }

  /** Changes the group like the coordinator of a protocol. */
  changeAs(protocol: string, rest: Partial<GroupChange>): void {
    const version = this.machine.state.sections.groups.all.get("billing")?.version ?? 0;
    this.#apply({
      kind: "change-group",
      change: { group: "billing", version, coordinator: node(1), strategy: "uniform", nowMs: 0, protocol, ...rest },
    });
  }

  group(name = "billing"): GroupInfo {
    const group = this.machine.state.sections.groups.all.get(name);
    assert.ok(group, "the group exists");
    return group;
  }

  /** The owner of each partition of a topic; "" without an owner. */
  owners(topic: string, name = "billing"): string[] {
    return (this.machine.state.sections.topics.all.get(topic)?.assignments ?? []).map(
      ({ replicaSetId }) => this.group(name).owners.get(replicaSetId)?.memberId ?? "",
    );
  }

  async #change(change: GroupChange): Promise<GroupInfo> {
    await new Promise<void>((resolve) => this.clock.after(this.changeMs, resolve));
    const failure = this.failures.shift() ?? this.refusalOf(change);
    if (failure !== undefined) throw failure;
    this.#apply({ kind: "change-group", change });
    this.changes.push(change);
    return this.group(change.group);
  }

  #apply(command: MetadataCommand): void {
    this.#index += 1;
    const expectation = this.machine.expect(this.#index as LogIndex);
    this.machine.apply({ kind: EntryKind.command, index: this.#index, body: encodeCommand(command) } as Frame);
    this.machine.forget(expectation);
    const { outcome } = expectation;
    if (outcome !== undefined && "refusal" in outcome) throw outcome.refusal;
  }
}

export interface MemberOptions {
  readonly group?: string;
  readonly topics?: readonly string[];
  readonly pattern?: string;
  readonly strategy?: AssignmentStrategy;
  readonly filter?: MemberFilter;
  readonly instanceId?: string;
  readonly sessionTimeoutMs?: number;
}

/** A member that releases revoked partitions at once, unless `holdsOn` is set. */
export class TestMember implements MemberStream {
  readonly address = "somewhere:1";
  readonly id: string;
  readonly #cluster: Coordinators;
  readonly #info: GroupMemberInfo;
  readonly #group: string;
  readonly #strategy: AssignmentStrategy | undefined;
  readonly #filter: MemberFilter;
  #membership: MemberHandle | undefined;
  #version = 0;
  at = 0;
  entries = 0;
  held = new Map<ReplicaSetId, number>();
  /** Partitions that the member began or stopped to read, with generations: `+3@7`, `-3@7`. */
  readonly events: string[] = [];
  assignments = 0;
  ended: { readonly error: QuireError | undefined } | undefined;
  /** The member keeps revoked partitions until `giveBack` is called. */
  holdsOn = false;
  #assigned = new Map<ReplicaSetId, number>();

  constructor(
    cluster: Coordinators,
    id: string,
    {
      group = "billing",
      topics,
      pattern = "",
      strategy,
      filter,
      instanceId = "",
      sessionTimeoutMs = 10_000,
    }: MemberOptions = {},
  ) {
    this.id = id;
    this.#cluster = cluster;
    this.#group = group;
    this.#strategy = strategy;
    this.#filter = filter;
    this.#info = {
      memberId: id,
      instanceId,
      clientId: "",
      sessionTimeoutMs,
      topics: topics ?? (pattern === "" ? ["orders"] : []),
      pattern,
    };
  }

  /** Enters at this broker, or at the coordinator that it names. */
  enter(at = 1): this {
    const coordinator = this.#cluster.coordinators.get(at);
    assert.ok(coordinator);
    this.ended = undefined;
    this.#version = 0;
    try {
      this.#membership = coordinator.enter(
        {
          group: this.#group,
          member: this.#info,
          strategy: this.#strategy,
          filter: this.#filter,
          holding: [...this.held.keys()],
        },
        this,
      );
      this.at = at;
    } catch (error) {
      const other = (error as QuireError).details?.["coordinatorNodeId"];
      if (other === undefined) throw error;
      return this.enter(Number(other));
    }
    return this;
  }

  heartbeat(): void {
    this.#membership?.heartbeat();
  }

  leave(): void {
    this.#membership?.leave();
  }

  /** Breaks the stream. */
  cut(): void {
    this.#membership?.lost();
    this.#membership = undefined;
  }

  entered(): void {
    this.entries += 1;
  }

  assign(version: number, partitions: readonly Owned[]): void {
    this.assignments += 1;
    assert.ok(version > this.#version);
    this.#version = version;
    const at = (owned: Owned): ReplicaSetId =>
      this.#cluster.machine.state.sections.topics.all.get(owned.topic)?.assignments[owned.partition]
        ?.replicaSetId as ReplicaSetId;
    this.#assigned = new Map(partitions.map((owned) => [at(owned), owned.generation]));
    if (!this.holdsOn) this.giveBack();
  }

  /** Releases revoked partitions, starts the assigned ones, and reports the held partitions. */
  giveBack(): void {
    for (const [id, generation] of this.held) {
      if (this.#assigned.get(id) === generation) continue;
      this.held.delete(id);
      this.events.push(`-${id}@${generation}`);
    }
    for (const [id, generation] of this.#assigned) {
      if (this.held.has(id)) continue;
      this.held.set(id, generation);
      this.events.push(`+${id}@${generation}`);
    }
    const { clock } = this.#cluster;
    const version = this.#version;
    const holding = new Set(this.held.keys());
    const membership = this.#membership;
    // The delay of the network.
    clock.after(1, () => (membership ?? this.#membership)?.holds(version, holding));
  }

  end(error?: QuireError): void {
    this.ended = { error };
    this.#membership = undefined;
    if (error?.reason !== "MEMBER_FENCED") return;
    for (const [id, generation] of this.held) this.events.push(`-${id}@${generation}`);
    this.held.clear();
  }

  get isConnected(): boolean {
    return this.#membership !== undefined;
  }
}
