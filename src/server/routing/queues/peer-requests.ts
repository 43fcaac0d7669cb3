/** The requests about queue groups that brokers send each other. They are plain data, and travel as JSON. */

import { unreachable } from "../../../base/assert.js";
import type { CallContext } from "../../../base/call-context.js";
import { QuireError, type Reason, toQuireError } from "../../../base/errors.js";
import type { NodeId } from "../../../base/ids.js";
import type { PrioritySet } from "../../../base/queues/priority-share.js";
import type { FlowAnswer, FlowKind, FlowRequest } from "../../../core/broker/queues/flows/flows-port.js";
import type { LocalQueue } from "../../../core/broker/queues/local-queue.js";
import { answerRequest } from "../../../core/broker/queues/partition-requests.js";
import { reportOf } from "../../../core/broker/queues/queue-report.js";
import type {
  Attempt,
  Demand,
  LeaseDelivery,
  Loan,
  PartitionAnswer,
  PartitionRequest,
  PartitionRequests,
  QueueReport,
} from "../../../core/broker/queues/queues-port.js";
import { type JobsWait, untilEnded, type WaitEnd } from "../../../core/broker/queues/results/until-ended.js";
import { type TakeTerms, takeJobs } from "../../../core/broker/queues/take-jobs.js";
import type { TenantAnswer, TenantReport } from "../../../core/broker/queues/tenants/permit-messages.js";
import type { QueueChange, QueueCommand } from "../../../core/cluster/queue-info.js";
import { awaitView } from "../await-view.js";
import type { Routing } from "../routing.js";
import { withAuthors } from "./queue-authors.js";

type Outcome =
  | { readonly answer: unknown }
  | { readonly error: { readonly reason: Reason; readonly message: string; readonly details: QuireError["details"] } };

interface PeerRequests {
  /** For the controller. */
  change(request: { readonly command: QueueCommand }): QueueChange;
  borrow(request: { readonly group: number; readonly demands: readonly Demand[] }): readonly Loan[];
  permits(request: { readonly group: number; readonly reports: readonly TenantReport[] }): readonly TenantAnswer[];
  /** For the leader of these partitions. */
  partitions(request: { readonly requests: readonly PartitionRequest[] }): readonly Outcome[];
  flows(request: { readonly request: FlowRequest }): FlowAnswer<FlowKind>;
  /** For any broker, about the partitions that it leads. It first waits until its `QueuesView` has `versionMin`, which earlier releases ignore. */
  report(request: { readonly groups: readonly number[]; readonly versionMin?: number }): readonly QueueReport[];
  /** Returns the priorities of the available jobs, as soon as there are any or `waitMs` has passed. First releases the jobs of a repeated attempt. */
  peek(request: { readonly group: number; readonly waitMs: number; readonly attempt?: Attempt | undefined }): PrioritySet;
  /** Returns those of the `Pollers` that are connected to this broker. From feature level 9 on, like `users`. */
  connected(request: { readonly workers: readonly string[] }): readonly string[];
  /** Returns some of the workers that rely on a condition of the group's filter: `Pollers` that have named it here, and those with a stream of jobs. */
  users(request: { readonly group: number; readonly where: string }): { readonly pollers: readonly string[]; readonly takers: readonly string[] };
  /** From feature level 9 on. */
  wait(request: JobsWait & { readonly group: number }): WaitEnd;
  /** `records` is in base64. */
  take(request: TakeTerms & { readonly group: number }): readonly (Omit<LeaseDelivery, "records"> & { records: string })[];
}

export type PeerKind = keyof PeerRequests;
export type PeerRequest<Kind extends PeerKind = PeerKind> = { [Each in Kind]: Parameters<PeerRequests[Each]>[0] & { readonly kind: Each } }[Kind];
export type PeerAnswer<Kind extends PeerKind> = ReturnType<PeerRequests[Kind]>;

/** The requests that change nothing, or nothing more when they are repeated. */
const REPEATABLE: ReadonlySet<keyof PartitionRequests> = new Set(["list", "begin", "find", "inspect", "newest", "describe", "receipt", "position"]);

const USERS_MAX = 1_000;

