import { type FlowLink, flowLimits } from "../../../../base/queues/flow-link.ts";
import { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import type { IndexedJob } from "../../formats/job-index.ts";
import { OffsetSet } from "../../formats/offset-set.ts";
import type { ModuleState, PartitionModule } from "../../partition/partition-module.ts";
import type { Finish, GroupState } from "../state/group-state.ts";
import type { StepResult } from "../state/group-steps.ts";
import type { Mark, Marks } from "../state/marks.ts";
import type { GroupStep } from "../state/queue-steps.ts";
import { BLOCKED_MS, FlowJob, type JobEnd } from "./flow-job.ts";
import { readFlowJob, writeFlowJob } from "./flow-snapshot.ts";
import type { ChildEnd, FlowStep } from "./flow-steps.ts";
import { ForgottenJobs } from "./forgotten-jobs.ts";

/** Its methods are called while an entry is applied, so they must not propose entries. */
export interface FlowObserver {
  changed(job: FlowJob): void;
  /** All children have passed. A parent lacks its mark if all groups had finished it. */
  unblocked(offset: number, mark: Mark | undefined): void;
}

export type FlowKey = Pick<FlowLink, "flowId" | "node">;

const keyOf = ({ flowId, node }: FlowKey): string => `${flowId}/${node}`;
const NO_ROOM =
  `its result was dropped, because the flows of one partition have reached their limit of ${flowLimits.keptBytes} ` +
  "bytes; store large results elsewhere, and return their addresses";

/**
 * The jobs of flows in one partition. `QueueState` applies the entries to it.
 *
 * Results stay in memory. As records they would need to be carried past retention, and read from as many places as
 * there are children. At the limit of memory, a result is dropped instead of delayed. Half-finished flows could
 * otherwise fill a partition, and wait for each other for ever.
 */
export class FlowState implements ModuleState {
  readonly jobs = new Map<number, FlowJob>();
  offsets = new OffsetSet();
  /** The parents that wait for children. */
  blocked = new OffsetSet();
  /** Set by the leader. It is not part of the state. */
  observer: FlowObserver | undefined;
  /** Filled by the leader, and not part of the state either. */
  forgotten = new ForgottenJobs();
  /**
   * Several attempts of one transaction can be open at once. Only leaders look jobs up, so the first lookup builds
   * this.
   */
  #byKey: Map<string, readonly FlowJob[]> | undefined;
  #bytes = 0;
  /**
   * Numbers the ends from the first export on, so that the next export finds the new ones. It is not part of the state.
   */
  #stamps: WeakMap<JobEnd, number> | undefined;
  #stamp = 0;

  get isEmpty(): boolean {
    return this.jobs.size === 0;
  }

  /** The approximate size in memory. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Returns a stamp below those of all later ends. */
  startStamps(): number {
    this.#stamps ??= new WeakMap();
    return this.#stamp;
  }

  stampOf(end: JobEnd): number {
    return this.#stamps?.get(end) ?? 0;
  }

  newestStampOf({ ends, childEnds }: FlowJob): number {
    return childEnds
      .concat(ends.map(({ end }) => end))
      .reduce((newest, end) => Math.max(newest, end === undefined ? 0 : this.stampOf(end)), 0);
  }

  /** Returns the first job with this key that is not aborted. Its transaction may be open. */
  find(key: FlowKey): FlowJob | undefined {
    if (this.#byKey === undefined) {
      this.#byKey = new Map();
      for (const job of this.jobs.values()) this.#index(job);
    }
    return this.#byKey.get(keyOf(key))?.[0];
  }

  /**
   * Adds the job of a new record. A mirror may bring the whole history of its source, and gets the jobs that it needs
   * beyond the limit by an import.
   */
  append(offset: number, link: FlowLink, job: IndexedJob, isCopied: boolean): void {
    if (!isCopied || this.#bytes < flowLimits.admittedBytes) this.add(new FlowJob(offset, link, job));
  }

  add(job: FlowJob): void {
    this.jobs.set(job.offset, job);
    this.offsets.add(job.offset);
    if (job.unmet > 0) this.blocked.add(job.offset);
    this.#bytes += job.bytes;
    this.#index(job);
  }

  remove(from: number, to: number): void {
    for (let offset = this.offsets.next(from); offset < to; offset = this.offsets.next(offset + 1)) {
      const job = this.jobs.get(offset) as FlowJob;
      this.jobs.delete(offset);
      this.#bytes -= job.bytes;
      if (this.#byKey === undefined) continue;
      const key = keyOf(job.link);
      const others = this.#byKey.get(key)?.filter((each) => each !== job) ?? [];
      if (others.length > 0) this.#byKey.set(key, others);
      else this.#byKey.delete(key);
    }
    this.offsets.delete(from, to);
    this.blocked.delete(from, to);
  }

  /**
   * Notes the failures in a range that a group is about to finish. Only a `settle` step is a success, because a copy
   * counts any finished job as done.
   */
  failing(id: number, group: GroupState, from: number, to: number, how: Exclude<Finish, "done">): void {
    for (let offset = this.offsets.next(from); offset < to; offset = this.offsets.next(offset + 1)) {
      if (group.isUnfinished(offset))
        this.#end(id, offset, how === "deadLettered" ? "dead" : how, { error: group.dead.get(offset)?.error });
    }
  }

  /** Notes the successes in an applied step, and the dead letters that it has retried or discarded. */
  stepped(step: GroupStep, { refused }: StepResult): void {
    if (
      this.isEmpty ||
      !(step.kind === "revive" || step.kind === "forget" || (step.kind === "settle" && step.ending === "done"))
    )
      return;
    const { group, offsets = [] } = step;
    // A step may name an offset twice, and then refuses the second one.
    const accepted = new Map<number, number>();
    for (const offset of offsets) accepted.set(offset, (accepted.get(offset) ?? 0) + 1);
    for (const offset of refused) accepted.set(offset, (accepted.get(offset) ?? 0) - 1);
    offsets.forEach((offset, at) => {
      if (accepted.get(offset) !== 1) return;
      accepted.delete(offset);
      if (step.kind === "settle")
        this.#end(group, offset, "done", { result: step.results?.at(at) ?? "", error: step.error });
      else this.#end(group, offset, step.kind === "revive" ? "pending" : "cancelled", {});
    });
  }

  applyStep(step: FlowStep, marks: Marks, timeMs: number): void {
    if (step.kind === "flow-ends") return this.receive(step.ends, step.nowMs, marks);
    // The mark of a failed parent may outlast it, and would block a later group for ever.
    const dueMs = new Map<number, number>();
    for (const offset of step.offsets) {
      if (this.blocked.has(offset)) dueMs.set(offset, Math.max(this.jobs.get(offset)?.dueMs ?? 0, timeMs));
      this.remove(offset, offset + 1);
    }
    this.#unblock(dueMs, marks);
  }

  /** The effect of a `flow-ends` step. */
  receive(ends: readonly ChildEnd[], nowMs: number, marks: Marks): void {
    const dueMs = new Map<number, number>();
    for (const [offset, position, end] of ends) {
      const job = this.jobs.get(offset);
      if (job === undefined || !job.accepts(position, end)) continue;
      const before = job.bytes;
      job.setChildEnd(position, this.#fitting(end));
      this.#stamps?.set(job.childEnds[position] as JobEnd, ++this.#stamp);
      this.#bytes += job.bytes - before;
      if (job.fatal > 0) this.observer?.changed(job);
      if (job.unmet === 0) dueMs.set(offset, Math.max(job.dueMs, nowMs));
    }
    this.#unblock(dueMs, marks);
  }

  /** Makes jobs due that have left the backlog, unless they wait for children. */
  loaded(offsets: readonly number[], nowMs: number, marks: Marks): void {
    const free = offsets.filter((offset) => !this.blocked.has(offset));
    this.#unblock(new Map(free.map((offset) => [offset, Math.max(this.jobs.get(offset)?.dueMs ?? 0, nowMs)])), marks);
  }

  #unblock(dueMs: ReadonlyMap<number, number>, marks: Marks): void {
    const changed = marks.retime(dueMs);
    for (const offset of [...dueMs.keys()].sort((a, b) => a - b)) {
      this.blocked.delete(offset);
      this.observer?.unblocked(offset, changed.get(offset));
    }
  }

  setEnd(job: FlowJob, group: number, end: JobEnd): void {
    const before = job.bytes;
    job.setEnd(group, this.#fitting(end));
    this.#stamps?.set(job.endIn(group) as JobEnd, ++this.#stamp);
    this.#bytes += job.bytes - before;
    this.observer?.changed(job);
  }

  apply(): void {}

  encode(): Buffer {
    const writer = new ByteWriter();
    for (const job of this.jobs.values()) writeFlowJob(writer, job);
    return writer.written;
  }

  decode(content: Buffer): void {
    this.clear();
    for (const reader = new ByteReader(content); reader.hasMore;) this.add(readFlowJob(reader));
  }

  clear(): void {
    this.jobs.clear();
    this.offsets = new OffsetSet();
    this.blocked = new OffsetSet();
    this.#byKey = undefined;
    this.#bytes = 0;
  }

  #index(job: FlowJob): void {
    if (this.#byKey === undefined) return;
    const key = keyOf(job.link);
    this.#byKey.set(key, this.#byKey.get(key)?.concat(job) ?? [job]);
  }

  #end(
    group: number,
    offset: number,
    state: JobEnd["state"],
    { result = "", error = "" }: { result?: string; error?: string | undefined },
  ): void {
    const job = this.jobs.get(offset);
    if (job === undefined) return;
    this.setEnd(job, group, {
      state,
      version: job.version + 1,
      offset,
      jobId: job.jobId,
      result: job.link.parent == null ? "" : result,
      error,
    });
  }

  #fitting(end: JobEnd): JobEnd {
    return end.result !== "" && this.#bytes + end.result.length > flowLimits.keptBytes
      ? { ...end, result: "", error: NO_ROOM }
      : end;
  }
}

/** Returns the time for the mark of a new record; 0 if it is not delayed. */
export const firstDueMs = ({ flow, dueMs }: IndexedJob): number =>
  flow !== undefined && flow.children.length > 0 ? BLOCKED_MS : dueMs;

export const flowsModule: PartitionModule = {
  name: "flows",
  entryKinds: [],
  section: { tag: 20, version: 1 },
  stateClass: FlowState,
};
