import { whole } from "../../server/listener/grpc/method-rules.ts";
import {
  onJobs,
  onQueue,
  onTopic,
  queueOf,
  toConfigureQueue,
  toFinishJobs,
  toListJobs,
} from "../../server/routing/needs.ts";
import { queueService } from "../../wire/services.ts";
import { ofQueue } from "../await-named-ids.ts";
import { endWithMetadata } from "../lost-metadata.ts";
import { ADMIN_MS, APPEND_MS, bidiStream, LOOKUP_MS, type MethodRow, serverStream, unary } from "../method-row.ts";
import { getChildren, getFlow } from "../queues/flow-calls.ts";
import { cancelJob, listJobs, resolveDeadLetters } from "../queues/job-admin.ts";
import { awaitJobs, getJob } from "../queues/job-lookup.ts";
import { JobStream } from "../queues/job-stream.ts";
import { parseJobToken, queueOfToken } from "../queues/job-token.ts";
import * as queues from "../queues/queue-admin.ts";
import { rescheduleJob } from "../queues/reschedule-job.ts";
import { deleteSchedule, listSchedules, setSchedule } from "../queues/schedule-admin.ts";
import { settingsIn } from "../queues/settings-in.ts";
import { settle, TAKE_DEADLINE_MS, take } from "../queues/take-and-settle.ts";
import { watchJobs } from "../queues/watch-jobs.ts";
import { WorkStream } from "../queues/work-stream.ts";
import { bySession, filtered, toWork } from "../security/needs.ts";
import { ofRecords, READ } from "../security/usage.ts";
import { edgeOfStream } from "../server-edge.ts";

export const queueMethods: readonly MethodRow[] = [
  unary(queueService.Take, {
    deadlineMs: TAKE_DEADLINE_MS,
    writes: true,
    needs: (queue, lookup) => onJobs("read", queue, lookup),
    waits: true,
    usage: { request: () => READ, response: ({ jobs = [] }) => ofRecords(jobs) },
    handle: take,
  }),
  unary(queueService.Settle, {
    deadlineMs: APPEND_MS,
    writes: true,
    needs: ({ results }, lookup) => {
      const queueIds = results.map(({ token }, i) => parseJobToken(token, `results[${i}].token`).group);
      return toFinishJobs(queueIds, lookup);
    },
    isExempt: true,
    ids: ({ results }) => ({ queues: results.map(({ token }) => queueOfToken(token)) }),
    handle: settle,
  }),
  bidiStream(queueService.StreamJobs, {
    steps: { open: bySession, maxJobs: "follows", results: "follows", leave: "follows", nextWithinMs: "follows" },
    open(edge, stream) {
      endWithMetadata(edge.view, stream);
      new JobStream(edge, stream);
    },
  }),
  bidiStream(queueService.Work, {
    steps: { open: toWork, creditTotal: "follows", settlements: "follows", ping: "follows", leave: "follows" },
    ids: ({ open }) => (open === null ? {} : ofQueue(open)),
    isTunnelled: true,
    open: (edge, stream) => new WorkStream(edgeOfStream(edge, stream), stream),
  }),
  // One call renews the leases of all workers of a process. It skips those that may no longer open a Work stream.
  // It waits for no ids, because a broker has no leases of a group that it does not know.
  unary(queueService.RenewLeases, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: filtered,
    isExempt: true,
    isTunnelled: true,
    handle: queues.renewLeases,
  }),
  serverStream(queueService.WatchJobs, {
    needs: ({ queueId }, lookup) => toListJobs(queueOf(lookup, queueId)),
    waits: true,
    ids: ofQueue,
    isTunnelled: true,
    open: watchJobs,
  }),
  unary(queueService.ConfigureQueue, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ topic, group, mustExist, settings }, lookup) =>
      toConfigureQueue(
        { topic, name: group, create: mustExist ? undefined : "earliest", settings: settingsIn(settings) },
        lookup,
      ),
    change: whole,
    handle: queues.configureQueue,
  }),
  unary(queueService.DescribeQueue, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: (queue) => onQueue("describe", queue),
    handle: queues.describeQueue,
  }),
  unary(queueService.ListQueues, { deadlineMs: LOOKUP_MS, writes: false, needs: filtered, handle: queues.listQueues }),
  unary(queueService.DeleteQueue, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: (queue) => onQueue("delete", queue),
    change: whole,
    handle: queues.deleteQueue,
  }),
  unary(queueService.DrainQueue, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: (queue, lookup) => onJobs("delete", queue, lookup),
    change: whole,
    handle: queues.drainQueue,
  }),
  unary(queueService.GetJob, { deadlineMs: ADMIN_MS, writes: false, needs: toListJobs, handle: getJob }),
  unary(queueService.AwaitJobs, {
    deadlineMs: TAKE_DEADLINE_MS,
    writes: false,
    needs: toListJobs,
    waits: true,
    handle: awaitJobs,
  }),
  unary(queueService.ListJobs, { deadlineMs: ADMIN_MS, writes: false, needs: toListJobs, handle: listJobs }),
  unary(queueService.CancelJob, {
    deadlineMs: APPEND_MS,
    writes: true,
    needs: (queue, lookup) => onJobs("alter", queue, lookup),
    change: whole,
    handle: cancelJob,
  }),
  unary(queueService.RescheduleJob, {
    deadlineMs: APPEND_MS,
    writes: true,
    needs: (queue, lookup) => onJobs("alter", queue, lookup),
    change: whole,
    handle: rescheduleJob,
  }),
  unary(queueService.ResolveDeadLetters, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: (queue, lookup) => onJobs("alter", queue, lookup),
    change: whole,
    handle: resolveDeadLetters,
  }),
  // The handler also checks the topics of the children whose results it shows.
  unary(queueService.GetChildren, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: ({ topic }) => [onTopic("read", topic)],
    handle: getChildren,
  }),
  // The handler leaves out the jobs that the user may not list.
  unary(queueService.GetFlow, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: ({ topic }) => [onTopic("read", topic)],
    handle: getFlow,
  }),
  unary(queueService.SetSchedule, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ schedule }) => [onTopic("write", schedule?.topic ?? "")],
    change: ({ schedule }) => ({
      topic: schedule?.topic,
      name: schedule?.name,
      cron: schedule?.cron,
      everyMs: schedule?.everyMs,
    }),
    handle: setSchedule,
  }),
  unary(queueService.ListSchedules, { deadlineMs: LOOKUP_MS, writes: false, needs: filtered, handle: listSchedules }),
  unary(queueService.DeleteSchedule, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ topic }) => [onTopic("write", topic)],
    change: whole,
    handle: deleteSchedule,
  }),
];
