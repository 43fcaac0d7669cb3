/** The limits of AMQP. Sizes and counts are maxima. */
import { KIB, MIB } from "../../../base/limits.ts";

export const amqpLimits = {
  /** The size of a name, a routing key or a property: a short string of the protocol. */
  nameBytes: 255,
  /** The arguments of one exchange, queue or binding, and the definition of one policy. */
  argumentsBytes: 16_384,
  /**
   * The stored objects of a cluster. `storedBytes` counts their names and arguments, which are part of the cluster
   * metadata.
   */
  vhosts: 1_000,
  exchanges: 100_000,
  storedQueues: 50_000,
  storedBindings: 250_000,
  policies: 1_000,
  storedBytes: 32 * MIB,
  /** The description of a virtual host. */
  descriptionBytes: 1_024,
  /** The wait for another broker's share of `max-connections`, `max-channels` or `max-queues`. */
  usageMs: 1_000,
  /** The pattern of a policy. Matching takes at most one step for each instruction and each character of a name. */
  patternLength: 1_024,
  patternInstructions: 1_024,
  /** The consumers of one stored queue. They are part of its replicated state. */
  consumersPerQueue: 20_000,
  /**
   * The lease of a delivery. It is long, so that idle consumers renew rarely: a leader notices a lost broker by its
   * link instead.
   */
  leaseMs: 30_000,
  /**
   * The further consumers of a broker that has this many get a longer lease. Their price is that they notice a silently
   * broken stream later while they are idle.
   */
  shortLeaseConsumers: 500,
  longLeaseMs: 300_000,
  /**
   * A leader takes back a consumer's messages after this many of its ticks of a second without the consumer's stream
   * and the link to its broker, or without one of them.
   */
  goneTicks: 2,
  unreachableTicks: 8,
  /** The time for which a new leader waits for consumers that may hold uncommitted leases. */
  reclaimMs: 150,
  /**
   * The time for which a request about a stored queue waits for a leader, and a leader for the next message of a get.
   */
  leaderWaitMs: 30_000,
  getWaitMs: 5_000,
  /** The time for which an ending consumer waits for each answer of a leader. */
  leaveWaitMs: 5_000,
  /**
   * The time for which a stored auto-delete queue waits for a new consumer, after it has lost the last one with a
   * broker.
   */
  reconnectMs: 300_000,
  /** The deletion of a stored queue stops waiting for its dead letters when none has left for this time. */
  stalledLettersMs: 5_000,
  /** The changes of its TTL that a stored queue remembers. */
  formerTtls: 8,
  /** The time for which deliveries wait for a consumer whose room has shrunk. */
  surplusMs: 100,
  /** A consumer passes on its acknowledgements at most once in this time, unless somebody waits for them. */
  acknowledgementPauseMs: 20,
  /** The time for which a count, a get or a purge waits for the end of the transactions that it finds open. */
  markerWaitMs: 1_000,
  /** The nesting of tables and arrays. It bounds the recursion of the parser. */
  tableDepth: 100,
  /**
   * The dead letters of a stored queue that wait for their targets. Further expired or dropped messages stay in the log
   * until there is room.
   */
  dyingMessages: 20_000,
  /** The body of a message. RabbitMQ has the same default. */
  bodyBytes: 16 * MIB,
  /** The limits that the broker offers to a connection. RabbitMQ has the same defaults. */
  channels: 2_047,
  frameBytes: 128 * KIB,
  frameBytesMin: 4 * KIB,
  heartbeatMs: 60_000,
  /** The input of a connection that is read while its publishes or channels wait. */
  readAheadBytes: 128 * KIB,
  /** The memory of a connection's messages that wait for their queues, at which its publishes pause. */
  unconfirmedBytes: 64 * MIB,
  /** The messages that a channel accepts while earlier ones are on their way to many queues. They share the writes. */
  joiningBytes: 256 * KIB,
  /** The copies that a channel routes, and the work that it passes to queues, in one step. See `workOf`. */
  routedCopiesPerStep: 4_096,
  publishWorkPerStep: 512,
  /** The bindings that the messages of a channel examine in one step. */
  examinedBindingsPerStep: 16_384,
  /** A virtual host is deleted in portions of this many queues, because a command is applied in one turn. */
  deletedQueuesPerCommand: 1_000,
  /** The cost of creating or deleting a queue in the scheduler's window. Other declarations cost 1. */
  queueChangeCost: 4,
  /** The decoded headers of one message, times the number of its queues. Each copy is encoded separately. */
  copiedHeaderBytes: 256 * MIB,
  /** The header `amqp-types` of a record. A larger one is not decoded, because no frame could carry it. */
  typesHeaderBytes: 256 * KIB,
  /** A larger message stays in the request budget until it is written. */
  largeBodyBytes: 2 * MIB,
  /** The messages that a connection sends on several channels at once, and has not completed. */
  incompleteBytes: 128 * MIB,
  /**
   * The unsent output of a connection at which its consumers get no new credit, and the further replies at which its
   * requests wait.
   */
  unsentDeliveryBytes: 256 * KIB,
  unsentReplyBytes: 4 * MIB,
  /** The deadline of a declaration, a get or another request. */
  requestMs: 30_000,
  /** The time for which publishes wait before the client gets `connection.blocked`. */
  blockedAfterMs: 5_000,
  /**
   * The time for which the broker's `connection.close` waits for the last confirms. It is shorter than the grace that
   * an administrator's close allows.
   */
  closeWaitMs: 500,
  consumersPerChannel: 10_000,
  consumersPerConnection: 50_000,
  /**
   * The deliveries that a consumer without a prefetch limit may hold, and those of `basic.get` for each channel and
   * queue. It is the highest prefetch limit.
   */
  unacknowledgedMessages: 65_535,
  /** The deliveries to one consumer in a turn of the event loop. It bounds the credit that its queue gets. */
  deliveriesPerTurn: 1_000,
  /**
   * The time for which the consumers of a channel leave shared credit to each other, and for which one that has not
   * used it is then passed over.
   */
  prefetchTurnMs: 50,
  prefetchQuietMs: 500,
  /** A delivery without a consumer timeout is logged after this time. RabbitMQ would close its channel. */
  longHeldMs: 1_800_000,
  /**
   * The unsent output of a connection up to which consumers use the credit that they have, and up to which direct
   * replies are sent instead of dropped.
   */
  unsentGrantedBytes: 4 * MIB,
  unreadReplyBytes: 32 * MIB,
  /** The memory of the messages in one open transaction, and in all of a broker. */
  transactionBytes: 64 * MIB,
  openTransactionsBytes: 256 * MIB,
  /** The time in which a commit is tried again. It covers several elections. */
  commitMs: 30_000,
  /** The pause between attempts with messages that have met a full disk. */
  fullDiskRetryMs: 1_000,
  /**
   * The management API: the size of a request's head and body, and the requests that a broker answers at once. The body
   * also bounds the answer of a get.
   */
  managementHeadBytes: 32 * KIB,
  managementBodyBytes: 10 * MIB,
  managementRequests: 64,
  /** The values in the JSON of a request other than an import. Parsing blocks the event loop. */
  managementBodyValues: 20_000,
  /** The same for an import. An export of 10 MiB has about 700,000. */
  managementImportValues: 1_000_000,
  /** The messages of one get or move of an operator. */
  managementGetMessages: 1_000,
  /** A get over gRPC ends after this size, and cuts a body at it. Three times the size fit into a response. */
  shownMessageBytes: 1_000_000,
  /** The properties of a publish over gRPC, as JSON. */
  propertiesJsonBytes: 256 * KIB,
  /** One request of a move stops taking messages at this size or after this time. */
  moveBytes: 4 * MIB,
  moveMs: 1_000,
  /** The description of a queue or an exchange: the bindings that lead to it, and the wait for a queue's leader. */
  describedBindings: 100,
  describedCountMs: 2_000,
  /** The deadline of an import through the management API. */
  managementImportMs: 600_000,
  /** The consumers that one broker contributes to a list. */
  listedConsumers: 10_000,
  /** The same for channels, and for the details of connections. */
  listedChannels: 10_000,
  /** The arguments that a consumer keeps. Of a larger table, it keeps only those that have an effect. */
  consumerArgumentsBytes: 256,
  /** The records that a consumer of a stream reads at a time, and holds until it has room for them. */
  streamPortionBytes: MIB / 4,
  /** The time in which the leaders must look up the offsets of a stream. */
  streamLookupMs: 30_000,
  /**
   * A client divides an import into requests of this many entries or bytes. The entries that they refer to do not
   * count.
   */
  importEntriesAtOnce: 200,
  importBytesAtOnce: MIB,
  /** The entries in one request of an import over gRPC. */
  importEntries: 1_000,
  /** The changes that one import has under way. */
  importChangesAtOnce: 32,
} as const;

