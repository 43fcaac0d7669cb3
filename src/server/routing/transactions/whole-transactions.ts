import { BROKER_OWNER } from "../../../base/access/producer-owner.ts";
import { type CallContext, countdown, ownCall } from "../../../base/call-context.ts";
import { QuireError, toQuireError } from "../../../base/errors.ts";
import { limits, transactionLimits } from "../../../base/limits.ts";
import type { TransactionId } from "../../../base/transaction-id.ts";
import { append, appendEach } from "../append.ts";
import type { PartitionAppend, WrittenRecords } from "../plain-record.ts";
import type { Routing } from "../routing.ts";
import { addProgress, jobsLost, type Progress } from "./add-progress.ts";
import { endTransaction, type IdSource, isCommitRefused, registerProducer } from "./transaction-steps.ts";

interface IdleProducer extends TransactionId {
  readonly sinceMs: number;
}

/** Short, because readers wait this long if this broker dies in the middle of a transaction. */
const TIMEOUT_MS = 5_000;
const ABORT_MS_MAX = 1_000;
const IDLE_PRODUCERS_MAX = 1_000;

/** Runs transactions that arrive as one request, with producers of this broker. */
export class WholeTransactions {
  readonly #routing: Routing;
  readonly #ids: IdSource;
  /** Each with the epoch of its next transaction. */
  readonly #idle: IdleProducer[] = [];

  constructor(routing: Routing, ids: IdSource) {
    this.#routing = routing;
    this.#ids = ids;
  }

  /**
   * Commits batches, at most one for each partition, together with progress. Returns the outcome of each batch.
   *
   * @throws QuireError WRITE_OUTCOME_UNKNOWN if the transaction may be committed; any other error if it has no effect.
   *   After PARTITIONS_ADDED, the same progress can be committed with records that are placed again.
   */
  async run(appends: readonly PartitionAppend[], progress: Progress, context: CallContext): Promise<WrittenRecords[]> {
    const id = await this.#takeProducer(context).catch(notCommitted);
    const participants: number[] = [];
    let written: WrittenRecords[];
    try {
      // An abort ends the leases of held jobs, so a transaction that has met a fence could not be repeated.
      const holdsLast = progress.jobs.length > 0 && appends.some(({ routedBy }) => routedBy !== undefined);
      if (!holdsLast) await this.#hold(id, progress, participants, context);
      written = await this.#write(id, appends, participants, context);
      if (holdsLast) await this.#hold(id, progress, participants, context);
    } catch (thrown) {
      await this.#abort(id, participants);
      return notCommitted(thrown);
    }
    await endTransaction(this.#routing, { ...id, commit: true, participants }, context).catch(commitFailed);
    this.#giveBack(id);
    return written;
  }

  /** Usually comes before the records, because it is the step that fails when the work was done elsewhere. */
  async #hold(id: TransactionId, progress: Progress, participants: number[], context: CallContext): Promise<void> {
    const outcomes = (await addProgress(this.#routing, id, progress, context)).map((outcome, at) => {
      const jobs = progress.jobs[at - progress.offsets.length];
      return outcome instanceof QuireError || jobs === undefined || outcome.lost.length === 0
        ? outcome
        : jobsLost(jobs, outcome.lost);
    });
    collect(outcomes, participants);
  }

  async #write(
    { producerId, epoch }: TransactionId,
    appends: readonly PartitionAppend[],
    participants: number[],
    context: CallContext,
  ): Promise<WrittenRecords[]> {
    const outcomes = await appendEach(appends, context, (each) => {
      const batch = { ...each.batch, producerId, producerEpoch: epoch, baseSequence: 0 };
      return append(this.#routing, { ...each, batch, isTransactional: true }, context).catch(toQuireError);
    });
    return collect(outcomes, participants);
  }

  async #abort(id: TransactionId, participants: readonly number[]): Promise<void> {
    const context = ownCall(countdown(this.#routing.clock, ABORT_MS_MAX));
    // After a failure, the timeout aborts the transaction, and the producer is not used again.
    const outcome = await endTransaction(this.#routing, { ...id, commit: false, participants }, context).catch(
      toQuireError,
    );
    if (!(outcome instanceof QuireError)) this.#giveBack(id);
  }

  async #takeProducer(context: CallContext): Promise<TransactionId> {
    const { clock, view } = this.#routing;
    const idle = this.#idle.pop();
    if (idle !== undefined && clock.monotonicMs() - idle.sinceMs < transactionLimits.producerReuseMs)
      return { producerId: idle.producerId, epoch: idle.epoch };
    const wanted = { timeoutMs: TIMEOUT_MS, description: `Transact at broker ${view.self}`, owner: BROKER_OWNER };
    return { producerId: await registerProducer(this.#routing, this.#ids, wanted, context), epoch: 0 };
  }

  #giveBack({ producerId, epoch }: TransactionId): void {
    if (epoch + 1 >= limits.sequenceMax || this.#idle.length >= IDLE_PRODUCERS_MAX) return;
    this.#idle.push({ producerId, epoch: epoch + 1, sinceMs: this.#routing.clock.monotonicMs() });
  }
}

/** Adds the participants of the answers to a list. @throws QuireError the first error among the outcomes */
function collect<Answer extends { readonly participant?: number | undefined }>(
  outcomes: readonly (Answer | QuireError)[],
  participants: number[],
): Answer[] {
  for (const outcome of outcomes) if (!(outcome instanceof QuireError)) participants.push(outcome.participant ?? 0);
  const error = outcomes.find((outcome) => outcome instanceof QuireError);
  if (error !== undefined) throw error;
  return outcomes as Answer[];
}

/** No commit was requested, so the transaction has no effect even if a batch may be written. */
function notCommitted(thrown: unknown): never {
  const error = toQuireError(thrown);
  throw error.reason === "WRITE_OUTCOME_UNKNOWN" || error.reason === "DEADLINE" ? aborted(error) : error;
}

function commitFailed(thrown: unknown): never {
  const error = toQuireError(thrown);
  if (isCommitRefused(error)) throw aborted(error);
  throw new QuireError(
    "WRITE_OUTCOME_UNKNOWN",
    `the transaction may or may not be committed, because its coordinator did not answer: ${error.message}`,
    {
      cause: error,
    },
  );
}

const aborted = (cause: QuireError): QuireError =>
  new QuireError(
    "TRANSACTION_ABORTED",
    `the transaction has no effect, and can be sent again; the cause: ${cause.message}`,
    { cause },
  );
