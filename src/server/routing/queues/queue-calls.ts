/** The requests about queue groups that brokers send each other. */

import type { Permission } from "../../../base/access/access.ts";
import { unreachable } from "../../../base/assert.ts";
import type { CallContext } from "../../../base/call-context.ts";
import type { PrioritySet } from "../../../base/queues/priority-share.ts";
import { COMPANION_GROUP } from "../../../base/topics/companion-topic.ts";
import type { FlowRequest } from "../../../core/broker/queues/flows/flows-port.ts";
import { answerRequest } from "../../../core/broker/queues/partition-requests.ts";
import { reportOf } from "../../../core/broker/queues/queue-report.ts";
import type {
  Attempt,
  Demand,
  PartitionRequest,
  PartitionRequests,
  QueueReport,
} from "../../../core/broker/queues/queues-port.ts";
import { answerRelative } from "../../../core/broker/queues/relative-requests.ts";
import type { RelativeRequest } from "../../../core/broker/queues/relatives-port.ts";
import { type JobsWait, untilEnded } from "../../../core/broker/queues/results/until-ended.ts";
import { type TakeTerms, takeJobs } from "../../../core/broker/queues/take-jobs.ts";
import type { TenantReport } from "../../../core/broker/queues/tenants/permit-messages.ts";
import type { QueueCommand } from "../../../core/cluster/queue-info.ts";
import { awaitView } from "../await-view.ts";
import { awaitIds } from "../issued-ids.ts";
import {
  brokersOnly,
  type Lookup,
  onCluster,
  onGroup,
  onJobs,
  onQueue,
  onTopic,
  queueOf,
  toConfigureQueue,
  toListJobs,
} from "../needs.ts";
import { toTouchCompanionGroup } from "../owner-permissions.ts";
import type { Routing } from "../routing.ts";
import { namesAuthors, withAuthors } from "./queue-authors.ts";

export type QueueCalls = ReturnType<typeof defineQueueCalls>;

export interface PeekRequest {
  readonly group: number;
  readonly waitMs: number;
  readonly attempt?: Attempt | undefined;
}

interface ReportRequest {
  readonly groups: readonly number[];
  /** The broker first waits until its `QueuesView` has this version. */
  readonly versionMin?: number;
}

/** The requests that change nothing, or nothing more when they are repeated. */
const REPEATABLE: ReadonlySet<keyof PartitionRequests> = new Set([
  "list",
  "begin",
  "find",
  "inspect",
  "newest",
  "describe",
  "receipt",
  "position",
]);

const USERS_MAX = 1_000;

export const defineQueueCalls = (routing: Routing) => ({
  ...controllerCalls(routing),
  ...leaderCalls(routing),
  ...brokerCalls(routing),
});

function controllerCalls(routing: Routing) {
  const { peers, queues, queuesAdmin } = routing;
  const toController = { rpc: "queues", to: "controller", writes: true } as const;
  return {
    change: peers.define({
      kind: "change",
      ...toController,
      needs: ({ command }) => [...toChange(command, routing), ...(namesAuthors(command) ? [onCluster("alter")] : [])],
      answer: ({ command }: { readonly command: QueueCommand }, call: CallContext) =>
        queuesAdmin.changeQueues(withAuthors(routing, command, call)),
    }),
    borrow: peers.define({
      kind: "borrow",
      ...toController,
      needs: brokersOnly,
      answer: ({ group, demands }: { readonly group: number; readonly demands: readonly Demand[] }) =>
        queues.allocators(queuesAdmin.controllerLeadership()).allocate(queues.queue(group).info, demands),
    }),
    permits: peers.define({
      kind: "permits",
      ...toController,
      needs: brokersOnly,
      answer: ({ group, reports }: { readonly group: number; readonly reports: readonly TenantReport[] }) =>
        queues.allocators(queuesAdmin.controllerLeadership()).allocatePermits(queues.queue(group).info, reports),
    }),
  };
}

