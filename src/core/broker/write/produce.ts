import { type QuireError, toQuireError } from "../../../base/errors.ts";
import type { Term } from "../../../base/ids.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { PreparedRequest, ProduceRequest } from "../data-plane-port.ts";
import { confirm } from "../partition/confirm-read.ts";
import type { AdmittedTransaction } from "../transactions/transactions-port.ts";
import { type Admitted, admit, noteRefusal, refuseBatch, withSubscriberRules } from "./admit-batch.ts";
import { type Done, PendingProduce, unconfirmed, withDuplicates } from "./pending-produce.ts";
import type { ProduceOptions } from "./produce-options.ts";

/**
 * Checks the leadership, the batch, its sequence, disk space and memory, and then proposes the batch. If an idempotent
 * producer repeats a recent batch, the batch is not appended again, and the answer is the outcome of the original.
 *
 * @param transaction the transaction of a Kafka batch. The frame gets its epoch in place of the producer's.
 */
export function produce(
  options: ProduceOptions,
  given: PreparedRequest,
  answer: Done,
  transaction?: AdmittedTransaction,
): Term | undefined {
  let request = given;
  let admitted: Admitted;
  try {
    if (given.jobs !== undefined) request = withSubscriberRules(options, given);
    admitted = admit(options, request, transaction);
  } catch (thrown) {
    refuseBatch(options, request, thrown, answer);
    return undefined;
  }
  const { replica, admission, intake } = admitted;
  const done = request.isTransactional === true ? withParticipant(answer, replica) : answer;
  if (admission.kind === "written") {
    const { term, configuration } = replica;
    // The original is committed, so at least W replicas have it on disk.
    const { baseOffset } = admission.original;
    const duplicates = request.jobs && intake?.duplicatesOf(request.jobs, baseOffset, request.inherited);
    done(
      request.acks === "none"
        ? unconfirmed(term)
        : withDuplicates({ baseOffset, term, replicasOnDisk: configuration.w }, duplicates),
    );
    return term;
  }
  if (transaction === undefined && request.hasWaited !== true) takeMemory(options, request);
  else options.inflight.takeAgain(request.batch.body.length);
  if (admission.kind === "refused") {
    refuse(options, request, { replica, why: admission.why }, done);
    return undefined;
  }
  if (admission.kind === "next") request.onStampUsed?.(admitted.batch.maxTimestampMs);
  const pending = new PendingProduce(options, request, admitted, done);
  if (admission.kind === "next") pending.propose();
  else pending.follow(admission.original);
  return pending.placedIn;
}

/**
 * Refuses a batch after R replicas have confirmed that this broker still leads. A leader that was paused and replaced
 * does not know the producer's latest batches, and would refuse the next one because of a gap. The producer would then
 * begin a new epoch, in which the partition does not recognise retries of earlier batches and could write them twice.
 */
function refuse(
  options: ProduceOptions,
  request: ProduceRequest,
  { replica, why }: { replica: Replica; why: QuireError },
  done: Done,
): void {
  const confirmMsMax = Math.min(options.confirmMsMax, request.timeoutMs);
  const answer = (error: QuireError): void => {
    options.inflight.give(request.batch.body.length);
    done(error);
  };
  confirm({ ...options, confirmMsMax }, request, replica).then(
    () => answer(why),
    (thrown: unknown) => answer(toQuireError(thrown)),
  );
}

/** @throws QuireError THROTTLED */
function takeMemory(options: ProduceOptions, request: ProduceRequest): void {
  try {
    options.inflight.take(request.batch.body.length);
  } catch (thrown) {
    noteRefusal(options, request, thrown);
    throw thrown;
  }
}

const withParticipant =
  (done: Done, { replicaSetId }: Replica): Done =>
  (outcome) =>
    done(
      outcome instanceof Error
        ? outcome
        : withDuplicates(
            {
              baseOffset: outcome.baseOffset,
              term: outcome.term,
              replicasOnDisk: outcome.replicasOnDisk,
              participant: replicaSetId,
            },
            outcome.duplicates,
          ),
    );
