/** What a growth would mean for the present users of a topic. The console and `quire topic update` show it. */

import { hostOf } from "../../base/address.ts";
import { toRefusal } from "../../base/errors.ts";
import { describeQueue } from "../../base/queues/served-queue.ts";
import { formatCount, plural } from "../../base/text/format.ts";
import { printable } from "../../base/text/printable.ts";
import type {
  ConnectionDescription,
  GroupDescription,
  GroupStatistics,
  QueueDescription,
  Quire,
} from "../../client/index.ts";
import { protocolGrowthNotes } from "../../installed/growth-notes.ts";
import { missingBrokerTexts } from "../web/model/connections.ts";
import type { GrowthOutlook } from "./messages.ts";

const GROUPS_MAX = 100;
const CONNECTIONS_MAX = 1_000;
const NAMES_MAX = 5;
const ORDERLY_READER = /^quiremq\//;

/** Never fails: what the caller may not see, or a broker does not report, is listed as unknown. */
export async function growthOutlook(quire: Quire, topic: string): Promise<GrowthOutlook> {
  const unknown: string[] = [];
  const unless = <Item>(subject: string, items: Promise<readonly Item[]>): Promise<readonly Item[]> =>
    items.catch((thrown: unknown) => {
      unknown.push(`${subject} could not be checked: ${toRefusal(thrown).message}.`);
      return [];
    });
  const groups = await unless("Consumer groups", groupsOf(quire, topic, unknown));
  const [described, connections, queues, ...notes] = await Promise.all([
    unless("The members of groups", activeGroupsOf(quire, topic, groups)),
    unless("Writers and readers", connectionsOf(quire, topic, unknown)),
    unless("Queue groups", quire.queues({ topic })),
    ...protocolGrowthNotes.map(({ subject, find }) => unless(subject, find(quire, topic))),
  ]);
  const streams = described.filter(({ kafka }) => kafka?.assignor === "stream").map(({ name }) => name);
  const waitingGroups = groups
    .filter(({ group, kafka, lagRecords }) => lagRecords !== 0 && !(kafka && streams.includes(group)))
    .map(({ group, kafka, lagRecords }) => {
      const lag = lagRecords === undefined ? "its lag is unknown" : `${plural(lagRecords, "record")} behind`;
      return `${kafka ? "Kafka" : "Consumer"} group ${printable(group)}: ${lag}`;
    });
  const loners = await withoutMembers(quire, having(connections, "topic", topic), described);
  return {
    unordered: [
      ...unorderedClients(having(connections, "keyedWrites", topic), loners),
      ...streams.map((name) => `Kafka Streams application ${printable(name)}: its state stays in the old partitions`),
    ],
    notes: [
      ...described.flatMap((group) => withoutOffsets(group, topic)),
      ...queues.flatMap(unorderedQueue),
      ...notes.flat(),
      ...unknown,
    ],
    waiting: [...waitingGroups, ...queues.flatMap(waitingQueue)],
    isComplete: unknown.length === 0,
  };
}

/** The statistics lack a Kafka group until it has committed, and until their next measurement. */
async function activeGroupsOf(
  quire: Quire,
  topic: string,
  measured: readonly GroupStatistics[],
): Promise<GroupDescription[]> {
  const own = measured.filter(({ members, kafka }) => members > 0 && kafka !== true);
  const ofKafka = (await quire.groups().list({ withKafka: true }))
    .filter(({ members, kafka, topics }) => members > 0 && kafka !== undefined && topics.includes(topic))
    .slice(0, GROUPS_MAX);
  return await Promise.all([
    ...own.map(({ group }) => quire.groups().describe(group)),
    ...ofKafka.map(({ name }) => quire.groups().describe(name, { kafka: true })),
  ]);
}

/** New partitions cause a rebalance, in which most clients forget their positions. */
const withoutOffsets = ({ name, kafka, partitions }: GroupDescription, topic: string): string[] =>
  kafka === undefined || partitions.some((each) => each.topic === topic && each.committed !== undefined)
    ? []
    : [
        `Kafka group ${printable(name)} has committed no offset. It will rebalance, and may then begin again ` +
          "at auto.offset.reset, which skips or repeats records.",
      ];

/** RocketMQ's FIFO groups are queue groups with order by key. */
const keepsOrder = ({ order, amqpQueue }: QueueDescription): boolean => order === "key" || amqpQueue !== undefined;

function titleOf({ group, amqpQueue, shareGroup }: QueueDescription): string {
  if (amqpQueue !== undefined) return `AMQP ${printable(describeQueue(amqpQueue))}`;
  return `${shareGroup ? "Kafka share" : "Queue"} group ${group}`;
}

