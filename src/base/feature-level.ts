/**
 * The features that need a feature level. The level of a cluster selects the formats and features that it uses. Every
 * broker announces the newest level that it supports, and the level of a cluster can rise only when all of them support
 * the new one.
 *
 * Code asks `supports` before it uses a feature, and refuses a request with `requireFeature` from `refusals.ts`.
 */
export const OLDEST_FEATURE_LEVEL = 1;
/** A broker serves only at this level or above, and links only to brokers that support it. */
export const FEATURE_LEVEL_MIN = 11;
export const NEWEST_FEATURE_LEVEL = 11;

/** The release that has closed each level, or will, and the first commit of the level. Index 0 is level 1. */
export const LEVEL_HISTORY: readonly { readonly release: string; readonly firstCommit: string }[] = [
  { release: "0.1.0", firstCommit: "3cdeabf" },
  { release: "0.2.0", firstCommit: "0550fa59" },
  { release: "0.2.0", firstCommit: "b1a8d14a" },
  { release: "0.2.0", firstCommit: "54dd6437" },
  { release: "0.2.0", firstCommit: "6922a93e" },
  { release: "0.2.0", firstCommit: "73b9140f" },
  { release: "0.2.0", firstCommit: "0b82a155" },
  { release: "0.2.0", firstCommit: "47557c10" },
  { release: "0.3.0", firstCommit: "8f281569" },
  { release: "0.4.0", firstCommit: "f566b2d5" },
  { release: "0.5.0", firstCommit: "308d97bc" },
];

export interface Feature {
  readonly level: number;
  /** Begins a refusal that names no subject of its own, up to the words "feature level". */
  readonly subject?: string;
  /** The area and the text for the manual's table of levels. Absent if users do not notice the feature. */
  readonly adds?: readonly [area: string, text: string];
}

export const supports = (cluster: number | { readonly featureLevel: number }, { level }: Feature): boolean =>
  (typeof cluster === "number" ? cluster : cluster.featureLevel) >= level;

