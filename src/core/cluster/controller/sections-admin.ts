import { METADATA_REPLICA_SET } from "../../../base/ids.js";
import type { SectionsAdmin } from "../section-info.js";
import { commitAnnouncer } from "./commit-announcer.js";
import type { ControllerOptions } from "./controller.js";
import type { MetadataLeader } from "./metadata-leader.js";

export function sectionsAdmin(
  leader: MetadataLeader,
  { host, clock, topicDefaults }: Pick<ControllerOptions, "host" | "clock" | "topicDefaults">,
): SectionsAdmin {
  const announceCommit = commitAnnouncer(leader, clock);
  return {
    async changeSection(key, decide) {
      const result = await leader.confirmRefusals(() => leader.proposeTo(key, decide(topicDefaults)));
      announceCommit();
      return result;
    },
    newestMetadataIndex: async () => await leader.check().readIndex(),
    appliedMetadataIndex: () => host.get(METADATA_REPLICA_SET)?.appliedIndex ?? 0,
  };
}
