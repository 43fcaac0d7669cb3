import type { CallContext } from "../../base/call-context.js";
import type { NodeId } from "../../base/ids.js";
import { highestOf, type PrioritySet } from "../../base/queues/priority-share.js";
import { hasTenantLimits, isLimited } from "../../base/queues/queue-settings.js";
import type { LeaseDelivery } from "../../broker/queues/queues-port.js";
import type { QueueGroupInfo } from "../../cluster/queue-info.js";
import { awaitView } from "../await-view.js";
import type { Routing } from "../routing.js";
import { askBroker } from "./peer-requests.js";
import { leadersOf } from "./queue-groups.js";

export interface TakeRequest {
  readonly countMax: number;
  readonly leaseMs: number;
  readonly waitMs: number;
}

/** The longest wait at the same brokers, after which their partitions may have moved. */
const WAIT_MS_MAX = 500;
/** The time for an answer in addition to the wait. A broker that hangs delays a request by no more. */
const ANSWER_MS = 500;
/** The shortest wait in a group with limits. Its partitions borrow their shares only when a worker asks, so the first look may find nothing. */
const LIMITED_WAIT_MS_MIN = 200;
/** One request in this many ignores which broker has the highest priority, so that no job starves. */
const FAIR_TURNS = 16;

/** Leases jobs from the broker with the most urgent ones. Waiting takes nothing, so no job is leased that the caller does not get. */
export async function take(routing: Routing, group: QueueGroupInfo, request: TakeRequest, context: CallContext): Promise<LeaseDelivery[]> {
  const { clock, random } = routing;
  const waitMsMin = isLimited(group.settings) || hasTenantLimits(group.settings) ? LIMITED_WAIT_MS_MIN : 0;
  const endMs = clock.monotonicMs() + Math.min(Math.max(waitMsMin, request.waitMs), context.remainingMs() * 0.9);
  for (;;) {
    // Throws if the group was deleted meanwhile.
    routing.queues.queue(group.id);
    const brokers = leadersOf(routing, [group.topic]);
    const peeked = await Promise.all(brokers.map(async (nodeId) => ({ nodeId, priority: highestOf(await peek(routing, nodeId, group, 0, context)) })));
    const weight = random.below(FAIR_TURNS) === 0 ? 0 : 1_000;
    const ranked = peeked.filter(({ priority }) => priority >= 0).map(({ nodeId, priority }) => ({ nodeId, rank: priority * weight + random.below(1_000) }));
    for (const { nodeId } of ranked.sort((a, b) => b.rank - a.rank)) {
      if (context.signal.aborted) return [];
      const leases = await askBroker(routing, nodeId, { kind: "take", group: group.id, ...request }, context).catch(() => []);
      if (leases.length > 0) return leases.map((lease) => ({ ...lease, records: Buffer.from(lease.records, "base64") }));
    }
    // Jobs that were announced but not handed out are being read from disk, or were taken by others.
    const waitMs = Math.min(WAIT_MS_MAX, endMs + (ranked.length > 0 ? Math.min(ANSWER_MS, context.remainingMs() * 0.05) : 0) - clock.monotonicMs());
    if (waitMs <= 0 || context.signal.aborted) return [];
    await waitForJobs(routing, brokers, group, waitMs, context);
  }
}

async function waitForJobs(routing: Routing, brokers: readonly NodeId[], group: QueueGroupInfo, waitMs: number, context: CallContext): Promise<void> {
  const found = new AbortController();
  const signal = AbortSignal.any([context.signal, found.signal]);
  for (const nodeId of brokers) void peek(routing, nodeId, group, waitMs, { ...context, signal }).then((priorities) => priorities !== 0 && found.abort());
  await awaitView(routing, waitMs, signal, () => leadersOf(routing, [group.topic]).some((nodeId) => !brokers.includes(nodeId)));
  found.abort();
}

/** A broker that does not answer has no jobs. */
function peek(routing: Routing, nodeId: NodeId, { id }: QueueGroupInfo, waitMs: number, context: CallContext): Promise<PrioritySet> {
  const soon = { ...context, remainingMs: () => Math.min(waitMs + ANSWER_MS, context.remainingMs()) };
  return askBroker(routing, nodeId, { kind: "peek", group: id, waitMs }, soon).catch(() => 0);
}
