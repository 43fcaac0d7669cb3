/** Take and Settle, for workers without a stream. */

import { type CallContext, countdown } from "../../base/call-context.ts";
import { queueSubscription } from "../../base/connections/subscription-log.ts";
import { QuireError } from "../../base/errors.ts";
import { limits, queueLimits } from "../../base/limits.ts";
import type { PartitionRequest, Verdict } from "../../core/broker/queues/queues-port.ts";
import type { QueueGroupInfo } from "../../core/cluster/queue-info.ts";
import { askPartitions } from "../../server/routing/queues/ask-partitions.ts";
import { take as takeLeases } from "../../server/routing/queues/take.ts";
import type {
  JobResultMessage,
  SettleRequest,
  SettleResponse,
  TakeRequest,
  TakeResponse,
} from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { toStatus } from "../../wire/status.ts";
import { type Edge, partRefused } from "../edge.ts";
import { requireMetadata } from "../lost-metadata.ts";
import { count, integer, integerOr } from "../validate.ts";
import { jobsOf, refusalIn } from "./job-messages.ts";
import { leaseOfToken, tokenQueue } from "./job-token.ts";
import { leaseMsField, queueNamed, resultFields } from "./queue-fields.ts";

const LEASE_MS = 30_000;
const WAIT_MS_MAX = 60_000;
const LEASE_REMEDY = "use a longer lease_ms, or extend it with OUTCOME_PROGRESS";
/** The deadline of a call without one. It leaves room for the longest wait. */
export const TAKE_DEADLINE_MS = 70_000;

export async function take(edge: Edge, request: TakeRequest, context: CallContext): Promise<Init<TakeResponse>> {
  const countMax = integerOr(request.maxJobs, "max_jobs", 1, queueLimits.jobsAtOnce, 1);
  const leaseMs = leaseMsField(request.leaseMs, "lease_ms", LEASE_MS);
  const waitMs = integer(request.maxWaitMs, "max_wait_ms", 0, WAIT_MS_MAX);
  requireMetadata(edge.view);
  const known = await queueNamed(edge, request, context, "earliest");
  context.subscriptions?.touch(queueSubscription(known));
  const waitMsLeft = countdown(edge.clock, waitMs);
  const takeFrom = async (group: QueueGroupInfo): Promise<Init<TakeResponse>> => {
    const leases = await takeLeases(edge, group, { countMax, leaseMs, waitMs: waitMsLeft() }, context);
    return { jobs: leases.flatMap((lease) => jobsOf(tokenQueue(edge.view, group.id), lease)) };
  };
  try {
    return await takeFrom(known);
  } catch (thrown) {
    if (!(thrown instanceof QuireError && thrown.reason === "GROUP_NOT_FOUND")) throw thrown;
    // The group may have been created again before the request. It is not created here, because that would undo a
    // deletion during the wait.
    return await takeFrom(await queueNamed(edge, request, context));
  }
}

export async function settle(
  edge: Edge,
  { results }: SettleRequest,
  context: CallContext,
): Promise<Init<SettleResponse>> {
  count(results, "results", 1, Math.min(queueLimits.jobsAtOnce, limits.offsetsPerRequest));
  const requests = results.map((result, at) => settleRequest(edge, result, `results[${at}]`));
  const asked = requests.flatMap((request) => (request instanceof QuireError ? [] : request));
  const answers = await askPartitions(edge, asked, context);
  let next = 0;
  const outcomes = requests.map((request) =>
    request instanceof QuireError ? request : (answers[next++] as Verdict | QuireError),
  );
  const errors = outcomes.map((outcome, at) =>
    outcome instanceof QuireError ? outcome : refusalOf(outcome, requests[at] as PartitionRequest<"settle">),
  );
  const [first] = errors;
  if (first !== undefined && errors.every((error) => error?.reason === first.reason)) throw first;
  return {
    verdicts: outcomes.map((outcome, at) => {
      const error = errors[at];
      return error === undefined
        ? { late: (outcome as Verdict).late.length > 0 }
        : { error: toStatus(partRefused(error, edge)) };
    }),
  };
}

/** Returns GROUP_NOT_FOUND instead of throwing it, because the other results may belong to other groups. */
function settleRequest(
  { queues, view }: Edge,
  result: JobResultMessage,
  field: string,
): PartitionRequest<"settle"> | QuireError {
  const { group, partition, leaseId, offset } = leaseOfToken(result.token, `${field}.token`, view.clusterId);
  const fields = resultFields(result, field);
  try {
    return {
      kind: "settle",
      topic: queues.queue(group).info.topic,
      group,
      partition,
      leaseId,
      offsets: [offset],
      ...fields,
    };
  } catch (thrown) {
    if (thrown instanceof QuireError && thrown.reason === "GROUP_NOT_FOUND") return thrown;
    throw thrown;
  }
}

const refusalOf = (
  verdict: Verdict,
  { topic, partition, offsets: [offset = 0] }: PartitionRequest<"settle">,
): QuireError | undefined => refusalIn(verdict, { topic, partition, offset }, LEASE_REMEDY);
