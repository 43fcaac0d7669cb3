import { features } from "../../../../base/feature-level.ts";
import { requireFeature } from "../../../../base/refusals.ts";
import type { SectionsAdmin } from "../../../../core/cluster/section-info.ts";
import type { ClusterView } from "../../../../core/cluster/view.ts";
import type { MappingTable } from "../../model/mapping.ts";
import type { MqttCommand } from "./mqtt-info.ts";
import { MqttMappings } from "./mqtt-mappings.ts";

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
