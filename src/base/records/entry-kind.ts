/** The kinds of entries in replicated logs. The numbers are stored on disk and sent between brokers. */
export const EntryKind = {
  records: 1,
  /** The empty entry that begins a leader's term. */
  noOp: 2,
  /** The replicas of a replica set, and its quorum sizes W and R. */
  configuration: 3,
  /** Changes to the committed offsets and generations of consumer groups. */
  groupOffsets: 4,
  /** The ends of transactions in a partition, and the offsets and jobs that they hold. From feature level 4 on. */
  transaction: 5,
  /** A new log start offset. */
  trim: 6,
  /** A command to the state machine of the cluster metadata. */
  command: 7,
  /** The current time for the idempotent producers of a partition, and the ids of producers to forget. */
  producers: 8,
  /** Changes to the state of queue groups. From feature level 3 on. */
  queueSteps: 9,
  /** Copies of records that queue groups still need when retention deletes their segment. From feature level 3 on. */
  carriedRecords: 10,
  /** Changes to the state of a coordinator of transactions. From feature level 4 on. */
  coordinatorSteps: 11,
  /**
   * Offsets without records in a partition that is a copy. From feature level 6 on; from level 9 on, it may contain a
   * hidden batch.
   */
  gap: 12,
  /** The topics of which a partition is a copy. From feature level 6 on. */
  origins: 13,
  /** The empty entry that begins a pass of compaction, and a segment. From feature level 6 on. */
  compactionBegin: 14,
  /** A chunk of records that a pass of compaction has kept, or the end of the pass. From feature level 6 on. */
  compactionStep: 15,
  /** Changes to the members and offsets of Kafka's groups. From feature level 7 on. */
  kafkaGroupSteps: 16,
  /** Changes to Kafka's transactional ids in a coordinator of transactions. From feature level 7 on. */
  transactionalIds: 17,
  /** Changes to the MQTT sessions of a coordinator. From feature level 9 on. */
  mqttSteps: 18,
  /** Changes to the retained MQTT messages of a partition. From feature level 9 on. */
  retainedMessages: 19,
  /** Changes to the half messages of a partition. From feature level 9 on. */
  halfSteps: 20,
  /** Changes to what the object store has of a partition. From feature level 9 on. */
  tierSteps: 21,
  /** The end of the keys that a growth moves to new partitions. From feature level 10 on. */
  fence: 22,
} as const;
export type EntryKindCode = (typeof EntryKind)[keyof typeof EntryKind];
