/**
 * Limits that several parts of Quire share, and assertions about the relations between them. Sizes and counts are
 * maxima. Operators cannot change the limits, but some are the bounds or defaults of settings (`config/`).
 */
import { assert } from "./assert.ts";

export const KIB = 1024;
export const MIB = 1024 * KIB;

export const limits = {
  /**
   * Maximum size of an encoded record (key, value and headers), unless its topic sets `recordBytesMax`. Default of
   * `produce.recordBytesMax`.
   */
  recordBytes: MIB,
  /**
   * Maximum size of the body of a batch, unless its topic sets `recordBytesMax`. Default of `produce.batchBytesMax`.
   */
  batchBytes: 2 * MIB,
  /** The highest `recordBytesMax` of a topic: a value of 16 MiB, and room for a key and headers. */
  largeRecordBytes: 17 * MIB,
  /**
   * Maximum size of a record without its value. Filters examine these bytes without a pause, and each header becomes an
   * object.
   */
  keyAndHeadersBytes: 2 * MIB,
  /** Maximum size of the body of a batch in any topic. */
  largeBatchBytes: 17 * MIB + KIB,
  /** Maximum size of a message that contains a large batch, from or to a client or a broker. */
  largeMessageBytes: 24 * MIB,
  /** Maximum uncompressed size of a compressed batch. A consumer may need this much memory for one batch. */
  uncompressedBytes: 64 * MIB,
  batchRecords: 1_000_000,
  /**
   * Maximum size of a batch that a leader merges with others. For a larger one, the copy costs more than the shared
   * entry saves.
   */
  mergedPartBytes: 8 * KIB,
  /** Maximum number of records with job options in such a batch, which bounds its share of the record index. */
  mergedPartJobs: 256,
  mergedBatchBytes: 128 * KIB,
  /**
   * Maximum distance of a part's base timestamp from that of the first part, because a search by time finds whole
   * batches.
   */
  mergedSpreadMs: 1_000,
  /** Maximum number of records in an `Append` request whose response has a result for each record. */
  recordsAnsweredEach: 200_000,
  /** Latest timestamp of a record: the latest `Date` of ECMAScript, in the year 275,760. */
  timestampMsMax: 8_640_000_000_000_000,
  /**
   * Usual maximum size of a message to a client. Some messages are up to 1 MiB larger. By default, gRPC libraries
   * accept messages of up to 4 MiB.
   */
  responseBytes: 3 * MIB,
  /**
   * Maximum size of an encoded error. Clients accept 8 KiB of trailers, in which gRPC sends the message as text and the
   * whole error in base64.
   */
  errorBytes: 3 * KIB,
  /** Maximum size of a message from a client. Enough for one full batch and its envelope, or for many small batches. */
  requestBytes: 3 * MIB,
  peerMessageBytes: 8 * MIB,
  /**
   * Size up to which batches share a message. A full batch exceeds 256 or 512 KiB by its last record and its header, so
   * 1 MiB would hold one batch fewer.
   */
  sharedMessageBytes: MIB + 64 * KIB,
  /** HTTP/2 receive window of each stream and each connection, for clients and servers. */
  flowControlWindowBytes: 4 * MIB,
  /**
   * The receive window of the connections on which a broker passes the streams of clients on. The broker holds this
   * much for each client that does not read. Clients can fill both directions, so it must also fit into the socket
   * buffers of a busy connection (src/wire/README.md, "One direction").
   */
  tunnelWindowBytes: 256 * KIB,
  topicNameLength: 249,
  rackLength: 255,
  headersPerRecord: 100,
  partitionsPerTopic: 10_000,
  /**
   * Maximum number of partitions of all topics together. Every broker keeps the cluster metadata in memory, and each
   * snapshot of the metadata contains all partitions.
   */
  partitionsPerCluster: 100_000,
  brokersPerCluster: 1_000,
  listenersPerBroker: 16,
  replicasPerPartition: 7,
  /** Maximum number of moves in one request to start them, and in one plan that an operator sees. */
  movesPerRequest: 1_000,
  movesPerPlan: 5_000,
  nodeIdMax: 65_535,
  /** Maximum number of brokers that one `quire server` runs, and the distance between their node ids. */
  processesPerMachine: 64,
  nodeIdStep: 1_000,
  subscriptionsPerStream: 10_000,
  /** Maximum number of client streams on a broker, for each gRPC method. */
  streamsPerBroker: 10_000,
  /**
   * Maximum number of connections to each server of a broker: one server is for clients, one for other brokers. Further
   * connections are closed immediately.
   */
  connectionsPerServer: 10_000,
  /** Maximum time of a TLS handshake with a broker. */
  tlsHandshakeMs: 10_000,
  pageSize: 1_000,
  /**
   * Number of the newest batches that a partition remembers for each idempotent producer. A retry of a remembered batch
   * gets the original offset.
   */
  producerBatchesKept: 5,
  /** Maximum number of idempotent producers that a partition remembers. Default of `producers.perPartitionMax`. */
  producersPerPartition: 10_000,
  /**
   * Maximum number of named producers in a cluster. They are part of the cluster metadata, which every broker keeps in
   * memory.
   */
  namedProducers: 10_000,
  /** Maximum number of producer ids that one request can reserve. */
  producerIdsAtOnce: 1_000,
  /**
   * Maximum number of producer ids that one port of a broker gives to one user in a second. Administrators have no
   * limit.
   */
  producerIdsPerSecond: 2_000,
  /**
   * Upper bound for the sequences and epochs of a producer. A producer must begin a new epoch before its sequences
   * reach this value.
   */
  sequenceMax: 0x7fff_ffff,
  /** Default of `journal.appendBytesMax`, the maximum size of an append that is written to the journal. */
  journalAppendBytes: 32 * KIB,
  streamHeartbeatMs: 5_000,
  /**
   * Maximum number of consumer groups in a cluster. They are part of the cluster metadata, which every broker keeps in
   * memory.
   */
  groups: 10_000,
  membersPerGroup: 10_000,
  /** Approximate maximum size of all consumer groups together in a snapshot of the cluster metadata. */
  groupsBytes: 32 * MIB,
  topicsPerSubscription: 1_000,
  memberIdLength: 64,
  groupSessionTimeoutMs: 10_000,
  groupSessionTimeoutMsMin: 1_000,
  groupSessionTimeoutMsMax: 1_800_000,
  /** Maximum number of offsets that one request can commit, fetch or look up. */
  offsetsPerRequest: 1_000,
  /** Maximum number of consumer groups whose committed offsets one partition keeps. */
  groupsPerPartition: 1_000,
} as const;

