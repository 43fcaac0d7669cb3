/**
 * The fake replica sets of `fake-cluster.ts`: one shared log for each set, and the replicas and replica managers that
 * use it.
 */

import assert from "node:assert/strict";
import { QuireError } from "../../../src/base/errors.ts";
import {
  type LogIndex,
  METADATA_REPLICA_SET,
  type NodeId,
  type Offset,
  type ReplicaId,
  type ReplicaSetId,
  type Term,
} from "../../../src/base/ids.ts";
import { checkQuorum } from "../../../src/base/topics/quorum-settings.ts";
import { Leadership } from "../../../src/core/replica/leadership.ts";
import type {
  Committed,
  Configuration,
  Frame,
  LogSettings,
  Member,
  MemberProgress,
  Placed,
  Proposal,
  Replica,
  ReplicaManager,
  ReplicaSpec,
} from "../../../src/core/replica/replica-ports.ts";
import { EntryKind } from "../../../src/core/replica/replica-ports.ts";
import type { FakeBroker } from "./fake-cluster.ts";

export class FakeSet {
  readonly id: ReplicaSetId;
  readonly frames: Frame[] = [];
  /** All configurations so far, including joint ones. */
  readonly history: Configuration[] = [];
  configuration: Configuration;
  leader: Member | null = null;
  term = 0;
  /** Replicas on these brokers receive no entries. */
  readonly stalled = new Set<NodeId>();

  constructor(id: ReplicaSetId, initial: Configuration) {
    this.id = id;
    this.configuration = initial;
    this.history.push(initial);
  }

  get lastIndex(): LogIndex {
    return this.frames.length as LogIndex;
  }

  members(): Member[] {
    const { voters, learners, incoming } = this.configuration;
    return [...voters, ...learners, ...(incoming?.voters ?? [])];
  }

  push(kind: Frame["kind"], body: Buffer): void {
    this.frames.push({ index: (this.lastIndex + 1) as LogIndex, term: this.term as Term, kind, body } as Frame);
  }

  force(configuration: Configuration): void {
    checkQuorum({ n: configuration.voters.length, w: configuration.w, r: configuration.r });
    this.configuration = configuration;
    this.history.push(configuration);
  }
}

export class FakeHost implements ReplicaManager {
  readonly #broker: FakeBroker;
  readonly #replicas = new Map<ReplicaSetId, FakeReplica>();
  /** The calls so far, in order. */
  readonly calls: string[] = [];
  /** The number of starts that will fail. */
  failStarts = 0;
  /** Lets a test delay or fail removals. */
  beforeRemoval: (id: ReplicaSetId) => Promise<void> | undefined = () => undefined;

  constructor(broker: FakeBroker) {
    this.#broker = broker;
  }

  get(id: ReplicaSetId): FakeReplica | undefined {
    return this.#replicas.get(id);
  }

  all(): Iterable<FakeReplica> {
    return this.#replicas.values();
  }

  async start({ replicaSetId, replicaId, initial, logSettings }: ReplicaSpec): Promise<Replica> {
    const { cluster, disk } = this.#broker;
    await Promise.resolve();
    if (this.failStarts > 0) {
      this.failStarts -= 1;
      throw new QuireError("DISK_FULL", "no room");
    }
    const known = disk.replicas.get(replicaSetId);
    this.calls.push(`${known === replicaId ? "open" : "create"} ${replicaSetId}/${replicaId} ${logSettings.flush}`);
    if (known !== replicaId) assert.ok(initial.voters.length > 0, "a new replica needs the initial configuration");
    if (!cluster.sets.has(replicaSetId)) cluster.sets.set(replicaSetId, new FakeSet(replicaSetId, initial));
    disk.replicas.set(replicaSetId, replicaId);
    const replica = new FakeReplica(this.#broker, cluster.set(replicaSetId), replicaId);
    this.#replicas.set(replicaSetId, replica);
    replica.catchUp();
    return replica;
  }

  update(id: ReplicaSetId, { flush }: LogSettings): void {
    this.calls.push(`update ${id} ${flush}`);
  }

  halt(id: ReplicaSetId): void {
    this.#replicas.delete(id);
  }

  async remove(id: ReplicaSetId): Promise<void> {
    await this.beforeRemoval(id);
    this.calls.push(`remove ${id}`);
    this.#replicas.delete(id);
    this.#broker.disk.replicas.delete(id);
  }
}

export class FakeReplica implements Replica {
  readonly #broker: FakeBroker;
  readonly #set: FakeSet;
  readonly replicaId: ReplicaId;
  readonly failure = undefined;
  readonly isInStep = false;
  readonly highWatermark = 0 as Offset;
  readonly logStartOffset = 0 as Offset;
  appliedIndex = 0 as LogIndex;
  /** The requested transfers, and the answer to them. */
  readonly transfers: ReplicaId[] = [];
  transferAnswer = true;

  constructor(broker: FakeBroker, set: FakeSet, replicaId: ReplicaId) {
    this.#broker = broker;
    this.#set = set;
    this.replicaId = replicaId;
  }

