import type { CallContext } from "../../base/call-context.ts";
import { chooseCoordinator } from "../../core/broker/groups/choose-coordinator.ts";
import type { GroupChange, GroupInfo } from "../../core/cluster/group-info.ts";
import { awaitBrokers } from "./await-brokers.ts";
import { awaitGroups } from "./await-view.ts";
import { showsVersion } from "./newest-group.ts";
import type { Routing } from "./routing.ts";

/** The maximum time that an answer waits for this broker's cluster view to show the change. */
const VISIBLE_MS_MAX = 2_000;

/**
 * Changes or creates a consumer group. Then waits for at most `VISIBLE_MS_MAX` until this broker's cluster view shows
 * the change. `before` is the state of the group on which the change is based; undefined to create the group.
 *
 * @throws QuireError the refusal of the controller, for example CONFLICT, or GROUP_NOT_EMPTY for a new generation of a
 *   group with members
 */
export async function changeGroup(
  routing: Routing,
  { name, before }: { readonly name: string; readonly before: GroupInfo | undefined },
  wanted: Pick<GroupChange, "topics" | "newGeneration">,
  context: CallContext,
): Promise<GroupInfo> {
  const { view, groups, groupsAdmin, time } = routing;
  const change: GroupChange = {
    group: name,
    version: before?.version ?? 0,
    coordinator: chooseCoordinator(view, name, before) ?? view.self,
    strategy: before?.strategy ?? "uniform",
    nowMs: time.now().latestMs,
    ...wanted,
  };
  const after = await atController(routing, context, () => groupsAdmin.changeGroup(change, before));
  await awaitGroups(routing, VISIBLE_MS_MAX, () => showsVersion(groups, after));
  return after;
}

/**
 * Deletes a consumer group that has no members. Then waits for at most `VISIBLE_MS_MAX` until this broker's cluster
 * view no longer shows the group.
 *
 * @throws QuireError the refusal of the controller, for example GROUP_NOT_FOUND or GROUP_NOT_EMPTY
 */
export async function deleteGroup(routing: Routing, name: string, context: CallContext): Promise<void> {
  const { groups, groupsAdmin, forwarder } = routing;
  const before = groups.group(name);
  await forwarder.run(context, {
    to: "controller",
    writes: true,
    local: () => groupsAdmin.deleteGroup(name),
    remote: (broker) => broker.deleteGroup(name),
  });
  await awaitGroups(
    routing,
    VISIBLE_MS_MAX,
    () => groups.group(name) === undefined || groups.group(name)?.begunAfter !== before?.begunAfter,
  );
  // A broker that still has the group would accept a transaction's offset for it, and then delete that offset with the
  // group.
  if (!context.forwarded) await awaitBrokers(routing, { generation: groups.newestGeneration }, context);
}

/**
 * Runs a change that needs the controller. `run` works on every broker, because `GroupsAdmin` sends the change to the
 * controller. The forwarder is used only to repeat `run` after a refusal, for example while no controller is known.
 */
const atController = <T>({ forwarder }: Routing, context: CallContext, run: () => Promise<T>): Promise<T> =>
  forwarder.run(context, { to: "controller", writes: true, local: run, remote: run });
