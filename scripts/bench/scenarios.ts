/** All scenarios of `npm run bench`. Each backs a figure of the manual, or measures a property on which users rely. */

import { missingJava } from "./java.ts";
import { amqpQueues } from "./loads/amqp.ts";
import { bystander } from "./loads/bystander.ts";
import { compression } from "./loads/compression.ts";
import { coldBrokers, goClients, likeForLike } from "./loads/go-clients.ts";
import { delayedJobs, flows, jobs } from "./loads/jobs.ts";
import { type KafkaLoad, onKafka, onQuire } from "./loads/kafka-brokers.ts";
import { javaClients, javaTools } from "./loads/kafka-clients.ts";
import { machines } from "./loads/machines.ts";
import { httpClients, manyClients } from "./loads/many-clients.ts";
import { manyQueues } from "./loads/many-queues.ts";
import { mqttFanOut, mqttFleet, mqttIdle, mqttPairs, mqttPublish } from "./loads/mqtt.ts";
import { compaction, grow, growth, rollingRestart, scrape } from "./loads/operations.ts";
import { ordinaryDays } from "./loads/ordinary-day.ts";
import { overload } from "./loads/overload.ts";
import { parkedPartitions } from "./loads/parked-partitions.ts";
import { lacksPython, PYTHON_PARTS, pythonJobs } from "./loads/python-jobs.ts";
import {
  catchUp,
  coldRead,
  failover,
  idlePartitions,
  overTls,
  replace,
  restart,
  steady,
  throughOneAddress,
} from "./loads/quire-bench.ts";
import { racks } from "./loads/racks.ts";
import { rocketmq, rocketmqRemoting } from "./loads/rocketmq.ts";
import { smallPartitions } from "./loads/small-partitions.ts";
import { startup, testClusters } from "./loads/startup.ts";
import { filteredRead, manyConnections, streams } from "./loads/streams.ts";
import { tieredObjects } from "./loads/tiered-objects.ts";
import { missingMinio, tieredProduce, tieredRead, tieredReplace } from "./loads/tiers.ts";
import { smallTransactions, transform } from "./loads/transactions.ts";
import { baseline } from "./peers/baseline.ts";
import { bullmqFlows, bullmqJobs, bullmqPythonJobs, rabbitmqJobs } from "./peers/job-servers.ts";
import type { Scenario } from "./scenario.ts";

const KIB = { "record-bytes": "1KiB" };

const withJava = (title: string, client: KafkaLoad): Scenario => ({
  title,
  load: onQuire(client),
  peers: { kafka: onKafka(client) },
  obstacle: missingJava,
});

