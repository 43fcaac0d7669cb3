/** Share groups: two members take, accept, release and reject the records of one partition. */
import { role, type Step } from "../step.ts";
import { type Drawer, GROUP, TOPIC, UNKNOWN_ID } from "./drawer.ts";
import { recordPlans } from "./records.ts";

const Acknowledgement = { gap: 0, accept: 1, release: 2, reject: 3 };
const topicId = role(`${TOPIC}.id`, UNKNOWN_ID);
const leader = { topic: TOPIC, partition: 0 };
const coordinator = { key: GROUP, keyType: 0 };

/** Kafka's member ids are UUIDs in Base64, and sessions are known by group and member. */
const memberOf = (client: string): string => `AAAAAAAAAAAAAAAAAAA${client}A`;

export function configureShares(d: Drawer, configs: Readonly<Record<string, unknown>>): Step {
  const listed = Object.entries(configs).map(([name, value]) => ({ name, value: String(value), configOperation: 0 }));
  return d.step("IncrementalAlterConfigs", { resources: [{ resourceType: 32, resourceName: GROUP, configs: listed }] });
}

/** Joins, waits for the partition, and opens a session that has no records yet. */
export function joinShareGroup(d: Drawer, client: string): Step[] {
  const member = { groupId: GROUP, memberId: memberOf(client), subscribedTopicNames: [TOPIC], memberEpoch: 0 };
  const awaits = '"partitions":1';
  return [d.step("ShareGroupHeartbeat", member, { to: coordinator, client, awaits }), shareFetch(d, client)];
}

export function shareFetch(d: Drawer, client: string, acknowledgementBatches: object[] = [], extras = {}): Step {
  const request = {
    ...session(client),
    maxWaitMs: 300,
    minBytes: 1,
    maxBytes: 1_000_000,
    maxRecords: 500,
    batchSize: 500,
    topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }],
  };
  return d.step("ShareFetch", request, { to: leader, client, ...extras });
}

const session = (client: string, plus = 0) => ({
  groupId: GROUP,
  memberId: memberOf(client),
  shareSessionEpoch: role(`${client}.session`, 0, plus),
});

export function shareSteps(d: Drawer): Step[] {
  const { dice } = d;
  const client = () => dice.of("m0", "m0", "m1");
  let produced = 0;
  const produce = (): Step => {
    const batch = recordPlans(d);
    produced += batch.length;
    return d.produce({ batch });
  };
  const acknowledge = (): Step => {
    const name = client();
    const firstOffset = dice.below(produced + 1);
    const type = d.mostly(15, dice.of(Acknowledgement.accept, Acknowledgement.release, Acknowledgement.reject), 9);
    // A range could be held in part, which is a listed difference.
    const batch = { firstOffset, lastOffset: firstOffset + d.mostly(15, 0, -1), acknowledgeTypes: [type] };
    const topics = [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: [batch] }] }];
    return d.step("ShareAcknowledge", { ...session(name, d.mostly(15, 0, 5)), topics }, { to: leader, client: name });
  };
  const draws = d.many(20, [
    [3, produce],
    [5, () => shareFetch(d, client())],
    [8, acknowledge],
    [
      1,
      () => d.step("ShareGroupDescribe", { groupIds: [GROUP], includeAuthorizedOperations: true }, { to: coordinator }),
    ],
    [1, () => d.step("ListGroups", {}, { to: { everyBroker: true } })],
    [1, () => d.step("DeleteGroups", { groupsNames: [GROUP] }, { to: coordinator })],
  ]);
  return [
    d.createTopic({}, TOPIC, 1),
    configureShares(d, {
      "share.auto.offset.reset": "earliest",
      "share.record.lock.duration.ms": 60_000,
      "share.delivery.count.limit": dice.of(2, 5),
    }),
    ...joinShareGroup(d, "m0"),
    ...joinShareGroup(d, "m1"),
    ...draws,
  ];
}
