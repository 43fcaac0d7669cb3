import type { ReplicaSetId } from "../../../base/ids.ts";
import type { Logger } from "../../../base/ports.ts";
import type { RecordCodec } from "../../../core/broker/formats/record-codec.ts";
import type { LeaderServices } from "../../../core/broker/leader-services.ts";
import type { ServedPartition, ServedPartitions } from "../../../core/broker/partition/served-partitions.ts";
import type { ProducerIds } from "../../../server/routing/producer-ids.ts";
import type { Routing } from "../../../server/routing/routing.ts";
import type { MqttConfig } from "../model/mqtt-settings.ts";
import type { MqttControllerCalls } from "./controller-calls.ts";
import type { ExchangeLink } from "./crossing/exchange-link.ts";
import type { DroppedMessages } from "./dropped-messages.ts";
import type { MessageCache } from "./feed/message-cache.ts";
import type { SourceRanges } from "./feed/source-ranges.ts";
import type { LineCalls } from "./line-calls.ts";
import type { Mappings } from "./mappings-port.ts";
import type { Retained } from "./retained/retained.ts";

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
