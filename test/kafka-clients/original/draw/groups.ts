/**
 * Both protocols of consumer groups, with their offsets. A group has at most two members, because a broker is free to
 * choose a new leader among more.
 */
import { encodeSubscription } from "../../../protocols/kafka/listener/consumer-protocol.ts";
import { role, type Step } from "../step.ts";
import { type Drawer, type Draws, GROUP, MISSING, nameOfLength, TOPIC } from "./drawer.ts";

const SESSION_MS = 600_000;

const memberOf = (d: Drawer, client: string) => d.mostly<unknown>(15, role(`${client}.member`, ""), "", "§stranger");
/** The epochs of the new protocol rise in other steps, so the one before is not the same on both sides. */
const generationOf = (d: Drawer, client: string, behind = -1) =>
  role(`${client}.generation`, 0, d.mostly(8, 0, behind, 100));

export const joinGroup = (d: Drawer, client: string, fields: object = {}, version?: number): Step => {
  const request = {
    groupId: GROUP,
    sessionTimeoutMs: SESSION_MS,
    rebalanceTimeoutMs: SESSION_MS,
    memberId: role(`${client}.member`, ""),
    protocolType: "connect",
    protocols: [{ name: "range", metadata: Buffer.from(client) }],
    ...fields,
  };
  return d.step("JoinGroup", request, {
    to: { key: request.groupId, keyType: 0 },
    client,
    ...(version && { version }),
  });
};

export const syncGroup = (d: Drawer, client: string, fields: object = {}): Step => {
  const member = { memberId: role(`${client}.member`, ""), generationId: role(`${client}.generation`, 0) };
  const request = { groupId: GROUP, ...member, assignments: role(`${client}.assignments`, []), ...fields };
  return d.step("SyncGroup", request, { to: { key: GROUP, keyType: 0 }, client, max: 4 });
};

/** The requests that are the same for both protocols. */
function offsetDraws(d: Drawer, commitVersionMin: number): Draws {
  const { dice } = d;
  const group = () => d.mostly(8, GROUP, "§h", "§h", "§ ü", nameOfLength(dice.around(1_024)));
  const ask = (api: string, groupId: string, request: object, min = 0): Step =>
    d.step(api, request, { to: d.coordinator(groupId), min });
  const topic = () => d.mostly(10, TOPIC, MISSING);
  const partition = () => d.mostly(6, dice.below(2), 2, -1);
  const commit = (): Step => {
    const [groupId, client] = [group(), dice.of("m0", "m1")];
    const isMember = !dice.oneIn(3);
    const committed = {
      partitionIndex: partition(),
      committedOffset: d.mostly(5, dice.below(100), -1, -5, 2 ** 52),
      committedLeaderEpoch: dice.of(-1, 0, 5),
      committedMetadata: d.mostly(3, "", null, "größe", "m".repeat(dice.around(4_096))),
    };
    const member = isMember && {
      memberId: memberOf(d, client),
      generationIdOrMemberEpoch: generationOf(d, client, commitVersionMin > 0 ? 0 : -1),
    };
    const request = { groupId, ...member, topics: [{ name: topic(), partitions: [committed] }] };
    return ask("OffsetCommit", groupId, request, dice.oneIn(8) ? 0 : commitVersionMin);
  };
  const fetch = (): Step => {
    const groupId = group();
    const topics = dice.oneIn(3) ? null : [{ name: topic(), partitionIndexes: [0, 1, ...dice.some(6, [2])] }];
    return ask("OffsetFetch", groupId, { groupId, topics, groups: [{ groupId, topics }] }, topics === null ? 2 : 0);
  };
  const each = (api: string, field: string) => (): Step => {
    const groupId = group();
    return ask(api, groupId, { [field]: [groupId], includeAuthorizedOperations: dice.oneIn(2) });
  };
  const deleteOffset = (): Step => {
    const groupId = group();
    return ask("OffsetDelete", groupId, {
      groupId,
      topics: [{ name: topic(), partitions: [{ partitionIndex: partition() }] }],
    });
  };
  const list = (): Step => {
    const statesFilter = dice.some(6, ["Stable", "empty", "PreparingRebalance", "x"]);
    const typesFilter = dice.some(6, ["classic", "Consumer", "x"]);
    return d.step("ListGroups", { statesFilter, typesFilter }, { to: { everyBroker: true } });
  };
  return [
    [6, commit],
    [4, fetch],
    [2, deleteOffset],
    [3, each("DescribeGroups", "groups")],
    [2, each("ConsumerGroupDescribe", "groupIds")],
    [1, each("DeleteGroups", "groupsNames")],
    [2, list],
  ];
}