/**
 * The limits of queue groups. Those "per partition" bound the replicated state of a partition, and thereby its memory
 * and snapshots.
 */
export const queueLimits = {
  priority: 9,
  /** 366 days. Also the maximum of retry delays and of the time for deduplication. */
  delayMs: 31_622_400_000,
  /** Ten years, like the limit of RabbitMQ. */
  ttlMs: 315_360_000_000,
  /** Maximum size of a job id or a tenant. */
  nameBytes: 128,
  /** Default time during which a job id makes later records with this id duplicates. */
  deduplicateMs: 300_000,
  leaseMs: 10_000,
  leaseMsMin: 500,
  leaseMsMax: 43_200_000,
  /** Longer descriptions of errors are cut. */
  errorLength: 500,
  /**
   * Cannot rise without a feature level, because replicas decide with it. The groups of AMQP queues therefore do not
   * count, and `amqpLimits.storedQueues` bounds them.
   */
  groups: 10_000,
  groupsPerTopic: 100,
  /** The tenants of a group that are paused, or whose last start still counts for their rate. */
  tenantsPerPartition: 2_000_000,
  /** Maximum size of the filters of all groups together. They are part of the cluster metadata. */
  filtersBytes: 4 * MIB,
  schedules: 10_000,
  /** Maximum number of occurrences that a schedule with `missed: "all"` is behind. Older ones are dropped. */
  missedOccurrences: 1_000,
  /** Maximum size of the records of all schedules together. They are part of the cluster metadata. */
  schedulesBytes: 16 * MIB,
  scheduleRecordBytes: 64 * KIB,
  scheduleIntervalMsMin: 100,
  /** Maximum number of jobs in one lease, one settlement, one list, or one request about dead letters. */
  jobsAtOnce: 1_000,
  /** Maximum number of records with options in one batch. The result can then name each of them as a duplicate. */
  jobsPerBatch: 100_000,
  leasedPerPartition: 1_000_000,
  /**
   * Approximate maximum size of the jobs of one group and partition that have a history: retries, and dead letters that
   * hold a key or are not written yet.
   */
  triedBytesPerPartition: 8 * MIB,
  /**
   * The same for the requeued messages of a served queue. It exceeds the histories of as many jobs as can be leased.
   */
  requeuedBytesPerPartition: 64 * MIB,
  /**
   * Maximum number of unfinished records with a delay, a priority or an expiry. Further delayed records are refused.
   */
  marksPerPartition: 4_000_000,
  jobIdsPerPartition: 1_000_000,
} as const;

