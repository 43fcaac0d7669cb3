/** The settings that make both sides comparable, and let later events happen within seconds. */

/** A sequence that logs in has one of them to itself. */
export const USERS = Array.from({ length: 12 }, (_, index) => `user${index}`);

export const KAFKA_SETTINGS = {
  "auto.create.topics.enable": false,
  "default.replication.factor": 3,
  "min.insync.replicas": 2,
  "auto.leader.rebalance.enable": false,
  "group.min.session.timeout.ms": 1_000,
  "group.consumer.assignment.interval.ms": 0,
  "group.consumer.assignor.offload.enable": false,
  "group.share.assignment.interval.ms": 0,
  "group.share.assignor.offload.enable": false,
  "group.share.min.record.lock.duration.ms": 1_000,
  "transaction.abort.timed.out.transaction.cleanup.interval.ms": 500,
  "log.retention.check.interval.ms": 1_000,
  "log.initial.task.delay.ms": 0,
  "log.cleaner.backoff.ms": 1_000,
  "log.cleaner.dedupe.buffer.size": 4 * 1024 * 1024,
  // A replica begins to fetch a new partition only after its present fetch has ended.
  "replica.fetch.wait.max.ms": 100,
  "replica.fetch.backoff.ms": 50,
  // A busy machine must not look like a failure.
  "broker.session.timeout.ms": 600_000,
  "replica.lag.time.max.ms": 600_000,
};

export const QUIRE_FLAGS = [
  "--auth-mode=optional",
  "--auth-allow-plaintext=true",
  "--kafka-initial-rebalance-delay-ms=0",
  "--retention-check-ms=1000",
];
