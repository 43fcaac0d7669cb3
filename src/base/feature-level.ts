/**
 * The feature level selects the formats and features that a cluster uses. Every broker announces the newest level that
 * it supports. The level of a cluster can rise only when all of its brokers support the new level.
 *
 * | Level | Adds |
 * | --- | --- |
 * | 1 | The formats and the protocol of release 0.1.0. |
 * | 2 | Entries, partition snapshots, metadata commands and data folders of version 2. All brokers accept forwarded requests at their peer address. |
 * | 3 | Queue groups and schedules, their entries and snapshot section, and record indexes in frames. |
 * | 4 | Transactions, their entries and snapshot sections, and the expiry of producer names. |
 * | 5 | Users, tokens, access rules and quotas in the cluster metadata. |
 * | 6 | Moves of replicas, states and removal of brokers, other voters of the metadata, compaction, and appends at a given offset. |
 * | 7 | Kafka's record batches, groups and transactions, and the Kafka addresses of brokers. |
 * | 8 | Merged batches, whose record index names their producers, and the machines of brokers. |
 * | 9 | Distinct keys with one hash, abandoned queue groups, whole copies of queues, and more below. Since `8f281569`; closed by release 0.3.0, `5ad6bde8`. |
 * | 10 | The constants below with this value. Since `f566b2d5`; closed by release 0.4.0, `5ee9a457`. |
 * | 11 | The constants below with this value. Since commit `308d97bc`. |
 */
export const OLDEST_FEATURE_LEVEL = 1;
export const NEWEST_FEATURE_LEVEL = 11;

/** A broker that supports this feature level accepts forwarded requests at its peer address. */
export const PEER_FORWARDING_LEVEL = 2;

export const QUEUES_LEVEL = 3;

export const TRANSACTIONS_LEVEL = 4;

export const SECURITY_LEVEL = 5;

/** Bindings, policies, dead-letter routes and schedules name the users on whose behalf they move records. */
export const AUTHORS_LEVEL = 10;

/** The names of stored users have capitals, colons and other characters that brokers of lower levels refuse. */
export const USER_NAMES_LEVEL = 10;

/** Growths of topics: their metadata commands, and the entry and the snapshot section of a fence. */
export const GROWTH_LEVEL = 10;

/** Data folders have format 3, in which small logs are in the database. */
export const SMALL_LOGS_LEVEL = 10;

export const OPERATIONS_LEVEL = 6;

export const KAFKA_LEVEL = 7;

export const MACHINES_LEVEL = 8;

export const MERGED_BATCHES_LEVEL = 8;

/** Leaders also merge Kafka batches, compressed batches, and batches with job options or append times. */
export const MERGED_KINDS_LEVEL = 9;

/**
 * A removal that leaves too few machines or racks is refused, unless the operator allows it. Brokers of lower levels
 * would drop that permission.
 */
export const DOMAIN_CHECK_LEVEL = 9;

/**
 * Full tables of producers and of their names keep room for every user. Brokers of lower levels would forget or refuse
 * other producers than their peers.
 */
export const PRODUCER_SHARES_LEVEL = 9;

/** The metadata keeps the last peer address of a removed founder. */
export const FORMER_FOUNDERS_LEVEL = 9;

/**
 * Jobs whose different keys have one hash run side by side. A leader of a lower level would free the hash when the
 * first of them ends.
 */
export const DISTINCT_KEYS_LEVEL = 9;

/** The grants of a queue group with a rate name their time, from which a new controller continues. */
export const RATE_MEMORY_LEVEL = 9;

/** The controller answers whether it has issued an id. A controller of a lower level does not know the request. */
export const ISSUED_IDS_LEVEL = 9;

/**
 * A leader answers with the first unfinished offset of a queue group. A leader of a lower level does not know the
 * request.
 */
export const QUEUE_POSITIONS_LEVEL = 9;

/** The controller describes the replicas of the metadata. A controller of a lower level does not know the request. */
export const DESCRIBE_QUORUM_LEVEL = 9;

/** The setting `abandonAfterMs` of queue groups, and the steps `unused` and `abandon`. */
export const ABANDONED_QUEUES_LEVEL = 9;

/**
 * Filters of subscriptions, fetches, consumer groups and queue groups. Brokers of lower levels would ignore a filter,
 * and deliver all records.
 */
export const FILTERS_LEVEL = 9;

/**
 * A copy takes finished jobs after the first unfinished one, dead letters that hold keys, hidden batches, and
 * milestones (copy.proto).
 */
export const WHOLE_COPIES_LEVEL = 9;

