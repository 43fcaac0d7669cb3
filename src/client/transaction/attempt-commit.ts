import { type QuireError, type Reason, toQuireError } from "../../base/errors.ts";
import { jobAlreadyExists } from "../../base/refusals.ts";
import type { CommitRequest, Fate } from "./commit-request.ts";
import { holdJobs, holdOffsets, type Refusal } from "./hold-progress.ts";
import type { RegisteredProducer, RegisteredProducers } from "./registered-producers.ts";
import type { StagedRecord } from "./staged-record.ts";
import { type PlacedRequests, type WriteFailure, type WriteParts, writeRecords } from "./write-records.ts";

export interface AttemptParts extends WriteParts {
  readonly producers: RegisteredProducers;
}

type Fates = (request: CommitRequest) => Fate;

const COMMITTED: Fate = { kind: "committed" };
/** The refusals of a batch that concern only its attempt. */
const PASSING: ReadonlySet<Reason> = new Set([
  "TRANSACTION_ABORTED",
  "OUT_OF_ORDER_SEQUENCE",
  "DUPLICATE_SEQUENCE",
  "PRODUCER_FENCED",
]);

/**
 * Runs one transaction of the cluster for requests whose records are placed. Resolves with the fate of each request,
 * and never rejects.
 */
export async function attemptCommit(parts: AttemptParts, placed: PlacedRequests, timeoutMs: number): Promise<Fates> {
  let producer: RegisteredProducer;
  try {
    producer = await parts.producers.take(timeoutMs);
  } catch (thrown) {
    return () => fateAfter(toQuireError(thrown));
  }
  const participants = new Set<number>();
  const failed = await prepare(parts, producer, placed, participants);
  // The other requests cannot go on: a refused one may have records or a hold in the transaction.
  if (failed !== undefined) {
    await parts.producers.abort(producer, [...participants]);
    return failed;
  }
  try {
    await parts.producers.commit(producer, [...participants]);
    return () => COMMITTED;
  } catch (thrown) {
    const error = toQuireError(thrown);
    return () => (error.reason === "TRANSACTION_ABORTED" ? innocent(error) : { kind: "failed", error });
  }
}

/** Adds everything to the transaction. Returns undefined if it may commit. */
async function prepare(
  parts: AttemptParts,
  producer: RegisteredProducer,
  placed: PlacedRequests,
  participants: Set<number>,
): Promise<Fates | undefined> {
  const { requests } = placed;
  const { calls } = parts.metadata;
  const [refusal, failure] = await Promise.all([
    holdOffsets(calls, producer, requests, participants),
    writeRecords(parts, producer, placed, participants),
  ]);
  if (failure === undefined) {
    // Jobs come last, because an abort ends the leases of held jobs. After a refused record, its job can thus still
    // fail, and the others can be repeated.
    const first = refusal ?? (await holdJobs(calls, producer, requests, participants));
    return first && afterRefusal(first);
  }
  const { error } = failure;
  if (error.reason === "JOB_ALREADY_EXISTS") return afterRefusal(takenIds(requests, failure));
  // Not continued in the children, because the links of flows name partitions.
  if (error.reason === "PARTITIONS_ADDED") return () => innocent(error);
  const fate: Fate = PASSING.has(error.reason) ? { kind: "again", error, isSuspect: true } : fateAfter(error);
  const causes = possibleCauses(requests, failure);
  return (request) => (causes.has(request) ? fate : innocent(error));
}

/**
 * Returns the requests that may have caused a failure. Requests share batches, and a compacted topic refuses a whole
 * batch for one record without a key.
 */
function possibleCauses(
  requests: readonly CommitRequest[],
  { topic, partition, error }: WriteFailure,
): ReadonlySet<CommitRequest> {
  const isInPartition = (record: StagedRecord): boolean => record.topic === topic && record.partition === partition;
  const writers = requests.filter(({ records }) => records.some(isInPartition));
  const keyless = writers.filter(({ records }) =>
    records.some((record) => isInPartition(record) && record.key === undefined),
  );
  const isRecordRefused =
    error.reason === "INVALID_FIELD" && error.fields.some(({ field }) => field === "batch.records");
  return new Set(isRecordRefused && keyless.length > 0 ? keyless : writers);
}

/** Finds the flows whose job ids are taken. The records of an attempt have the sequences from 0 in each partition. */
function takenIds(requests: readonly CommitRequest[], { topic, partition, error }: WriteFailure): Refusal {
  const { sequences } = error.details;
  const refused = new Set(String(sequences).split(",").map(Number));
  const byRequest = new Map<CommitRequest, QuireError>();
  let sequence = 0;
  for (const request of requests) {
    for (const record of request.records) {
      if (record.topic !== topic || record.partition !== partition) continue;
      if (refused.has(sequence)) byRequest.set(request, jobAlreadyExists(record, record.job?.jobId ?? "", [sequence]));
      sequence += 1;
    }
  }
  return { error, byRequest };
}

const afterRefusal =
  ({ error, byRequest }: Refusal): Fates =>
  (request) => {
    const own = byRequest.get(request);
    return own === undefined ? innocent(error) : fateAfter(own);
  };

const fateAfter = (error: QuireError): Fate =>
  error.retry === "never" ? { kind: "failed", error } : { kind: "again", error, isSuspect: true };

const innocent = (error: QuireError): Fate => ({ kind: "again", error, isSuspect: false });
