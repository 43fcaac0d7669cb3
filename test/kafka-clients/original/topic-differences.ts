import { ZERO_UUID } from "../../../src/protocols/kafka/protocol/empty-values.ts";
import { ErrorCode } from "../../../src/protocols/kafka/protocol/error-codes.ts";
import type { Difference } from "../../support/finder/difference.ts";
import { anyOf, besideError, codes, field, inStep, isEmpty, isPositive } from "./covers.ts";
import type { Step } from "./step.ts";

const SHOWING = "CreateTopics|DescribeConfigs";
const SETTING = "CreateTopics|AlterConfigs|IncrementalAlterConfigs";
const DESCRIBING = "Metadata|ListOffsets|OffsetFetch";
const INVALID_DEFINITION = [
  "INVALID_CONFIG",
  "INVALID_REQUEST",
  "INVALID_PARTITIONS",
  "INVALID_REPLICATION_FACTOR",
  "INVALID_REPLICA_ASSIGNMENT",
] as const;
const DEFAULTS = "(flush\\.\\w+|segment\\.bytes|max\\.message\\.bytes|message\\.timestamp\\.after\\.max\\.ms)";

export const TOPIC_DIFFERENCES: readonly Difference<Step>[] = [
  {
    area: "Configurations",
    inQuire:
      "The defaults of `flush.messages`, `flush.ms`, `segment.bytes`, `max.message.bytes` and " +
      "`message.timestamp.after.max.ms` differ. All defaults have the source `DEFAULT_CONFIG`, and one synonym.",
    reason: "They show [what Quire does](docs/reference/kafka.md#topic-configuration).",
    covers: anyOf(
      (mismatch) =>
        field(SHOWING, `${DEFAULTS}\\.(synonyms\\.)?value`)(mismatch) &&
        /"(configSource|source)":5/.test(JSON.stringify(mismatch.parents.original)),
      field(SHOWING, "configSource|source", (source: number) => source === 3 || source === 4, 5),
      field(SHOWING, "synonyms"),
    ),
  },
  {
    area: "Configurations",
    inQuire:
      "A value reads back exactly as it was set. The default of `min.insync.replicas` is a majority of the topic's " +
      "replicas.",
    reason: "Tools that compare a topic with its definition then see no drift.",
    covers: anyOf(
      field(SHOWING, "min\\.cleanable\\.dirty\\.ratio\\..*value", (text: string) => text.endsWith(".0")),
      field(SHOWING, "(cleanup\\.policy|throttled\\.replicas)\\..*value", undefined, (text: string) =>
        text.includes(","),
      ),
      field(SHOWING, "unclean\\.leader\\.election\\.enable\\..*value", "false", "FALSE"),
      field(SHOWING, "min\\.insync\\.replicas\\..*value", "2", "1"),
    ),
  },
  {
    area: "Configurations",
    inQuire:
      "AlterConfigs resets a configuration whose value is null. IncrementalAlterConfigs refuses it with " +
      "INVALID_CONFIG.",
    reason: "An omitted configuration is reset too. Kafka answers INVALID_REQUEST to both.",
    covers: inStep(/"value":null/, codes("\\w*AlterConfigs", ["INVALID_REQUEST"], ["NONE", "INVALID_CONFIG"])),
    diverges: true,
  },
  {
    area: "Configurations",
    inQuire: "Topics also have the three configurations that Kafka 4 has removed.",
    reason: "Definitions for Kafka 3 keep working.",
    covers: field(
      SHOWING,
      "message\\.(downconversion\\.enable|format\\.version|timestamp\\.difference\\.max\\.ms)",
      (value: unknown) => value === undefined,
    ),
  },
  {
    area: "Configurations",
    inQuire:
      "A configuration without an effect is checked only for its type, and a number outside Quire's range is " +
      "clamped. Both are logged.",
    reason: "A definition that Kafka accepts must not keep its application from starting.",
    covers: codes(SETTING, ["INVALID_CONFIG"], ["NONE"]),
    diverges: true,
  },
  {
    area: "Configurations",
    inQuire:
      "Unclean leader elections, limits on timestamps and an empty `cleanup.policy` are refused. Kafka's default of" +
      " `message.timestamp.after.max.ms` is accepted, but reads back as no limit.",
    reason: "Quire has none of them, and must not seem to. `retention.ms=-1` keeps all records.",
    covers: inStep(
      /unclean\.leader|timestamp\.after|cleanup\.policy","value":("",|""\}|"[^"]*","configOperation":3)/,
      codes(SETTING, ["NONE"], ["INVALID_CONFIG"]),
    ),
    diverges: true,
  },
  {
    area: "Topics",
    inQuire: "Only the controller accepts explicit replica assignments.",
    reason: "Clients send them there.",
    covers: inStep(
      /"brokerIds"/,
      field("CreateTopics|CreatePartitions", "errorCode", undefined, ErrorCode.NOT_CONTROLLER),
    ),
    diverges: true,
  },
  {
    area: "Topics",
    inQuire: "A topic that is only validated has no id.",
    reason: "The id is chosen when the topic is created.",
    covers: inStep(/"validateOnly":true/, field("CreateTopics", "topicId", undefined, ZERO_UUID)),
  },
  {
    area: "Topics",
    inQuire: "Any broker accepts DeleteRecords.",
    reason: "It forwards the request to the leader.",
    covers: inStep(/"other":true/, field("DeleteRecords", "errorCode", ErrorCode.NOT_LEADER_OR_FOLLOWER)),
    diverges: true,
  },
  {
    area: "ACLs",
    inQuire:
      "An [ACL](docs/reference/kafka.md#acls) that puts IDEMPOTENT_WRITE, CLUSTER_ACTION, TWO_PHASE_COMMIT or an " +
      "operation on configurations on the wrong kind of resource is refused.",
    reason: "It could never take effect.",
    covers: codes("CreateAcls", ["NONE"], ["INVALID_REQUEST"]),
    diverges: true,
  },
  {
    area: "ACLs",
    inQuire:
      "CREATE on a topic also allows DESCRIBE. A denial for a topic also holds against CREATE on the cluster. ALTER " +
      "on a group or the cluster includes ALTER_CONFIGS.",
    reason: "ACLs are rules, which mean the same in all protocols.",
    covers: anyOf(
      inStep(
        /"after":.*"CREATE"/,
        codes(DESCRIBING, ["TOPIC_AUTHORIZATION_FAILED"], ["NONE", "UNKNOWN_TOPIC_OR_PARTITION"]),
      ),
      inStep(/"after":.*"DENIAL"/, codes("CreateTopics", ["NONE"], ["TOPIC_AUTHORIZATION_FAILED"])),
      inStep(/"after":.*"CREATE"/, field("Metadata", "topicAuthorizedOperations")),
      inStep(/"after":.*"ALTER"/, field("Metadata|DescribeCluster|DescribeGroups", "(clusterA|a)uthorizedOperations")),
      inStep(/"after":.*"ALTER"/, codes("DescribeClientQuotas", ["CLUSTER_AUTHORIZATION_FAILED"], ["NONE"])),
    ),
    diverges: true,
  },
  {
    area: "ACLs",
    inQuire: "Every user gets the id of an idempotent producer.",
    reason: "It is useless without WRITE on a topic.",
    covers: inStep(/"transactionalId":null/, codes("InitProducerId", ["CLUSTER_AUTHORIZATION_FAILED"], ["NONE"])),
    diverges: true,
  },
  {
    area: "Errors",
    inQuire: "An invalid ACL gets INVALID_REQUEST. The valid ones beside it are created, unless it is a denial.",
    reason: "Kafka fails the request with UNKNOWN_SERVER_ERROR.",
    covers: codes("CreateAcls", ["UNKNOWN_SERVER_ERROR"], ["NONE", "INVALID_REQUEST"]),
    diverges: true,
  },
  {
    area: "Errors",
    inQuire: "An invalid topic name gets INVALID_TOPIC_EXCEPTION in admin requests, and counts as unknown elsewhere.",
    reason: "No such topic can exist.",
    covers: anyOf(
      codes(
        "DeleteTopics|CreatePartitions|DeleteRecords|\\w*AlterConfigs",
        ["UNKNOWN_TOPIC_OR_PARTITION"],
        ["INVALID_TOPIC_EXCEPTION"],
      ),
      codes("DescribeProducers", ["INVALID_TOPIC_EXCEPTION"], ["UNKNOWN_TOPIC_OR_PARTITION"]),
    ),
  },
  {
    area: "Errors",
    inQuire:
      "If a request has several faults, Quire may report another one first. An item that it repeats is answered once.",
    reason: "Each of the errors is true.",
    covers: anyOf(
      codes("CreateTopics", INVALID_DEFINITION, INVALID_DEFINITION),
      codes("DeleteRecords", ["UNKNOWN_TOPIC_OR_PARTITION"], ["POLICY_VIOLATION", "OFFSET_OUT_OF_RANGE"]),
      besideError("quire", "INVALID_REQUEST", field("DeleteTopics", "name|topicId")),
      codes("DeleteTopics", ["TOPIC_AUTHORIZATION_FAILED"], ["UNKNOWN_TOPIC_OR_PARTITION"]),
      codes(
        "\\w*AlterConfigs",
        ["INVALID_CONFIG", "INVALID_REQUEST"],
        ["UNKNOWN_TOPIC_OR_PARTITION", "INVALID_TOPIC_EXCEPTION"],
      ),
      codes("DeleteTopics", ["UNKNOWN_TOPIC_OR_PARTITION"], ["TOPIC_AUTHORIZATION_FAILED"]),
      field("OffsetCommit", "errorCode", isPositive, ErrorCode.OFFSET_METADATA_TOO_LARGE),
      codes("Produce", ["INVALID_PRODUCER_EPOCH", "MESSAGE_TOO_LARGE"], ["INVALID_RECORD"]),
      codes("CreateTopics", ["INVALID_TOPIC_EXCEPTION"], ["INVALID_CONFIG"]),
      codes("Produce", ["INVALID_RECORD"], ["OUT_OF_ORDER_SEQUENCE_NUMBER"]),
      inStep(/"other":true/, field("\\w+", "\\w*[eE]rrorCode", isPositive, ErrorCode.NOT_COORDINATOR)),
      besideError("quire", "INVALID_REQUEST", field("IncrementalAlterConfigs", "responses")),
      besideError(
        "quire",
        "CLUSTER_AUTHORIZATION_FAILED",
        anyOf(
          field("ListPartitionReassignments", "topics", undefined, isEmpty),
          field("DescribeUserScramCredentials", "user", ""),
        ),
      ),
    ),
  },
  {
    area: "Configurations",
    inQuire: "A number is shown without the spaces around it.",
    reason: "It is the same value.",
    covers: (found) => field("CreateTopics", "value")(found) && String(found.original).trim() === found.quire,
  },
];
