import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type * as grpc from "@grpc/grpc-js";
import { isReason } from "../../src/base/errors.ts";
import { isInstalled } from "../support/all-methods.ts";
import { InProcessCluster, STEADY_LEADERS } from "../support/in-process-cluster.ts";
import {
  detailsOf,
  encode,
  failure,
  type Message,
  PlainClient,
  type ProtoField,
  type ProtoType,
  requestTypeOf,
} from "./plain-client.ts";
import { until } from "./test-cluster.ts";

/*
 * These tests change one field of a valid request at a time, to each value of its type that is likely to be wrong, and
 * send the request to the leader and to a broker that forwards it. The answer must be an error with a reason or, if the
 * value can be valid, a success. A refused request must not write a record.
 */

const TOPIC = "target";
const PRODUCE = "quire.v1.ProduceService.Produce";
/** The number of concurrent requests. */
const CONCURRENCY = 8;
/**
 * The leader gets every case. The broker that forwards gets every invalid one, and one in this many of the others,
 * because it runs the same checks.
 */
const FORWARD_EVERY = process.env["TEST_THOROUGH"] === "1" ? 1 : 5;
const body = encode("quire.v1.Records", { records: [{ value: Buffer.from("x") }] });
const batch = {
  base_timestamp_ms: 1_700_000_000_000,
  max_timestamp_ms: 1_700_000_000_000,
  record_count: 1,
  uncompressed_bytes: body.length,
  records: body,
};
const compaction = { cleanup: 1, compaction_lag_ms: 0, tombstone_retention_ms: 60_000 };
const settings = {
  retention_ms: 0,
  retention_bytes: 0,
  segment_bytes: 1 << 20,
  segment_age_ms: 0,
  flush_interval_ms: 5,
  batch_bytes_max: 2 << 20,
  record_bytes_max: 1 << 20,
  tiered: false,
  local_retention_ms: 0,
  local_retention_bytes: 0,
  ...compaction,
};
const at = { topic: TOPIC, partition: 0 };
const queue = { topic: "jobs", group: "workers" };