export const SCENARIOS: ReadonlyMap<string, Scenario> = new Map(
  Object.entries<Scenario>({
    "end-to-end-100": {
      title: "One producer and one consumer, 100 B records",
      ...steady("end-to-end", {}),
      peers: { kafka: onKafka(javaTools(100)) },
    },
    "end-to-end-1k": {
      title: "One producer and one consumer, 1 KiB records",
      ...steady("end-to-end", KIB),
      peers: { kafka: onKafka(javaTools(1_024)) },
    },
    "partitions-4": { title: "Like end-to-end-100, with 4 partitions", ...steady("end-to-end", { partitions: 4 }) },
    "partitions-64": { title: "Like end-to-end-100, with 64 partitions", ...steady("end-to-end", { partitions: 64 }) },
    tls: { title: "Like end-to-end-1k, over TLS", load: overTls(KIB) },
    latency: {
      title: "A steady 20,000 records/s of 1 KiB",
      ...steady("latency", { ...KIB, rate: 20_000 }, { rate: 500 }),
    },
    "one-at-a-time": {
      title: "One 1 KiB record at a time",
      ...steady("produce", { ...KIB, partitions: 1, "under-way": 1 }),
    },
    "many-senders": {
      title: "64 senders that share a client and await each 1 KiB record",
      ...steady("produce", { ...KIB, "under-way": 64 }),
    },
    "many-clients": {
      title: "64 separate clients that await each 1 KiB record",
      load: manyClients,
      peers: { baseline, kafka: onKafka(javaClients) },
    },
    "http-clients": {
      title: "64 HTTP clients with keep-alive that await each 1 KiB record",
      load: httpClients,
    },
    compression: {
      title: "One producer and one consumer, JSON records of 200 to 1,000 B, with each compression",
      load: compression,
    },
    spread: {
      title: "5,000 records/s spread over 1,000 partitions",
      ...steady("produce", { partitions: 1_000, keys: 10_000, rate: 5_000 }, { partitions: 10, rate: 500 }),
    },

    ...ordinaryDays,

    streams: {
      title: "Send and Follow at a broker that does not lead, 100 B records",
      load: streams("Follow", "follower"),
    },
    "streams-at-leader": { title: "Like streams, at the leader", load: streams("Follow", "leader") },
    "job-streams": {
      title: "Send and StreamJobs at a broker that does not lead, 100 B jobs",
      load: streams("StreamJobs", "follower"),
    },
    "job-streams-at-leader": { title: "Like job-streams, at the leader", load: streams("StreamJobs", "leader") },
    "many-connections": {
      title: "1,000 Send streams on their own connections that await each 100 B record",
      load: manyConnections,
    },
    "one-address": {
      title: "Like end-to-end-100, with direct: false and the address of one broker",
      load: throughOneAddress,
    },
    racks: { title: "A reader in the rack of one broker, beside a reader without a rack", load: racks },
    filter: { title: "A reader whose filter matches one record of 200 B in a hundred", load: filteredRead("broker") },
    "filter-in-reader": {
      title: "Like filter, with a reader that gets all records and chooses itself",
      load: filteredRead("reader"),
    },

    jobs: {
      title: "One sender and one worker, 100 B jobs",
      load: jobs({}),
      peers: { bullmq: bullmqJobs, rabbitmq: rabbitmqJobs },
    },
    "jobs-ordered": {
      title: "Like jobs, in the order of each of 10,000 keys",
      load: jobs({ keys: 10_000 }, { order: "key" }),
    },
    "jobs-results": {
      title: "Like jobs, with a stored result of about 30 B for each",
      load: jobs({ hasResults: true }, { keepFinished: { ms: 3_600_000 } }),
    },
    "jobs-tenants": {
      title: "Like jobs, with at most 10 at once and 1,000 a second for each of 10,000 tenants",
      load: jobs({ tenants: 10_000 }, { tenantLimits: { concurrency: 10, rate: 1_000 } }),
    },
    "python-jobs": {
      title: "One Python worker with a backlog of 100 B jobs",
      load: pythonJobs,
      parts: PYTHON_PARTS,
      peers: { bullmq: bullmqPythonJobs },
      obstacle: lacksPython,
    },
    "jobs-delayed": { title: "A million jobs that are due in random order within 50 s", load: delayedJobs },
    flows: {
      title: "Flows of ten children and a parent in another topic, which reads their results",
      load: flows,
      peers: { bullmq: bullmqFlows },
    },
    transactions: { title: "64 concurrent transactions of three 100 B records", load: smallTransactions },
    transform: { title: "Consume, transform and produce 1 KiB records in transactions", load: transform },

    "kafka-tools-100": withJava("Kafka's ProducerPerformance and ConsumerPerformance, 100 B records", javaTools(100)),
    "kafka-tools-1k": withJava("Kafka's ProducerPerformance and ConsumerPerformance, 1 KiB records", javaTools(1_024)),
    "kafka-many-clients": withJava("64 Java producers that await each 1 KiB record", javaClients),
    "go-many-clients": { title: "64 Kafka clients in Go that await each 1 KiB record", ...goClients },
    "like-for-like": { title: "A Kafka client in Go", ...likeForLike },
    "cold-brokers": {
      title: "Like go-many-clients, in the first ten seconds of new brokers and a minute later",
      ...coldBrokers,
    },

    "amqp-one-at-a-time": {
      title: "An AMQP publisher that awaits the confirm of each 1 KiB message, and a consumer",
      ...amqpQueues({ queues: 1, unconfirmed: 1 }),
    },
    "amqp-queues": {
      title: "6 AMQP queues, each with a publisher (500 unconfirmed 1 KiB messages) and a consumer (prefetch 500)",
      ...amqpQueues({ queues: 6, unconfirmed: 500 }),
    },

    "mqtt-publish-1": {
      title: "100 MQTT publishers that await each 100 B message with QoS 1, no subscriber",
      ...mqttPublish(1),
    },
    "mqtt-publish-20": { title: "Like mqtt-publish-1, with 20 messages in flight each", ...mqttPublish(20) },
    "mqtt-qos-1": {
      title: "Like mqtt-publish-20, with a subscriber for each publisher, and persistent sessions",
      ...mqttPairs(1),
    },
    "mqtt-qos-2": { title: "Like mqtt-qos-1, with QoS 2", ...mqttPairs(2) },
    "mqtt-fan-out": {
      title: "One publisher and 1,000 subscribers on one broker, QoS 0; each delivery counts",
      ...mqttFanOut,
    },
    "mqtt-idle": {
      title: "Idle MQTT connections with a subscription each on one broker (default: 14,000)",
      ...mqttIdle,
    },
    "mqtt-fleet": {
      title: "A broker with offline sessions and retained names is killed (default: 100,000 each)",
      load: mqttFleet,
    },

    rocketmq: {
      title: "64 senders that await each 1 KiB message and a push consumer, with RocketMQ's gRPC client for Java",
      ...rocketmq,
    },
    "rocketmq-remoting": {
      title: "64 senders that await each 1 KiB message and a push consumer, with RocketMQ's Remoting client for Java",
      ...rocketmqRemoting,
    },

    "tiered-produce": {
      title: "1 KiB records to a tiered and a local topic, at full speed and at 20,000 records/s",
      load: tieredProduce,
      obstacle: missingMinio,
    },
    "tiered-read": {
      title: "One partition from MinIO with 50 ms of latency, and from local files (default: 2 GB)",
      load: tieredRead,
      obstacle: missingMinio,
    },
    "tiered-replace": {
      title: "A new broker replaces a lost one with tiered history, without load (default: 20 GB)",
      load: tieredReplace,
      obstacle: missingMinio,
    },
    "tiered-objects": {
      title: "A broker restarts with generated, not uploaded, history in 100 partitions (default: a million objects)",
      load: tieredObjects,
    },

    "small-partitions": {
      title: "What a small partition costs each replica, from its creation to its deletion (default: 1,000)",
      load: smallPartitions,
    },
    "parked-partitions": {
      title: "Partitions with one record each rest, and all brokers are killed and started (default: 50,000)",
      load: parkedPartitions,
    },
    machines: { title: "The same load on three machines with one process each, and with four", ...machines },
    "many-queues": {
      title: "AMQP queues are declared and get fan-out messages, beside a bystander (default: 2,000)",
      ...manyQueues,
    },
    bystander: { title: "Two clients send 100 messages a second each, beside a heavy program", ...bystander },
    overload: { title: "AMQP publishers offer three times the messages that the cluster can take", load: overload },

    failover: { title: "A leader is killed at 20,000 records/s", ...failover },
    "cold-read": { title: "5 GB are read from disk beside a producer", ...coldRead },
    "catch-up": { title: "A broker that was down for a minute catches up under load", ...catchUp },
    replace: { title: "A new broker replaces a lost one with 2 GB under load", ...replace },
    restart: { title: "A broker with 5 GB in 1,000 partitions restarts", ...restart },
    "idle-partitions": { title: "1,000 idle partitions", ...idlePartitions },
    "rolling-restart": {
      title: "Three brokers with 48 partitions restart one after the other under load",
      load: rollingRestart,
    },
    grow: { title: "Three brokers with 1,000 partitions become six under load", load: grow },
    growth: { title: "A topic grows from 2 to 4 to 12 partitions with keepOrder under load", load: growth },
    compaction: { title: "An idle broker compacts 1 GB with a million keys", load: compaction },
    scrape: { title: "Prometheus reads the metrics of 1,000 partitions and 100 groups", load: scrape },
    startup: { title: "A new cluster starts, and a new process imports the client and connects", load: startup },
    "test-clusters": { title: "100 tests, each with a test cluster, a failover and a delayed job", load: testClusters },
  }),
);
