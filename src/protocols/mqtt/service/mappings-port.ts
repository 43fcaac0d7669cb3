/** Which partitions hold the messages of which names. */
import type { ReplicaSetId } from "../../../base/ids.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";

/** A partition whose records can be MQTT messages. */
export interface Source extends TopicPartition {
  readonly id: ReplicaSetId;
  readonly topicId: string;
  /** The end of the partition when it became a source. Existing subscriptions begin here. */
  readonly firstOffset: number;
}

export interface Mappings {
  /** Returns the topic to which a name is mapped. The topic may be missing. */
  topicOf(name: string): string;
  /**
   * Returns the partition of a name. `key` is the name in UTF-8. Undefined while its topic is missing or the view is
   * not ready; call `prepare` then.
   */
  homeOf(name: string, key: Buffer): Source | undefined;
  /**
   * Like `homeOf`, for a message that is about to be written. Also undefined while this broker's mappings may be too
   * old for that.
   */
  targetOf(name: string, key: Buffer): Source | undefined;
  /**
   * Returns all partitions of the mapped topics, and of those that were mapped until recently. The array stays the same
   * object until its content changes.
   */
  sources(): readonly Source[];
  /** Returns the sources in which a name that matches the filter may be admitted. */
  sourcesOf(filter: string): readonly Source[];
  /**
   * Whether a record of the topic may carry this name. A writer of one topic thus cannot forge the names of another.
   */
  admits(topic: string, name: string, timestampMs: number): boolean;
  /**
   * Creates the default topic if it is missing, and resolves when this broker knows it. Calls share their work.
   *
   * @throws QuireError
   */
  prepare(): Promise<void>;
  /**
   * Resolves when the view has all topics and mappings that were committed before the call. Calls share their work.
   *
   * @throws QuireError
   */
  catchUp(): Promise<void>;
}
