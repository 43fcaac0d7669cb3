import type { ReplicaSetId } from "../../../base/ids.js";
import type { Logger } from "../../../base/ports.js";
import type { RecordCodec } from "../../../core/broker/formats/record-codec.js";
import type { LeaderServices } from "../../../core/broker/leader-services.js";
import type { ServedPartition, ServedPartitions } from "../../../core/broker/partition/served-partitions.js";
import type { ProducerIds } from "../../../server/routing/producer-ids.js";
import type { Routing } from "../../../server/routing/routing.js";
import type { MqttConfig } from "../model/mqtt-settings.js";
import type { MqttControllerCalls } from "./controller-calls.js";
import type { ExchangeLink } from "./crossing/exchange-link.js";
import type { DroppedMessages } from "./dropped-messages.js";
import type { MessageCache } from "./feed/message-cache.js";
import type { SourceRanges } from "./feed/source-ranges.js";
import type { LineCalls } from "./line-calls.js";
import type { Mappings } from "./mappings-port.js";
import type { Retained } from "./retained/retained.js";

/** The parts that all services of MQTT may use. */
export interface SharedParts {
  readonly calls: LineCalls;
  readonly controllerCalls: MqttControllerCalls;
  readonly dropped: DroppedMessages;
  readonly mappings: Mappings;
  readonly retained: Retained;
  readonly ranges: SourceRanges;
  readonly cache: MessageCache;
  readonly producerIds: ProducerIds;
  /** Present with the setting `mqtt.exchange`. */
  readonly exchange?: ExchangeLink | undefined;
  readonly stopped: AbortSignal;
}

/**
 * `Routing` with the parts that only MQTT uses. They form a ladder, so that no part depends on those that use it:
 * `SharedParts`, then `CoordinatorParts` for coordinators and hosts, then all `MqttParts` for backups and operators.
 */
export interface MqttRouting<Parts extends SharedParts = SharedParts> extends Routing {
  readonly mqtt: Parts;
  readonly mqttBroker: MqttBroker;
}

/** The parts of a broker that only MQTT uses. */
interface MqttBroker {
  readonly config: MqttConfig;
  readonly partitions: ServedPartitions;
  readonly records: RecordCodec;
  readonly retained: LeaderServices;
  readonly logger: Logger;
  replicaOf(id: ReplicaSetId): ServedPartition["replica"] | undefined;
}
