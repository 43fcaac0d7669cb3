/**
 * Arbitrary messages of the methods that have a hand-written codec. Both this codec and the generated one take them.
 */
import * as fc from "../support/fast-check.ts";

export const int64 = fc.oneof(
  fc.integer(),
  fc.maxSafeInteger(),
  fc.constantFrom(
    0,
    1,
    -1,
    127,
    128,
    2 ** 28 - 1,
    2 ** 28,
    2 ** 31,
    2 ** 32 - 1,
    2 ** 32,
    2 ** 35,
    2 ** 49,
    Number.MAX_SAFE_INTEGER,
    Number.MIN_SAFE_INTEGER,
  ),
);
export const int32 = fc.oneof(fc.integer(), fc.constantFrom(0, 1, -1, 2 ** 31 - 1, -(2 ** 31)));
export const text = fc.string({ unit: "grapheme", maxLength: 40 });
export const bytes = fc.uint8Array({ maxLength: 300 }).map((array) => Buffer.from(array));
/** Makes objects with a prototype, like those that the codecs return. */
export const record = <T extends object>(model: { [Key in keyof T]: fc.Arbitrary<T[Key]> }): fc.Arbitrary<T> =>
  fc.record(model, { noNullPrototype: true }) as fc.Arbitrary<T>;
const orNull = <T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T | null> => fc.option(arbitrary, { nil: null, freq: 3 });

export const batch = record({
  baseOffset: int64,
  term: int64,
  baseTimestampMs: int64,
  maxTimestampMs: int64,
  recordCount: int32,
  compression: int32,
  uncompressedBytes: int32,
  producerId: int64,
  producerEpoch: int32,
  baseSequence: int32,
  priority: int32,
  crc32: fc.option(fc.integer({ min: 0, max: 2 ** 32 - 1 }), { nil: undefined }),
  body: bytes,
  isKafkaBatch: fc.boolean(),
});
const leader = record({ nodeId: int32, address: text, term: int64, topicId: text });
const position = fc.oneof(
  record({ position: fc.constant("offset" as const), offset: int64 }),
  record({ position: fc.constant("timestampMs" as const), timestampMs: int64 }),
  record({ position: fc.constant("named" as const), named: int32 }),
  fc.constant({}),
);
const status = record({
  code: int32,
  message: text,
  details: fc.array(record({ type_url: text, value: bytes }), { maxLength: 3 }),
});

const jobOptions = record({
  priority: int32,
  delayMs: int64,
  deliverAtMs: int64,
  expiresAtMs: int64,
  jobId: text,
  deduplicateMs: int64,
  tenant: text,
});
const job = fc.oneof(
  record({ position: int32, options: orNull(jobOptions) }),
  record({ position: int32, keyHash: fc.integer({ min: 0, max: 2 ** 32 - 1 }), options: orNull(jobOptions) }),
);
const jobs = fc.array(job, { maxLength: 3 });
const duplicates = fc.array(
  fc.oneof(
    record({ position: int32, originalOffset: int64 }),
    record({ position: int32, originalOffset: int64, original: record({ partition: int32, offset: int64 }) }),
  ),
  { maxLength: 3 },
);

export const produceRequest = record({
  batches: fc.array(
    record({
      correlationId: int64,
      topic: text,
      partition: int32,
      acks: int32,
      timeoutMs: int32,
      batch: orNull(batch),
      run: int64,
      jobs,
      transactional: fc.boolean(),
      routedBy: fc.nat(10_000),
      topicId: fc.string(),
    }),
    {
      maxLength: 4,
    },
  ),
});
export const produceResponse = record({
  results: fc.array(
    record({
      correlationId: int64,
      baseOffset: int64,
      appendTimeMs: int64,
      replicasOnDisk: int32,
      leader: orNull(leader),
      error: orNull(status),
      duplicates,
      participant: int64,
    }),
    {
      maxLength: 4,
    },
  ),
});
export const fetchRequest = record({
  topic: text,
  partition: int32,
  offset: int64,
  maxBytes: int32,
  minBytes: int32,
  maxWaitMs: int32,
  uncommitted: fc.boolean(),
  kafkaCompressions: int32,
});
export const fetchResponse = record({
  batches: fc.array(batch, { maxLength: 4 }),
  highWatermark: int64,
  logStartOffset: int64,
  nextOffset: int64,
  leader: orNull(leader),
});
const step = <Name extends string, T>(name: Name, arbitrary: fc.Arbitrary<T>) =>
  arbitrary.map((value) => ({ step: name, [name]: value }) as { step: Name } & Record<Name, T>);