/** A valid request of each method. */
const requests: Readonly<Record<string, object>> = {
  "AdminService.CreateTopic": {
    topic: { name: "made", partitions: 1, replicas: 3, write_quorum: 2, read_quorum: 2, settings },
    validate_only: true,
  },
  "AdminService.GetTopic": { name: TOPIC },
  "AdminService.ListTopics": { page_size: 10, page_token: "", name_prefix: "" },
  "AdminService.UpdateTopic": {
    topic: {
      name: TOPIC,
      partitions: 3,
      write_quorum: 2,
      read_quorum: 2,
      settings: { ...settings, flush_mode: 1, timestamp_type: 1 },
    },
    update_mask: {
      paths: [
        "partitions",
        "write_quorum",
        "read_quorum",
        "settings.flush_mode",
        "settings.timestamp_type",
        ...Object.keys(settings).map((name) => `settings.${name}`),
      ],
    },
  },
  "AdminService.DeleteTopic": { name: "none" },
  "AdminService.TransferLeader": { ...at, node_id: 1 },
  "AdminService.TrimRecords": { ...at, before_offset: 0 },
  "ClusterService.GetMetadata": { topics: [TOPIC] },
  "ClusterService.WatchMetadata": { topics: [TOPIC] },
  "ProduceService.Append": {
    ...at,
    records: [
      {
        key: Buffer.from("k"),
        value: Buffer.from("v"),
        headers: [{ key: "h", value: Buffer.from("v") }],
        timestamp_ms: 1,
      },
    ],
    acks: 0,
  },
  "ProduceService.Produce": { batches: [{ correlation_id: 1, ...at, acks: 0, timeout_ms: 10_000, run: 1, batch }] },
  "FetchService.Fetch": { ...at, offset: 0, max_bytes: 1_000, min_bytes: 1, max_wait_ms: 10 },
  "FetchService.Subscribe": { add: { subscription_id: 1, ...at, position: { offset: 0 } } },
  "FetchService.Subscribe seek": { seek: { subscription_id: 1, position: { offset: 0 } } },
  "FetchService.Subscribe remove": { remove: { subscription_id: 1 } },
  "FetchService.Subscribe credit": { credit: { total_bytes: 1 } },
  "FetchService.ListOffsets": { queries: [{ ...at, position: { offset: 0 } }] },
  "GroupService.Join": {
    enter: {
      group: "billing",
      member_id: "a",
      instance_id: "i",
      client_id: "till 3",
      topics: [TOPIC],
      session_timeout_ms: 1_000,
      strategy: 2,
      holding: [{ ...at, generation: 1 }],
    },
  },
  "GroupService.CommitOffsets": { group: "nobody", member_id: "a", commits: [{ ...at, generation: 1, offset: 0 }] },
  "GroupService.FetchOffsets": { group: "none", member_id: "a", fetches: [{ ...at, generation: 0 }] },
  "GroupService.ListGroups": { page_size: 10, page_token: "", name_prefix: "" },
  "GroupService.DescribeGroup": { group: "none" },
  "GroupService.ResetOffsets": {
    group: "idle",
    topics: [{ topic: TOPIC, partitions: [0] }],
    position: { offset: 0 },
    validate_only: true,
  },
  "GroupService.DeleteGroup": { group: "none" },
  "QueueService.ConfigureQueue": {
    ...queue,
    settings: { failures_max: 3, retry_delay_ms_min: 1, rate_period_ms: 1_000 },
  },
  "QueueService.Take": { ...queue, max_jobs: 1, lease_ms: 1_000, max_wait_ms: 0 },
  "QueueService.DescribeQueue": queue,
  "QueueService.ListQueues": { ...queue, page_size: 10, page_token: "" },
  "QueueService.GetJob": { ...queue, job: { job_id: "j", place: { partition: 0, offset: 0 } } },
  "QueueService.AwaitJobs": {
    ...queue,
    group: "keeping",
    jobs: [{ job_id: "j", place: { partition: 0, offset: 0 } }],
    max_wait_ms: 0,
  },
  "QueueService.ListJobs": { ...queue, state: 1, page_size: 10, page_token: "" },
  "QueueService.CancelJob": { ...queue, place: { partition: 0, offset: 0 } },
  "QueueService.RescheduleJob": { ...queue, place: { partition: 0, offset: 0 } },
  "QueueService.ResolveDeadLetters": { ...queue, all: true, page_token: "" },
  "QueueService.DrainQueue": queue,
  "QueueService.DeleteQueue": { ...queue, group: "none" },
  "QueueService.SetSchedule": {
    schedule: { topic: queue.topic, name: "yearly", cron: "0 0 29 2 *", time_zone: "UTC", value: Buffer.from("v") },
  },
  "QueueService.ListSchedules": { topic: queue.topic, page_size: 10, page_token: "" },
  "MqttService.SetMqttMappings": { mappings: [{ filter: "a/#", topic: TOPIC }] },
  "MqttService.ListMqttClients": {},
  "MqttService.GetMqttClient": { client_id: "none" },
  "MqttService.DeleteMqttSession": { client_id: "none" },
  "MqttService.ListMqttSharedGroups": {},
  "MqttService.GetMqttSharedGroup": { filter: "$share/none/a" },
  "MqttService.ListMqttRetained": {},
  "MqttService.DeleteMqttRetained": { filter: "none/#" },
  "MqttService.ImportMqttUsers": { users: [{ name: "none", password_hash: "", roles: ["a"] }], dry_run: true },
  "TransactionService.RegisterProducer": { timeout_ms: 1_000, description: "" },
  "TransactionService.Transact": { topics: [{ topic: TOPIC, partition: 0, records: [{ value: Buffer.from("v") }] }] },
  "TransactionService.ListHalfMessages": { topic: TOPIC, state: "dead", page_size: 10, page_token: "" },
  "TransactionService.DecideHalfMessage": { topic: TOPIC, transaction_id: `0-${"0".repeat(32)}`, outcome: "discarded" },
  "StatisticsService.ListTopicStatistics": { page_size: 10, page_token: "", contains: "", order: 2 },
  "StatisticsService.ListPartitionStatistics": { topic: TOPIC, page_size: 10, page_token: "" },
  "StatisticsService.ListGroupStatistics": { page_size: 10, page_token: "", contains: "", topic: TOPIC, order: 2 },
  "StatisticsService.ListQueueStatistics": { page_size: 10, page_token: "", contains: "", topic: TOPIC, order: 2 },
  "StatisticsService.GetHistory": { topic: TOPIC, duration_ms: 60_000 },
};

