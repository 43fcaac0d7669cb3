import type { Release } from "../support/released-version.js";

/**
 * The files of each release's `test` that use only its public interface: the entry points of the package, the command,
 * and gRPC. A file that the next release has not changed is listed only there. Most files that start three brokers,
 * such as `system/public-protocol`, are left out: they race real deadlines.
 */
export const RELEASED_TESTS: Readonly<Record<Release, readonly string[]>> = {
  "0.1.0": ["cli/commands", "client/read", "system/stubs", "client/consume", "cli/groups", "client/produce"],
  "0.2.0": [
    "system/examples",
    "frameworks/nestjs",
    "frameworks/fastify",
    "cli/commands/group",
    "cli/commands/produce-consume",
    "cli/commands/topic",
    "client/connect",
    "client/consume/consumer",
    "client/option-checks",
    "client/produce/send-all",
    "client/queue/queue",
    "client/queue/worker",
    "client/read/reader",
    "client/registry/protobuf-check",
    "client/serializers",
    "client/table/table",
    "outbox/outbox",
    "testing/clock",
  ],
  "0.3.0": [
    "system/examples",
    "system/live-sensors",
    "frameworks/nestjs",
    "frameworks/fastify",
    "cli/commands/group",
    "cli/commands/produce-consume",
    "cli/commands/topic",
    "client/bullmq/patterns.slow",
    "client/connect",
    "client/consume/consumer",
    "client/filters",
    "client/handlers/dead-letters",
    "client/options/option-checks",
    "client/produce/producer",
    "client/produce/send-all",
    "client/queue/batches",
    "client/queue/job-lookup.slow",
    "client/queue/worker",
    "client/read/reader",
    "client/registry/protobuf-check",
    "client/registry/schemas",
    "client/request/request",
    "client/schema/topic-schema",
    "client/shared/serializers",
    "client/table/table",
    "client/transaction/attempt-commit",
    "client/transaction/hold-progress",
    "testing/clock",
    "testing/faults",
  ],
  "0.4.0": [
    "cli/commands/group.slow",
    "cli/commands/produce-consume.slow",
    "cli/commands/topic",
    "client/bullmq/patterns.slow",
    "client/connect",
    "client/consume/consume-options",
    "client/consume/consumer.slow",
    "client/consume/transactional-commits",
    "client/filters.slow",
    "client/frameworks/fastify.slow",
    "client/frameworks/nestjs.slow",
    "client/handlers/dead-letters",
    "client/options/option-checks",
    "client/produce/producer",
    "client/produce/send-all",
    "client/queue/batches",
    "client/queue/job-lookup.slow",
    "client/queue/queue",
    "client/queue/worker",
    "client/read/reader.slow",
    "client/registry/protobuf-check",
    "client/registry/schemas",
    "client/request/request.slow",
    "client/schema/topic-schema.slow",
    "client/shared/serializers",
    "client/table/table",
    "client/transaction/attempt-commit",
    "client/transaction/hold-progress",
    "protocols/mqtt/system/live-sensors.slow",
    "protocols/together/system/examples.slow",
    "testing/clock.slow",
    "testing/faults",
  ],
};

/** These tests replace or call internal functions. */
const INTERNAL = [
  "a table loses a key whose tombstone was removed before",
  "a table that loads does not visit every partition",
  "the time to catch up is unknown",
];

/**
 * The beginnings of the names of tests that do not run, because they race real time or do not test the installed
 * package. A released test cannot be repaired.
 */
export const LEFT_OUT: Readonly<Record<Release, readonly string[]>> = {
  "0.1.0": [
    // These race real time.
    "Ctrl-C ends producing once what was sent is acknowledged",
    "a second member gets its share",
    "commits are gathered",
    "a consumer that does not take, on a stream that breaks",
    "the metadata stream is opened at another broker",
    "a produce stream to another broker than the leader",
    // This calls internal functions.
    "durations are told in two units",
  ],
  "0.2.0": [
    // These race real time.
    "a second member begins in its partition",
    "an error of onProgress ends its sendAll",
    "sendAll lets the event loop run",
    "a pending send keeps the process alive",
    "the memory stays bounded if the program takes no records",
    "the metadata watch moves to another broker",
    ...INTERNAL,
  ],
  "0.3.0": [
    // This races real time.
    "a second member begins in its partition",
    ...INTERNAL,
  ],
  "0.4.0": [
    // This races real time.
    "a second member begins in its partition",
    ...INTERNAL,
    // These replace a method of the internal `OffsetLookup`.
    "a table has a key that was compacted for a later record in a child",
    "a table does not keep a deleted key that a former leader",
  ],
};
