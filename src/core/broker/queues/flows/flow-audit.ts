import { toQuireError } from "../../../../base/errors.ts";
import type { FlowRelative } from "../../../../base/queues/flow-link.ts";
import { readableOffset } from "../../readable-range.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import { type FlowJob, type JobEnd, MISSING, verdictOf } from "./flow-job.ts";
import { isGone } from "./flow-lookup.ts";
import { writeEnds } from "./flow-requests.ts";
import type { FlowState } from "./flow-state.ts";
import type { ChildEnd } from "./flow-steps.ts";

const CHILDREN_PER_TICK = 2_000;
/** The pause between two rounds over all parents. */
const PAUSE_TICKS = 5;

interface Question {
  readonly job: FlowJob;
  readonly position: number;
  readonly child: FlowRelative;
}

/**
 * Asks about the children of parents that have waited for a while. A child cannot report if its topic was deleted, or
 * if a copy lacks it.
 */
export class FlowAudit {
  readonly #partition: LedQueuePartition;
  readonly #flows: FlowState;
  readonly #audited: (job: FlowJob) => void;
  /** The rest of this round. It ends with the records that were committed before its pause. */
  #round = { from: 0, to: 0 };
  #pauseTicks = 0;
  #isBusy = false;

  /** @param audited is called with each parent whose children have all answered */
  constructor(partition: LedQueuePartition, flows: FlowState, audited: (job: FlowJob) => void) {
    this.#partition = partition;
    this.#flows = flows;
    this.#audited = audited;
  }

  /** Called every second. A test cluster makes no pauses, and one of its ticks may stand for many `seconds`. */
  tick(seconds: number): void {
    if (this.#isBusy) return;
    if (this.#partition.services.clock.calendar !== undefined) this.#round.to = readableOffset(this.#partition.replica);
    else if (--this.#pauseTicks > 0) return;
    const { blocked, jobs } = this.#flows;
    const groups = [...this.#partition.state.groups.values()];
    const parents: FlowJob[] = [];
    let offset = blocked.next(this.#round.from);
    for (
      let left = seconds * CHILDREN_PER_TICK;
      left > 0 && offset < this.#round.to;
      offset = blocked.next(offset + 1), left--
    ) {
      const job = jobs.get(offset) as FlowJob;
      if (!groups.some((group) => group.isUnfinished(job.offset))) continue;
      parents.push(job);
      left -= job.unmet;
    }
    this.#round.from = offset;
    if (offset >= this.#round.to) {
      this.#round = { from: 0, to: readableOffset(this.#partition.replica) };
      this.#pauseTicks = PAUSE_TICKS;
    }
    if (parents.length > 0) void this.#audit(parents);
  }

  async #audit(parents: readonly FlowJob[]): Promise<void> {
    this.#isBusy = true;
    const byPartition = new Map<string, Question[]>();
    for (const job of parents) {
      job.link.children.forEach((child, position) => {
        if (verdictOf(child, job.childEnds[position]) === "passed") return;
        const key = `${child.topic}/${child.partition}`;
        byPartition.getOrInsert(key, []).push({ job, position, child });
      });
    }
    const answered = new Set(parents);
    const { topic, partition, services } = this.#partition;
    for (const questions of byPartition.values()) {
      await this.#ask(questions).catch((thrown: unknown) => {
        services.logger.debug(
          { topic, partition, why: toQuireError(thrown).message },
          "the children of waiting parents did not answer",
        );
        for (const { job } of questions) answered.delete(job);
      });
    }
    this.#isBusy = false;
    for (const job of answered) this.#audited(job);
  }

  async #ask(questions: Question[]): Promise<void> {
    while (questions.length > 0 && this.#partition.isLed) {
      const answers = await this.#endsOf(questions.slice(0, CHILDREN_PER_TICK));
      const ends = answers.flatMap((end, at): ChildEnd[] => {
        const { job, position } = questions[at] as Question;
        return end !== null && job.accepts(position, end) ? [[job.offset, position, end]] : [];
      });
      if (ends.length > 0) await writeEnds(this.#partition, ends);
      questions.splice(0, answers.length);
    }
  }

  async #endsOf(questions: readonly Question[]): Promise<readonly (JobEnd | null)[]> {
    const { topic, partition, services } = this.#partition;
    const to = (questions[0] as Question).child;
    const edges = questions.map(({ job: { link }, child }) => [link.flowId, link.node, child.node] as const);
    try {
      return await services
        .queueCluster()
        .askFlows({ kind: "audit", topic: to.topic, partition: to.partition, from: { topic, partition }, edges });
    } catch (thrown) {
      if (isGone(toQuireError(thrown))) return edges.map(() => MISSING);
      throw thrown;
    }
  }
}