/** The limits of temporary queues, for each broker. */
export const temporaryLimits = {
  /** The messages of all queues together. One queue gets half at most. */
  messageBytes: 256 * MIB,
  queues: 50_000,
  bindings: 100_000,
  /** The arguments of all queues and bindings together. Every broker keeps a copy. */
  argumentBytes: 8 * MIB,
  deadLetterBatchBytes: MIB,
  deadLetterRetryMs: 500,
  /**
   * A name stays with its owner for this many election timeouts without a controller, and at least for `leaseMsMin`.
   */
  electionsPerLease: 5,
  leaseMsMin: 5_000,
  renewalsPerLease: 10,
  /** The controller waits for the duration of a lease times this factor. */
  leaseMargin: 1.1,
  /**
   * A broker trusts its copy of a directory for this time after a ping. While it routes, it pings again after `pingMs`.
   */
  currentMs: 1_000,
  pingMs: 200,
  redialMs: 200,
  /** A message between brokers. */
  chunkBytes: MIB / 4,
  /**
   * The unsent bytes of a link at which publishers and consumers wait, at which messages are refused, and at which the
   * link is closed.
   */
  backlogBytes: 2 * MIB,
  refusalBytes: 384 * MIB,
  linkBytes: 512 * MIB,
  /** The deliveries that are on their way to a consumer on another broker, or wait there. */
  consumerBytes: MIB,
} as const;
