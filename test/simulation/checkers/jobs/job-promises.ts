import type { ChildJob } from "../../../../src/client/index.ts";
import type { Finish } from "../../../../src/core/broker/queues/state/group-state.ts";
import type { Problem } from "../violation.ts";
import { type IntendedJob, isUnfinished, type JobStory, jobsOfFlow, nameOf, resultOf } from "./job-story.ts";

/**
 * Checks the promises about flows, results, job ids and schedules. Checks that depend on the outcome of a transaction
 * wait for the end of the run.
 */
export class JobPromises {
  /** Those of one partition are in the order of its log. */
  readonly stories: JobStory[] = [];
  readonly #report: (subject: string, problem: Problem) => void;
  /** The earlier jobs that certainly held the id of a unique job when it was appended. */
  readonly #holders = new Map<JobStory, JobStory[]>();
  readonly #childrenSeen = new Map<IntendedJob, string>();

  constructor(report: (subject: string, problem: Problem) => void) {
    this.#report = report;
  }

  appended(story: JobStory, isOccurrence: boolean): void {
    const previous = isOccurrence ? this.#storiesOf(story.job, story.group).at(-1) : undefined;
    if (previous?.ends.length === 0)
      this.#fail(
        story,
        "the jobs of a schedule do not overlap",
        `${nameOf(previous)} has ended`,
        `it is ${previous.stage}`,
      );
    if (story.job.options.unique) this.#holders.set(story, this.#namesakes(story).filter(holdsId));
    this.stories.push(story);
  }

  /** A lease is committed. The story does not have it yet. */
  leased(story: JobStory): void {
    this.starts(story);
    if (story.stage !== "waiting")
      this.#fail(story, "a job finishes once", `it stays ${story.stage}`, "it gets a lease");
    const successor =
      story.ends.length > 0 ? undefined : this.#successors(story).find(({ isTransactional }) => !isTransactional);
    if (successor !== undefined)
      this.#fail(story, "a replaced job gets no further attempt", `only ${nameOf(successor)} runs`, "it gets a lease");
  }

  /** A lease is committed, or a handler is called, which can happen earlier. */
  starts(story: JobStory): void {
    const open = story.job.children.find((child) => !this.#endsOf(child).some((end) => passes(child, end)));
    if (open === undefined) return;
    this.#fail(
      story,
      "a parent never starts before its children",
      `${open.name} has passed`,
      `its ends are [${this.#endsOf(open)}]`,
    );
  }

  /** Must be called before the end is added to the story. */
  finishes(story: JobStory, how: Finish): void {
    if (!isUnfinished(story))
      this.#fail(story, "a job finishes once", `it stays ${story.stage}`, `it is ${how} after [${story.ends}]`);
  }

  /** A leader makes a waiting job a dead letter. */
  condemned(story: JobStory): void {
    if (story.job.options.expiresAt !== undefined || this.#hasFailedChild(story, ["fail", "hold"])) return;
    this.#fail(story, "a parent fails only with a child", "a child that has failed", "there is none");
  }

  gotChildren(story: JobStory, children: readonly ChildJob[]): void {
    const invariant = "a parent gets the results that counted";
    const seen = JSON.stringify(children.map(({ state, result }) => [state, result]));
    const first = this.#childrenSeen.getOrInsert(story.job, seen);
    if (seen !== first) this.#fail(story, invariant, `${first}, like its first attempt`, seen);
    story.job.children.forEach((child, at) => {
      const { state, result } = children[at] ?? {};
      const end = this.#endsOf(child).find((each) => each === (state === "dead" ? "deadLettered" : state));
      const expected = end === "done" ? this.#resultOf(child) : undefined;
      if (end === undefined || !passes(child, end) || result !== expected)
        this.#fail(story, invariant, `[${this.#endsOf(child)}] ${expected}`, seen);
    });
  }

  /**
   * `outcome` is what `Queue.result` has returned, or the reason of its error. A duplicate leads to its original while
   * its record, which has the id, is kept.
   */
  awaited(job: IntendedJob, outcome: unknown): void {
    const allowed = this.#storiesOf(job)
      .flatMap((story) =>
        isOriginal(story) ? story : [...this.#originalsOf(story), ...(story.isTrimmed ? [story] : [])],
      )
      .flatMap(outcomesOf);
    if (allowed.some((each) => each === outcome)) return;
    this.#report(job.name, {
      invariant: "an awaited result is that of the attempt that counted",
      expected: `one of [${allowed}]`,
      actual: `${outcome}`,
    });
  }

  /** `sends` has the single jobs and the roots of the flows. All jobs must have ended. */
  checkAtEnd(sends: readonly IntendedJob[]): void {
    for (const root of sends) {
      const counts = jobsOfFlow(root).map((job) => this.#storiesOf(job).length);
      if (counts.every((count) => count === 1) || (root.place === undefined && counts.every((count) => count === 0)))
        continue;
      const expected = `each job once${root.place === undefined ? ", or none" : ""}`;
      this.#report(root.name, {
        invariant: "a flow exists as a whole or not at all",
        expected,
        actual: `its jobs exist [${counts}] times`,
      });
    }
    for (const story of this.stories) {
      if (story.stage === "aborted") continue;
      this.#checkUnique(story);
      const isReplaced = this.#successors(story).some(({ proposedMs }) => proposedMs <= story.endedMs);
      if (story.ends[0] !== "cancelled" || story.mayBeCancelled || isReplaced || this.#hasFailedChild(story, ["skip"]))
        continue;
      const invariant =
        story.job.options.debounceMs === undefined
          ? "a job is cancelled only for a reason"
          : "the last debounced send runs";
      this.#fail(
        story,
        invariant,
        "a request, a later send with its id, or a child that skips it",
        "it is cancelled without one",
      );
    }
  }

  #checkUnique(story: JobStory): void {
    const invariant = "a unique job is skipped exactly while a job with its id is unfinished";
    if (story.ends[0] === "duplicate") {
      if (!this.#originalsOf(story).some(({ endedMs }) => endedMs >= story.proposedMs))
        this.#fail(story, invariant, "it runs, because the id is free", "it is skipped");
    } else if (story.lease !== 0) {
      const holder = this.#holders.get(story)?.find((other) => other.lease !== 0);
      if (holder !== undefined) this.#fail(story, invariant, `it is skipped for ${nameOf(holder)}`, "both have run");
    }
  }

  #storiesOf(job: IntendedJob, group = job.group): JobStory[] {
    return this.stories.filter((story) => story.job === job && story.group === group && story.stage !== "aborted");
  }

  #endsOf(job: IntendedJob): Finish[] {
    return this.#storiesOf(job).flatMap(({ ends }) => ends);
  }

  #resultOf(job: IntendedJob): string {
    return resultOf(job.name, job.group, this.#storiesOf(job).find(({ ends }) => ends.includes("done"))?.lease ?? 0);
  }

  #hasFailedChild({ job }: JobStory, choices: readonly string[]): boolean {
    const isFatal = (child: IntendedJob, end: Finish): boolean =>
      !passes(child, end) && !(child.options.onFailure === "hold" && end === "deadLettered");
    return job.children.some(
      (child) =>
        choices.includes(child.options.onFailure ?? "fail") && this.#endsOf(child).some((end) => isFatal(child, end)),
    );
  }

  #namesakes({ job: { options }, group }: JobStory): JobStory[] {
    if (options.jobId === undefined) return [];
    return this.stories.filter(
      (other) => other.job.options.jobId === options.jobId && other.group === group && other.stage !== "aborted",
    );
  }

  /** The newest earlier job with the id of a duplicate, and the others that may have been unfinished at its time. */
  #originalsOf(story: JobStory): JobStory[] {
    const earlier = this.#namesakes(story).filter((other) => other.offset < story.offset && isOriginal(other));
    return earlier.filter(
      (other) => other === earlier.at(-1) || isUnfinished(other) || other.endedMs >= story.proposedMs,
    );
  }

  #successors(story: JobStory): JobStory[] {
    return this.#namesakes(story).filter(
      ({ offset, job }) => offset > story.offset && job.options.debounceMs !== undefined,
    );
  }

  #fail(story: JobStory, invariant: string, expected: string, actual: string): void {
    this.#report(nameOf(story), { invariant, expected, actual });
  }
}

const passes = ({ options: { onFailure } }: IntendedJob, end: Finish): boolean =>
  end === "done" || onFailure === "ignore" || (onFailure === "hold" && end === "cancelled");

const outcomesOf = ({ job, group, lease, ends, stage }: JobStory): string[] => [
  ...ends.map((end) =>
    end === "done" ? resultOf(job.name, group, lease) : end === "cancelled" ? "JOB_CANCELLED" : "JOB_FAILED",
  ),
  ...(stage === "dying" ? ["JOB_FAILED"] : []),
];

const isOriginal = ({ ends }: JobStory): boolean => ends[0] !== "duplicate";

/** A leader frees an id as soon as it knows that the job will end. A retried dead letter may run beside a newer job. */
const holdsId = ({ stage, ends, hasSucceeded, mayBeCancelled, job }: JobStory): boolean =>
  (stage === "waiting" || stage === "running") &&
  ends.length === 0 &&
  !hasSucceeded &&
  !mayBeCancelled &&
  job.options.expiresAt === undefined;
