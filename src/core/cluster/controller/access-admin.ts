import { SECURITY_LEVEL, USER_NOTES_LEVEL } from "../../../base/feature-level.js";
import { levelNotReached, usersNotEnabled } from "../../../base/refusals.js";
import type { AccessAdmin } from "../access-info.js";
import type { ControllerOptions } from "./controller.js";
import type { MetadataLeader } from "./metadata-leader.js";

export const accessAdmin = (leader: MetadataLeader, { view }: Pick<ControllerOptions, "view">): AccessAdmin => ({
  changeAccess: (command) =>
    leader.confirmRefusals(() => {
      if (view.featureLevel < SECURITY_LEVEL) throw usersNotEnabled(view.featureLevel);
      const notes =
        command.kind === "set-user" ? command.notes : command.kind === "change-rules" ? command.of : undefined;
      if (notes !== undefined && view.featureLevel < USER_NOTES_LEVEL)
        throw levelNotReached("a note of a user", { needed: USER_NOTES_LEVEL, featureLevel: view.featureLevel });
      return leader.propose(command);
    }),
  async newestAccessVersion() {
    await leader.check().readIndex();
    return view.access.version;
  },
});
