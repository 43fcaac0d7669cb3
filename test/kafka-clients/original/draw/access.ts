/** ACLs, and the decisions that follow from them for a user who logs in. */
import { role, type Step } from "../step.ts";
import { type Drawer, GROUP, TIMEOUT_MS, TOPIC } from "./drawer.ts";
import { TRANSACTIONAL_ID } from "./transactions.ts";

/** The numbers of the protocol. */
const Resource = { any: 1, topic: 2, group: 3, cluster: 4, transactionalId: 5 };
const Pattern = { any: 1, match: 2, literal: 3, prefixed: 4 };
const Permission = { any: 1, deny: 2, allow: 3 };
const OPERATIONS = [2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12];
const MEANINGFUL = {
  [Resource.topic]: [2, 3, 4, 5, 6, 7, 8, 10, 11],
  [Resource.group]: [2, 3, 6, 8, 10, 11],
  [Resource.cluster]: [2, 5, 7, 8, 9, 10, 11, 12],
  [Resource.transactionalId]: [2, 4, 8],
};
type Acl = Readonly<Record<"resourceType" | "operation" | "permissionType", number | undefined>>;
const NAMES = { [Resource.topic]: TOPIC, [Resource.group]: GROUP, [Resource.transactionalId]: TRANSACTIONAL_ID };

export function accessSteps(d: Drawer): Step[] {
  const { dice } = d;
  const principal = role("principal", "");
  const anyAcl = (): Acl => {
    const resourceType = dice.of(
      Resource.topic,
      Resource.topic,
      Resource.group,
      Resource.cluster,
      Resource.transactionalId,
    );
    const isPrefixed = resourceType !== Resource.cluster && dice.oneIn(3);
    const own = NAMES[resourceType];
    const names = {
      resourceType,
      resourceName: isPrefixed ? "§" : own === undefined ? "kafka-cluster" : d.mostly(4, own, "*", "§u"),
      resourcePatternType: isPrefixed ? Pattern.prefixed : Pattern.literal,
      principal,
      host: d.mostly(5, "*", "127.0.0.1", "192.0.2.1"),
    };
    return {
      ...names,
      operation: dice.pick(d.mostly(30, MEANINGFUL[resourceType] ?? [], OPERATIONS)),
      permissionType: d.mostly(4, Permission.allow, Permission.deny),
      ...d.mostly<object>(
        25,
        {},
        { operation: 1 },
        { resourceName: "" },
        { principal: "ann" },
        { resourcePatternType: 1 },
      ),
    };
  };
  const special = new Set<string>();
  const acl = (): Acl => {
    const drawn = anyAcl();
    for (const name of specialsOf(drawn)) special.add(name);
    return drawn;
  };
  const filter = (): object => ({
    resourceTypeFilter: d.mostly(2, Resource.any, Resource.topic, Resource.group, Resource.cluster),
    resourceNameFilter: d.mostly(2, null, TOPIC, "§", "*", "kafka-cluster"),
    patternTypeFilter: dice.of(Pattern.any, Pattern.match, Pattern.literal, Pattern.prefixed),
    principalFilter: principal,
    hostFilter: d.mostly(4, null, "*", "127.0.0.1"),
    operation: d.mostly(3, 1, ...OPERATIONS),
    permissionType: d.mostly(3, Permission.any, Permission.allow, Permission.deny),
  });
  const create = (): Step => d.step("CreateAcls", { creations: [acl(), ...dice.some(2, [acl(), acl()])] });
  const first = [d.createTopic(), create(), create(), create()];
  const draws = d.many(35, [
    [3, create],
    [2, () => d.step("DescribeAcls", filter())],
    [1, () => d.step("DeleteAcls", { filters: [filter()] })],
    [16, () => ({ ...attempt(d), client: "user", logsIn: true as const, after: [...special] })],
  ]);
  return [...first, ...draws];
}

