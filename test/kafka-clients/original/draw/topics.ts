/** Topics, their configurations, and the questions about the cluster. */
import { ZERO_UUID } from "../../../../src/protocols/kafka/protocol/empty-values.ts";
import { role, type Step } from "../step.ts";
import { type Drawer, GROUP, MISSING, nameOfLength, TIMEOUT_MS, TOPIC, UNKNOWN_ID } from "./drawer.ts";

const ODD_NAMES = ["", ".", "..", "§ x", "§ü", "§/x", "§.x", "§_x", "__§", "§T", "-§", "$§"];
const NUMBERS = [
  "-2",
  "-1",
  "0",
  "1",
  "1000",
  "1048576",
  "2147483648",
  "9223372036854775807",
  " 60000 ",
  "1.5",
  "x",
  "",
];
const WORDS: Readonly<Record<string, readonly (string | null)[]>> = {
  "cleanup.policy": ["delete", "compact", "compact,delete", "delete, compact", "Compact", "none", "", "delete,delete"],
  "compression.type": ["producer", "gzip", "zstd", "uncompressed", "none", "GZIP"],
  "message.timestamp.type": ["CreateTime", "LogAppendTime", "createtime", "x", null],
  "unclean.leader.election.enable": ["false", "FALSE", "true", "no"],
  preallocate: ["true", "false", "1"],
  "min.cleanable.dirty.ratio": ["0", "0.5", "1", "1.1", "-0.1", "x"],
  "leader.replication.throttled.replicas": ["", "*", "0:1,1:2", "x"],
  "no.such.config": ["1", null],
};
const NUMERIC = [
  ...["retention.ms", "retention.bytes", "segment.bytes", "segment.ms", "max.message.bytes", "min.insync.replicas"],
  ...["delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms", "flush.ms", "flush.messages"],
  ...["index.interval.bytes", "segment.index.bytes", "segment.jitter.ms", "file.delete.delay.ms"],
  ...["compression.gzip.level", "message.timestamp.after.max.ms"],
];

export function topicSteps(d: Drawer): Step[] {
  const { dice } = d;
  const name = (): string =>
    dice.oneIn(8)
      ? d.mostly(5, dice.pick(ODD_NAMES) ?? "", nameOfLength(dice.around(249)))
      : dice.of(TOPIC, TOPIC, TOPIC, "§u");
  const names = (): string[] => (dice.oneIn(6) ? [name(), name()] : [name()]);
  const config = () => {
    const key = dice.pick(dice.oneIn(2) ? NUMERIC : Object.keys(WORDS)) ?? "";
    return { name: key, value: dice.pick(WORDS[key] ?? NUMBERS) ?? null };
  };
  const configs = () => dice.some(3, [config(), config()]);
  const options = () => ({ timeoutMs: TIMEOUT_MS, validateOnly: dice.oneIn(6) });
  const brokerIds = () => d.mostly(3, [1, 2, 3], [3, 1], [2], [1, 1, 2], [1, 2, 9], []);
  const newTopic = (topic: string): object => {
    if (!dice.oneIn(6)) {
      const numPartitions = d.mostly(4, 2, -1, 1, 0, -2);
      return { name: topic, numPartitions, replicationFactor: d.mostly(4, 3, -1, 1, 2, 4, 0), configs: configs() };
    }
    const assignments = d.mostly(4, [0, 1], [1], [0, 0]).map((at) => ({ partitionIndex: at, brokerIds: brokerIds() }));
    return { name: topic, numPartitions: d.mostly(6, -1, 2), replicationFactor: -1, assignments, configs: configs() };
  };
  const resource = (topic: string) => ({ resourceType: d.mostly(30, 2, 0, 3), resourceName: topic });
  const byId = (topic: string) => ({ name: null, topicId: role(`${topic}.id`, UNKNOWN_ID) });
  const mostlyController = () => (dice.oneIn(4) ? {} : ({ to: { controller: true } } as const));
  const partitions = () => [d.mostly(4, 0, 1, 7, -1)];
  const draws = d.many(25, [
    [5, () => d.step("CreateTopics", { topics: names().map(newTopic), ...options() }, mostlyController())],
    [2, () => d.step("DeleteTopics", { topicNames: names(), timeoutMs: TIMEOUT_MS }, { max: 5 })],
    [
      1,
      () => {
        const topics = names().map((topic) => d.mostly(2, byId(topic) as object, { name: topic, topicId: ZERO_UUID }));
        return d.step("DeleteTopics", { topics, timeoutMs: TIMEOUT_MS }, { min: 6, to: { controller: true } });
      },
    ],
    [
      2,
      () => {
        const assignments = dice.oneIn(4) ? [{ brokerIds: brokerIds() }] : null;
        const topics = names().map((topic) => ({ name: topic, count: dice.of(3, 3, 4, 2, 0, -1), assignments }));
        return d.step("CreatePartitions", { topics, ...options() }, mostlyController());
      },
    ],
    [
      6,
      () => {
        const edits = () =>
          [config(), ...configs()].map((each) => ({ ...each, configOperation: d.mostly(3, 0, 1, 1, 2, 3) }));
        const resources = names().map((topic) => ({ ...resource(topic), configs: edits() }));
        return d.step("IncrementalAlterConfigs", { resources, ...options() });
      },
    ],
    [
      2,
      () => {
        // Kafka never answers if this request repeats a resource.
        const resources = [...new Set(names())].map((topic) => ({ ...resource(topic), configs: configs() }));
        return d.step("AlterConfigs", { resources, ...options() });
      },
    ],
    [
      6,
      () => {
        const configurationKeys = d.mostly<string[] | null>(3, null, [], [config().name, "cleanup.policy"]);
        return d.step("DescribeConfigs", {
          resources: [{ ...resource(name()), configurationKeys }],
          includeSynonyms: dice.oneIn(2),
          includeDocumentation: dice.oneIn(4),
        });
      },
    ],
    [
      3,
      () =>
        d.step("Metadata", {
          topics: names().map((topic) => ({ name: topic })),
          allowAutoTopicCreation: dice.oneIn(2),
          includeClusterAuthorizedOperations: dice.oneIn(2),
          includeTopicAuthorizedOperations: dice.oneIn(2),
        }),
    ],
    [1, () => d.step("Metadata", { topics: [byId(dice.of(TOPIC, MISSING))] }, { min: 12 })],
    [
      1,
      () => d.step("DescribeCluster", { includeClusterAuthorizedOperations: true, endpointType: d.mostly(4, 1, 2, 3) }),
    ],
    [
      1,
      () => {
        const key = dice.of(GROUP, GROUP, "", "§ ü", nameOfLength(dice.around(1_024)));
        return d.step("FindCoordinator", { key, coordinatorKeys: [key], keyType: d.mostly(6, dice.of(0, 1), 9) });
      },
    ],
    [
      1,
      () => {
        const topicPartitions = [{ topic: name(), partitions: partitions() }];
        return d.step("ElectLeaders", { electionType: 1, topicPartitions, timeoutMs: TIMEOUT_MS }, { min: 1 });
      },
    ],
    [
      1,
      () => {
        const topics = [{ name: name(), partitionIndexes: partitions() }];
        return d.step("ListPartitionReassignments", { topics, timeoutMs: TIMEOUT_MS });
      },
    ],
  ]);
  return [d.createTopic(), ...draws];
}
