import type { ReplicaSetId } from "../../../base/ids.js";
import type { Logger } from "../../../base/ports.js";
import type { RecordCodec } from "../../../core/broker/formats/record-codec.js";
import type { LeaderServices } from "../../../core/broker/leader-services.js";
import type { ServedPartition, ServedPartitions } from "../../../core/broker/partition/served-partitions.js";
import type { MqttConfig } from "../model/mqtt-settings.js";

/** The parts of a broker that only MQTT uses. */
export interface MqttBroker {
  readonly config: MqttConfig;
  readonly partitions: ServedPartitions;
  readonly records: RecordCodec;
  readonly retained: LeaderServices;
  readonly logger: Logger;
  replicaOf(id: ReplicaSetId): ServedPartition["replica"] | undefined;
}
