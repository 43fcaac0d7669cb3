import { features } from "../../../base/feature-level.js";
import { requireFeature } from "../../../base/refusals.js";
import type { AccessAdmin } from "../access-info.js";
import type { ControllerOptions } from "./controller.js";
import type { MetadataLeader } from "./metadata-leader.js";

export const accessAdmin = (leader: MetadataLeader, { view }: Pick<ControllerOptions, "view">): AccessAdmin => ({
  changeAccess: (command) =>
    leader.confirmRefusals(() => {
      requireFeature(view, features.security);
      const notes =
        command.kind === "set-user" ? command.notes : command.kind === "change-rules" ? command.of : undefined;
      if (notes !== undefined) requireFeature(view, features.userNotes);
      return leader.propose(command);
    }),
  async newestAccessVersion() {
    await leader.check().readIndex();
    return view.access.version;
  },
});
