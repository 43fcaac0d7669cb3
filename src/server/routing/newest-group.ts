import type { CallContext } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import type { GroupInfo, GroupsView, GroupVersion } from "../../core/cluster/group-info.ts";
import { awaitGroups } from "./await-view.ts";
import { askVersion } from "./operations/ask-version.ts";
import type { Routing } from "./routing.ts";

/**
 * Returns a consumer group after this broker's cluster view has caught up with its acknowledged changes. Without this,
 * a request that follows the stop of the last consumer could be refused by a broker that still lists the consumer.
 * Returns the group as the view has it if the controller is unknown or does not answer in time.
 *
 * @throws QuireError NOT_READY if the view does not catch up in time
 */
export async function newestGroup(
  routing: Routing,
  name: string,
  context: CallContext,
): Promise<GroupInfo | undefined> {
  const { view, groups } = routing;
  const { newest, remainingMs } = await askVersion(routing, routing.controllerCalls.groupVersion, name, context);
  const isCurrent = (): boolean => newest === undefined || showsVersion(groups, newest);
  await awaitGroups(routing, remainingMs(), isCurrent);
  if (isCurrent()) return groups.group(name);
  const message =
    `broker ${view.self} has not applied the newest change to group ${name} yet; ` +
    "try again in a moment, or ask another broker";
  throw new QuireError("NOT_READY", message, { retryAfterMs: 100 });
}

/** Whether the view has a group in this version or in a later state, which may be its deletion. */
export function showsVersion(groups: GroupsView, { name, begunAfter, version }: GroupVersion): boolean {
  const shown = groups.group(name);
  // A deletion uses up a generation. A view that lacks the group and has a generation after its creation has therefore
  // applied its deletion.
  if (shown === undefined) return version === 0 || groups.newestGeneration > begunAfter;
  return shown.begunAfter > begunAfter || (shown.begunAfter === begunAfter && shown.version >= version);
}