/** Unusual values, which are valid for some fields. */
const UNUSUAL: Readonly<Record<string, readonly unknown[]>> = {
  TYPE_INT32: [0, 3, 10_001],
  TYPE_INT64: [0, 7],
  TYPE_FIXED32: [0],
  TYPE_STRING: ["", "none", "."],
  TYPE_BYTES: [Buffer.alloc(0), Buffer.from([0xff])],
};
/** Values that are invalid for all fields except `UNCHECKED`. */
const INVALID: Readonly<Record<string, readonly unknown[]>> = {
  TYPE_INT32: [-1, 2 ** 31 - 1, -(2 ** 31)],
  TYPE_INT64: [-1, "9007199254740993", "9223372036854775807", "-9223372036854775808"],
  TYPE_FIXED32: [2 ** 32 - 1],
  TYPE_ENUM: [99, -1, 2 ** 31 - 1],
  TYPE_STRING: ["a b", "a/b", "../up", "nul\u0000", "\u{1F4A5}", "a".repeat(250), "x".repeat(100_000)],
  TYPE_BYTES: [Buffer.alloc(1_100_000, 7), Buffer.alloc(2_200_000, 7)],
};
/** Fields that accept any value: the client's own, and those that the broker sets and ignores in requests. */
const UNCHECKED = [
  /^topic\.(topic_id|created_ms|version)$/,
  /^batches\[0\]\.(correlation_id|run|batch\.(base_offset|term))$/,
  /^enter\.client_id$/,
  /\.(job_id|tenant|key_hash)$/,
  /^(job_id|description|idempotency_key)$/,
  // Keys are any bytes, and so are their patterns. Any character can separate their levels.
  /(^|\.)filter\.(key|separator)$/,
  // Any text. A route whose author is no user is suspended.
  /^(search|authorship\.authors\[0\]\.user)$/,
  /\.kafka_configs\[0\]\.value$/,
  // The name of a rack or of an AMQP queue is any short text.
  /^((add\.)?rack|display_name)$/,
  // An import answers an invalid name with the outcome "skipped", and goes on with the other users.
  /^users\[0\]\.name$/,
  // Filters are nearly any text, and a request that changes nothing may have any version.
  /^(mappings\[0\]\.filter|filter|expected_version)$/,
  // Ignored outside of `Records`; a set of bits that later clients may extend; any text.
  /(\.raw_key|^(add\.)?kafka_compressions|^kafka_group)$/,
  /^(name_prefix|contains|user|((topics\[0\]\.)?records\[0\]|schedule)\.headers\[0\]\.key|schedule\.(next_ms|problem))$/,
];

const SET_BY_BROKER = /^(topic\.(partition_states|amqp_queue|growths|display)|schedule\.(held_by|authorship))/;
/** An update ignores fields that are not in its mask. */
const isIgnored = (method: string, field: string): boolean =>
  method.endsWith("UpdateTopic") && /^topic\.(replicas$|settings\.kafka_configs)/.test(field);

interface Case {
  readonly field: string;
  readonly value: string;
  readonly request: Message;
  readonly isInvalid: boolean;
}
type WithValue = (value: unknown) => Message;

/** Above the limit of every list. Batches have no limit, and each gets an answer of its own, which takes time. */
const tooManyOf = (field: string): number => (field === "batches" ? 1_100 : 10_100);

/** Returns the request with one change, for each field, also of nested messages, and each value. */
function* casesOf(type: ProtoType, valid: Message, path = ""): Generator<Case> {
  const fields = type.fields();
  for (const field of fields) {
    const name = path === "" ? field.name : `${path}.${field.name}`;
    const given = valid[field.name];
    const replaced = fields.filter(
      (other) => other === field || (field.oneof !== undefined && other.oneof === field.oneof),
    );
    const rest: Message = Object.fromEntries(
      Object.entries(valid).filter(([other]) => replaced.every((gone) => gone.name !== other)),
    );
    const withValue: WithValue = (value) => ({ ...rest, [field.name]: value });
    if (given !== undefined) yield { field: name, value: "left out", request: rest, isInvalid: false };
    if (!field.isRepeated) {
      yield* valuesOf(field, given, name, withValue);
      continue;
    }
    const [first, ...others] = given ?? [];
    yield { field: name, value: "none", request: withValue([]), isInvalid: false };
    if (first !== undefined)
      yield {
        field: name,
        value: "too many",
        request: withValue(Array.from({ length: tooManyOf(name) }, () => first)),
        isInvalid: false,
      };
    yield* valuesOf(field, first, `${name}[0]`, (value) => withValue([value, ...others]));
  }
}

