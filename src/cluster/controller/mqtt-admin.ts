import { METADATA_REPLICA_SET } from "../../base/ids.js";
import { checkMqttEnabled } from "../../base/mqtt/check-mqtt-enabled.js";
import type { MqttAdmin } from "../mqtt-info.js";
import { commitAnnouncer } from "./commit-announcer.js";
import type { ControllerOptions } from "./controller.js";
import type { MetadataLeader } from "./metadata-leader.js";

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