function leaderCalls(routing: Routing) {
  const { peers, queues } = routing;
  return {
    partitions: peers.defineForPartitions<PartitionRequest, unknown>({
      kind: "partitions",
      rpc: "queues",
      writes: ({ kind }) => !REPEATABLE.has(kind),
      isFrequent: ({ kind }) => kind === "receipt",
      requestsPerCall: (all) =>
        all[0]?.kind === "list"
          ? 1
          : all.some((each) => "results" in each || each.kind === "find" || each.kind === "inspect")
            ? 40
            : 100,
      needs: (request) => toAskPartition(request, routing),
      answer: (request) => answerRequest(queues.dispatcher(request.group, request.partition), request),
    }),
    flows: peers.define<{ readonly request: FlowRequest }, unknown>({
      kind: "flows",
      rpc: "queues",
      // Every request can be repeated.
      writes: false,
      to: ({ request }) => request,
      needs: ({ request }) =>
        request.kind === "view" || request.kind === "children" ? [onTopic("read", request.topic)] : brokersOnly(),
      answer: ({ request }) => queues.answerFlows(request),
    }),
    relatives: peers.define<{ readonly request: RelativeRequest }, unknown>({
      kind: "relatives",
      rpc: "queues",
      writes: false,
      to: ({ request }) => request,
      needs: brokersOnly,
      answer: async ({ request }) => await answerRelative(queues.led(request), request),
    }),
  };
}

/**
 * Defines the requests to a named broker. Each broker answers for the partitions that it leads, or for its own clients.
 */
function brokerCalls(routing: Routing) {
  const { peers, queues, clock, random } = routing;
  const ofJobs = {
    rpc: "queues" as const,
    queueId: ({ group }: { readonly group: number }) => group,
    needs: ({ group }: { readonly group: number }) => onJobs("read", queueOf(routing, group), routing),
  };
  const ofPollers = { rpc: "queues", writes: false, needs: brokersOnly } as const;
  return {
    report: peers.defineForBrokers<ReportRequest, readonly QueueReport[]>({
      kind: "report",
      rpc: "queues",
      writes: false,
      needs: ({ groups }) =>
        groups
          .filter((id) => queues.view.group(id) !== undefined)
          .flatMap((id) => onQueue("describe", queueOf(routing, id))),
      answer: (request, call) => report(routing, request, call),
    }),
    /**
     * Returns the priorities of the available jobs, as soon as there are any or `waitMs` has passed. First releases the
     * jobs of a repeated attempt.
     */
    peek: peers.defineForBrokers<PeekRequest, PrioritySet>({
      kind: "peek",
      ...ofJobs,
      writes: false,
      isFrequent: true,
      // Only an RPC waits for its `queueId` by itself.
      answer: (request, call) =>
        awaitIds(routing, { queueId: request.group, producerId: 0 }, call)?.then(() => peek(routing, request, call)) ??
        peek(routing, request, call),
    }),
    /** The records of the answer are in base64. */
    take: peers.defineForBrokers({
      kind: "take",
      ...ofJobs,
      writes: true,
      answer: async (request: TakeTerms & { readonly group: number }) =>
        (await takeJobs(queues.queue(request.group), request, random)).map((lease) => ({
          ...lease,
          records: lease.records.toString("base64"),
        })),
    }),
    wait: peers.defineForBrokers({
      kind: "wait",
      rpc: "queues",
      writes: false,
      needs: ({ group }) => toListJobs(queueOf(routing, group)),
      answer: (request: JobsWait & { readonly group: number }, { signal }: CallContext) =>
        untilEnded(queues.queue(request.group), request, clock, signal),
    }),
    /** Returns those of the `Pollers` that are connected to the broker. */
    connected: peers.defineForBrokers({
      kind: "connected",
      ...ofPollers,
      answer: ({ workers }: { readonly workers: readonly string[] }) =>
        workers.filter((worker) => queues.pollers.isConnected(worker)),
    }),
    /** Returns the `call` of each attempt that a later call has repeated. */
    repeated: peers.defineForBrokers({
      kind: "repeated",
      ...ofPollers,
      answer: ({ attempts }: { readonly attempts: readonly Attempt[] }) =>
        attempts.filter((attempt) => queues.pollers.isRepeated(attempt)).map(({ call }) => call),
    }),
    /**
     * Returns some of the workers that rely on a condition of the group's filter: `Pollers` that have named it there,
     * and those with a stream of jobs.
     */
    users: peers.defineForBrokers({
      kind: "users",
      ...ofPollers,
      answer: ({ group, where }: { readonly group: number; readonly where: string }) => {
        const takers = queues.queue(group).takers.map(({ workerId }) => workerId);
        return { pollers: queues.pollers.using(group, where).slice(-USERS_MAX), takers: takers.slice(-USERS_MAX) };
      },
    }),
  };
}

