import { sumOf } from "../../../base/algorithms/sum-of.ts";
import { type CallContext, countdown, ownCall } from "../../../base/call-context.ts";
import type { NodeId } from "../../../base/ids.ts";
import { onAbort } from "../../../base/on-abort.ts";
import { highestOf, type PrioritySet } from "../../../base/queues/priority-share.ts";
import { hasTenantLimits, isLimited } from "../../../base/queues/queue-settings.ts";
import type { LeaseDelivery } from "../../../core/broker/queues/queues-port.ts";
import { type TakeTerms, takeJobs } from "../../../core/broker/queues/take-jobs.ts";
import type { QueueGroupInfo } from "../../../core/cluster/queue-info.ts";
import { untilUnparked } from "../../../core/cluster/until-unparked.ts";
import { awaitView } from "../await-view.ts";
import type { Routing } from "../routing.ts";
import type { PeekRequest } from "./queue-calls.ts";
import { leadersOf } from "./queue-groups.ts";

export interface TakeRequest extends TakeTerms {
  readonly waitMs: number;
}

/** The longest wait with one question to each broker. */
const WAIT_MS_MAX = 5_000;
/** The rest of a wait after a broker has failed to wait along. */
const RETRY_MS = 500;
/** The time for an answer in addition to the wait. A broker that hangs delays a request by no more. */
const ANSWER_MS = 500;
const LAG_MS = 5;
/** The time for the commit of a lease with receipts. */
const GRANT_MS = 5_000;
/**
 * The shortest wait in a group with limits. Its partitions request their shares only when a worker asks, so the first
 * look may find nothing.
 */
const LIMITED_WAIT_MS_MIN = 200;
/** One request in this many ignores which broker has the highest priority, so that no job starves. */
const FAIR_TURNS = 16;

/**
 * Leases jobs from the broker with the most urgent ones, or from the first one that gets any while none has. Waiting
 * takes nothing, so no job is leased that the caller does not get. With `receipts`, leases are returned even after the
 * end of the call, so that the caller can release them.
 */
export async function take(
  routing: Routing,
  group: QueueGroupInfo,
  request: TakeRequest,
  context: CallContext,
): Promise<LeaseDelivery[]> {
  const { clock } = routing;
  const { receipts } = request;
  const waitMsMin = isLimited(group.settings) || hasTenantLimits(group.settings) ? LIMITED_WAIT_MS_MIN : 0;
  const endMs = clock.monotonicMs() + Math.min(Math.max(waitMsMin, request.waitMs), context.remainingMs() * 0.9);
  const look = { group: group.id, waitMs: 0, attempt: receipts?.attempt } as const;
  // With receipts, the caller has checked the permissions. The broker's own questions are cheaper: see `isFrequent`.
  const asking = receipts === undefined ? context : ownCall(context.remainingMs, context.signal);
  const takeFrom = async (brokers: readonly NodeId[]): Promise<LeaseDelivery[]> => {
    for (const nodeId of brokers) {
      if (context.signal.aborted) break;
      const leases = await takeAt(routing, nodeId, { group: group.id, ...request }, context).catch(() => []);
      if (leases.length > 0) return leases;
    }
    return [];
  };
  let announcer: NodeId | undefined;
  for (;;) {
    // One job wakes all polls of its group.
    await context.lane?.pace();
    // Throws if the group was deleted meanwhile.
    const { filterVersion = 0 } = routing.queues.queue(group.id).info;
    if (receipts !== undefined && filterVersion > receipts.filterVersion) return [];
    if (routing.view.hasParked) {
      const ids = routing.view.topic(group.topic)?.assignments.map(({ replicaSetId }) => replicaSetId) ?? [];
      await untilUnparked(routing, group.topic, ids);
    }
    const announced = announcer === undefined ? [] : await takeFrom([announcer]);
    if (announced.length > 0) return announced;
    announcer = undefined;
    const brokers = leadersOf(routing, [group.topic]);
    const terms = sumOfTerms(routing, group);
    const { ranked, haveAllAnswered } = await rankBrokers(routing, brokers, look, asking);
    const leases = await takeFrom(ranked);
    if (leases.length > 0) return leases;
    // Jobs that were announced but not handed out are being read from disk, or were taken by others.
    const waitMs = Math.min(
      WAIT_MS_MAX,
      endMs + (ranked.length > 0 ? Math.min(ANSWER_MS, context.remainingMs() * 0.05) : 0) - clock.monotonicMs(),
    );
    if (waitMs <= 0 || context.signal.aborted) return [];
    // A leader whose filter lags keeps announcing its jobs, so waiting for jobs would not pause.
    if (receipts !== undefined && ranked.length > 0) await awaitView(routing, LAG_MS, context.signal, () => true);
    else {
      const first = await waitForJobs(routing, brokers, group, waitMs, asking);
      // Otherwise another look must rank the jobs, or release those of a repeated attempt.
      if (ranked.length === 0 && haveAllAnswered && terms === sumOfTerms(routing, group)) announcer = first;
    }
  }
}

