import { QuireError, toQuireError } from "../../base/errors.ts";
import { queueLimits } from "../../base/limits.ts";
import { onAbort } from "../../base/on-abort.ts";
import { resultLimits } from "../../base/queues/job-results.ts";
import { mayRetryRead } from "../../base/retry.ts";
import { pause } from "../../base/waiting.ts";
import type { AwaitedJobMessage, JobReferenceMessage } from "../../wire/generated/messages.ts";
import { queueService } from "../../wire/services.ts";
import type { CallLimits } from "../connection/calls.ts";
import { calendarOf } from "../shared/calendar-of.ts";
import type { JobEventsParts } from "./job-events.ts";

interface Wait {
  readonly topic: string;
  readonly group: string;
  job: JobReferenceMessage;
  /** Why the last call has failed. */
  problem?: QuireError | undefined;
  readonly resolve: (job: AwaitedJobMessage) => void;
  readonly reject: (error: unknown) => void;
}

/** Waits that share a call. */
interface Poll {
  readonly address: string | undefined;
  readonly waits: [Wait, ...Wait[]];
}

/** The length of one long poll. It also bounds the wait at a leader that is cut off. */
const POLL_MS = 5_000;
const RETRY_MS = 250;
/**
 * Each open call beyond these holds the next ones back for a millisecond, so that a trickle of long waits gathers in
 * few calls.
 */
const PROMPT_CALLS = 64;
const CALLS_MAX = 1_000;

/** The results that one client awaits. Those of the same group and leader share long polls. @internal */
export class ResultWaits {
  readonly #parts: JobEventsParts;
  readonly #open = new Set<Wait>();
  readonly #unsent = new Set<Wait>();
  #calls = 0;
  #isScheduled = false;

  constructor(parts: JobEventsParts) {
    this.#parts = parts;
  }

  /**
   * Resolves when the job has an outcome.
   *
   * @throws QuireError DEADLINE, THROTTLED, and the final errors of `AwaitJobs`
   */
  async ended(
    which: Pick<Wait, "topic" | "group" | "job">,
    { timeoutMs, signal }: CallLimits,
  ): Promise<AwaitedJobMessage> {
    signal?.throwIfAborted();
    if (this.#open.size >= resultLimits.waits) {
      const message = `this client awaits ${resultLimits.waits} results, which is the limit; await some of them first`;
      throw new QuireError("THROTTLED", message, { details: { limit: resultLimits.waits } });
    }
    return await new Promise((resolve, reject) => {
      const ending =
        <Outcome>(settle: (outcome: Outcome) => void) =>
        (outcome: Outcome): void => {
          if (!this.#open.delete(wait)) return;
          this.#unsent.delete(wait);
          timer?.cancel();
          stopListening?.();
          settle(outcome);
        };
      const wait: Wait = { ...which, resolve: ending(resolve), reject: ending(reject) };
      const timer =
        timeoutMs === undefined
          ? undefined
          : calendarOf(this.#parts.ports.clock).after(timeoutMs, () => wait.reject(timedOut(wait, timeoutMs)));
      const stopListening = signal && onAbort(signal, () => wait.reject(signal.reason));
      this.#open.add(wait);
      this.#send([wait]);
    });
  }

  #send(waits: readonly Wait[]): void {
    for (const wait of waits) if (this.#open.has(wait)) this.#unsent.add(wait);
    if (this.#isScheduled || this.#unsent.size === 0) return;
    this.#isScheduled = true;
    const flush = (): void => {
      this.#isScheduled = false;
      for (const poll of this.#polls().slice(0, CALLS_MAX - this.#calls)) void this.#poll(poll);
    };
    const { clock } = this.#parts.ports;
    if (this.#calls <= PROMPT_CALLS) clock.soon(flush);
    else void pause(clock, this.#calls - PROMPT_CALLS, this.#parts.closing).then(flush);
  }

  #polls(): Poll[] {
    const { cache } = this.#parts.metadata;
    const polls: Poll[] = [];
    const lastByKey = new Map<string, Poll>();
    for (const wait of this.#unsent) {
      const { place } = wait.job;
      const leader = place && (cache.topic(wait.topic)?.partitions[place.partition]?.nodeId ?? 0);
      const key = `${wait.topic} ${wait.group} ${leader}`;
      const last = lastByKey.get(key);
      if (last !== undefined && last.waits.length < (place === null ? resultLimits.idsAtOnce : queueLimits.jobsAtOnce))
        last.waits.push(wait);
      else
        polls.push(
          lastByKey.set(key, { address: leader ? cache.address(leader) : undefined, waits: [wait] }).get(key) as Poll,
        );
    }
    return polls;
  }

  async #poll({ address, waits }: Poll): Promise<void> {
    const { metadata, options, ports, closing } = this.#parts;
    const [{ topic, group, job }] = waits;
    for (const wait of waits) this.#unsent.delete(wait);
    this.#calls += 1;
    try {
      // Ids are first turned into places, so that the wait itself goes to the leader.
      const request = {
        topic,
        group,
        jobs: waits.map((wait) => wait.job),
        maxWaitMs: job.place === null ? 0 : POLL_MS,
      };
      const { jobs } = await metadata.calls.callAt(
        address,
        queueService.AwaitJobs,
        request,
        { timeoutMs: POLL_MS + options.requestTimeoutMs },
        "read",
      );
      waits.forEach((wait, at) => {
        const answer = jobs[at];
        wait.problem = undefined;
        if (answer?.outcome) wait.resolve(answer);
        else if (answer?.place) wait.job = { jobId: wait.job.jobId, place: answer.place };
      });
    } catch (thrown) {
      const error = toQuireError(thrown);
      for (const wait of waits) wait.problem = error;
      if (mayRetryRead(error) && !closing.aborted) await pause(ports.clock, RETRY_MS, closing);
      else for (const wait of waits) wait.reject(error);
    }
    this.#calls -= 1;
    this.#send(waits);
  }
}

const timedOut = ({ group, problem }: Wait, timeoutMs: number): QuireError =>
  new QuireError(
    "DEADLINE",
    `queue group ${group} had no result within ${timeoutMs} ms (timeoutMs); ` +
      `${problem?.message ?? "the job is not cancelled"}`,
  );
