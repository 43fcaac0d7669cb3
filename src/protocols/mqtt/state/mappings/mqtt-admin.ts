import type { SectionsAdmin } from "../../../../core/cluster/section-info.ts";
import type { MappingTable } from "../../model/mapping.ts";
import type { MqttCommand } from "./mqtt-info.ts";
import { MqttMappings } from "./mqtt-mappings.ts";

interface Controller {
  readonly operationsAdmin: SectionsAdmin;
}

/**
 * Must be called on the controller.
 *
 * @throws QuireError CONFLICT, PRECONDITION_FAILED, TOPIC_NOT_FOUND, INVALID_FIELD, QUOTA_EXCEEDED
 */
export const changeMqtt = ({ operationsAdmin }: Controller, command: MqttCommand): Promise<MappingTable> =>
  operationsAdmin.changeSection(MqttMappings, () => command);
