/**
 * Copies job details and finished jobs in an order that leaves flows whole wherever a disaster stops it.
 *
 * A round reads a topic's finished jobs, copies its details, copies the details of its linked topics, and only then
 * writes the finished jobs. A child that counts as done therefore has its end in the copy, or its parent has, even if
 * the source had forgotten the child. The cursors of details are only in memory, and only save work.
 */
import { QuireError } from "../../base/errors.ts";
import { copyFinishedJobs, type FollowedGroup, type ProgressBound } from "./copy-finished-jobs.ts";
import type { MirrorContext } from "./mirror-context.ts";
import type { PartitionMirror } from "./partition-mirror.ts";
import type { TopicMirror } from "./topic-mirror.ts";

export interface Configured {
  readonly followed: ReadonlyMap<string, FollowedGroup>;
  /** Why the target has refused one of the other groups. */
  readonly refusal: QuireError | undefined;
}

type Configure = (mirror: TopicMirror) => Promise<Configured>;

/** A topic waits only for the topics that its flows name. */
export async function copyJobs(topics: readonly TopicJobs[], configure: Configure): Promise<void> {
  const all = (stages: ReadonlyMap<string, Promise<boolean>>, { name, linked }: TopicJobs): Promise<boolean[]> =>
    Promise.all([name, ...linked].map((each) => stages.get(each) ?? true));
  const begun = new Map(topics.map((topic) => [topic.name, topic.begin(configure)]));
  const complete = async (topic: TopicJobs): Promise<boolean> => {
    if ((await begun.get(topic.name)) !== true) return false;
    await all(begun, topic);
    return topic.linked.size === 0 || (await topic.copyDetails());
  };
  const completed = new Map(topics.map((topic) => [topic.name, complete(topic)]));
  const finish = async (topic: TopicJobs): Promise<void> => {
    await completed.get(topic.name);
    await topic.finish(topic.linked.size === 0 || (await all(completed, topic)).every(Boolean));
  };
  await Promise.all(topics.map(finish));
}

/** The jobs of one topic in one round. Its methods return whether they have succeeded. */
export class TopicJobs {
  readonly name: string;
  readonly linked: ReadonlySet<string>;
  readonly #context: MirrorContext;
  readonly #mirror: TopicMirror;
  readonly #subject: string;
  #followed: Configured["followed"] = new Map();
  #bounds = new Map<PartitionMirror, ProgressBound>();
  #problem: QuireError | undefined;

  constructor(context: MirrorContext, mirror: TopicMirror, subject: string) {
    this.name = mirror.source.name;
    this.linked = mirror.details.linkedTopics;
    this.#context = context;
    this.#mirror = mirror;
    this.#subject = subject;
  }

  begin(configure: Configure): Promise<boolean> {
    return this.#run(async () => {
      const { details, partitions } = this.#mirror;
      ({ followed: this.#followed, refusal: this.#problem } = await configure(this.#mirror));
      const bounds = await details.begin(partitions, [...this.#followed.keys()]);
      await details.pass();
      this.#bounds = bounds;
    });
  }

  copyDetails(): Promise<boolean> {
    return this.#run(() => this.#mirror.details.pass());
  }

  /** @param areFlowsCopied false if a linked topic has failed, which reports that itself */
  async finish(areFlowsCopied: boolean): Promise<void> {
    const copy = this.#mirror.copy.name;
    const all = this.#mirror.partitions;
    await this.#run(async () => {
      if (!areFlowsCopied || this.#followed.size === 0 || this.#bounds.size === 0) return;
      for (const [partition, bound] of this.#bounds)
        await copyFinishedJobs(this.#context, { copy, partition, all }, this.#followed, bound);
      await this.#mirror.details.finish();
    });
    if (this.#problem === undefined) this.#context.findings.solved(this.#subject);
    else this.#context.findings.problem(this.#subject, this.#problem);
  }

  async #run(task: () => Promise<void>): Promise<boolean> {
    await this.#context.tasks.acquire();
    try {
      await task();
      return true;
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      this.#problem = thrown;
      return false;
    } finally {
      this.#context.tasks.release();
    }
  }
}
