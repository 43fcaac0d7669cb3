import { type QuireError, type Reason, toQuireError } from "../../base/errors.js";
import type { CommitRequest, Fate } from "./commit-request.js";
import { holdProgress } from "./hold-progress.js";
import type { RegisteredProducer, RegisteredProducers } from "./registered-producers.js";
import { type WriteParts, writeRecords } from "./write-records.js";

export interface AttemptParts extends WriteParts {
  readonly producers: RegisteredProducers;
}

type Fates = (request: CommitRequest) => Fate;

const COMMITTED: Fate = { kind: "committed" };
/** The refusals of a batch that concern only its attempt. */
const PASSING: ReadonlySet<Reason> = new Set(["TRANSACTION_ABORTED", "OUT_OF_ORDER_SEQUENCE", "DUPLICATE_SEQUENCE", "PRODUCER_FENCED"]);

/** Runs one transaction of the cluster for requests whose records are placed. Resolves with the fate of each request, and never rejects. */
export async function attemptCommit(parts: AttemptParts, requests: readonly CommitRequest[], timeoutMs: number): Promise<Fates> {
  let producer: RegisteredProducer;
  try {
    producer = await parts.producers.take(timeoutMs);
  } catch (thrown) {
    return () => fateAfter(toQuireError(thrown));
  }
  const participants = new Set<number>();
  // Progress comes first. Lost jobs can then be left out, and the readers of the records wait for one step less.
  const { lost, refused } = await holdProgress(parts.metadata.calls, producer, requests, participants);
  const kept = lost.size === 0 ? requests : requests.filter((request) => !lost.has(request));
  const fates = await writeAndEnd(parts, producer, { requests: kept, participants, refused });
  return (request) => {
    const error = lost.get(request);
    return error === undefined ? fates(request) : { kind: "failed", error };
  };
}

interface Begun {
  readonly requests: readonly CommitRequest[];
  readonly participants: Set<number>;
  readonly refused: ReadonlyMap<CommitRequest, QuireError>;
}

async function writeAndEnd(parts: AttemptParts, producer: RegisteredProducer, { requests, participants, refused }: Begun): Promise<Fates> {
  const abort = async (fates: Fates): Promise<Fates> => {
    await parts.producers.abort(producer, [...participants]);
    return fates;
  };
  const [refusal] = refused.values();
  if (refusal !== undefined) return await abort((request) => (refused.has(request) ? fateAfter(refused.get(request) as QuireError) : innocent(refusal)));
  if (requests.length === 0) return await abort(() => COMMITTED);
  const failure = await writeRecords(parts, producer, requests, participants);
  if (failure !== undefined) {
    const { error } = failure;
    const fate: Fate = PASSING.has(error.reason) ? { kind: "again", error, isSuspect: true } : fateAfter(error);
    return await abort(({ records }) =>
      records.some(({ topic, partition }) => topic === failure.topic && partition === failure.partition) ? fate : innocent(error),
    );
  }
  try {
    await parts.producers.commit(producer, [...participants]);
    return () => COMMITTED;
  } catch (thrown) {
    const error = toQuireError(thrown);
    return () => (error.reason === "TRANSACTION_ABORTED" ? innocent(error) : { kind: "failed", error });
  }
}

const fateAfter = (error: QuireError): Fate => (error.retry === "never" ? { kind: "failed", error } : { kind: "again", error, isSuspect: true });

const innocent = (error: QuireError): Fate => ({ kind: "again", error, isSuspect: false });