function* valuesOf(
  { type, message }: ProtoField,
  given: Message,
  field: string,
  withValue: WithValue,
): Generator<Case> {
  if (message === undefined) {
    for (const value of UNUSUAL[type] ?? [])
      yield { field, value: describe(value), request: withValue(value), isInvalid: false };
    const isUnchecked = UNCHECKED.some((free) => free.test(field));
    for (const value of INVALID[type] ?? [])
      yield { field, value: describe(value), request: withValue(value), isInvalid: !isUnchecked };
    return;
  }
  yield { field, value: "empty", request: withValue({}), isInvalid: false };
  if (SET_BY_BROKER.test(field)) return;
  for (const inner of casesOf(message, given ?? {}, field)) yield { ...inner, request: withValue(inner.request) };
}

const describe = (value: unknown): string => {
  const text = Buffer.isBuffer(value) ? `${value.length} bytes` : JSON.stringify(value);
  return text.length > 40 ? `${text.slice(0, 20)}… (${text.length})` : text;
};

let cluster: InProcessCluster;
/** The preferred leader of the requests' partition. The cluster would take the leadership from any other broker. */
let leaderId: number;
/** The clients of that broker and of one that forwards. */
let clients: PlainClient[];
before(async () => {
  cluster = await InProcessCluster.start({ flags: STEADY_LEADERS });
  await cluster.untilComplete();
  leaderId = await createTarget();
  const addresses = cluster.addresses.filter((_, index) => index + 1 === leaderId);
  addresses.push(...cluster.addresses.filter((_, index) => index + 1 !== leaderId).slice(0, 1));
  clients = addresses.map((address) => new PlainClient(address));
  await clients[0]?.ask("quire.v1.AdminService.CreateTopic", { topic: { name: queue.topic, partitions: 1 } });
  await clients[0]?.ask("quire.v1.QueueService.ConfigureQueue", {
    ...queue,
    group: "keeping",
    settings: { keep_finished_ms: 60_000 },
  });
  // Creates generation 1, which the requests below use. Brokers wait for a generation that they do not know yet.
  const moved = await clients[0]?.ask("quire.v1.GroupService.ResetOffsets", {
    group: "moved",
    topics: [{ topic: TOPIC }],
    position: { offset: 0 },
  });
  assert.deepEqual(
    moved?.answers.map(({ error }: Message) => error),
    [null, null, null],
  );
});
after(async () => {
  for (const client of clients) client.close();
  await cluster[Symbol.asyncDispose]();
});

/** Returns the preferred leader of the topic's first partition. */
async function createTarget(): Promise<number> {
  const client = new PlainClient(cluster.addresses[0] ?? "");
  try {
    await client.ask("quire.v1.AdminService.CreateTopic", { topic: { name: TOPIC, partitions: 3 } });
    const { metadata } = await client.ask("quire.v1.ClusterService.GetMetadata", { topics: [TOPIC] });
    return metadata.topics[0].partitions[0].replica_node_ids[0];
  } finally {
    client.close();
  }
}

const reasonOf = (part: Message): string => (part.error ? detailsOf(part.error).ErrorInfo.reason : "ok");

/** Returns the outcome of each batch. A refusal of the whole stream is the only outcome. */
async function outcomesOfBatches(client: PlainClient, request: Message): Promise<string[]> {
  const answers = await client.allAnswers(PRODUCE, request);
  if (answers instanceof Error) return [failure(answers).ErrorInfo.reason];
  return answers.flatMap(({ results }) => results.map(reasonOf));
}

/**
 * Returns "ok" or the reason of the error, wherever it is in the response. @throws Error for an error without a reason
 */
async function outcomeOf(client: PlainClient, method: string, request: Message): Promise<string> {
  // A valid request follows on a stream, because some requests have no response.
  const add = { add: { subscription_id: 99, ...at, position: { offset: 0 } } };
  const answer = await client.firstAnswer(method, request, ...(method.endsWith("Subscribe") ? [add] : []));
  if (answer instanceof Error) return failure(answer as grpc.ServiceError).ErrorInfo.reason;
  const parts = [answer.results, answer.records, answer.answers, answer.end].flat();
  return reasonOf(parts.find((part) => part?.error) ?? {});
}

