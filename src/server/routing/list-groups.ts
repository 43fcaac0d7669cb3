import type { CallContext } from "../../base/call-context.ts";
import type { GroupInfo } from "../../core/cluster/group-info.ts";
import { summarizeGroup } from "./describe-group.ts";
import type { GroupState, GroupSummary } from "./group-description.ts";
import type { GroupSelection } from "./request-types.ts";
import type { Routing } from "./routing.ts";

/**
 * The maximum time for the answer of a group coordinator. Without this answer, the states of its groups are unknown.
 */
const STATES_MS_MAX = 1_000;

/**
 * Summarizes `groups`, which `selection` has selected from this broker's cluster view. The state of a group with
 * members comes from its group coordinator.
 */
export async function summarizeGroups(
  routing: Routing,
  groups: readonly GroupInfo[],
  selection: GroupSelection,
  context: CallContext,
): Promise<GroupSummary[]> {
  const { view } = routing;
  const isElsewhere = ({ members, coordinator }: GroupInfo): boolean => members.size > 0 && coordinator !== view.self;
  const states = context.forwarded
    ? new Map<string, GroupState>()
    : await remoteStates(routing, groups.filter(isElsewhere), selection, context);
  return groups.map((group) => {
    const summary = summarizeGroup(routing, group);
    return isElsewhere(group) ? { ...summary, state: states.get(group.name) } : summary;
  });
}

/** Returns the states of groups that other brokers coordinate, by group name. */
async function remoteStates(
  { forwarder }: Routing,
  groups: readonly GroupInfo[],
  selection: GroupSelection,
  context: CallContext,
): Promise<ReadonlyMap<string, GroupState>> {
  const soon: CallContext = { ...context, remainingMs: () => Math.min(STATES_MS_MAX, context.remainingMs()) };
  const coordinators = [...new Set(groups.map(({ coordinator }) => coordinator))];
  const answers = await Promise.all(
    coordinators.map(
      (coordinator) =>
        forwarder
          .broker(coordinator, soon)
          ?.groupStates(selection)
          .catch(() => undefined) ?? new Map<string, GroupState>(),
    ),
  );
  return new Map(answers.flatMap((states) => [...(states ?? [])]));
}
