import { InvariantError } from "../../../../base/assert.ts";
import { QuireError, toQuireError } from "../../../../base/errors.ts";
import { queueLimits } from "../../../../base/limits.ts";
import { type BatchJob, IdMode } from "../../../../base/queues/job-options.ts";
import { ancestorsOf, type Relative } from "../../../../base/topics/growth.ts";
import type { TopicInfo } from "../../../cluster/view.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import { hashesOf } from "../state/job-ids.ts";
import type { IdsQuestion, InheritedId, InheritedIds } from "./inherited-ids.ts";

const IDS_PER_QUESTION = 1_000;
/** An ancestor lists its remaining ids at most this often, because it examines all of its ids for that. */
const REMAINING_MS = 5_000;

type Ids = IdsQuestion["ids"];

/**
 * Asks the ancestors of a partition about the job ids of new batches. No id is added before a fence, so once an
 * ancestor has listed the ids that still matter, other ids need no question.
 */
export class AncestorIds {
  readonly #partition: LedQueuePartition;
  /** By ancestor, the first hashes of these ids. */
  readonly #remaining = new Map<number, ReadonlySet<number>>();
  /** By ancestor, the monotonic time from which the list is wanted again. */
  readonly #listMs = new Map<number, number>();

  constructor(partition: LedQueuePartition) {
    this.#partition = partition;
  }

  /** Returns undefined if no ancestor has one of the ids. The promise never rejects for a failed question. */
  ask(topic: TopicInfo, jobs: readonly BatchJob[]): Promise<InheritedIds | QuireError> | undefined {
    const ancestors = ancestorsOf(topic, this.#partition.partition).filter(
      ({ partition, fence }) => fence !== 0 && this.#remaining.get(partition)?.size !== 0,
    );
    if (ancestors.length === 0) return undefined;
    const ids = idsOf(jobs);
    const questions = ancestors
      .map((ancestor) => ({ ancestor, ids: this.#mayBeIn(ancestor, ids) }))
      .filter((question) => question.ids.length > 0);
    return questions.length === 0 ? undefined : this.#askAll(topic.topicId, questions);
  }

  #mayBeIn({ partition }: Relative, ids: Ids): Ids {
    const remaining = this.#remaining.get(partition);
    return remaining === undefined ? ids : ids.filter(([jobId]) => remaining.has(hashesOf(jobId)[0]));
  }

  /** One ancestor after the other, because an answer proves that its replacements have reached the older ones. */
  async #askAll(
    topicId: string,
    questions: readonly { readonly ancestor: Relative; readonly ids: Ids }[],
  ): Promise<InheritedIds | QuireError> {
    const inherited = new Map<string, InheritedId[]>();
    for (const { ancestor, ids } of questions) {
      try {
        for (let from = 0; from < ids.length; from += IDS_PER_QUESTION)
          await this.#askOne(topicId, ancestor, ids.slice(from, from + IDS_PER_QUESTION), inherited);
      } catch (thrown) {
        if (thrown instanceof InvariantError) throw thrown;
        return this.#unanswered(ancestor, toQuireError(thrown).message);
      }
    }
    return inherited;
  }

  async #askOne(
    topicId: string,
    { partition, fence }: Relative,
    ids: Ids,
    inherited: Map<string, InheritedId[]>,
  ): Promise<void> {
    if (fence === null) throw new QuireError("NOT_READY", "its fence is not recorded yet");
    const { topic, services } = this.#partition;
    const nowMs = services.clock.monotonicMs();
    const wantsRemaining = nowMs >= (this.#listMs.get(partition) ?? nowMs);
    if (wantsRemaining) this.#listMs.set(partition, nowMs + REMAINING_MS);
    const answer = await services
      .queueCluster()
      .askRelative({ kind: "ids", topic, topicId, partition, fence, ids, wantsRemaining });
    if (answer.remaining !== undefined) this.#remaining.set(partition, new Set(answer.remaining));
    for (const [at, [jobId]] of ids.entries()) {
      const described = answer.ids[at];
      if (described != null) inherited.getOrInsert(jobId, []).push({ ...described, partition });
    }
  }

  /** The ancestor's own error could send the producer to the wrong leader. */
  #unanswered(ancestor: Relative, why: string): QuireError {
    const { topic, partition } = this.#partition;
    return new QuireError(
      "NOT_READY",
      `${topic}/${partition} cannot check job ids, because the earlier ones are in partition ${ancestor.partition}, ` +
        `which gave no answer (${why}); try again in a moment`,
      { details: { topic, partition }, retryAfterMs: 20 },
    );
  }
}

/** Leaves out the ids for whose length the batch is refused later. */
function idsOf(jobs: readonly BatchJob[]): Ids {
  const ids = new Map<string, boolean>();
  for (const { options } of jobs)
    if (options?.jobId && options.jobId.length <= queueLimits.nameBytes)
      ids.set(options.jobId, options.idMode === IdMode.unique || ids.get(options.jobId) === true);
  return [...ids];
}