/** Answers a request on this broker. */
export async function answerPeer(routing: Routing, request: PeerRequest, context: CallContext): Promise<PeerAnswer<PeerKind>> {
  const { queues, queuesAdmin } = routing;
  switch (request.kind) {
    case "change":
      return await queuesAdmin.changeQueues(withAuthors(routing, request.command, context));
    case "borrow":
      return queues.lend(queuesAdmin.controllerTerm(), request.group, request.demands);
    case "permits":
      return queues.lendPermits(queuesAdmin.controllerTerm(), request.group, request.reports);
    case "partitions":
      return await Promise.all(request.requests.map((each) => answerHere(routing, each).then((answer) => ({ answer }), toOutcome)));
    case "report": {
      const isCurrent = (): boolean => queues.view.version >= (request.versionMin ?? 0);
      if (!isCurrent()) await awaitView(routing, context.remainingMs(), context.signal, isCurrent);
      const reports: QueueReport[] = [];
      for (const queue of queues.all) if (request.groups.includes(queue.info.id)) reports.push(await reportOf(queue));
      return reports;
    }
    case "flows":
      return await queues.answerFlows(request.request);
    case "connected":
      return request.workers.filter((worker) => queues.pollers.isConnected(worker));
    case "users": {
      const takers = queues.queue(request.group).takers.map(({ workerId }) => workerId);
      return { pollers: queues.pollers.using(request.group, request.where).slice(-USERS_MAX), takers: takers.slice(-USERS_MAX) };
    }
    case "peek":
      if (request.attempt !== undefined) for (const { leases } of queues.queue(request.group).dispatchers.values()) leases.releaseAttempt(request.attempt);
      return await peek(routing, queues.queue(request.group), request.waitMs, context.signal);
    case "wait":
      return await untilEnded(queues.queue(request.group), request, routing.clock, context.signal);
    case "take":
      return (await takeJobs(queues.queue(request.group), request, routing.random)).map((lease) => ({ ...lease, records: lease.records.toString("base64") }));
    default:
      return unreachable(request);
  }
}

/** Sends a request to one broker, which may be this one. @throws QuireError its refusal; BROKER_UNREACHABLE if it is down */
export async function askBroker<Kind extends PeerKind>(
  routing: Routing,
  nodeId: NodeId,
  request: PeerRequest<Kind> & { readonly kind: Kind },
  context: CallContext,
): Promise<PeerAnswer<Kind>> {
  if (nodeId === routing.view.self) return (await answerPeer(routing, request as PeerRequest, context)) as PeerAnswer<Kind>;
  const broker = routing.forwarder.broker(nodeId, context);
  if (broker === undefined) throw new QuireError("BROKER_UNREACHABLE", `broker ${nodeId} is not connected`, { details: { nodeId } });
  return (await broker.askQueues(request as PeerRequest)) as PeerAnswer<Kind>;
}

export function askController<Kind extends "change" | "borrow" | "permits">(
  routing: Routing,
  request: PeerRequest<Kind> & { readonly kind: Kind },
  context: CallContext,
): Promise<PeerAnswer<Kind>> {
  return routing.forwarder.run(context, {
    to: "controller",
    writes: true,
    local: () => answerPeer(routing, request as PeerRequest, context),
    remote: (broker) => broker.askQueues(request as PeerRequest),
  }) as Promise<PeerAnswer<Kind>>;
}

/** Sends each request to the leader of its partition. Returns one outcome for each, in the same order. */
export function askPartitions<Kind extends keyof PartitionRequests>(
  routing: Routing,
  requests: readonly (PartitionRequest<Kind> & { readonly kind: Kind })[],
  context: CallContext,
): Promise<(PartitionAnswer<Kind> | QuireError)[]> {
  const items = requests as readonly PartitionRequest[];
  return routing.forwarder.runEach<PartitionRequest, unknown>(context, {
    items,
    writes: items.some(({ kind }) => !REPEATABLE.has(kind)),
    itemsPerCall: items[0]?.kind === "list" ? 1 : items.some((item) => "results" in item || item.kind === "find" || item.kind === "inspect") ? 40 : 100,
    local: (request) => answerHere(routing, request),
    remote: async (broker, some) => {
      const outcomes = (await broker.askQueues({ kind: "partitions", requests: some })) as readonly Outcome[];
      return outcomes.map((outcome) => ("error" in outcome ? new QuireError(outcome.error.reason, outcome.error.message, outcome.error) : outcome.answer));
    },
  }) as Promise<(PartitionAnswer<Kind> | QuireError)[]>;
}

/** Throws the first error among outcomes. */
export function allAnswered<Answer>(outcomes: readonly (Answer | QuireError)[]): Answer[] {
  return outcomes.map((outcome) => {
    if (outcome instanceof QuireError) throw outcome;
    return outcome;
  });
}

async function answerHere({ queues }: Routing, request: PartitionRequest): Promise<unknown> {
  return await answerRequest(queues.dispatcher(request.group, request.partition), request);
}

function toOutcome(thrown: unknown): Outcome {
  const error = toQuireError(thrown);
  if (error.reason === "INTERNAL") throw thrown;
  return { error: { reason: error.reason, message: error.message, details: error.details } };
}

function peek({ clock }: Routing, queue: LocalQueue, waitMs: number, signal: AbortSignal): Promise<PrioritySet> {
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
