/**
 * Holds the pulls of a queue that a growth has added, until the group has consumed the earlier messages of its keys.
 */
import { type CallContext, countdown, ownCall } from "../../../../../base/call-context.js";
import { pause } from "../../../../../base/waiting.js";
import { type FoundWait, findWaits } from "../../../../../server/routing/find-waits.js";
import { consumersOf } from "../../../service/groups/members.js";
import type { Peer, RemotingEdge } from "../edge.js";
import { groupConnectionOf } from "./group-connection.js";
import { pullLimits } from "./pull-limits.js";
import type { PullRequest } from "./pull-request.js";
import type { QueueCursor } from "./queue-cursor.js";

interface HeldPull {
  readonly edge: RemotingEdge;
  readonly request: PullRequest;
  readonly call: CallContext;
  readonly peer: Peer;
  waitMs(): number;
}

/** Returns false if the queue still waits when the time of the pull is over. A cursor is released only once. */
export async function awaitAncestors(pull: HeldPull, cursor: QueueCursor): Promise<boolean> {
  const { edge, request, call, peer } = pull;
  const { routing } = edge;
  const { clock, groups } = routing;
  for (;;) {
    const info = groups.group(request.group);
    const { kind } = groupConnectionOf(edge, peer).consumerIn(request.group) ?? consumersOf(info)[0] ?? {};
    // Broadcast consumers keep their offsets for themselves.
    if (kind === "broadcast") break;
    const group = { name: request.group, begunAfter: info?.begunAfter ?? groups.newestGeneration };
    const context = ownCall(countdown(clock, pullLimits.readMs), call.signal);
    const [wait] = await findWaits(routing, [request], { group }, context);
    if (wait === undefined) break;
    // Only push consumers are sure to store offsets. Others get the time for their first one, if they poll.
    const isBeginning = request.waitMs > 0 && request.offset <= cursor.earliest;
    const mayStore = isBeginning && clock.monotonicMs() - cursor.openedMs < pullLimits.firstOffsetMs;
    if (kind !== "push" && !mayStore && hasNeverStored(wait)) break;
    if (pull.waitMs() <= 0 || call.signal.aborted) return false;
    await pause(clock, Math.ceil(Math.min(pull.waitMs(), pullLimits.ancestorsMs)), call.signal);
  }
  cursor.isHeld = false;
  return true;
}

const hasNeverStored = ({ remaining, hasOffset }: FoundWait): boolean => remaining !== undefined && hasOffset !== true;
