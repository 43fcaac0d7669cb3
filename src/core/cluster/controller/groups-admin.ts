import { checkGroupName } from "../../../base/names.ts";
import type { GroupChange, GroupInfo, GroupsAdmin, GroupVersionAdmin } from "../group-info.ts";
import type { ControllerOptions } from "./controller.ts";
import type { MetadataLeader } from "./metadata-leader.ts";

/**
 * `GroupsAdmin` without the argument `before`. The controller does not need it, because its metadata contains the
 * group.
 */
interface LocalGroupsAdmin extends GroupsAdmin, GroupVersionAdmin {
  changeGroup(change: GroupChange): Promise<GroupInfo>;
}

export const groupsAdmin = (
  leader: MetadataLeader,
  { machine, logger }: Pick<ControllerOptions, "machine" | "logger">,
): LocalGroupsAdmin => ({
  async changeGroup(change) {
    leader.check();
    checkGroupName(change.group);
    return await leader.propose({ kind: "change-group", change });
  },
  async deleteGroup(name, version) {
    leader.check();
    checkGroupName(name);
    await leader.propose({ kind: "delete-group", name, ...(version !== undefined && { expectedVersion: version }) });
    logger.info({ group: name }, "consumer group deleted");
  },
  async newestGroupVersion(name) {
    await leader.check().readIndex();
    const { all, newestGeneration } = machine.state.sections.groups;
    const { begunAfter = newestGeneration, version = 0 } = all.get(name) ?? {};
    return { name, begunAfter, version };
  },
});
