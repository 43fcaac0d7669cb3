import { features } from "../../../../base/feature-level.js";
import { requireFeature } from "../../../../base/refusals.js";
import type { SectionsAdmin } from "../../../../core/cluster/section-info.js";
import type { ClusterView } from "../../../../core/cluster/view.js";
import type { MappingTable } from "../../model/mapping.js";
import type { MqttCommand } from "./mqtt-info.js";
import { MqttMappings } from "./mqtt-mappings.js";

interface Controller {
  readonly view: ClusterView;
  readonly operationsAdmin: SectionsAdmin;
}

/**
 * Must be called on the controller.
 *
 * @throws QuireError CONFLICT, PRECONDITION_FAILED, TOPIC_NOT_FOUND, INVALID_FIELD, QUOTA_EXCEEDED,
 *   FEATURE_LEVEL_UNSUPPORTED
 */
export const changeMqtt = ({ view, operationsAdmin }: Controller, command: MqttCommand): Promise<MappingTable> =>
  operationsAdmin.changeSection(MqttMappings, () => {
    requireFeature(view, features.mqtt);
    return command;
  });