/** For a worker that reaches all partitions through one broker. */
export const relayedWorkLimits = {
  jobsPerWorker: 10_000,
  /** No further messages of a worker are read while this many of its results wait for their commit. */
  settlingJobs: 50_000,
  /**
   * The leaders get no credit while this many bytes wait for the client. From `waitingBytesMax` on, the jobs that still
   * arrive are released.
   */
  waitingBytes: MIB,
  waitingBytesMax: 16 * MIB,
  /**
   * The time for which a leader that does not answer keeps room from the others. It is longer for a leader whose last
   * jobs were slow.
   */
  patienceMsMin: 200,
  patienceMsMax: 10_000,
  /** The longest time for which a slow leader yields to the others. */
  restMsMax: 8_000,
  tickMs: 500,
  renewMsMax: 2_000,
  /**
   * A link to a leader is reopened after this time without an answer. A client may stay silent for at least as long.
   */
  silenceMs: 3_000,
  retryDelayMsMin: 20,
  retryDelayMsMax: 250,
  settleRetryMs: 50,
  /**
   * A broker that reaches neither a leader nor the controller for this time ends the work. Half a default lease is left
   * for the return through another.
   */
  cutOffMs: 5_000,
  /** The time for which a closed worker's last results are still sent. */
  closeMs: 5_000,
  /** The number of leases that are remembered as ended before they have arrived. Most never arrive. */
  unreceivedLeases: 1_000,
} as const;

/**
 * The limits of filters. With them, a byte of a key or header takes fewer than 100 steps, and a record fewer than
 * 10,000 more.
 */
export const filterLimits = {
  keyBytes: KIB,
  /** The states of a pattern are the bits of one integer. */
  keyLevels: 30,
  whereBytes: 4 * KIB,
  /** Maximum nesting of parentheses and NOT. */
  depth: 16,
  /** A list of IN counts as one comparison, and each of its items as a value. */
  comparisons: 32,
  values: 256,
  /** Maximum number of the patterns of LIKE, and their size together. */
  likes: 16,
  likeBytes: 512,
  /** Maximum number of different filters on one stream. */
  perStream: 100,
  /** The work of a matcher after which its caller yields to the event loop: a few milliseconds at most. */
  stepsPerTurn: 1_000_000,
} as const;

/** The limits of the writes that a broker batches for its clients (`server/routing/streams/write`). */
export const writeLimits = {
  /** Maximum time from the arrival of records in their queue until their outcome. It covers several elections. */
  timeoutMs: 30_000,
  /** Maximum number of records in one write. Each may have job options. */
  recordsPerWrite: queueLimits.jobsPerBatch,
  /** Maximum size of one write with the options of its jobs. */
  writeBytes: limits.peerMessageBytes - MIB,
  /** Size up to which writes share a batch. */
  sharedBatchBytes: MIB,
  /** Size of a partition's queue above which its writers wait. */
  queueBytes: 4 * MIB,
  /** Size of the large writes in all queues above which the unsent records of an ended session are discarded. */
  largeBytes: 64 * MIB,
  /**
   * Size of the large writes in all queues above which further ones are refused. Protocols stop reading long before.
   */
  largeBytesMax: 256 * MIB,
  /** Maximum number of writes of one connection or stream that wait behind an earlier one. */
  waitingPerSession: 10_000,
  /** An unused queue is freed after one to two of these periods. */
  idleMs: 30_000,
  /** A Send stream reads no further request while this many of its requests or records are unanswered. */
  requestsPerStream: 1_024,
  recordsPerStream: 65_536,
} as const;