function specialsOf({ resourceType, operation, permissionType }: Acl): string[] {
  const [all, create, alter] = [2, 5, 7];
  if (resourceType !== Resource.topic) return operation === alter ? ["ALTER"] : [];
  if (permissionType === Permission.allow) return operation === create ? ["CREATE"] : [];
  return operation === create || operation === all ? ["DENIAL"] : [];
}

/** Returns a request that needs a permission. */
function attempt(d: Drawer): Step {
  const group = { to: { key: GROUP, keyType: 0 } };
  const transaction = { to: { key: TRANSACTIONAL_ID, keyType: 1 } };
  const leader = { to: { topic: TOPIC, partition: 0 } };
  const partitions = [{ partitionIndex: 0, committedOffset: 1, offset: 0 }];
  const topics = [{ name: TOPIC, partitions, partitionIndexes: [0], count: 3, assignments: null }];
  const resources = [{ resourceType: 2, resourceName: TOPIC, configurationKeys: ["cleanup.policy"], configs: [] }];
  const validating = { validateOnly: true, timeoutMs: TIMEOUT_MS };
  const operations = { includeClusterAuthorizedOperations: true, includeTopicAuthorizedOperations: true };
  const newTopics = [{ name: "§u", numPartitions: 1, replicationFactor: 3 }];
  const noAcls = {
    resourceTypeFilter: 2,
    resourceNameFilter: "§none",
    patternTypeFilter: 3,
    operation: 1,
    permissionType: 1,
  };
  return d.dice.of(
    () => d.produce({ batch: [{ key: "k", value: "v" }] }),
    () => d.fetch(0),
    () => d.listOffsets(-1),
    () => d.step("Metadata", { topics: [{ name: d.dice.of(TOPIC, "§u") }], ...operations }),
    () => d.step("DescribeCluster", operations),
    () => d.step("CreateTopics", { topics: newTopics, ...validating }),
    () => d.step("CreatePartitions", { topics, ...validating }),
    () => d.step("DeleteTopics", { topicNames: ["§u"], timeoutMs: TIMEOUT_MS }, { max: 5 }),
    () => d.step("DeleteRecords", { topics, timeoutMs: TIMEOUT_MS }, leader),
    () => d.step("DescribeProducers", { topics }, leader),
    () => d.step("DescribeConfigs", { resources }),
    () => d.step(d.dice.of("AlterConfigs", "IncrementalAlterConfigs"), { resources, ...validating }),
    () => d.step("FindCoordinator", { ...d.dice.of(group.to, transaction.to) }, { min: 1, max: 3 }),
    () => d.step("OffsetCommit", { groupId: GROUP, topics }, group),
    () => d.step("OffsetFetch", { groupId: GROUP, topics, groups: [{ groupId: GROUP, topics }] }, group),
    () => d.step("OffsetDelete", { groupId: GROUP, topics }, group),
    () => d.step("Heartbeat", { groupId: GROUP, memberId: "§stranger" }, group),
    () => d.step("DescribeGroups", { groups: [GROUP], includeAuthorizedOperations: true }, group),
    () => d.step("DeleteGroups", { groupsNames: [GROUP] }, group),
    () => d.step("ListGroups", {}, { to: { everyBroker: true } }),
    () => d.step("InitProducerId", { transactionalId: TRANSACTIONAL_ID, transactionTimeoutMs: 1_000 }, transaction),
    () => d.step("InitProducerId", { transactionalId: null }),
    () => d.step("DescribeTransactions", { transactionalIds: [TRANSACTIONAL_ID] }, transaction),
    () => d.step("DescribeAcls", { ...noAcls, principalFilter: null, hostFilter: null }),
    () => d.step("DeleteAcls", { filters: [{ ...noAcls, principalFilter: null, hostFilter: null }] }),
    () => d.step("ListPartitionReassignments", { topics, timeoutMs: TIMEOUT_MS }),
    () => d.step("DescribeClientQuotas", { components: [{ entityType: "user", matchType: 0, match: "§none" }] }),
    () => d.step("DescribeUserScramCredentials", { users: [{ name: "§none" }] }),
  )();
}