/**
 * Makes the first client's broker the leader, and returns its outcome. An earlier test may have moved the leadership,
 * and a new leader serves only after its first commit.
 */
async function outcomeOnLeader(first: PlainClient, method: string, request: Message): Promise<string> {
  let outcome = "";
  await until(`broker ${leaderId} serves as the leader`, async () => {
    outcome = await outcomeOf(first, "quire.v1.AdminService.TransferLeader", { ...at, node_id: leaderId });
    if (outcome === "ok") outcome = await outcomeOf(first, method, request);
    return !["NOT_READY", "NOT_LEADER", "LEADER_UNKNOWN"].includes(outcome);
  });
  return outcome;
}

const endOf = async (client: PlainClient): Promise<number> => {
  const queries = [0, 1, 2].map((partition) => ({
    topic: TOPIC,
    partition,
    position: { named: "NAMED_POSITION_LATEST" },
  }));
  const { answers } = await client.ask("quire.v1.FetchService.ListOffsets", { queries });
  return answers.reduce((sum: number, { offset }: Message) => sum + offset, 0);
};

const hasProducer = ({ producer_id, idempotency_key, batches }: Message): boolean =>
  idempotency_key !== undefined ||
  Number(producer_id ?? 0) > 0 ||
  (batches ?? []).some(({ batch }: Message) => Number(batch?.producer_id ?? 0) > 0);

for (const [name, valid] of Object.entries(requests).filter(([method]) => isInstalled(method))) {
  test(`${name} refuses an invalid value of any field with a reason, on any broker`, async () => {
    const method = `quire.v1.${name.split(" ")[0]}`;
    const [first] = clients;
    assert.ok(first !== undefined);
    // The request itself must be valid, except that its object may not exist. Otherwise its error would hide those of
    // the changed fields.
    assert.match(
      await outcomeOnLeader(first, method, valid),
      /^(ok|TOPIC_NOT_FOUND|SUBSCRIPTION_NOT_FOUND|GROUP_NOT_FOUND|SESSION_NOT_FOUND|HALF_MESSAGE_NOT_FOUND|NOT_COORDINATOR)$/,
    );
    const before = await endOf(first);
    let written = 0;
    let unknown = 0;
    const problems: string[] = [];
    const cases = [...casesOf(requestTypeOf(method), valid)].flatMap((each, number) =>
      (each.isInvalid || number % FORWARD_EVERY === 0 ? clients : [first]).map((client) => ({ client, ...each })),
    );
    // These run last, because they create the topic, and TOPIC_EXISTS would then hide whether a value is refused.
    cases.sort((a, b) => Number(b.field === "validate_only") - Number(a.field === "validate_only"));
    const worker = async (): Promise<void> => {
      for (let next = cases.pop(); next !== undefined; next = cases.pop()) {
        const { client, field, value, request, isInvalid } = next;
        const asking =
          method === PRODUCE ? outcomesOfBatches(client, request) : Promise.all([outcomeOf(client, method, request)]);
        // A batch has one record.
        const records = method === PRODUCE ? 1 : (request.records?.length ?? 0);
        for (const outcome of await asking.catch((error) => [String(error)])) {
          if (!isReason(outcome) && outcome !== "ok") problems.push(`${field} ${value}: ${outcome}`);
          if (outcome === "INTERNAL" || (isInvalid && outcome === "ok" && !isIgnored(method, field)))
            problems.push(`${field} ${value}: ${outcome}`);
          // A repeated sequence of a producer is acknowledged without being written.
          if (outcome === "ok" && !hasProducer(request)) written += records;
          else if (outcome === "ok" || outcome === "WRITE_OUTCOME_UNKNOWN") unknown += records;
        }
      }
    };
    await Promise.all(Array.from({ length: CONCURRENCY }, worker));
    assert.deepEqual(problems, []);
    if (!method.startsWith("quire.v1.ProduceService.")) return;
    const grown = (await endOf(first)) - before;
    assert.ok(
      grown >= written && grown <= written + unknown,
      `${written} records were acknowledged, ${unknown} may have been written, and ${grown} exist`,
    );
  });
}
