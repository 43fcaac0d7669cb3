/**
 * The APIs for which codecs are generated, each with its lowest and highest version. A range must not have holes, and a
 * higher version needs a look at the comments of its schema: it often changes the meaning of a request, not only its
 * fields.
 *
 * @type {Readonly<Record<string, readonly [number, number]>>}
 */
export const API_VERSIONS = {
  Produce: [0, 12],
  Fetch: [0, 13],
  ListOffsets: [0, 9],
  Metadata: [0, 12],
  OffsetCommit: [0, 9],
  OffsetFetch: [0, 9],
  FindCoordinator: [0, 4],
  JoinGroup: [0, 9],
  Heartbeat: [0, 4],
  LeaveGroup: [0, 5],
  SyncGroup: [0, 5],
  DescribeGroups: [0, 5],
  ListGroups: [0, 5],
  SaslHandshake: [0, 1],
  ApiVersions: [0, 4],
  CreateTopics: [0, 7],
  DeleteTopics: [0, 6],
  DeleteRecords: [0, 2],
  InitProducerId: [0, 4],
  OffsetForLeaderEpoch: [0, 4],
  AddPartitionsToTxn: [0, 3],
  AddOffsetsToTxn: [0, 3],
  EndTxn: [0, 5],
  TxnOffsetCommit: [0, 5],
  DescribeAcls: [0, 3],
  CreateAcls: [0, 3],
  DeleteAcls: [0, 3],
  DescribeConfigs: [0, 4],
  AlterConfigs: [0, 2],
  DescribeLogDirs: [0, 4],
  SaslAuthenticate: [0, 2],
  CreatePartitions: [0, 3],
  DeleteGroups: [0, 2],
  IncrementalAlterConfigs: [0, 1],
  OffsetDelete: [0, 0],
  DescribeClientQuotas: [0, 1],
  AlterClientQuotas: [0, 1],
  ElectLeaders: [0, 2],
  AlterPartitionReassignments: [0, 1],
  ListPartitionReassignments: [0, 0],
  DescribeQuorum: [0, 2],
  DescribeProducers: [0, 0],
  DescribeTransactions: [0, 0],
  ListTransactions: [0, 2],
  WriteTxnMarkers: [0, 1],
  ListConfigResources: [0, 1],
  DescribeUserScramCredentials: [0, 0],
  AlterUserScramCredentials: [0, 0],
  DescribeCluster: [0, 2],
  ConsumerGroupHeartbeat: [0, 1],
  ConsumerGroupDescribe: [0, 1],
  ShareGroupHeartbeat: [1, 1],
  ShareGroupDescribe: [1, 1],
  ShareFetch: [1, 2],
  ShareAcknowledge: [1, 2],
  DescribeShareGroupOffsets: [0, 1],
  AlterShareGroupOffsets: [0, 0],
  DeleteShareGroupOffsets: [0, 0],
};

/**
 * The versions of schemas from Kafka 3.9.1, if a later release has added one with the same fields.
 *
 * @type {Readonly<Record<string, string>>}
 */
export const LATER_VERSIONS = { ProduceRequest: "0-12", ProduceResponse: "0-12" };

/** The broker's side of these APIs is written by hand. The generated one is only for tests, which compare the two. */
export const HAND_WRITTEN = ["Produce", "Fetch"];

/**
 * Structures that travel inside the opaque bytes of other messages.
 *
 * @type {Readonly<Record<string, readonly [number, number]>>}
 */
export const DATA_VERSIONS = {
  ConsumerProtocolSubscription: [0, 3],
  ConsumerProtocolAssignment: [0, 3],
};
