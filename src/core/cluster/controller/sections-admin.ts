import { METADATA_REPLICA_SET } from "../../../base/ids.js";
import type { SectionsAdmin } from "../section-info.js";
import type { ControllerOptions } from "./controller.js";
import type { MetadataLeader } from "./metadata-leader.js";

export function sectionsAdmin(
  leader: MetadataLeader,
  { host, topicDefaults }: Pick<ControllerOptions, "host" | "topicDefaults">,
): SectionsAdmin {
  return {
    changeSection: async (key, decide) =>
      await leader.confirmRefusals(() => leader.proposeTo(key, decide(topicDefaults))),
    newestMetadataIndex: async () => await leader.check().readIndex(),
    appliedMetadataIndex: () => host.get(METADATA_REPLICA_SET)?.appliedIndex ?? 0,
  };
}
