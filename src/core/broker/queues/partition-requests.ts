/** Answers the requests of operators and of polling workers for one partition of a group. */

import { unreachable } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { queueLimits } from "../../../base/limits.ts";
import { finePriorityOf } from "../../../base/queues/fine-priority.ts";
import { describeQueueGroup } from "../../../base/queues/served-queue.ts";
import type { Dispatcher } from "./dispatch/dispatcher.ts";
import { notReady } from "./dispatch/not-ready.ts";
import { currentJob } from "./ids/current-job.ts";
import { listJobs } from "./list-jobs.ts";
import type { PartitionAnswer, PartitionRequest, PartitionRequests } from "./queues-port.ts";
import { answerReceipt } from "./receipts/answer-receipt.ts";
import { rescheduleJob } from "./reschedule-job.ts";
import { findJobs } from "./results/find-jobs.ts";
import { describeEnded, inspectJob } from "./results/inspect-job.ts";
import { newestJobs } from "./results/newest-jobs.ts";

export async function answerRequest(
  dispatcher: Dispatcher,
  request: PartitionRequest,
): Promise<PartitionAnswer<keyof PartitionRequests>> {
  switch (request.kind) {
    case "begin":
      if (dispatcher.state.filterVersion < (request.filterVersion ?? 0)) throw formerFilter(dispatcher);
      return null;
    case "position":
      return positionOf(dispatcher);
    case "settle":
      return await new Promise((resolve, reject) => {
        dispatcher.leases.settle(
          request,
          (outcome) => (outcome instanceof Error ? reject(outcome) : resolve(outcome)),
          true,
        );
      });
    case "receipt":
      return await answerReceipt(dispatcher, request);
    case "find":
      return await findJobs(dispatcher, request);
    case "inspect":
      return await inspectJob(dispatcher, request);
    case "newest":
      return newestJobs(dispatcher, request);
    case "describe":
      return await describeEnded(dispatcher, request);
    case "list":
      return await listJobs(dispatcher, request.state, request.from, request.countMax);
    case "cancel":
      return await cancel(dispatcher, request);
    case "reschedule":
      return await rescheduleJob(dispatcher, request);
    case "drain":
      return (await dispatcher.partition.writer.write({ kind: "drain", group: request.group, ...keptName(dispatcher) }))
        .count;
    case "resolve":
      return await resolve(dispatcher, request);
    case "join":
    case "leave":
    case "count":
    case "get":
    case "purge":
    case "close":
    case "owed-letters":
      if (dispatcher.consumers === undefined) throw notReady(dispatcher, "does not serve its AMQP queue yet");
      return await dispatcher.consumers.answer(request);
    default:
      return unreachable(request);
  }
}

const formerFilter = ({ group, partition: { topic, partition } }: Dispatcher): QuireError =>
  new QuireError(
    "NOT_READY",
    `${describeQueueGroup(group.info)} still has its former filter in ${topic}/${partition}; try again in a moment`,
    {
      details: { topic, partition, group: group.info.name },
      retryAfterMs: 20,
    },
  );

function positionOf({ state, partition: { replica, term } }: Dispatcher): PartitionAnswer<"position"> {
  const end = replica.highWatermark;
  const offset = Math.min(state.nextUnfinished(0), end);
  const count = state.countUnfinished(offset, end);
  const { logStartOffset } = replica;
  return { offset, count, isContiguous: count === end - offset && offset >= logStartOffset, logStartOffset, term };
}

/** Only a tiered topic can outlive its groups. */
function keptName({ partition: { services, topic }, group }: Pick<Dispatcher, "partition" | "group">): {
  keptAs?: string;
} {
  return services.view.topic(topic)?.settings.tiered === undefined ? {} : { keptAs: group.info.name };
}

async function cancel(
  { partition, state, group }: Dispatcher,
  request: PartitionRequest<"cancel">,
): Promise<PartitionAnswer<"cancel">> {
  const offset = request.offset ?? currentJob(partition, state, request.jobId ?? "");
  if (offset === undefined) return null;
  return await new Promise((resolve, reject) => {
    partition.writer.add(
      { kind: "cancel", group: request.group, offsets: [offset], ...keptName({ partition, group }) },
      (result) => {
        if (result instanceof Error) return reject(result);
        const lease = state.leaseOf(offset);
        if (lease !== undefined)
          group
            .takerOf(lease.worker)
            ?.revoke({ partition: partition.partition, leaseId: lease.id, offsets: [offset] }, "cancelled");
        resolve(result.count === 0 ? null : { offset, wasRunning: lease !== undefined });
      },
    );
  });
}

async function resolve(
  dispatcher: Dispatcher,
  { action, offsets: given, from = 0, group }: PartitionRequest<"resolve">,
): Promise<PartitionAnswer<"resolve">> {
  const { dead } = dispatcher.state;
  // Retried jobs join the order of their keys in the order of this list.
  const offsets =
    given?.filter((offset) => dead.offsets.has(offset)).sort((a, b) => a - b) ??
    dead.offsets.list(from, queueLimits.jobsAtOnce);
  const last = offsets.at(-1);
  if (last === undefined) return { count: 0, next: undefined };
  const step =
    action === "discard" ? ({ kind: "forget", group, offsets } as const) : await reviveStep(dispatcher, offsets);
  const { count } = await dispatcher.partition.writer.write(step);
  return { count, next: given === undefined ? dead.offsets.list(last + 1, 1)[0] : undefined };
}

/** @throws QuireError THROTTLED if the jobs with a history would leave no room for failures */
async function reviveStep({ partition, state, group }: Dispatcher, offsets: readonly number[]) {
  if (state.tried.bytes >= queueLimits.triedBytesPerPartition / 2) {
    const name = `${partition.topic}/${partition.partition}`;
    throw new QuireError(
      "THROTTLED",
      `${state.tried.all.size} jobs of ${name} wait for another attempt; ` +
        "start workers, and retry the other dead letters then",
      {
        details: { limit: queueLimits.triedBytesPerPartition / 2, bytes: state.tried.bytes },
        retryAfterMs: 200,
      },
    );
  }
  const priorities: number[] = [];
  const keys: number[] = [];
  for (const offset of offsets) {
    const batch = await partition.batches.load(offset);
    const at = batch?.positionOf(offset) ?? 0;
    priorities.push(finePriorityOf(batch?.job(at)));
    keys.push(state.isOrdered ? (batch?.job(at)?.key ?? batch?.key(at) ?? 0) : 0);
  }
  return { kind: "revive", group: group.info.id, offsets, priorities, keys } as const;
}
