import type { ReplicaSetId } from "../../../base/ids.js";
import type { Logger } from "../../../base/ports.js";
import type { RecordCodec } from "../../../core/broker/formats/record-codec.js";
import type { LeaderServices } from "../../../core/broker/leader-services.js";
import type { ServedPartition, ServedPartitions } from "../../../core/broker/partition/served-partitions.js";

/** The parts of a broker that only MQTT uses. */
export interface MqttBroker {
  /** The setting `mqtt.strictMessages`. */
  readonly strictMessages: boolean;
  /** The setting `mqtt.splitOverlaps`. */
  readonly splitOverlaps: boolean;
  /** The setting `mqtt.orderWills`. */
  readonly orderWills: boolean;
  /** The setting `mqtt.emojiNames`. */
  readonly emojiNames: boolean;
  /** The setting `mqtt.strictSubscriptions`. */
  readonly strictSubscriptions: boolean;
  /** The setting `mqtt.deniedPublish`. */
  readonly deniedPublish: "auto" | "close" | "drop";
  readonly partitions: ServedPartitions;
  readonly records: RecordCodec;
  readonly retained: LeaderServices;
  readonly logger: Logger;
  replicaOf(id: ReplicaSetId): ServedPartition["replica"] | undefined;
}
