import { type CallContext, countdown, ownCall } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import type { OffsetCommit } from "../../core/broker/group-offsets/group-offsets-port.ts";
import type { Child, FindReadable } from "../../core/broker/groups/waiting-children.ts";
import type { GroupInfo } from "../../core/cluster/group-info.ts";
import { findWaits } from "./find-waits.ts";
import { commitOffsets } from "./group-offsets.ts";
import { listOffsets } from "./list-offsets.ts";
import type { Routing } from "./routing.ts";

/** A parent without a leader delays the children of the others by this time at most. */
const STEP_MS_MAX = 1_000;

/**
 * Returns the coordinator's `FindReadable`. It also commits the first offset of a child that waits for a group's
 * backlog. The child's records then count as lag, and a consumer that would begin at the end does not skip them.
 */
export function readableChildren(routingOf: () => Routing): FindReadable {
  /** The coordinator replaces these objects when it computes a target, which repeats a harmless commit. */
  const begun = new WeakSet<Child>();
  return async (group, children) => {
    const routing = routingOf();
    const step = (): CallContext => ownCall(countdown(routing.clock, STEP_MS_MAX));
    const waits = await findWaits(routing, children, { group }, step());
    const toBegin = children.filter((child, i) => waits[i]?.hasOffset === true && !begun.has(child));
    if (toBegin.length > 0) for (const child of await commitFirst(routing, group, toBegin, step())) begun.add(child);
    return children.filter((_, i) => waits[i] === undefined);
  };
}

/** Returns the children in which the group has an offset now. */
async function commitFirst(
  routing: Routing,
  { name: group, generation }: GroupInfo,
  children: readonly Child[],
  context: CallContext,
): Promise<Child[]> {
  const queries = children.map(({ topic, partition }) => ({
    topic,
    partition,
    position: { kind: "earliest" } as const,
  }));
  const firsts = await listOffsets(routing, queries, context);
  const found = children.flatMap((child, i) => {
    const first = firsts[i];
    return first === undefined || first instanceof QuireError ? [] : [{ child, offset: first.offset }];
  });
  const commits = found.map(
    ({ child: { topic, partition }, offset }): OffsetCommit => ({
      topic,
      partition,
      group,
      generation,
      memberId: "",
      offset,
      ifNone: true,
    }),
  );
  const outcomes = await commitOffsets(routing, commits, context);
  return found.filter((_, i) => !(outcomes[i] instanceof QuireError)).map(({ child }) => child);
}