/** Rises with each new leader of a partition. */
const sumOfTerms = ({ view }: Routing, { topic }: QueueGroupInfo): number =>
  sumOf(view.topic(topic)?.assignments ?? [], ({ replicaSetId }) => view.leader(replicaSetId)?.term ?? 0);

/** Returns the brokers that have jobs, those with the most urgent ones first. */
async function rankBrokers(
  routing: Routing,
  brokers: readonly NodeId[],
  look: PeekRequest,
  context: CallContext,
): Promise<{ readonly ranked: readonly NodeId[]; readonly haveAllAnswered: boolean }> {
  const { random } = routing;
  const answers = await Promise.all(brokers.map((nodeId) => peek(routing, nodeId, look, context)));
  const weight = random.below(FAIR_TURNS) === 0 ? 0 : 1_000;
  const ranked = brokers
    .map((nodeId, at) => ({ nodeId, priority: highestOf(answers[at] ?? 0) }))
    .filter(({ priority }) => priority >= 0)
    .map(({ nodeId, priority }) => ({ nodeId, rank: priority * weight + random.below(1_000) }))
    .sort((a, b) => b.rank - a.rank)
    .map(({ nodeId }) => nodeId);
  return { ranked, haveAllAnswered: !answers.includes(undefined) };
}

async function takeAt(
  routing: Routing,
  nodeId: NodeId,
  request: TakeTerms & { readonly group: number },
  context: CallContext,
): Promise<LeaseDelivery[]> {
  if (nodeId === routing.view.self) return await takeJobs(routing.queues.queue(request.group), request, routing.random);
  const leases = await routing.queueCalls.take(
    nodeId,
    request,
    request.receipts === undefined ? context : ownCall(countdown(routing.clock, GRANT_MS)),
  );
  return leases.map((lease) => ({ ...lease, records: Buffer.from(lease.records, "base64") }));
}

/** Returns the first broker that announces jobs, or undefined if the wait ends for another reason. */
async function waitForJobs(
  routing: Routing,
  brokers: readonly NodeId[],
  group: QueueGroupInfo,
  waitMs: number,
  context: CallContext,
): Promise<NodeId | undefined> {
  let announcer: NodeId | undefined;
  const over = new AbortController();
  const { signal } = over;
  const end = (): void => over.abort();
  const unwatch = onAbort(context.signal, end);
  for (const nodeId of brokers) {
    void peek(routing, nodeId, { group: group.id, waitMs }, { ...context, signal }).then(async (priorities) => {
      if ((priorities ?? 0) === 0) await awaitView(routing, RETRY_MS, signal, () => false);
      else announcer ??= nodeId;
      end();
    });
  }
  await awaitView(routing, waitMs, signal, () =>
    leadersOf(routing, [group.topic]).some((nodeId) => !brokers.includes(nodeId)),
  );
  unwatch();
  end();
  return announcer;
}

/** Returns undefined if the broker does not answer. */
function peek(
  routing: Routing,
  nodeId: NodeId,
  request: PeekRequest,
  context: CallContext,
): Promise<PrioritySet | undefined> {
  const soon = { ...context, remainingMs: () => Math.min(request.waitMs + ANSWER_MS, context.remainingMs()) };
  return routing.queueCalls.peek(nodeId, request, soon).catch(() => undefined);
}