function waitingQueue(queue: QueueDescription): string[] {
  if (!keepsOrder(queue)) return [];
  if (queue.unreportedPartitions > 0) return [`${titleOf(queue)}: its backlog is unknown`];
  const count = queue.waiting + queue.running + queue.retrying;
  return count === 0
    ? []
    : [`${titleOf(queue)}: ${plural(count, `unfinished ${queue.amqpQueue ? "message" : "job"}`)}`];
}

const unorderedQueue = (queue: QueueDescription): string[] =>
  keepsOrder(queue) || queue.waiting + queue.running + queue.retrying === 0
    ? []
    : [`${titleOf(queue)} has no order by key, and gets the new partitions at once.`];

async function groupsOf(quire: Quire, topic: string, unknown: string[]): Promise<readonly GroupStatistics[]> {
  const query = { topic, withKafka: true, order: "lagRecords", pageSize: GROUPS_MAX } as const;
  const { items, total } = await quire.statistics().groups(query);
  if (total > items.length) unknown.push(`Only ${items.length} of ${plural(total, "group")} were checked.`);
  return items;
}

async function connectionsOf(
  quire: Quire,
  topic: string,
  unknown: string[],
): Promise<readonly ConnectionDescription[]> {
  const page = await quire.connections().list({ topic, order: "bytesIn", pageSize: CONNECTIONS_MAX });
  const { items, total } = page;
  unknown.push(...missingBrokerTexts(page));
  if (total > items.length)
    unknown.push(`Only ${formatCount(items.length)} of ${plural(total, "connection")} were checked.`);
  return items;
}

const having = (connections: readonly ConnectionDescription[], kind: string, topic: string): ConnectionDescription[] =>
  connections.filter(({ subscriptions }) => subscriptions.some((use) => use.kind === kind && use.topic === topic));

/** Quire's client replaces the spaces of its name in the header of a connection, but not as a member. */
const programAt = (host: string, clientId: string): string => `${host} ${clientId.replace(/[^!-~]+/g, "-")}`;
const programOf = ({ address, clientId }: ConnectionDescription): string => programAt(hostOf(address), clientId);

const isUnorderlyGrpc = ({ userAgent }: ConnectionDescription): boolean =>
  userAgent !== undefined && !ORDERLY_READER.test(userAgent);

/** A member reads through other connections than the one to its coordinator, so only its name and host identify it. */
async function withoutMembers(
  quire: Quire,
  readers: readonly ConnectionDescription[],
  groups: readonly GroupDescription[],
): Promise<ConnectionDescription[]> {
  // The address of a Kafka member is a host.
  const programs = new Set(
    groups.flatMap(({ memberList, kafka }) =>
      memberList.map(({ clientId, address = "" }) => programAt(kafka ? address : hostOf(address), clientId)),
    ),
  );
  const others = readers.filter((reader) => !programs.has(programOf(reader)));
  if (programs.size === 0 || !others.some(isUnorderlyGrpc)) return others;
  // A consumer can have another name than its client. Its connection to the coordinator has the client's.
  const addresses = new Set(groups.flatMap(({ memberList }) => memberList.map(({ address }) => address)));
  const page = await quire.connections().list({ protocol: "grpc", pageSize: CONNECTIONS_MAX }).catch(toRefusal);
  if (page instanceof Error) return others;
  for (const connection of page.items) if (addresses.has(connection.address)) programs.add(programOf(connection));
  return others.filter((reader) => !programs.has(programOf(reader)));
}

function unorderedClients(
  writers: readonly ConnectionDescription[],
  readers: readonly ConnectionDescription[],
): string[] {
  const lines = (title: (protocol: string) => string, some: readonly ConnectionDescription[]): string[] =>
    Array.from(
      Map.groupBy(some, ({ protocol }) => protocol),
      ([protocol, ofProtocol]) => `${title(protocol)}: ${namesOf(ofProtocol)}`,
    );
  return [
    ...lines(
      (protocol) =>
        protocol === "grpc"
          ? "Producers that name partitions"
          : `Producers that choose partitions themselves (${protocol})`,
      writers,
    ),
    ...lines(
      () => "Kafka consumers without a group",
      readers.filter(({ protocol }) => protocol === "kafka"),
    ),
    ...lines(() => "Readers without a group whose client is not Quire's", readers.filter(isUnorderlyGrpc)),
  ];
}

/** A program has a connection to each broker, and is named once. */
function namesOf(connections: readonly ConnectionDescription[]): string {
  const names = new Set(
    connections.map(({ clientId, user, address }) =>
      printable(`${clientId || "a client"}${user === undefined ? "" : ` of user ${user}`} at ${hostOf(address)}`),
    ),
  );
  const more = names.size > NAMES_MAX ? ` and ${formatCount(names.size - NAMES_MAX)} more` : "";
  return [...names].sort().slice(0, NAMES_MAX).join(", ") + more;
}
