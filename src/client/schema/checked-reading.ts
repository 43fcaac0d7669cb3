/** Puts the schema of a topic between its records and the program. */
import { type QuireError, toQuireError } from "../../base/errors.ts";
import type { Logger } from "../../base/ports.ts";
import { abortable } from "../../base/waiting.ts";
import type { Handler } from "../handlers/handler.ts";
import type { Job, JobResult } from "../queue/job.ts";
import type { ResolvedWorkOptions } from "../queue/work-options.ts";
import type { ReceivedBatch, ReceivedRecord } from "../read/received-record.ts";
import { warnVisibly } from "../shared/warn-visibly.ts";
import type { TopicSchema, Verdict } from "./topic-schema.ts";

/** The result of a job of a newer version, which another worker may understand. */
const LEFT_FOR_NEWER: JobResult = { outcome: "release", delayMs: 5_000 };

const whenKnown = (verdict: Verdict, next: (error: QuireError | undefined) => unknown): unknown =>
  verdict instanceof Promise ? verdict.then(next) : next(verdict);

/**
 * Returns a handler that throws for an invalid record. `HandlerRunner` recognizes this error, and applies `onInvalid`.
 */
export const checkedHandler =
  <Value>(schema: TopicSchema, handler: Handler<Value>): Handler<Value> =>
  (record, context) =>
    whenKnown(schema.checkReceived(record), (error) => {
      if (error !== undefined) throw error;
      // The partition may have been lost during the validation.
      context.signal.throwIfAborted();
      return handler(record, context);
    });

/** Returns a function that calls `run` only for jobs that fit the schema, and chooses the result of the others. */
export function checkedJobs(
  schema: TopicSchema,
  { group, reportInvalid }: Pick<ResolvedWorkOptions, "group" | "reportInvalid">,
  logger: Logger,
  run: (job: Job<unknown>) => unknown,
): (job: Job<unknown>) => unknown {
  let hasWarned = false;
  return (job) => {
    const newer = schema.tooNew(job);
    if (newer !== undefined) {
      if (!hasWarned)
        warnVisibly(logger, { group, error: newer }, "returning jobs with a newer schema version to the queue");
      hasWarned = true;
      job.chosen = LEFT_FOR_NEWER;
      return undefined;
    }
    job.isBeingValidated = true;
    return whenKnown(schema.checkReceived(job), (error) => {
      if (job.abortedBy !== undefined) job.signal.throwIfAborted();
      job.isBeingValidated = false;
      if (error === undefined) return run(job);
      const dispose = (): unknown =>
        schema.onInvalid === "refuse"
          ? job.deadLetter(error.message)
          : schema.dispose(job, error, group, job.lease.isTransactional ? job.tx : undefined);
      return reportInvalid === undefined ? dispose() : reportInvalid(job, error).then(dispose);
    });
  };
}

/**
 * Divides a batch into runs of valid records. The records before an invalid one are yielded first, so that a reader
 * gets them even if it then ends.
 *
 * @throws the reason of `stop`, instead of waiting for a validator or a dead letter
 */
export async function* checkedBatches<Value>(
  schema: TopicSchema,
  batch: ReceivedBatch<Value>,
  stop: AbortSignal,
): AsyncGenerator<ReceivedBatch<Value>, undefined> {
  const { records, damage } = recordsOf(batch);
  let run: ReceivedRecord<Value>[] = [];
  for (const record of records) {
    let error: QuireError | undefined;
    try {
      const newer = schema.tooNew(record);
      if (newer !== undefined) throw newer;
      const verdict = schema.checkReceived(record);
      error = verdict instanceof Promise ? await abortable(verdict, stop) : verdict;
    } catch (thrown) {
      if (run.length > 0) yield batch.part(run);
      throw thrown;
    }
    if (error === undefined) run.push(record);
    else {
      if (run.length > 0) yield batch.part(run);
      run = [];
      stop.throwIfAborted();
      await abortable(schema.dispose(record, error), stop);
    }
  }
  if (run.length > 0) yield batch.part(run);
  if (damage !== undefined) yield batch.damagedPart(batch.from + records.length, damage);
  return undefined;
}

/** Returns the offset of the first record that must be left for a newer program, or the end of the batch. */
export const endOfKnownVersions = (schema: TopicSchema, batch: ReceivedBatch<unknown>): number =>
  recordsOf(batch).records.find((record) => schema.tooNew(record) !== undefined)?.offset ?? batch.to;

function recordsOf<Value>(batch: ReceivedBatch<Value>): {
  readonly records: ReceivedRecord<Value>[];
  readonly damage?: QuireError;
} {
  const records: ReceivedRecord<Value>[] = [];
  try {
    for (const record of batch) records.push(record);
    return { records };
  } catch (thrown) {
    return { records, damage: toQuireError(thrown) };
  }
}
