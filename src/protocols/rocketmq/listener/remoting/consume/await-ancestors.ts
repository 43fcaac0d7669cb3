/** Holds the pulls of a queue that a growth has added, until its consumer has the earlier messages of its keys. */
import { type CallContext, countdown, ownCall } from "../../../../../base/call-context.ts";
import { ancestorsOf } from "../../../../../base/topics/growth.ts";
import { pause } from "../../../../../base/waiting.ts";
import { type FoundWait, findWaits, type ReadProgress } from "../../../../../server/routing/find-waits.ts";
import { type Consumer, consumersOf } from "../../../service/groups/members.ts";
import type { Peer, RemotingEdge } from "../edge.ts";
import { groupConnectionOf } from "./group-connection.ts";
import { pullLimits } from "./pull-limits.ts";
import type { PullRequest } from "./pull-request.ts";
import type { QueueCursor } from "./queue-cursor.ts";
import { queuePositionsOf } from "./queue-positions.ts";

interface HeldPull {
  readonly edge: RemotingEdge;
  readonly request: PullRequest;
  readonly call: CallContext;
  readonly peer: Peer;
  waitMs(): number;
}

/** `rewind`: the consumer must begin again at the first message of the queue. */
type Verdict = "open" | "held" | "rewind";

interface Puller {
  readonly kind: Consumer["kind"] | undefined;
  /** Whether it is sure to pull every queue of the topic, so that a wait for its own pulls ends. */
  readonly pullsAll: boolean;
  /** Whether its first heartbeat has yet to arrive. Push consumers and lite pull consumers are sure to send one. */
  readonly isAwaited?: boolean;
}

/** Returns `held` if the queue still waits when the time of the pull is over. A cursor is released only once. */
export async function awaitAncestors(pull: HeldPull, cursor: QueueCursor): Promise<Verdict> {
  for (;;) {
    const puller = pullerOf(pull);
    const verdict = judgeStart(pull, puller, cursor) ?? ((await mayRead(pull, puller, cursor)) ? "open" : "held");
    if (verdict === "open") cursor.isHeld = false;
    if (verdict !== "held" || pull.waitMs() <= 0 || pull.call.signal.aborted) return verdict;
    await pause(pull.edge.routing.clock, Math.ceil(Math.min(pull.waitMs(), pullLimits.ancestorsMs)), pull.call.signal);
  }
}

function pullerOf({ edge, request, peer }: HeldPull): Puller {
  const members = consumersOf(edge.routing.groups.group(request.group));
  const consumer = groupConnectionOf(edge, peer).consumerIn(request.group) ?? members[0];
  // The next heartbeat of a lite pull consumer shows whether it is an exception.
  if (consumer === undefined) {
    const isAwaited = request.waitMs > 0 && (request.isLite || request.expression === undefined);
    return { kind: request.isLite ? "pull" : undefined, pullsAll: request.isLite, isAwaited };
  }
  const { kind, subscriptions } = consumer;
  const getsAllQueues = kind === "broadcast" || (request.isLite && members.length <= 1);
  const subscribes = subscriptions.some(({ topic }) => topic === request.topic);
  return { kind, pullsAll: getsAllQueues && subscribes && request.waitMs > 0 };
}

/**
 * A broadcasting consumer asks for the end of each queue that is new to it, and would skip what a child has received
 * since the growth. That request names no consumer, so the first pull corrects the start. Returns undefined if the
 * start stands.
 */
function judgeStart({ edge, request, peer }: HeldPull, puller: Puller, cursor: QueueCursor): Verdict | undefined {
  const positions = queuePositionsOf(edge, peer);
  if (!positions.isStarting(request)) return undefined;
  if (puller.isAwaited === true && request.offset > cursor.earliest) return "held";
  if (puller.kind === "broadcast" && puller.pullsAll && request.offset > cursor.earliest) {
    const ancestors = ancestorsOf(edge.routing.view.topic(request.topic) ?? {}, request.partition);
    const areNew = ancestors.map(({ partition }) => positions.beginsWith(request, partition));
    if (areNew.includes(false)) return "rewind";
    if (areNew.includes(undefined)) return "held";
  }
  positions.acceptStart(request);
  return undefined;
}

/** The offsets of the group decide. If these do not move, the consumer's own pulls of the ancestors do. */
async function mayRead(pull: HeldPull, { kind, pullsAll, isAwaited }: Puller, cursor: QueueCursor): Promise<boolean> {
  const { edge, request } = pull;
  const { clock, groups, view } = edge.routing;
  if (ancestorsOf(view.topic(request.topic) ?? {}, request.partition).length === 0) return true;
  if (kind === "broadcast" && pullsAll) return await hasPulledAncestors(pull, "all");
  const begunAfter = groups.group(request.group)?.begunAfter ?? groups.newestGeneration;
  const wait = await waitOf(pull, { group: { name: request.group, begunAfter } });
  if (wait === undefined) return true;
  // A consumer that has changed its broker may be broadcasting, and still be busy with an ancestor.
  if (isAwaited === true && kind === undefined) return await hasPulledAncestors(pull, "all");
  // Only push consumers are sure to commit. A consumer of an unknown kind with an offset may be one.
  if (kind === "push" || wait.remaining === undefined || (kind === undefined && wait.hasOffset === true)) return false;
  if (cursor.progress.remaining !== undefined && cursor.progress.remaining !== wait.remaining)
    cursor.progress.sinceMs = clock.monotonicMs();
  cursor.progress.remaining = wait.remaining;
  const mayCommit = clock.monotonicMs() - cursor.progress.sinceMs < pullLimits.firstOffsetMs;
  if (await hasCommitted(pull, wait)) return !mayCommit && (await hasPulledAncestors(pull, "all"));
  // A consumer that polls gets the time for its first commit.
  if (mayCommit && request.waitMs > 0 && request.offset <= cursor.earliest) return false;
  return await hasPulledAncestors(pull, pullsAll ? "all" : "recently pulled");
}

/** The Java client also stores the start that it was given, so an offset at the first message is no commit. */
async function hasCommitted(pull: HeldPull, wait: FoundWait): Promise<boolean> {
  if (wait.hasOffset !== true) return false;
  const fromStart = await waitOf(pull, { offsetOf: () => undefined });
  return fromStart?.partition !== wait.partition || fromStart.remaining !== wait.remaining;
}

/** Whether the connection has received the messages before the fences in these ancestors. */
async function hasPulledAncestors(pull: HeldPull, which: "all" | "recently pulled"): Promise<boolean> {
  const positions = queuePositionsOf(pull.edge, pull.peer);
  const { group } = pull.request;
  const wait = await waitOf(pull, {
    offsetOf: (at) =>
      which === "all"
        ? positions.offsetOf({ group, ...at })
        : (positions.offsetOf({ group, ...at }, pullLimits.positionMs) ?? Number.POSITIVE_INFINITY),
  });
  return wait === undefined;
}

async function waitOf({ edge, request, call }: HeldPull, progress: ReadProgress): Promise<FoundWait | undefined> {
  const context = ownCall(countdown(edge.routing.clock, pullLimits.readMs), call.signal);
  return (await findWaits(edge.routing, [request], progress, context))[0];
}
