import { QuireError } from "../../base/errors.ts";
import { isThenable } from "../handlers/handler.ts";
import type { Job } from "./job.ts";
import { type CheckReturned, failureIn, firstFailureIn, isSettlement } from "./returned-failures.ts";

/**
 * Runs a batch of jobs. They are done when the handler returns or its promise is fulfilled, and have failed if it
 * throws. A returned array with one element for each job has their results. An element that is an `Error`, a promise
 * that rejects, or a rejection from `Promise.allSettled` fails only its own job.
 */
export type BatchHandler<Value> = (values: Value[], jobs: Job<Value>[]) => unknown;

interface Member {
  readonly value: unknown;
  readonly resolve: (result: unknown) => void;
  readonly reject: (thrown: unknown) => void;
}

/** One call of a batch handler. It is made when each of its jobs has either passed the schema or ended. @internal */
export class BatchCall {
  readonly #handler: BatchHandler<unknown>;
  readonly #checkReturned: CheckReturned;
  /** The jobs that have not ended, in the order of their starts. A job has no member until it arrives. */
  readonly #jobs = new Map<Job<unknown>, Member | undefined>();
  /** The jobs that have not arrived, and one more until `seal`. */
  #awaited = 1;

  constructor(handler: BatchHandler<unknown>, checkReturned: CheckReturned) {
    this.#handler = handler;
    this.#checkReturned = checkReturned;
  }

  get size(): number {
    return this.#jobs.size;
  }

  add(job: Job<unknown>): void {
    this.#jobs.set(job, undefined);
    this.#awaited += 1;
  }

  /** Notes that no further job is added. */
  seal(): void {
    if (--this.#awaited === 0) void this.#call();
  }

  /** Resolves with the result of a job that has passed the schema. */
  arrive(value: unknown, job: Job<unknown>): Promise<unknown> {
    job.isBeingValidated = true;
    return new Promise((resolve, reject) => {
      this.#jobs.set(job, { value, resolve, reject });
      this.#countDown();
    });
  }

  ended(job: Job<unknown>): void {
    const member = this.#jobs.get(job);
    this.#jobs.delete(job);
    if (member === undefined) this.#countDown();
    else if (job.isBeingValidated) member.reject(job.abortedBy);
  }

  /** The call is deferred, because a closing worker may be about to end the other jobs. */
  #countDown(): void {
    if (--this.#awaited === 0) void Promise.resolve().then(() => this.#call());
  }

  async #call(): Promise<void> {
    const jobs: Job<unknown>[] = [];
    const members: Member[] = [];
    for (const [job, member] of this.#jobs as Map<Job<unknown>, Member>) {
      // Reading the signal makes the job count as interrupted, not as failed.
      if (job.abortedBy !== undefined) member.reject(job.signal.reason);
      else {
        job.isBeingValidated = false;
        jobs.push(job);
        members.push(member);
      }
    }
    if (jobs.length === 0) return;
    try {
      const values = members.map(({ value }) => value);
      const outcomes = await outcomesOf(await this.#handler(values, jobs), members.length, this.#checkReturned);
      const isSettled = outcomes.every(isSettlement);
      members.forEach((member, at) => settle(member, outcomes[at], isSettled));
    } catch (thrown) {
      for (const { reject } of members) reject(thrown);
    }
  }
}

function settle(member: Member, outcome: unknown, isSettled: boolean): void {
  if (isThenable(outcome))
    return void Promise.resolve(outcome)
      .then((result) => settle(member, result, false))
      .catch(member.reject);
  const failure = failureIn(outcome, isSettled);
  if (failure === undefined) member.resolve(outcome);
  else member.reject(failure.reason);
}

/**
 * An array of another length is usually returned by accident, such as the rows of an insert. It is ignored unless that
 * would hide a failure.
 */
async function outcomesOf(returned: unknown, jobs: number, checkReturned: CheckReturned): Promise<readonly unknown[]> {
  if (!Array.isArray(returned)) {
    checkReturned(returned);
    return [];
  }
  if (returned.length === jobs) return returned;
  const elements = await Promise.all(returned);
  const failure = firstFailureIn(elements);
  if (failure === undefined) {
    // A handler that divides its batch returns an array for each part.
    checkReturned(elements.flat());
    return [];
  }
  const problem =
    `the handler returned ${returned.length} elements for ${jobs} jobs, among them an error; ` +
    "return one element for each job";
  throw new QuireError("INVALID_SETTING", problem, { cause: failure.reason });
}
