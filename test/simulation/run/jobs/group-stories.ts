import type { GroupObserver } from "../../../../src/core/broker/queues/state/group-observer.ts";
import type { Finish, GroupState } from "../../../../src/core/broker/queues/state/group-state.ts";
import type { QueueState } from "../../../../src/core/broker/queues/state/queue-state.ts";
import type { QueueStep } from "../../../../src/core/broker/queues/state/queue-steps.ts";
import type { AbortedOffsets } from "../../../../src/core/broker/transactions/participant/aborted-offsets.ts";
import type { JobPromises } from "../../checkers/jobs/job-promises.ts";
import { isUnfinished, type JobStory, nameOf } from "../../checkers/jobs/job-story.ts";
import type { TenantLimits } from "../../checkers/jobs/tenant-limits.ts";
import type { World } from "../../kernel/world.ts";
import { SCHEDULE } from "../queues/queue-plan.ts";

interface GroupStoriesOptions {
  readonly id: number;
  readonly name: string;
  readonly partition: number;
  readonly world: World;
  readonly promises: JobPromises;
  readonly tenants: TenantLimits;
  readonly note: (text: () => string) => void;
}

/**
 * Writes the stories of one group in one partition. It trusts the replica about which steps fit a job, which `--queues`
 * checks with a ledger.
 */
export class GroupStories {
  readonly #options: GroupStoriesOptions;
  readonly #stories = new Map<number, JobStory>();

  constructor(options: GroupStoriesOptions) {
    this.#options = options;
  }

  append(record: Pick<JobStory, "job" | "offset" | "proposedMs" | "isTransactional">): void {
    const { name: group, partition, promises, note } = this.#options;
    const story: JobStory = {
      ...record,
      group,
      partition,
      stage: "waiting",
      ends: [],
      endedMs: 0,
      lease: 0,
      hasSucceeded: false,
      mayBeCancelled: false,
    };
    this.#stories.set(story.offset, story);
    note(
      () =>
        `${nameOf(story)} is appended: ${JSON.stringify(story.job.options)} [${story.job.children.map(({ name }) => name)}]`,
    );
    promises.appended(story, story.job.name === SCHEDULE);
  }

  trimmed(logStartOffset: number): void {
    for (const story of this.#stories.values()) story.isTrimmed = story.offset < logStartOffset;
  }

  /** The operator may cancel a job whose transaction is open. The group's state then does not show the abort. */
  noteCancelledAborts(aborted: AbortedOffsets): void {
    for (const [offset, { stage, lease, mayBeCancelled }] of this.#stories) {
      if (mayBeCancelled && stage === "finished" && lease === 0 && aborted.has(offset))
        this.#at(offset, "is aborted").stage = "aborted";
    }
  }

  /**
   * Listens beside the leader while a replica applies an entry. The returned function must be called after the entry.
   */
  watch(state: QueueState, steps: readonly QueueStep[], proposedMs: number): () => void {
    const { id } = this.#options;
    const leader = state.observers.get(id);
    const group = state.groups.get(id) as GroupState;
    const own = this.#observerOf(group, proposedMs);
    const both =
      (_: unknown, method: string) =>
      (...values: unknown[]) => {
        for (const observer of [own, leader ?? {}]) Reflect.get(observer, method)?.apply(observer, values);
      };
    state.observers.set(id, new Proxy<GroupObserver>(own as GroupObserver, { get: both }));
    return () => {
      if (leader === undefined) state.observers.delete(id);
      else state.observers.set(id, leader);
      steps.forEach((step, at) => {
        if (step.kind === "settle" && step.group === id)
          for (const offset of state.results[at]?.late ?? []) this.#at(offset, "has a late result").lease = step.lease;
      });
      this.#noteSilentEnds(group);
    };
  }

  #observerOf(group: GroupState, proposedMs: number): Partial<GroupObserver> {
    const { promises, tenants } = this.#options;
    return {
      started: (offsets) => {
        for (const offset of offsets) {
          const lease = group.leaseOf(offset)?.id ?? 0;
          const story = this.#at(offset, `gets lease ${lease}`);
          promises.leased(story);
          story.stage = "running";
          story.lease = lease;
          tenants.leased(story, proposedMs);
        }
      },
      returned: (offset, why, { deadReason }) => {
        const story = this.#at(offset, `is ${why}`);
        story.stage = deadReason === undefined ? "waiting" : "dying";
        if (why === "released") tenants.released(story, proposedMs);
        if (why === "condemned") promises.condemned(story);
      },
      finished: (offset, how) => {
        const story = this.#at(offset, `is ${how}`);
        promises.finishes(story, how);
        story.endedMs = this.#options.world.nowMs;
        addEnd(story, how);
      },
    };
  }

  /** Observers learn neither of aborted records nor of discarded dead letters. */
  #noteSilentEnds(group: GroupState): void {
    for (const [offset, story] of this.#stories) {
      if (story.stage === "dead" && !group.dead.offsets.has(offset))
        addEnd(this.#at(offset, "is discarded"), "cancelled");
      else if (isUnfinished(story) && story.lease === 0 && !group.isUnfinished(offset))
        this.#at(offset, "is aborted").stage = "aborted";
    }
  }

  #at(offset: number, event: string): JobStory {
    const story = this.#stories.get(offset) as JobStory;
    this.#options.note(() => `${nameOf(story)} ${event}`);
    return story;
  }
}

function addEnd(story: JobStory, how: Finish): void {
  story.ends.push(how);
  story.stage = how === "deadLettered" ? "dead" : "finished";
}
