import { QuireError } from "../../src/base/errors.ts";
import {
  type LogIndex,
  logIndex,
  type Offset,
  offset,
  type ReplicaId,
  type ReplicaSetId,
  replicaId,
  type Term,
  term,
} from "../../src/base/ids.ts";
import { endOffsetOf, type Frame } from "../../src/base/records/frame.ts";
import type { RecordBatchHeader } from "../../src/base/records/record-batch.ts";
import { decodeTrimEntry } from "../../src/core/broker/formats/trim-entry.ts";
import { GroupOffsetTable } from "../../src/core/broker/group-offsets/group-offset-table.ts";
import { PartitionState } from "../../src/core/broker/partition/partition-state.ts";
import { ProducerTable } from "../../src/core/broker/producers/producer-table.ts";
import type { Configuration, Role } from "../../src/core/consensus/types.ts";
import { Leadership } from "../../src/core/replica/leadership.ts";
import {
  type Committed,
  EntryKind,
  type LeaderHint,
  type Placed,
  type Proposal,
  type Replica,
} from "../../src/core/replica/replica-ports.ts";
import { installedModules } from "../../src/installed/state.ts";
import { batchOf, headerOf } from "./batches.ts";
import { version1Frame } from "./frames.ts";

const NO_BATCH: RecordBatchHeader = { ...headerOf(batchOf(["x"])), recordCount: 0 };

/**
 * A leader with its log in an array. With `commitsAtOnce` it commits each entry in a microtask, and otherwise when the
 * test calls `commitAll`.
 */
export class FakeReplica implements Replica {
  readonly replicaSetId: ReplicaSetId;
  readonly replicaId: ReplicaId = replicaId(1);
  isConfigurationCommitted = true;
  configuration: Configuration = { voters: [], w: 1, r: 1, learners: [] };
  role: Role = "leader";
  term: Term = term(3);
  leader: LeaderHint | null = null;
  serving = true;
  current = true;
  isInStep = false;
  commitsAtOnce = true;
  failure: Error | undefined;
  logStartOffset = offset(0);
  commitIndex = logIndex(0);
  /** Whether the tail cache contains the frames of the log. */
  isCached = true;
  diskReads = 0;
  watchers = new Set<() => void>();
  readonly frames: Frame[] = [];
  readonly machine: PartitionState;
  #dropped = 0;
  #waiting: { placed: Placed; done: (outcome: Committed | Error) => void }[] = [];
  #onDisk: (() => void)[] = [];

  constructor(id: ReplicaSetId, machine = new PartitionState(installedModules)) {
    this.replicaSetId = id;
    this.machine = machine;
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

  get producers(): ProducerTable {
    return this.machine.stateOf(ProducerTable);
  }

  get groupOffsets(): GroupOffsetTable {
    return this.machine.stateOf(GroupOffsetTable);
  }

  get appliedIndex(): LogIndex {
    return this.commitIndex;
  }

  /** The number of committed entries at the end that are not applied yet. Readers must not get them. */
  unapplied = 0;

  get highWatermark(): Offset {
    return this.#offsetAfter(logIndex(this.commitIndex - this.unapplied));
  }

  get proposals(): number {
    return this.#waiting.length;
  }

  readonly log: Replica["log"] = this.#makeLog();

  propose(
    proposal: Proposal,
    done: (outcome: Committed | Error) => void,
    options: { placed?: (at: Placed) => void; onDisk?: (at: Placed) => void } = {},
  ): void {
    if (this.role !== "leader") {
      done(new QuireError("NOT_LEADER", "this replica does not lead"));
      return;
    }
    const placed = { index: logIndex(this.log.lastIndex + 1), term: this.term, baseOffset: this.log.endOffset };
    const frame = version1Frame({
      ...placed,
      kind: proposal.kind,
      batch: proposal.batch ?? NO_BATCH,
      body: proposal.body,
    });
    const { recordIndex, bodyFormat = frame.bodyFormat } = proposal;
    this.frames.push(
      recordIndex === undefined && bodyFormat === frame.bodyFormat
        ? frame
        : { ...frame, version: 2, recordIndex, bodyFormat },
    );
    options.placed?.(placed);
    this.#waiting.push({ placed, done });
    this.#onDisk.push(() => options.onDisk?.(placed));
    if (this.commitsAtOnce) queueMicrotask(() => this.commitsAtOnce && this.commitAll());
  }

  /** Appends and commits in the same turn. */
  #proposeNow(proposal: Proposal): void {
    const { commitsAtOnce: commits } = this;
    this.commitsAtOnce = false;
    this.propose(proposal, () => {});
    this.commitsAtOnce = commits;
    this.commitAll();
  }

