import { METADATA_REPLICA_SET } from "../../../../base/ids.js";
import { commitAnnouncer } from "../../../../core/cluster/controller/commit-announcer.js";
import type { ControllerOptions } from "../../../../core/cluster/controller/controller.js";
import type { MetadataLeader } from "../../../../core/cluster/controller/metadata-leader.js";
import { checkMqttEnabled } from "../../model/check-mqtt-enabled.js";
import type { MqttAdmin } from "./mqtt-info.js";

export function mqttAdmin(leader: MetadataLeader, { view, host, clock }: Pick<ControllerOptions, "view" | "host" | "clock">): MqttAdmin {
  const announceCommit = commitAnnouncer(leader, clock);
  return {
    async changeMqtt(command) {
      const table = await leader.confirmRefusals(() => {
        checkMqttEnabled(view.featureLevel);
        return leader.propose(command);
      });
      announceCommit();
      return table;
    },
    newestMetadataIndex: async () => await leader.check().readIndex(),
    appliedMetadataIndex: () => host.get(METADATA_REPLICA_SET)?.appliedIndex ?? 0,
  };
}