/** The limits of transactions. */
export const transactionLimits = {
  /** Default time from the first write of a transaction until the cluster aborts it. */
  timeoutMs: 15_000,
  timeoutMsMin: 100,
  timeoutMsMax: 900_000,
  /** Maximum number of partitions in which one transaction has records, offsets or jobs. */
  participants: 10_000,
  /** Maximum number of offsets and leases in one request. */
  progressPerRequest: 1_000,
  /** Time after which a coordinator may forget a producer that has ended no transaction. */
  producerIdleMs: 3_600_000,
  /**
   * Time for which an idle producer is reused. A commit with a forgotten one has an unknown outcome, and a full
   * coordinator forgets long before `producerIdleMs`.
   */
  producerReuseMs: 60_000,
  /** Above this number, a coordinator forgets the longest idle producers of the users who have the most. */
  producersPerCoordinator: 10_000,
  /**
   * Above this number, a coordinator also forgets Kafka's transactional ids that were used within `producerIdleMs`.
   * Replicas decide with it, so a change needs a feature level.
   */
  transactionalIdsPerCoordinator: 50_000,
  /** Maximum number of committed transactions of one coordinator whose markers are not in all participants yet. */
  committingPerCoordinator: 50_000,
  /** Maximum size of a transactional id of Kafka's clients. */
  transactionalIdBytes: 1_024,
  /** Maximum number of open transactions in a list. */
  listed: 100,
} as const;

/** The limits of Kafka's groups. A coordinator is one partition of their internal topic. */
export const kafkaGroupLimits = {
  /** Maximum size of the id of a group, of a static member's instance id, and of the name of a protocol. */
  idBytes: 1_024,
  groupsPerCoordinator: 5_000,
  /**
   * Maximum size of the members and offsets that a coordinator stores. Replicas decide with it, so a change needs a
   * feature level.
   */
  storedBytesPerCoordinator: 12 * MIB,
  /** Maximum size of the members in a coordinator's memory, including those that are not stored yet. */
  memberBytesPerCoordinator: 16 * MIB,
  membersPerGroup: 2_000,
  /** Maximum size of the members of a classic group, with their subscriptions and assignments in base64. */
  memberBytesPerGroup: 3 * MIB,
  protocolsPerMember: 32,
  /** Maximum size of one change of a group. */
  stepBytes: 4 * MIB,
  /** Maximum length of the text beside a committed offset. Kafka has the same default. */
  offsetMetadataLength: 4_096,
  /** The number of such texts that fit into a message between brokers, even if every character is escaped. */
  offsetMetadataAtOnce: 100,
  sessionTimeoutMsMin: 1_000,
  sessionTimeoutMsMax: 1_800_000,
} as const;

/** The limits of users, rules and quotas. They are part of the cluster metadata, which every broker keeps in memory. */
export const accessLimits = {
  /** Maximum size of a principal with a host or the subject of a certificate. */
  principalBytes: 512,
  users: 50_000,
  /** Maximum size of all users together, with their roles and tokens, in a snapshot of the cluster metadata. */
  usersBytes: 32 * MIB,
  /** Maximum length of the name of a stored user or of its role. */
  nameLength: 128,
  /** Maximum size of the name of a user or role in a JWT. */
  jwtNameBytes: 255,
  rolesPerUser: 64,
  /** Maximum size of the notes of a user in one request. */
  notesBytes: MIB,
  rolesPerJwt: 256,
  passwordLengthMin: 8,
  passwordBytes: 1_024,
  /** 30 days. */
  keepOldPasswordMs: 2_592_000_000,
  tokensPerUser: 100,
  tokenDescriptionLength: 200,
  /** 100 years. */
  tokenLifetimeMs: 3_155_760_000_000,
  rules: 50_000,
  /** Maximum number of rules that one request can add, and that it can remove. */
  rulesPerRequest: 1_000,
  quotas: 20_000,
  clientIdLength: 128,
} as const;