  /** Syncs the log to this broker's disk. Commits nothing. */
  syncAll(): void {
    for (const run of this.#onDisk.splice(0)) run();
  }

  commitAll(): void {
    while (this.#onDisk.length > 0) this.syncAll();
    for (const frame of this.frames.slice(this.commitIndex)) this.machine.apply(frame);
    this.commitIndex = this.log.lastIndex;
    for (const frame of this.frames)
      if (frame.kind === EntryKind.trim) this.logStartOffset = decodeTrimEntry(frame.body);
    for (const { placed, done } of this.#waiting.splice(0)) done({ ...placed, replicasOnDisk: 2 });
    this.changed();
  }

  failAll(error: Error): void {
    for (const { done } of this.#waiting.splice(0)) done(error);
  }

  /** Appends and commits one batch, like a batch of a producer. */
  add(values: readonly string[], timestampMs = 0): void {
    const batch = headerOf(batchOf(values, { baseTimestampMs: timestampMs, maxTimestampMs: timestampMs }));
    this.#proposeNow({ kind: EntryKind.records, batch, body: batchOf(values).body });
  }

  /** Appends and commits an entry without records. */
  addNoOp(): void {
    this.#proposeNow({ kind: EntryKind.noOp, body: Buffer.alloc(0) });
  }

  /** Deletes the first entries of the log, like the retention job. */
  drop(entries: number): void {
    this.#dropped += entries;
    this.logStartOffset = offset(Math.max(this.logStartOffset, this.log.startOffset));
    this.changed();
  }

  stepDown(leader: LeaderHint | null): void {
    this.role = "follower";
    this.serving = false;
    this.leader = leader;
    this.changed();
  }

  changed(): void {
    if (this.#leadership?.isPresent === false) this.#leadership.close();
    for (const watcher of [...this.watchers]) watcher();
  }

  readIndexFails: Error | undefined;
  readIndex(): Promise<LogIndex> {
    return this.readIndexFails === undefined ? Promise.resolve(this.commitIndex) : Promise.reject(this.readIndexFails);
  }

  progressOf(): undefined {}

  matchOf(): LogIndex | undefined {
    return undefined;
  }

  async reconfigure(): Promise<void> {}

  async transfer(): Promise<boolean> {
    return true;
  }

  watch(changed: () => void): () => void {
    this.watchers.add(changed);
    return () => this.watchers.delete(changed);
  }

  notifyWatchers(): void {
    for (const changed of [...this.watchers]) changed();
  }

  #offsetAfter(index: LogIndex): Offset {
    const last = this.frames[index - 1];
    return last === undefined ? offset(0) : last.kind === EntryKind.records ? endOffsetOf(last) : last.baseOffset;
  }

  #makeLog(): Replica["log"] {
    const replica = this;
    const slice = (from: LogIndex, through: LogIndex, bytesMax: number): Frame[] => {
      if (from <= replica.#dropped) throw new Error(`entry ${from} is deleted`);
      const frames: Frame[] = [];
      let bytes = 0;
      for (const frame of replica.frames.slice(from - 1, through)) {
        bytes += frame.body.length + 100;
        if (frames.length > 0 && bytes > bytesMax) break;
        frames.push(frame);
      }
      return frames;
    };
    return {
      get logStart() {
        return { index: logIndex(replica.#dropped), term: term(1) };
      },
      get startOffset() {
        return replica.#offsetAfter(logIndex(replica.#dropped));
      },
      get endOffset() {
        return replica.#offsetAfter(replica.log.lastIndex);
      },
      bytes: 0,
      doubt: undefined,
      get lastIndex() {
        return logIndex(replica.frames.length);
      },
      get syncedIndex() {
        return replica.log.lastIndex;
      },
      termAt: (index) => replica.frames[index - 1]?.term,
      segments: () => [],
      isHeadOld: () => false,
      date: () => undefined,
      readCached: (from, through, bytesMax) => (replica.isCached ? slice(from, through, bytesMax) : undefined),
      read: async (from, through, bytesMax) => {
        replica.diskReads += 1;
        await new Promise((resolve) => setImmediate(resolve));
        return slice(from, through, bytesMax);
      },
      indexOfOffset: async (target) => {
        const found = replica.frames.find(
          (frame) => frame.index > replica.#dropped && frame.kind === EntryKind.records && endOffsetOf(frame) > target,
        );
        if (found === undefined) throw new Error(`no frame contains offset ${target}`);
        return found.index;
      },
      findTimestamp: async (timestampMs, from) =>
        replica.frames.find(
          (frame) =>
            frame.index > Math.max(replica.#dropped, from - 1) &&
            frame.kind === EntryKind.records &&
            frame.batch.maxTimestampMs >= timestampMs,
        ),
    };
  }
}
