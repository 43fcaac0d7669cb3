/** MQTT's part of a manifest. */
import type { Manifest, SavedFile } from "../../../../tools/backup/manifest.ts";
import type { MappingTable } from "../../model/mapping.ts";

export interface RetainedBackup {
  /** The files reflect all records before this offset, and perhaps later ones. */
  readonly offset: number;
  readonly messages: number;
  readonly files: readonly SavedFile[];
}

export interface MqttTopicBackup {
  readonly topicId: string;
  /** For each partition, the offset from which its records are MQTT messages. 0 for further partitions. */
  readonly firstOffsets: readonly number[];
  /** For each partition. */
  readonly retained: readonly RetainedBackup[];
}

export interface CoordinatorBackup {
  readonly sessions: number;
  /** The topics to which the sessions refer. */
  readonly topicIds: readonly string[];
  /** Set if a session has more than 1,000 subscriptions. */
  readonly hasLargeSessions?: true;
  /** One for each page. */
  readonly files: readonly SavedFile[];
}

/** The mappings are complete, also in a backup of chosen topics. */
export interface MqttBackup extends MappingTable {
  readonly topics: readonly MqttTopicBackup[];
  readonly coordinators: readonly CoordinatorBackup[];
  /** Whether the saved scans for retained messages fit the saved mappings. From feature level 10 on. */
  readonly hasCurrentScans?: true;
  /** See `MqttInfo.dropsDenied`. Only in a backup of all topics. */
  readonly dropsDenied?: true;
}

export const mqttIn = (manifest: Manifest | undefined) => manifest?.mqtt as MqttBackup | undefined;