/** The limits of the list of connections. */
export const connectionLimits = {
  /** The period in which a broker samples the counters of its connections. A rate covers one to two periods. */
  sampleMs: 5_000,
  /** Maximum number of listed subscriptions of a connection. */
  subscriptions: 100,
  /** The subscription of a single request is listed for at least this time, which is the longest wait of a fetch. */
  requestListedMs: 60_000,
  /** Maximum number of listed users of a connection, besides the latest. */
  otherUsers: 10,
  /** Maximum length of a text that selects connections. */
  selectionLength: 255,
  /** A broker that has not listed its connections within this time is reported as missing. */
  reportMs: 2_000,
  /** The time in which the calls of a closed connection can finish. */
  closeGraceMs: 1_000,
} as const;

/** A certificate is reported from this time before it expires. deploy/alerts.yml has the same time. */
export const CERTIFICATE_WARNING_MS = 30 * 86_400_000;

/** Defaults of the `timing` settings. Consensus counts time in ticks. */
export const timing = {
  tickMs: 50,
  heartbeatTicks: 2,
  /**
   * Ticks without a message from the leader after which a follower starts an election. A random number of ticks below
   * this value is added.
   */
  electionTicks: 20,
  /** The maximum number of ticks between the loss of the connection to the leader and a pre-vote. */
  suspicionTicks: 3,
  /** Idle ticks after which a busy replica set sleeps. */
  quiesceTicks: 20,
  /** Idle ticks after which a replica set sleeps if a single request has woken it. */
  quiesceTicksMin: 1,
} as const;

assert(limits.batchBytes >= limits.recordBytes + 64 * KIB, "the largest record fits into a batch");
assert(
  limits.largeMessageBytes >= limits.largeBatchBytes + limits.responseBytes + 2 * MIB,
  "a large batch fits into a message that is otherwise full",
);
assert(limits.responseBytes >= limits.batchBytes + 64 * KIB, "a usual batch fits into a response");
assert(
  limits.offsetsPerRequest * (limits.errorBytes + KIB / 2) <= limits.responseBytes + MIB,
  "a response with an error for each offset fits into the 4 MiB of gRPC",
);
assert(
  limits.recordsAnsweredEach * 20 <= limits.responseBytes + MIB,
  "a response with a result for each record fits into the 4 MiB of gRPC",
);
assert(limits.requestBytes >= limits.batchBytes + 64 * KIB, "a usual batch fits into a request");
assert(limits.peerMessageBytes >= limits.batchBytes + MIB, "a usual batch fits into a message between brokers");
assert(
  kafkaGroupLimits.stepBytes + MIB <= limits.peerMessageBytes,
  "the largest change of a group fits into a message between brokers",
);
assert(timing.heartbeatTicks * 3 <= timing.electionTicks, "three heartbeats fit into an election timeout");
assert(
  transactionLimits.producerIdleMs >= 2 * transactionLimits.timeoutMsMax,
  "a producer is not forgotten during its longest transaction",
);

export const backupLimits = {
  /** The longest pause of commits. It is below the default timeout of a transaction. */
  pauseMsMax: 10_000,
  /** The numbers of partitions, ranges of finished jobs, dead letters and carried records in one message. */
  partitionsAtOnce: 100,
  rangesAtOnce: 10_000,
  deadLettersAtOnce: 500,
  carriedAtOnce: 5_000,
  /** The size of a page of job details, and the rescheduled jobs of a group in it. */
  detailsBytes: MIB,
  movedAtOnce: 2_000,
  /** The size of the batches in one response, unless the first one is larger. */
  exportBytes: MIB,
  /** The unfinished jobs of a restored group before its last finished one. Every 32,768 of them take memory. */
  unfinishedMax: 2 ** 32,
} as const;

/** The streams of JSON values between brokers. */
export const lineLimits = {
  heartbeatMs: 1_000,
  /** A pipe between two brokers is closed after this many heartbeats without a byte. */
  silentHeartbeats: 4,
} as const;

/** The range of `balance.rebuildAfterMs`. */
export const REBUILD_AFTER_MS = { min: 1_000, max: 30 * 86_400_000 } as const;
