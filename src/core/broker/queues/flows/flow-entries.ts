import { unreachable } from "../../../../base/assert.ts";
import { type FlowLink, flowLimits } from "../../../../base/queues/flow-link.ts";
import type { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import type { IndexedJob } from "../../formats/job-index.ts";
import type { ModuleStates } from "../../partition/partition-module.ts";
import type { Marks } from "../state/marks.ts";
import { FlowBacklog } from "./flow-backlog.ts";
import { importFlowJobs, loadFlowJobs } from "./flow-copy.ts";
import { BLOCKED_MS } from "./flow-job.ts";
import { FlowState, firstDueMs } from "./flow-state.ts";
import type { BacklogStep, FlowStep, ImportFlowsStep, NameGroupStep } from "./flow-steps.ts";
import { GroupNames, type SavedGroupNames } from "./group-names.ts";

export interface SavedFlowEntries {
  readonly groupNames?: SavedGroupNames | undefined;
  readonly hasFlowBacklog?: true | undefined;
}

/**
 * Applies the records and steps of flows for `QueueState`. Its own state is in the snapshot of that class, because the
 * section of `FlowState` holds only jobs.
 */
export class FlowEntries {
  groupNames = new GroupNames();
  /** Only in a restored partition. */
  backlog: FlowBacklog | undefined;
  readonly #states: ModuleStates | undefined;

  constructor(states: ModuleStates | undefined) {
    this.#states = states;
  }

  /** A snapshot leaves an empty state out, but the leader needs one to load the backlog into. */
  get flows(): FlowState | undefined {
    return this.hasBacklog ? this.#states?.stateOf(FlowState) : this.#states?.find(FlowState);
  }

  get hasBacklog(): boolean {
    return this.backlog?.isEmpty === false;
  }

  /** The jobs in the backlog that have marks. */
  get backloggedJobs(): number {
    return this.backlog?.offsets.size ?? 0;
  }

  /**
   * Only the `job` from its record shows that a job without a mark is in the backlog. An import may have taken it out
   * of the tail.
   */
  isBacklogged(offset: number, job?: IndexedJob): boolean {
    if (this.backlog === undefined) return false;
    return (
      this.backlog.offsets.has(offset) ||
      (job?.flow !== undefined && this.backlog.isInTail(offset) && this.flows?.jobs.has(offset) !== true)
    );
  }

  /** Adds the job of a new record, and returns the time for its mark; undefined if it must not get one yet. */
  append(offset: number, link: FlowLink, job: IndexedJob, isCopied: boolean): number | undefined {
    const flows = this.#states?.stateOf(FlowState);
    if (
      isCopied &&
      this.backlog !== undefined &&
      (this.hasBacklog || (flows?.bytes ?? 0) >= flowLimits.admittedBytes)
    ) {
      this.backlog.add(offset, link.flowId);
      return this.backlog.isInTail(offset) ? undefined : BLOCKED_MS;
    }
    flows?.append(offset, link, job, isCopied);
    return firstDueMs(job);
  }

  applyStep(step: FlowStep | ImportFlowsStep | BacklogStep | NameGroupStep, marks: Marks, timeMs: number): void {
    if (this.#states === undefined) return;
    switch (step.kind) {
      case "flow-ends":
      case "flow-forget":
        return this.flows?.applyStep(step, marks, timeMs);
      case "import-flows":
        return importFlowJobs(this.#states.stateOf(FlowState), step, marks, this.backlog);
      case "flow-backlog":
        this.backlog ??= new FlowBacklog();
        return;
      case "flow-mark":
        return this.#markTail(step, marks);
      case "flow-load":
        return this.backlog && loadFlowJobs(this.#states.stateOf(FlowState), step, marks, this.backlog);
      case "name-group":
        return void this.groupNames.present.set(step.group, step.name);
      default:
        unreachable(step);
    }
  }

  save(): SavedFlowEntries {
    return { groupNames: this.groupNames.save(), hasFlowBacklog: this.backlog && true };
  }

  write(writer: ByteWriter): void {
    this.backlog?.write(writer);
  }

  read(reader: ByteReader, saved: SavedFlowEntries): void {
    this.groupNames = new GroupNames(saved.groupNames);
    this.backlog = saved.hasFlowBacklog && FlowBacklog.read(reader);
  }

  #markTail({ to, jobs }: Extract<BacklogStep, { kind: "flow-mark" }>, marks: Marks): void {
    const { backlog, flows } = this;
    const left = jobs.filter(([offset]) => backlog?.isInTail(offset) === true && flows?.jobs.has(offset) !== true);
    marks.insert(
      left.map(([offset, priority, expiresMs, key, tenant]) => ({
        offset,
        priority,
        isDelayed: true,
        timeMs: BLOCKED_MS,
        expiresMs,
        key,
        tenant,
      })),
    );
    backlog?.shortenTail(
      to,
      left.map(([offset]) => offset),
    );
  }
}