export const subscribeRequest = fc.oneof(
  step(
    "add",
    record({
      subscriptionId: int64,
      topic: text,
      partition: int32,
      position: orNull(position),
      uncommitted: fc.boolean(),
      kafkaCompressions: int32,
      maxBytes: int64,
    }),
  ),
  step("seek", record({ subscriptionId: int64, position: orNull(position) })),
  step("remove", record({ subscriptionId: int64 })),
  step("credit", record({ totalBytes: int64 })),
  step("grant", record({ subscriptionId: int64, bytes: int64 })),
  fc.constant({}),
);
export const subscribeResponse = fc.oneof(
  step("batches", record({ subscriptionId: int64, batches: fc.array(batch, { maxLength: 4 }), highWatermark: int64 })),
  step("started", record({ subscriptionId: int64, offset: int64, leader: orNull(leader), topicId: text })),
  step("caughtUp", record({ subscriptionId: int64, offset: int64 })),
  step("end", record({ subscriptionId: int64, error: orNull(status), leader: orNull(leader) })),
  step("heartbeat", fc.constant({})),
  fc.constant({}),
);

const some = <T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(arbitrary, { maxLength: 3 });
/** A message with or without an `optional` field. */
const withOptional = <T extends object>(
  model: { [Key in keyof T]: fc.Arbitrary<T[Key]> },
  name: string,
  arbitrary: fc.Arbitrary<number>,
) => fc.oneof(record(model), record({ ...model, [name]: arbitrary }));
const leasedJobs = { partition: int32, leaseId: int64, offsets: some(int64) };
const settlement = withOptional(
  {
    ...leasedJobs,
    id: int64,
    outcome: int32,
    error: text,
    delayMs: int64,
    results: some(bytes),
    stack: text,
    pauseTenantMs: int64,
    tenant: int64,
  },
  "progress",
  fc.double(),
);
const open = withOptional({ queueId: int64, workerId: text, description: text, leaseMs: int32 }, "concurrency", int32);
export const workRequest = withOptional(
  { open: orNull(open), settlements: some(settlement), ping: int64, leave: fc.boolean() },
  "creditTotal",
  int64,
);
const columns = {
  baseTimestampsMs: some(int64),
  earlierAttempts: some(int32),
  priorities: some(int32),
  jobIds: some(text),
};
export const workResponse = withOptional(
  {
    reminders: some(record(leasedJobs)),
    leases: some(
      record({
        ...leasedJobs,
        ...columns,
        records: bytes,
        alone: fc.boolean(),
        expiresMs: some(int64),
        sentMs: int64,
        wantsResults: fc.boolean(),
        tenants: some(int64),
      }),
    ),
    lost: some(record(leasedJobs)),
    cancelled: some(record(leasedJobs)),
    askedBack: some(record(leasedJobs)),
    results: some(
      record({
        id: int64,
        late: some(int64),
        lost: some(int64),
        settled: some(int64),
        error: orNull(status),
        leader: orNull(leader),
      }),
    ),
    pong: int64,
  },
  "waitingPriority",
  int32,
);

const appendRecord = fc.record(
  {
    key: bytes,
    value: bytes,
    headers: fc.array(record({ key: text, value: bytes }), { maxLength: 2 }),
    timestampMs: int64,
    job: orNull(jobOptions),
  },
  { requiredKeys: [] },
);
const appendRecords = fc.array(appendRecord, { maxLength: 3 });
export const appendRequest = fc.record(
  {
    topic: text,
    partition: int32,
    records: appendRecords,
    acks: int32,
    producerId: int64,
    producerEpoch: int32,
    baseSequence: int32,
    byPartition: fc.boolean(),
    transactional: fc.boolean(),
    routedBy: fc.nat(10_000),
    topicId: fc.string(),
  },
  { requiredKeys: [] },
);
export const sendRequest = fc.record(
  { topic: text, partition: int32, records: appendRecords, stopOnError: fc.boolean() },
  { requiredKeys: [] },
);
export const transactRequest = record({
  topics: fc.array(fc.record({ topic: text, partition: int32, records: appendRecords }, { requiredKeys: [] }), {
    maxLength: 3,
  }),
  progress: orNull(record({ jobTokens: fc.array(text, { maxLength: 2 }) })),
});
