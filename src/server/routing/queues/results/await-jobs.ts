import { type CallContext, countdown } from "../../../../base/call-context.ts";
import { QuireError, toQuireError } from "../../../../base/errors.ts";
import type { NodeId } from "../../../../base/ids.ts";
import { pause } from "../../../../base/waiting.ts";
import type { WaitEnd } from "../../../../core/broker/queues/results/until-ended.ts";
import type { QueueGroupInfo } from "../../../../core/cluster/queue-info.ts";
import { awaitView } from "../../await-view.ts";
import type { Routing } from "../../routing.ts";
import { allAnswered } from "../ask-partitions.ts";
import { type Finding, findJobs, type JobReference, type PlacedJob } from "./find-jobs.ts";

/**
 * The longest wait without a new look. Nothing wakes the waiters of a record that a filter skips or a transaction
 * aborts.
 */
const LOOK_MS = 5_000;
/** The time for an answer in addition to the wait. */
const ANSWER_MS = 1_000;
/** The pause after a leader has not taken a wait, while the brokers disagree about who leads. */
const MOVED_MS = 50;

const hasEnded = (finding: Finding): boolean =>
  finding === null || (!(finding instanceof QuireError) && finding.outcome !== undefined);

/**
 * Returns when one of the jobs has ended or is unknown, or after `waitMs`. Waiting holds no state that a new leader
 * needs: it only says when to look again.
 */
export async function awaitJobs(
  routing: Routing,
  group: QueueGroupInfo,
  request: { readonly jobs: readonly JobReference[]; readonly waitMs: number },
  context: CallContext,
): Promise<Finding[]> {
  const leftMs = countdown(routing.clock, Math.min(request.waitMs, context.remainingMs() * 0.9));
  for (let { jobs } = request; ;) {
    const findings = await findJobs(routing, group, jobs, context);
    if (findings.some(hasEnded)) return findings;
    const places = allAnswered(findings) as PlacedJob[];
    const waitMs = Math.floor(leftMs());
    if (waitMs <= 0) return findings;
    // The places are kept, because a later job may take the id as soon as this one is done.
    jobs = jobs.map((job, at) => ({ ...job, ...places[at] }));
    const end = await waitAtLeaders(routing, group, { places, waitMs: Math.min(waitMs, LOOK_MS) }, context);
    if (end === "moved") await pause(routing.clock, MOVED_MS, context.signal);
    if (context.signal.aborted || (end === "timeout" && waitMs <= LOOK_MS)) return findings;
  }
}

function waitAtLeaders(
  routing: Routing,
  { id: group, topic }: QueueGroupInfo,
  { places, waitMs }: { readonly places: readonly PlacedJob[]; readonly waitMs: number },
  context: CallContext,
): Promise<WaitEnd> {
  const { view } = routing;
  const leaderOf = (partition: number): NodeId => {
    const assignment = view.partition({ topic, partition });
    return (assignment && view.leader(assignment.replicaSetId)?.nodeId) ?? view.self;
  };
  const offsets = new Map<number, Set<number>>();
  for (const { partition, offset } of places)
    offsets.getOrInsertComputed(partition, () => new Set<number>()).add(offset);
  const parts = [...offsets].map(([partition, some]) => ({
    partition,
    offsets: [...some],
    leader: leaderOf(partition),
  }));
  const answered = new AbortController();
  const signal = AbortSignal.any([context.signal, answered.signal]);
  const call = { ...context, signal, remainingMs: () => Math.min(waitMs + ANSWER_MS, context.remainingMs()) };
  const waits = [...new Set(parts.map(({ leader }) => leader))].map((nodeId) => {
    const jobs = parts.filter(({ leader }) => leader === nodeId).map((part) => [part.partition, part.offsets] as const);
    return routing.queueCalls.wait(nodeId, { group, jobs, waitMs }, call).catch(asMoved);
  });
  const moved = awaitView(routing, waitMs + ANSWER_MS, signal, () =>
    parts.some(({ partition, leader }) => leaderOf(partition) !== leader),
  );
  return Promise.race([...waits, moved.then((): WaitEnd => "moved")]).finally(() => answered.abort());
}

/** The next look finds the new leader, or reports why there is none. */
function asMoved(thrown: unknown): WaitEnd {
  const { reason } = toQuireError(thrown);
  if (reason === "THROTTLED" || reason === "INTERNAL") throw thrown;
  return "moved";
}