/**
 * A copy takes the attempts and due times of postponed jobs, the metadata of Kafka offsets, changed share
 * configurations, and the offsets of retained messages.
 */
export const EXACT_COPIES_LEVEL = 10;

/**
 * Brokers with this feature level obey the delay of a job that a worker returns without beginning it. Older ones would
 * offer the job again at once.
 */
export const DELAYED_RELEASE_LEVEL = 9;

/**
 * Brokers serve the streams of the public API at their peer address, so that a client can write, follow and work
 * through any broker.
 */
export const RELAY_LEVEL = 9;

/**
 * Brokers with this feature level list and close the connections of their clients. The level of the cluster does not
 * matter, because nothing is stored.
 */
export const CONNECTIONS_LEVEL = 9;

/**
 * The metadata stores the addresses of all listeners of a broker. Brokers of lower levels know only that of Kafka, and
 * would never remove the others.
 */
export const LISTENERS_LEVEL = 9;

/**
 * The topic setting `recordBytesMax`, frames above 8 MiB, and appends that travel in pieces. Brokers of lower levels
 * would take such a frame for damage.
 */
export const LARGE_RECORDS_LEVEL = 9;

/** The topic setting `timestampType`. A leader of a lower level would keep the timestamps of producers. */
export const APPEND_TIME_LEVEL = 9;

/**
 * A topic keeps the configurations that Kafka clients have set. Brokers of lower levels would replace all of them with
 * each change.
 */
export const KAFKA_CONFIGS_LEVEL = 9;

/**
 * Changes of single limits of a quota, and changes of a topic that require its version. Brokers of lower levels would
 * overwrite simultaneous changes.
 */
export const ATOMIC_EDITS_LEVEL = 9;

/**
 * Virtual hosts, exchanges and queues of AMQP in the metadata, the rules of their queue groups, and the messages
 * between brokers about temporary queues.
 */
export const AMQP_LEVEL = 9;

/** Default queue types of virtual hosts, the former TTLs of queues, and policies that apply exactly as in RabbitMQ. */
export const AMQP_RULES_LEVEL = 10;

/**
 * Durable auto-delete and server-named queues are stored, and a leader reports the dead letters that a deletion must
 * wait for.
 */
export const AMQP_DURABILITY_LEVEL = 10;

/** The declaration of an AMQP queue may name the broker that is to lead it. */
export const LOCAL_LEADERS_LEVEL = 10;

/**
 * The mappings of MQTT topics in the metadata, sessions and retained messages in partitions, and the messages between
 * brokers about them.
 */
export const MQTT_LEVEL = 9;

/**
 * Placeholders within a level of a rule, passwords from Mosquitto, and the command `drop-denied-mqtt`. Brokers of lower
 * levels would take such a placeholder for plain text, and miss a denial.
 */
export const MQTT_IMPORT_LEVEL = 10;

/** What RocketMQ clients need: half messages, deadlines of single jobs, and access keys. */
export const ROCKETMQ_LEVEL = 9;

/** What the Remoting clients of RocketMQ need: groups that a protocol coordinates, and delayed appends. */
export const REMOTING_LEVEL = 10;

/** RocketMQ push consumers ask for large batches. A broker of a lower level would give them to slow consumers too. */
export const PUSH_BATCHES_LEVEL = 10;

/** Consumer groups whose members a protocol coordinates, and capitals in the names of consumer groups. */
export const PROTOCOL_GROUPS_LEVEL = 10;

/** The settings of Kafka's share groups, and queue groups that begin at given offsets. */
export const SHARE_GROUPS_LEVEL = 9;

/**
 * Kept results, modes of job ids, retries of single jobs, limits for tenants, flows, and schedules that do not overlap.
 */
export const JOB_FEATURES_LEVEL = 9;

/** An MQTT coordinator builds restored sessions in slices: the step `draft`, and `usesDraft` in the step `restore`. */
export const RESTORE_DRAFTS_LEVEL = 10;

/** The demotions of jobs in record indexes, marks, leases and horizons, and the priorities of quorum queues. */
export const FINE_PRIORITIES_LEVEL = 10;

/** Exchanges of the type `x-consistent-hash`. A broker of a lower level could not route their messages. */
export const HASH_EXCHANGES_LEVEL = 10;

/** `splitsOverlaps` in the step `connect` of an MQTT coordinator. Older replicas would bind fewer packet ids. */
export const SPLIT_OVERLAPS_LEVEL = 10;

/** An MQTT session can have more than 1,000 subscriptions. Replicas take its backlog in another order of sources. */
export const LARGE_SESSIONS_LEVEL = 10;

