/** The kinds of entries in replicated logs. The numbers are stored on disk and sent between brokers. */
export const EntryKind = {
  records: 1,
  /** The empty entry that begins a leader's term. */
  noOp: 2,
  /** The replicas of a replica set, and its quorum sizes W and R. */
  configuration: 3,
  /** Changes to the committed offsets and generations of consumer groups. */
  groupOffsets: 4,
  /** The ends of transactions in a partition, and the offsets and jobs that they hold. */
  transaction: 5,
  /** A new log start offset. */
  trim: 6,
  /** A command to the state machine of the cluster metadata. */
  command: 7,
  /** The current time for the idempotent producers of a partition, and the ids of producers to forget. */
  producers: 8,
  /** Changes to the state of queue groups. */
  queueSteps: 9,
  /** Copies of records that queue groups still need when retention deletes their segment. */
  carriedRecords: 10,
  /** Changes to the state of a coordinator of transactions. */
  coordinatorSteps: 11,
  /** Offsets without records in a partition that is a copy. It may contain a hidden batch. */
  gap: 12,
  /** The topics of which a partition is a copy. */
  origins: 13,
  /** The empty entry that begins a pass of compaction, and a segment. */
  compactionBegin: 14,
  /** A chunk of records that a pass of compaction has kept, or the end of the pass. */
  compactionStep: 15,
  /** Changes to the members and offsets of Kafka's groups. */
  kafkaGroupSteps: 16,
  /** Changes to Kafka's transactional ids in a coordinator of transactions. */
  transactionalIds: 17,
  /** Changes to the MQTT sessions of a coordinator. */
  mqttSteps: 18,
  /** Changes to the retained MQTT messages of a partition. */
  retainedMessages: 19,
  /** Changes to the half messages of a partition. */
  halfSteps: 20,
  /** Changes to what the object store has of a partition. */
  tierSteps: 21,
  /** The end of the keys that a growth moves to new partitions. */
  fence: 22,
} as const;
export type EntryKindCode = (typeof EntryKind)[keyof typeof EntryKind];
