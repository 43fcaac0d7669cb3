import { type CallContext, maySee } from "../../base/call-context.ts";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { limits, transactionLimits } from "../../base/limits.ts";
import { COORDINATOR_PARTITIONS, coordinatorOf } from "../../base/topics/coordinator-topic.ts";
import type { TransactionId } from "../../base/transaction-id.ts";
import { onCluster } from "../../server/routing/needs.ts";
import * as progress from "../../server/routing/transactions/add-progress.ts";
import * as list from "../../server/routing/transactions/list-transactions.ts";
import * as steps from "../../server/routing/transactions/transaction-steps.ts";
import { producerIdRefusal } from "../../server/security/producer-id-refusal.ts";
import type { ProducerIdRate } from "../../server/security/quotas/producer-id-rate.ts";
import type * as messages from "../../wire/generated/messages.ts";
import type { Empty, Init } from "../../wire/messages/messages.ts";
import { transactionService } from "../../wire/services.ts";
import { toStatus } from "../../wire/status.ts";
import { type Edge, leaderOf, partRefused } from "../edge.ts";
import { count, integer, integerOr, refuseField } from "../validate.ts";
import { parseProgress } from "./parse-progress.ts";

const DESCRIPTION_LENGTH_MAX = 249;
/** No user can have this name, so a caller without a login owns no transaction of a user. */
const ANONYMOUS = "";

export async function registerProducer(
  edge: Edge,
  { ids, rate }: { readonly ids: steps.IdSource; readonly rate: ProducerIdRate },
  request: messages.RegisterProducerRequest,
  context: CallContext,
): Promise<Init<messages.RegisterProducerResponse>> {
  const { description, namedProducerId } = request;
  const { timeoutMs: usualMs, timeoutMsMin, timeoutMsMax } = transactionLimits;
  const timeoutMs = integerOr(request.timeoutMs, "timeout_ms", timeoutMsMin, timeoutMsMax, usualMs);
  if (description.length > DESCRIPTION_LENGTH_MAX)
    refuseField("description", `has ${description.length} characters`, `the limit is ${DESCRIPTION_LENGTH_MAX}`);
  if (namedProducerId === 0 && request.namedProducerEpoch !== 0)
    refuseField("named_producer_epoch", "is set without named_producer_id", "set both, or neither");
  const named =
    namedProducerId === 0
      ? undefined
      : parseId(
          { producerId: namedProducerId, epoch: request.namedProducerEpoch },
          "named_producer_id",
          "named_producer_epoch",
        );
  await rate.take(context, named === undefined ? 1 : COORDINATOR_PARTITIONS);
  const producerId = await steps.registerProducer(
    edge,
    ids,
    { timeoutMs, description, named, owner: context.caller.principal },
    context,
  );
  return { producerId, coordinator: leaderOf(edge.view, coordinatorOf(producerId)) };
}

export async function addProgress(
  edge: Edge,
  request: messages.AddProgressRequest,
  context: CallContext,
): Promise<Init<messages.AddProgressResponse>> {
  const id = parseId(request);
  const parsed = parseProgress(request.progress, 1, edge.view.clusterId);
  const refusal = producerIdRefusal(context, id.producerId, edge.view);
  if (refusal !== undefined) throw refusal;
  const outcomes = await progress.addProgress(edge, id, parsed, context);
  return {
    results: outcomes.map((outcome, at) => {
      if (outcome instanceof QuireError) return { error: toStatus(partRefused(outcome, edge)) };
      const jobs = parsed.jobs[at - parsed.offsets.length];
      if (jobs === undefined || outcome.lost.length === 0) return { participant: outcome.participant };
      return { error: toStatus(partRefused(progress.jobsLost(jobs, outcome.lost), edge)), lostOffsets: outcome.lost };
    }),
  };
}

export function endTransaction(
  edge: Edge,
  request: messages.EndTransactionRequest,
  context: CallContext,
): Promise<Init<messages.EndTransactionResponse>> {
  // The row of the method makes every abort without participants a change.
  const isAudited = !request.commit && request.participants.length === 0;
  return endAs(edge, request, context, isAudited ? undefined : transactionService.EndTransaction.path);
}

/**
 * Only the coordinator knows the owner of a transaction. The request is therefore made in the caller's own name first,
 * and repeated as an administrative change if the transaction belongs to another user.
 *
 * @param method the method in the audit log; undefined if the call has a line there already
 */
export async function endAs(
  edge: Edge,
  request: messages.EndTransactionRequest,
  context: CallContext,
  method: string | undefined,
): Promise<Init<messages.EndTransactionResponse>> {
  const id = parseId(request);
  const participants = [...new Set(request.participants)].map((participant) =>
    integer(participant, "participants", 1, Number.MAX_SAFE_INTEGER),
  );
  // A commit without participants would report success, although none of its records counts.
  count(participants, "participants", request.commit ? 1 : 0, transactionLimits.participants);
  const { permissions, caller } = context;
  const end = (user: string | undefined) =>
    steps.endTransaction(edge, { ...id, commit: request.commit, participants, user }, context).catch(toQuireError);
  let ended = await end(caller.principal ?? ANONYMOUS);
  // `refusal` writes the audit log.
  if (
    ended instanceof QuireError &&
    ended.reason === "PERMISSION_DENIED" &&
    permissions?.refusal([onCluster("alter")]) === undefined
  ) {
    ended = await end(undefined);
    const outcome = ended instanceof QuireError ? ended.reason : "OK";
    if (method !== undefined) edge.audit?.({ event: "change", caller, fields: { method, object: request, outcome } });
  }
  if (ended instanceof QuireError) throw ended;
  return { committed: ended.committed, coordinator: leaderOf(edge.view, coordinatorOf(id.producerId)) };
}

export async function listTransactions(
  edge: Edge,
  _request: Empty,
  context: CallContext,
): Promise<Init<messages.ListTransactionsResponse>> {
  const { open, ...figures } = await list.listTransactions(edge, context);
  const transactions = open.map((each) => ({
    ...each,
    partitions: each.partitions.filter(({ topic }) => maySee(context, "topic", topic)),
  }));
  return { transactions, ...figures };
}

const parseId = (
  { producerId, epoch }: TransactionId,
  idField = "producer_id",
  epochField = "epoch",
): TransactionId => ({
  producerId: integer(producerId, idField, 1, Number.MAX_SAFE_INTEGER),
  epoch: integer(epoch, epochField, 0, limits.sequenceMax),
});