  #leadership: Leadership | undefined;

  get leadership(): Leadership {
    const known = this.#leadership;
    if (known?.isPresent) return known;
    this.#leadership = new Leadership(this);
    known?.close();
    return this.#leadership;
  }

  noteReader(): void {}

  get replicaSetId(): ReplicaSetId {
    return this.#set.id;
  }
  get role(): Replica["role"] {
    return this.#set.leader?.replicaId === this.replicaId ? "leader" : "follower";
  }
  get serving(): boolean {
    return this.role === "leader";
  }
  get current(): boolean {
    return this.leader !== null && this.appliedIndex >= this.#set.lastIndex;
  }
  get term(): Term {
    return this.#set.term as Term;
  }
  get leader(): Replica["leader"] {
    return this.#isMember() && this.#set.leader !== null ? { nodeId: this.#set.leader.nodeId, term: this.term } : null;
  }
  get configuration(): Configuration {
    return this.#set.configuration;
  }
  readonly isConfigurationCommitted = true;
  get commitIndex(): LogIndex {
    return this.appliedIndex;
  }
  get machine(): Replica["machine"] {
    return this.#broker.machine;
  }
  get log(): Replica["log"] {
    const { lastIndex } = this.#set;
    const log = {
      lastIndex,
      logStart: { index: 0 },
      startOffset: 0,
      endOffset: lastIndex,
      bytes: 100 * lastIndex,
      segments: () => [],
      readCached: () => undefined,
    };
    return log as unknown as Replica["log"];
  }

  #isMember(): boolean {
    return this.#set.members().some((member) => member.replicaId === this.replicaId);
  }

  /** Applies all entries, unless the replica is stalled or not a member. */
  catchUp(): void {
    if (!this.#isMember() || this.#set.stalled.has(this.#broker.info.nodeId)) return;
    while (this.appliedIndex < this.#set.lastIndex) {
      const frame = this.#set.frames[this.appliedIndex];
      assert.ok(frame);
      if (this.#set.id === METADATA_REPLICA_SET) this.#broker.machine.apply(frame);
      this.appliedIndex = frame.index;
    }
  }

  propose(
    { kind, body }: Proposal,
    done: (outcome: Committed | Error) => void,
    options?: { placed?: (at: Placed) => void },
  ): void {
    const { cluster } = this.#broker;
    if (this.role !== "leader") {
      done(new QuireError("NOT_LEADER", "not the leader"));
      return;
    }
    const placed: Placed = { index: (this.#set.lastIndex + 1) as LogIndex, term: this.term, baseOffset: 0 as Offset };
    options?.placed?.(placed);
    const commits = cluster.canCommit(this.#set);
    if (commits) this.#set.push(kind, body);
    queueMicrotask(() => {
      if (!commits) {
        done(new QuireError("WRITE_OUTCOME_UNKNOWN", "no quorum"));
        return;
      }
      cluster.deliver(this.#set);
      done({ ...placed, replicasOnDisk: this.#set.configuration.w });
    });
  }

  async readIndex(): Promise<LogIndex> {
    return this.commitIndex;
  }

  matchOf(replicaId: ReplicaId): LogIndex | undefined {
    const member = this.#set.members().find((other) => other.replicaId === replicaId);
    if (member === undefined || this.role !== "leader") return undefined;
    const stalled = this.#set.stalled.has(member.nodeId) || !this.#broker.cluster.runs(member);
    return stalled ? (0 as LogIndex) : this.#set.lastIndex;
  }

  progressOf(replicaId: ReplicaId): MemberProgress | undefined {
    const match = this.matchOf(replicaId);
    return match === undefined
      ? undefined
      : { match, probableMatch: match, takesSnapshot: false, isInDoubt: false, votes: true };
  }

  async reconfigure(target: Omit<Configuration, "incoming">): Promise<void> {
    const { cluster } = this.#broker;
    await Promise.resolve();
    if (this.role !== "leader") throw new QuireError("NOT_LEADER", "not the leader");
    const { voters, w, r } = this.#set.configuration;
    if (!cluster.canCommit(this.#set)) throw new QuireError("QUORUM_UNAVAILABLE", "no quorum");
    this.#set.force({ voters, w, r, learners: target.learners, incoming: target });
    if (!cluster.canCommit(this.#set)) throw new QuireError("QUORUM_UNAVAILABLE", "no quorum of the incoming set");
    this.#set.force(target);
    cluster.append(this.#set, EntryKind.configuration);
  }

  async transfer(to: ReplicaId): Promise<boolean> {
    this.transfers.push(to);
    const member = this.#set.configuration.voters.find((voter) => voter.replicaId === to);
    if (this.transferAnswer && member !== undefined) await this.#broker.cluster.elect(this.#set.id, member.nodeId);
    return this.transferAnswer;
  }

  notifyWatchers(): void {}

  watch(): () => void {
    return () => undefined;
  }
}