/** An MQTT will has a `device`, by which a new connection finds it, and coordinators cancel wills and probe hosts. */
export const DEVICE_WILLS_LEVEL = 10;

/** `receives` in the step `ship` of an MQTT coordinator. Older replicas would leave those messages out of the batch. */
export const EARLY_BATCHES_LEVEL = 10;

/** `more` in the steps `receive` and `release` of an MQTT coordinator, which older replicas would ignore. */
export const JOINED_STEPS_LEVEL = 10;

/** The `levels` of an MQTT mapping. Brokers of lower levels would choose other partitions. */
export const MAPPING_LEVELS_LEVEL = 10;

/** `forgetsRelease` in the step `reschedule`. */
export const FETCHED_JOBS_LEVEL = 10;

/**
 * The backlog of restored flows, and the names of groups in partitions with flows: their steps, and their parts of
 * snapshots.
 */
export const WHOLE_FLOWS_LEVEL = 10;

/** Followers serve the readers in their racks, and exchange `hasReaders` and `isLagging` with their leaders. */
export const FOLLOWER_READS_LEVEL = 10;

/** A broker is a group member for the client of a Consume stream, on a line to the coordinator. */
export const CONSUME_LEVEL = 10;

/** A broker can be asked for the sources of its load. */
export const LOAD_LEVEL = 10;

/** Tiered storage: the settings of topics, and the entries and snapshot section about objects. */
export const TIERS_LEVEL = 9;

/**
 * The topic of a deleted AMQP queue stays while another queue has adopted it. Brokers of lower levels would delete both
 * queues.
 */
export const ADOPTED_TOPICS_LEVEL = 10;

/** The leader of an AMQP queue decides `if-empty` and `if-unused`, with the request and the step `close`. */
export const CLOSED_QUEUES_LEVEL = 10;

/**
 * The controller knows which brokers hold a lease on AMQP's objects. A controller of a lower level does not know the
 * request.
 */
export const LEASE_HOLDERS_LEVEL = 10;
/** An attached topic knows its cancelled and replaced jobs, and a restore can add records and groups to it. */
export const ATTACHED_JOBS_LEVEL = 10;

/** An entry with steps of queue groups has its tenants and results as bytes, after the JSON. */
export const STEP_COLUMNS_LEVEL = 10;

/** The claims in a request for the permits of tenants are numbers of variable length. */
export const SHORT_CLAIMS_LEVEL = 10;

/** Frequent requests between brokers travel over lines, and a broker can be asked for its version of AMQP's objects. */
export const LINE_CALLS_LEVEL = 10;

/** From this level on, a broker asks the others only for the rows of their statistics that may have changed. */
export const CHANGED_ROWS_LEVEL = 10;

/** The operation `impersonate` in a rule. A broker of a lower level could not remove such a rule. */
export const IMPERSONATE_LEVEL = 10;

/** A stored user can have notes, and `change-rules` a condition. Brokers of lower levels would drop both. */
export const USER_NOTES_LEVEL = 10;

/** A virtual host of AMQP can have a description and limits, and a broker can be asked for its share of a limit. */
export const AMQP_LIMITS_LEVEL = 10;

/** A broker can be asked for its AMQP channels. */
export const LISTED_CHANNELS_LEVEL = 10;

/** Messages cross between MQTT and an exchange. A broker of a lower level passes no will on, and drops their mark. */
export const CROSSING_LEVEL = 10;

/** A broker can be asked for the clients that write and read a topic. */
export const TOPIC_TRAFFIC_LEVEL = 10;

/** A get asks the leader of an AMQP queue for several messages at once. */
export const BATCHED_GETS_LEVEL = 10;

/** A drained broker hands no leadership to a sick one. An older one would hand back those that it gets from it. */
export const DISK_HEALTH_LEVEL = 11;

/** The notes on absent brokers, the moves of their rebuild, and the request for a broker's last contacts. */
export const REBUILD_LEVEL = 11;

/** A broker can be asked to verify its stored data, and for copies of the entries that another replica has lost. */
export const VERIFICATION_LEVEL = 11;

/** An MQTT coordinator stores the fences of its sources, so that a backlog keeps its order through a growth. */
export const MQTT_FENCES_LEVEL = 11;

/** Brokers can ask which Kafka groups wait for a child of a growth, and at which offsets their members fetch. */
export const HELD_FETCHES_LEVEL = 11;

/** The cluster stores the release whose defaults it uses. */
export const COMPATIBILITY_LEVEL = 11;

/** Authors have the ids of their users, and the metadata keeps the last rules of deleted users. */
export const FORMER_AUTHORS_LEVEL = 11;