async function report(
  routing: Routing,
  { groups, versionMin = 0 }: ReportRequest,
  call: CallContext,
): Promise<QueueReport[]> {
  const { queues } = routing;
  const isCurrent = (): boolean => queues.view.version >= versionMin;
  if (!isCurrent()) await awaitView(routing, call.remainingMs(), call.signal, isCurrent);
  const reports: QueueReport[] = [];
  const wanted = new Set(groups);
  for (const queue of queues.all) if (wanted.has(queue.info.id)) reports.push(await reportOf(queue));
  return reports;
}

function peek(
  { clock, queues }: Routing,
  { group, waitMs, attempt }: PeekRequest,
  { signal }: CallContext,
): Promise<PrioritySet> {
  const queue = queues.queue(group);
  if (attempt !== undefined) {
    queues.pollers.noteAttempt(attempt);
    for (const { leases } of queue.dispatchers.values()) leases.releaseAttempt(attempt);
  }
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      timer.cancel();
      signal.removeEventListener("abort", end);
      resolve(queue.priorities);
    };
    const cancel = queue.whenAvailable(end);
    const timer = clock.after(signal.aborted ? 0 : waitMs, end);
    signal.addEventListener("abort", end, { once: true });
  });
}

function toChange(command: QueueCommand, lookup: Lookup): Permission[] {
  switch (command.kind) {
    case "configure-queue":
      return [
        ...toConfigureQueue(command, lookup),
        ...(command.restarts === true ? [onGroup("delete", command.name)] : []),
      ];
    case "configure-share-group": {
      const changesCompanions =
        command.name === COMPANION_GROUP && "deliveriesMax" in command.change && command.onlyAdds !== true;
      const groups = changesCompanions ? lookup.queues.view.groups().filter(({ name }) => name === command.name) : [];
      return [onGroup("alter", command.name), ...groups.flatMap(toTouchCompanionGroup)];
    }
    case "delete-queue":
      return onQueue("delete", { topic: command.topic, group: command.name });
    case "set-schedule":
      return [onTopic("write", command.schedule.topic)];
    case "delete-schedule":
      return [onTopic("write", command.topic)];
    default:
      return unreachable(command);
  }
}

const OPERATION_OF = {
  begin: "describe",
  position: "describe",
  settle: "read",
  receipt: "read",
  cancel: "alter",
  reschedule: "alter",
  resolve: "alter",
  drain: "delete",
} as const;

function toAskPartition({ kind, group }: PartitionRequest, lookup: Lookup): Permission[] {
  if (
    kind === "join" ||
    kind === "leave" ||
    kind === "count" ||
    kind === "get" ||
    kind === "purge" ||
    kind === "close" ||
    kind === "owed-letters"
  )
    return brokersOnly();
  const queue = queueOf(lookup, group);
  const showsJobs =
    kind === "list" || kind === "find" || kind === "inspect" || kind === "newest" || kind === "describe";
  if (showsJobs) return toListJobs(queue);
  const operation = OPERATION_OF[kind];
  return operation === "describe" ? onQueue(operation, queue) : onJobs(operation, queue, lookup);
}
