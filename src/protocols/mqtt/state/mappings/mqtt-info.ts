/** The mappings of MQTT topics in the cluster metadata, and the requests that change them. */
import type { Mapping, MappingTable } from "../../model/mapping.ts";

/** Mappings that have been replaced. */
export interface FormerTable {
  readonly version: number;
  readonly mappings: readonly Mapping[];
  /** By cluster time. */
  readonly replacedMs: number;
}

/** A topic whose partitions are sources. */
export interface SourceTopic {
  readonly topic: string;
  readonly topicId: string;
  /** The end of each partition just before it became a source. Partitions beyond the list begin at 0. */
  readonly firstOffsets: readonly number[];
}

/** Each change replaces the whole object. */
export interface MqttInfo extends MappingTable {
  /** The oldest first. */
  readonly former: readonly FormerTable[];
  /** The default topic and those of the present and former mappings, without deleted ones. */
  readonly topics: readonly SourceTopic[];
  /** Present after an import from Mosquitto. Brokers with `mqtt.deniedPublish: auto` then drop denied messages. */
  readonly dropsDenied?: true;
}

/**
 * The state of a cluster that has never used MQTT. A topic with the name of the default topic is an ordinary one there.
 */
export const MQTT_UNUSED: MqttInfo = { version: 0, mappings: [], defaultPartitions: 0, former: [], topics: [] };

/** Makes the default topic a source, now or whenever it is created. Idempotent. */
export interface StartMqtt {
  readonly kind: "start-mqtt";
  /** The topics that become sources. The command is refused with CONFLICT if one is missing here. */
  readonly added: readonly SourceTopic[];
}

export interface MappingsChange {
  /** The change is refused with PRECONDITION_FAILED unless this is the present version, or nothing changes. */
  readonly expectedVersion: number;
  /**
   * With `partitions` 0, an existing mapping keeps its number, and a new one uses all partitions of its topic. It keeps
   * its `levels` unless others or `WHOLE_NAME` are given.
   */
  readonly mappings: readonly Mapping[];
  /** 0 keeps the number. */
  readonly defaultPartitions: number;
}

export interface SetMappings extends MappingsChange, Pick<StartMqtt, "added"> {
  readonly kind: "set-mqtt-mappings";
}

/** Removes the former tables up to a version, and the sources that only they need. */
export interface ForgetMappings {
  readonly kind: "forget-mqtt-mappings";
  readonly throughVersion: number;
}

/** Sets `MqttInfo.dropsDenied`. It must follow `start-mqtt`. Idempotent. */
export interface DropDenied {
  readonly kind: "drop-denied-mqtt";
}

export type MqttCommand = StartMqtt | DropDenied | SetMappings | ForgetMappings;