export function classicGroupSteps(d: Drawer): Step[] {
  const { dice } = d;
  const isStatic = dice.oneIn(3);
  const client = () => dice.of("m0", "m0", "m1");
  const instance = (name: string) => isStatic && { groupInstanceId: d.mostly(20, `§${name}`, null) };
  const min = (version: number) => ({ min: isStatic ? version : 0 });
  const consumer = dice.oneIn(2) && { protocolType: "consumer" };
  const metadata = (name: string) =>
    consumer ? encodeSubscription({ topics: ["other"], userData: Buffer.from(name) }) : Buffer.from(name);
  const join = (): Step => {
    const name = client();
    const protocols = d.mostly(6, ["range"], ["sticky", "range"], ["sticky"], []);
    const fields: object = {
      ...consumer,
      ...(isStatic && { groupInstanceId: `§${name}` }),
      protocols: protocols.map((each) => ({ name: each, metadata: metadata(name) })),
      ...d.mostly<object>(
        8,
        {},
        { memberId: "§stranger" },
        { protocolType: dice.of("other", "") },
        { sessionTimeoutMs: dice.of(999, 1_800_001) },
        { groupId: "" },
        ...(isStatic ? [{ memberId: "" }, { memberId: "" }] : []),
      ),
    };
    const version = d.versionOf("JoinGroup", isStatic ? 5 : 0);
    return joinGroup(d, name, fields, version);
  };
  const member = (name: string) => ({ memberId: memberOf(d, name), ...instance(name) });
  const heartbeat = (): Step => {
    const name = client();
    const request = { groupId: GROUP, ...member(name), generationId: generationOf(d, name) };
    return d.step("Heartbeat", request, { to: d.coordinator(GROUP), client: name, ...min(3) });
  };
  const leave = (): Step => {
    const name = client();
    const leaving = member(name);
    const request = { groupId: GROUP, ...leaving, members: [leaving] };
    return d.step("LeaveGroup", request, { to: d.coordinator(GROUP), client: name, ...min(3) });
  };
  const sync = (): Step => {
    const name = client();
    return syncGroup(d, name, { memberId: memberOf(d, name), generationId: generationOf(d, name) });
  };
  return [d.createTopic(), ...d.many(35, [[7, join], [7, sync], [4, heartbeat], [2, leave], ...offsetDraws(d, 0)])];
}

export function consumerGroupSteps(d: Drawer): Step[] {
  const { dice } = d;
  const isStatic = dice.oneIn(3);
  const serverAssignor = dice.of(null, "uniform", "range");
  const beat =
    (fields: (client: string) => object) =>
    (client: string = dice.of("m0", "m0", "m1")): Step => {
      const request = {
        groupId: GROUP,
        memberId: `§${client}`,
        memberEpoch: role(`${client}.generation`, 1),
        instanceId: isStatic ? `§i${client}` : null,
        ...fields(client),
      };
      return d.step("ConsumerGroupHeartbeat", request, { to: d.coordinator(request.groupId), client });
    };
  const joining = {
    memberEpoch: 0,
    rebalanceTimeoutMs: SESSION_MS,
    subscribedTopicNames: [TOPIC],
    topicPartitions: [],
    serverAssignor,
    rackId: dice.of(null, "rack"),
  };
  // What the other member gets meanwhile is a listed difference.
  const restart = (): Step[] => {
    const client = dice.of("m0", "m1");
    return [beat(() => ({ memberEpoch: -2 }))(client), beat(() => joining)(client)];
  };
  const join = beat(() => ({
    ...joining,
    ...d.mostly<object>(
      5,
      {},
      { rackId: "" },
      { serverAssignor: "other" },
      { subscribedTopicNames: dice.of(null, [TOPIC, MISSING]) },
      { topicPartitions: null },
      { rebalanceTimeoutMs: -1 },
      { instanceId: "" },
      { groupId: dice.of("", " ") },
    ),
  }));
  const draws = d.many(35, [
    [5, join],
    [10, beat((client) => ({ topicPartitions: role(`${client}.owned`, null) }))],
    [3, beat((client) => ({ memberEpoch: role(`${client}.generation`, 1, d.mostly(2, 0, 100)) }))],
    [2, beat(() => ({ memberEpoch: dice.of(-1, -1, -3) }))],
    [1, restart],
    ...offsetDraws(d, 9),
  ]);
  return [d.createTopic(), join(), ...draws];
}
