import type { QuireError, Reason } from "../../base/errors.ts";
import { MIB } from "../../base/limits.ts";
import { isRefusal } from "../access/refusal.ts";
import type { Committer } from "../transaction/committer.ts";
import type { Transaction } from "../transaction/transaction.ts";
import { errorText } from "./error-text.ts";
import type { HeldLease } from "./held-lease.ts";
import type { JobResult } from "./job.ts";
import { DONE, type ResultSender, type ResultSenderParts } from "./result-sender.ts";
import { type JobVerdict, Verdicts } from "./verdicts.ts";

export interface JobCommitsParts extends Pick<ResultSenderParts, "onVerdict"> {
  readonly queueId: number;
  readonly committer: Committer;
  readonly results: ResultSender;
  /** Called after each outcome. */
  readonly onChange: () => void;
  /** Called with an error that must end the worker. */
  readonly onFailure: (error: QuireError) => void;
}

/** With this many uncommitted jobs or bytes, the worker takes no further jobs. */
const JOBS_MAX = 20_000;
const BYTES_MAX = 32 * MIB;
/** The errors that are no failure of the job. */
const BLAMELESS: ReadonlySet<Reason> = new Set([
  "LEASE_LOST",
  "WRITE_OUTCOME_UNKNOWN",
  "CANCELLED",
  "GROUP_NOT_FOUND",
  "PRODUCER_FENCED",
]);
const RUN_AGAIN: JobResult = { outcome: "retry", delayMs: 0 };

/** Commits the successes of a transactional worker together with the records that its handler has sent. */
export class JobCommits {
  readonly #parts: JobCommitsParts;
  readonly #closed = new AbortController();
  #jobs = 0;
  #bytes = 0;

  constructor(parts: JobCommitsParts) {
    this.#parts = parts;
  }

  get isIdle(): boolean {
    return this.#jobs === 0;
  }

  get isFull(): boolean {
    return this.#jobs >= JOBS_MAX || this.#bytes >= BYTES_MAX;
  }

  add(lease: HeldLease, position: number, { records, bytes: recordBytes }: Transaction, result: JobResult): void {
    const value = result.value === undefined ? undefined : Buffer.from(result.value);
    const bytes = recordBytes + (value?.length ?? 0);
    const { queueId, committer, onVerdict, onChange } = this.#parts;
    const { topic, partition, id: leaseId } = lease;
    const verdicts = new Verdicts();
    lease.settle(position, verdicts);
    this.#jobs += 1;
    this.#bytes += bytes;
    const done = (error: QuireError | undefined): void => {
      this.#jobs -= 1;
      this.#bytes -= bytes;
      const verdict = error === undefined ? "accepted" : this.#failed(lease, position, error);
      verdicts.set(() => verdict);
      lease.end(position);
      onVerdict(lease, position, DONE, verdict);
      onChange();
    };
    const job = {
      topic,
      queueId,
      partition,
      leaseId,
      offset: lease.offsets[position] as number,
      result: value,
      error: result.error,
    };
    committer.add({ records, bytes, job, deadlineMs: Number.POSITIVE_INFINITY, signal: this.#closed.signal, done });
  }

  /** Begins no further attempts. */
  close(): void {
    this.#closed.abort();
  }

  /**
   * Ends the lease of the job, in case it still has one. This changes nothing if the transaction is committed after
   * all.
   */
  #failed({ partition, id, offsets }: HeldLease, position: number, error: QuireError): JobVerdict {
    const result: JobResult =
      BLAMELESS.has(error.reason) || isRefusal(error) ? RUN_AGAIN : { outcome: "fail", error: errorText(error) };
    this.#parts.results.release(partition, id, [offsets[position] as number], result);
    if (error.reason === "PRODUCER_FENCED" || isRefusal(error)) this.#parts.onFailure(error);
    return error.reason === "WRITE_OUTCOME_UNKNOWN" ? "unknown" : "lost";
  }
}