/** Sorted by level. Only the newest level can get further features, and only until its release. */
const table = {
  /** Entries, partition snapshots, metadata commands and data folders of version 2. */
  acceptedTimes: { level: 2, adds: ["Formats", "the time of acceptance in log entries"] },
  /** A broker that supports this feature level accepts forwarded requests at its peer address. */
  peerForwarding: { level: 2, adds: ["Security", "forwarded requests that clients cannot forge"] },
  queues: {
    level: 3,
    subject: "queue groups, schedules and the options of jobs need",
    adds: ["Jobs", "queue groups, schedules and job options"],
  },
  transactions: {
    level: 4,
    subject: "transactions need",
    adds: ["Transactions", "transactions; expiry of unused producer names"],
  },
  security: {
    level: 5,
    subject: "users, tokens, rules and quotas need",
    adds: [
      "Security",
      "users, API tokens, access rules and quotas, so reach this level before you secure a running cluster",
    ],
  },
  operations: {
    level: 6,
    subject: "moving replicas and removing brokers need",
    adds: ["Operations", "partition moves; draining, replacing and removing brokers"],
  },
  compaction: { level: 6, subject: "compaction needs", adds: ["Topics", "compaction"] },
  /** Appends at a given offset. */
  copies: { level: 6, subject: "copies of partitions need", adds: ["Copies", "backups and mirrors"] },
  kafka: {
    level: 7,
    subject: "Kafka's groups need",
    adds: [
      "Kafka",
      "Kafka clients; capitals in topic names; rules that name such topics, or groups and producers with arbitrary text",
    ],
  },
  machines: { level: 8, adds: ["Operations", "several brokers per machine"] },
  mergedBatches: { level: 8, adds: ["Topics", "merging of small batches"] },
  /** Leaders also merge Kafka batches, compressed batches, and batches with job options or append times. */
  mergedKinds: {
    level: 9,
    adds: ["Topics", "merging of Kafka batches, compressed batches, and batches with job options or append times"],
  },
  /**
   * A removal that leaves too few machines or racks is refused, unless the operator allows it. Brokers of lower levels
   * would drop that permission.
   */
  domainCheck: { level: 9, adds: ["Operations", "the failure-domain check before a removal"] },
  /**
   * Full tables of producers and of their names keep room for every user. Brokers of lower levels would forget or
   * refuse other producers than their peers.
   */
  producerShares: {
    level: 9,
    adds: ["Security", "per-user shares of coordinators, producer names and transactional ids"],
  },
  /** The metadata keeps the last peer address of a removed founder. */
  formerFounders: { level: 9 },
  /**
   * Jobs whose different keys have one hash run side by side. A leader of a lower level would free the hash when the
   * first of them ends.
   */
  distinctKeys: { level: 9, adds: ["Jobs", "exact ordering by key"] },
  /** The grants of a queue group with a rate name their time, from which a new controller continues. */
  rateMemory: { level: 9 },
  /** The controller answers whether it has issued an id. A controller of a lower level does not know the request. */
  issuedIds: { level: 9 },
  /**
   * A leader answers with the first unfinished offset of a queue group. A leader of a lower level does not know the
   * request.
   */
  queuePositions: { level: 9 },
  /** The controller describes the replicas of the metadata. A controller of a lower level does not know the request. */
  describeQuorum: { level: 9, adds: ["Kafka", "`kafka-metadata-quorum.sh describe`"] },
  /** Queue groups that are abandoned after a time, and the steps `unused` and `abandon`. */
  abandonedQueues: { level: 9, subject: "abandoning a queue group needs", adds: ["Jobs", "abandoned groups"] },
  /**
   * Filters of subscriptions, fetches, consumer groups and queue groups. Brokers of lower levels would ignore a filter,
   * and deliver all records.
   */
  filters: { level: 9, subject: "filters need", adds: ["Topics", "filters"] },
  /**
   * A copy takes finished jobs after the first unfinished one, dead letters that hold keys, hidden batches, and
   * milestones (copy.proto).
   */
  wholeCopies: {
    level: 9,
    subject: "finished ranges, dead letters, hidden batches and milestones need",
    adds: ["Copies", "all finished jobs in mirrors"],
  },
  /**
   * Brokers with this feature level obey the delay of a job that a worker returns without beginning it. Older ones
   * would offer the job again at once.
   */
  delayedRelease: { level: 9 },
  /**
   * Brokers serve the streams of the public API at their peer address, so that a client can write, follow and work
   * through any broker.
   */
  relay: {
    level: 9,
    subject: "streams through any broker need",
    adds: [
      "Clients",
      "streams through any broker, and therefore `direct: false` and the Python client's `read` and `work`",
    ],
  },
  /**
   * Brokers with this feature level list and close the connections of their clients. The level of the cluster does not
   * matter, because nothing is stored.
   */
  connections: { level: 9 },
  /**
   * The metadata stores the addresses of all listeners of a broker. Brokers of lower levels know only that of Kafka,
   * and would never remove the others.
   */
  listeners: { level: 9, adds: ["Operations", "addresses of additional listeners"] },
  /**
   * The topic setting `recordBytesMax`, frames above 8 MiB, and appends that travel in pieces. Brokers of lower levels
   * would take such a frame for damage.
   */
  largeRecords: { level: 9, subject: "recordBytesMax needs", adds: ["Topics", "large records"] },
  /** The topic setting `timestampType`. A leader of a lower level would keep the timestamps of producers. */
  appendTime: { level: 9, subject: "timestamps of the append need", adds: ["Topics", "`timestampType`"] },
  /**
   * A topic keeps the configurations that Kafka clients have set. Brokers of lower levels would replace all of them
   * with each change.
   */
  kafkaConfigs: { level: 9 },
  /**
   * Changes of single limits of a quota, and changes of a topic that require its version. Brokers of lower levels would
   * overwrite simultaneous changes.
   */
  atomicEdits: { level: 9 },
  /**
   * Virtual hosts, exchanges and queues of AMQP in the metadata, the rules of their queue groups, and the messages
   * between brokers about temporary queues.
   */
  amqp: { level: 9, subject: "AMQP needs", adds: ["AMQP", "the protocol and its rules"] },
  /**
   * The mappings of MQTT topics in the metadata, sessions and retained messages in partitions, and the messages between
   * brokers about them.
   */
  mqtt: { level: 9, subject: "MQTT needs", adds: ["MQTT", "the protocol, fleets and rules for MQTT topics"] },
  /** What RocketMQ clients need: half messages, deadlines of single jobs, and access keys. */
  rocketmq: { level: 9, adds: ["RocketMQ", "the gRPC protocol"] },
  /** The settings of Kafka's share groups, and queue groups that begin at given offsets. */
  shareGroups: {
    level: 9,
    subject: "share groups need",
    adds: ["Kafka", "share groups, and queue groups in Kafka tools"],
  },
  /**
   * Kept results, modes of job ids, retries of single jobs, limits for tenants, flows, and schedules that do not
   * overlap.
   */
  jobFeatures: {
    level: 9,
    subject: "flows, unique and replacing jobs, and the retries of a single job need",
    adds: [
      "Jobs",
      "results, lookups, flows and the other [job features](jobs.md), also in the console; `ttl_ms`; capitals in group names",
    ],
  },
  /** Tiered storage: the settings of topics, and the entries and snapshot section about objects. */
  tiers: { level: 9, subject: "tiered storage needs", adds: ["Topics", "tiered storage"] },
  accessKeys: { level: 9, subject: "access keys need", adds: ["Security", "access keys"] },
  /** Bindings, policies, dead-letter routes and schedules name the users on whose behalf they move records. */
  authors: { level: 10, adds: ["Security", "authors of routes"] },
  /** The names of stored users have capitals, colons and other characters that brokers of lower levels refuse. */
  userNames: { level: 10, adds: ["Security", "more characters in user names"] },
  /** Growths of topics: their metadata commands, and the entry and the snapshot section of a fence. */
  growth: { level: 10, subject: "adding partitions with keepOrder needs", adds: ["Topics", "`--keep-order`"] },
  /** Data folders have format 3, in which small logs are in the database. */
  smallLogs: { level: 10, adds: ["Topics", "small logs without files"] },
  /**
   * A copy takes the attempts and due times of postponed jobs, the metadata of Kafka offsets, changed share
   * configurations, and the offsets of retained messages.
   */
  exactCopies: {
    level: 10,
    adds: ["Copies", "postponed jobs; changing or pruning a share group's `configs` in a cluster file"],
  },
  /**
   * Default queue types of virtual hosts, the former TTLs of queues, and policies that apply exactly as in RabbitMQ.
   */
  amqpRules: { level: 10, adds: ["AMQP", "default queue types; RabbitMQ's rules for policies"] },
  /**
   * Durable auto-delete and server-named queues are stored, and a leader reports the dead letters that a deletion must
   * wait for.
   */
  amqpDurability: { level: 10, adds: ["AMQP", "stored auto-delete and server-named queues"] },
  /** The declaration of an AMQP queue may name the broker that is to lead it. */
  localLeaders: { level: 10, adds: ["AMQP", "`x-queue-leader-locator`"] },
  /**
   * Placeholders within a level of a rule, passwords from Mosquitto, and the command `drop-denied-mqtt`. Brokers of
   * lower levels would take such a placeholder for plain text, and miss a denial.
   */
  mqttImport: {
    level: 10,
    adds: ["MQTT", "imports from Mosquitto; rules with text around a placeholder such as `dev-%u`"],
  },
  /** What the Remoting clients of RocketMQ need: groups that a protocol coordinates, and delayed appends. */
  remoting: { level: 10, adds: ["RocketMQ", "the Remoting protocol"] },
  /** RocketMQ push consumers ask for large batches. A broker of a lower level would give them to slow consumers too. */
  pushBatches: { level: 10 },
  /** Consumer groups whose members a protocol coordinates, and capitals in the names of consumer groups. */
  protocolGroups: { level: 10, adds: ["Topics", "capitals in the names of consumer groups"] },
  /**
   * An MQTT coordinator builds restored sessions in slices: the step `draft`, and `usesDraft` in the step `restore`.
   */
  restoreDrafts: { level: 10 },
  /** The demotions of jobs in record indexes, marks, leases and horizons, and the priorities of quorum queues. */
  finePriorities: { level: 10, adds: ["AMQP", "exact priorities"] },
  /** Exchanges of the type `x-consistent-hash`. A broker of a lower level could not route their messages. */
  hashExchanges: { level: 10, subject: "a consistent-hash exchange needs", adds: ["AMQP", "`x-consistent-hash`"] },
  /** `splitsOverlaps` in the step `connect` of an MQTT coordinator. Older replicas would bind fewer packet ids. */
  splitOverlaps: { level: 10 },
  /** An MQTT session can have more than 1,000 subscriptions. Replicas take its backlog in another order of sources. */
  largeSessions: { level: 10, adds: ["MQTT", "large sessions"] },
  /** An MQTT will has a `device`, by which a new connection finds it, and coordinators cancel wills and probe hosts. */
  deviceWills: { level: 10, adds: ["MQTT", "recognition of devices by their wills"] },
  /**
   * `receives` in the step `ship` of an MQTT coordinator. Older replicas would leave those messages out of the batch.
   */
  earlyBatches: { level: 10 },
  /** `more` in the steps `receive` and `release` of an MQTT coordinator, which older replicas would ignore. */
  joinedSteps: { level: 10 },
  /** The `levels` of an MQTT mapping. Brokers of lower levels would choose other partitions. */
  mappingLevels: { level: 10, subject: "the levels of a mapping need", adds: ["MQTT", "mappings with `--levels`"] },
  /** `forgetsRelease` in the step `reschedule`. */
  fetchedJobs: { level: 10 },
  /**
   * The backlog of restored flows, and the names of groups in partitions with flows: their steps, and their parts of
   * snapshots.
   */
  wholeFlows: { level: 10, adds: ["Copies", "whole flows"] },
  /** Followers serve the readers in their racks, and exchange `hasReaders` and `isLagging` with their leaders. */
  followerReads: { level: 10, adds: ["Topics", "reads from followers"] },
  /** A broker is a group member for the client of a Consume stream, on a line to the coordinator. */
  consume: {
    level: 10,
    subject: "Consume needs",
    adds: ["Clients", "the `Consume` stream, and therefore `consume` in the Python client"],
  },
  /** A broker can be asked for the sources of its load. */
  load: { level: 10 },
  /**
   * The topic of a deleted AMQP queue stays while another queue has adopted it. Brokers of lower levels would delete
   * both queues.
   */
  adoptedTopics: { level: 10 },
  /** The leader of an AMQP queue decides `if-empty` and `if-unused`, with the request and the step `close`. */
  closedQueues: { level: 10, adds: ["AMQP", "atomic `if-empty` and `if-unused`"] },
  /**
   * The controller knows which brokers hold a lease on AMQP's objects. A controller of a lower level does not know the
   * request.
   */
  leaseHolders: { level: 10 },
  /** An attached topic knows its cancelled and replaced jobs, and a restore can add records and groups to it. */
  attachedJobs: { level: 10, adds: ["Copies", "restores onto attached topics"] },
  /** An entry with steps of queue groups has its tenants and results as bytes, after the JSON. */
  stepColumns: { level: 10 },
  /** The claims in a request for the permits of tenants are numbers of variable length. */
  shortClaims: { level: 10 },
  /**
   * Frequent requests between brokers travel over lines, and a broker can be asked for its version of AMQP's objects.
   */
  lineCalls: { level: 10 },
  /** From this level on, a broker asks the others only for the rows of their statistics that may have changed. */
  changedRows: { level: 10 },
  /** The operation `impersonate` in a rule. A broker of a lower level could not remove such a rule. */
  impersonate: {
    level: 10,
    subject: "the operation impersonate needs",
    adds: ["Security", "the operation `impersonate`"],
  },
  /** A stored user can have notes, and `change-rules` a condition. Brokers of lower levels would drop both. */
  userNotes: {
    level: 10,
    subject: "a note of a user needs",
    adds: ["AMQP", "setting tags and permissions in the management API"],
  },
  /** A virtual host of AMQP can have a description and limits, and a broker can be asked for its share of a limit. */
  amqpLimits: {
    level: 10,
    subject: "a limit or description of a virtual host needs",
    adds: ["AMQP", "limits of users and virtual hosts, and descriptions and tags of virtual hosts, also in imports"],
  },
  /** A broker can be asked for its AMQP channels. */
  listedChannels: {
    level: 10,
    subject: "the list of channels needs",
    adds: ["AMQP", "listing channels in the management API"],
  },
  /** Messages cross between MQTT and an exchange. A broker of a lower level passes no will on, and drops their mark. */
  crossing: { level: 10, subject: "mqtt.exchange needs", adds: ["MQTT", "`mqtt.exchange`"] },
  /** A broker can be asked for the clients that write and read a topic. */
  topicTraffic: { level: 10, adds: ["Console", "the clients of all brokers among a topic's writers and readers"] },
  /** A get asks the leader of an AMQP queue for several messages at once. */
  batchedGets: { level: 10 },
  /** A drained broker hands no leadership to a sick one. An older one would hand back those that it gets from it. */
  diskHealth: { level: 11 },
  /** The notes on absent brokers, the moves of their rebuild, and the request for a broker's last contacts. */
  rebuild: { level: 11, adds: ["Operations", "automatic rebuilds"] },
  /** A broker can be asked to verify its stored data, and for copies of the entries that another replica has lost. */
  verification: {
    level: 11,
    adds: ["Operations", "`quire verify start`, and the repair of damaged entries that a verification finds"],
  },
  /** An MQTT coordinator stores the fences of its sources, so that a backlog keeps its order through a growth. */
  mqttFences: { level: 11, adds: ["MQTT", "backlogs that keep their order when partitions are added"] },
  /** Brokers can ask which Kafka groups wait for a child of a growth, and at which offsets their members fetch. */
  heldFetches: { level: 11, adds: ["Kafka", "groups without offsets get the partitions of `--keep-order` at once"] },
  /** The step `end-epoch` of Kafka's transactional ids, and `followsEnd` in their snapshot. */
  transactionEpochs: { level: 11, adds: ["Kafka", "a new epoch for each transaction (`transaction.version` 2)"] },
  /** `isRoomy` in the step `init` of Kafka's transactional ids. Older replicas would refuse ids, or forget others. */
  manyTransactionalIds: { level: 11, adds: ["Kafka", "300,000 transactional ids instead of 60,000"] },
  /** Rules with hosts, subjects or Kafka's further operations. A broker of a lower level would miss such a denial. */
  kafkaAcls: {
    level: 11,
    subject: "a rule with a host, a certificate's subject or an operation of Kafka needs",
    adds: ["Security", "rules for hosts and certificate subjects; all operations of Kafka's ACLs"],
  },
  /** A broker can be asked for the virtual hosts and the tuning of its AMQP connections. */
  listedConnections: {
    level: 11,
    subject: "the list of a virtual host's connections needs",
    adds: ["AMQP", "the virtual host, state and tuning of connections in the management API"],
  },
  /** Brokers can ask each other for the connection of a RocketMQ request, and pass its reply on. */
  remotingReplies: { level: 11, adds: ["RocketMQ", "replies to requests that have arrived at another broker"] },
  /** Idle replicas are closed, keep a row in their record, and are announced to the other brokers. */
  parking: { level: 11, adds: ["Operations", "parked partitions"] },
  /** The cluster stores the release whose defaults it uses. */
  compatibility: {
    level: 11,
    subject: "a stored compatibility needs",
    adds: ["Operations", "`quire cluster compatibility --set`"],
  },
  /** Authors have the ids of their users, and the metadata keeps the last rules of deleted users. */
  formerAuthors: { level: 11, adds: ["Security", "routes that outlive their authors"] },
  /** An older broker accepts a certificate only for the node id that it names. */
  machineCertificates: {
    level: 11,
    subject: "one certificate for all brokers of a machine needs",
    adds: ["Security", "one certificate for all brokers of a machine"],
  },
  /** An older broker ignores the key, and an older leader forgets other producers before those of keys. */
  idempotencyKeys: { level: 11, subject: "idempotency keys need", adds: ["Clients", "idempotency keys"] },
  /** `notBeforeMs` in the steps and snapshots of MQTT coordinators. An older replica would keep other timestamps. */
  retainedDates: { level: 11 },
  /** A job's token ends with the start of the cluster's id. An older broker refuses such a token. */
  clusterInTokens: { level: 11 },
  /** `concurrency` in the reports on queue groups. While a report lacks it, no job counts as prefetched. */
  workerConcurrency: { level: 11 },
} as const;

export const features: Readonly<Record<keyof typeof table, Feature>> = table;
