/** What a growth would mean for the present users of a topic. The console and `quire topic update` show it. */
import { hostOf } from "../../base/address.js";
import { groupBy } from "../../base/algorithms/group-by.js";
import { toRefusal } from "../../base/errors.js";
import { printable } from "../../base/text/fit-text.js";
import { formatCount, plural } from "../../base/text/format.js";
import type { ConnectionDescription, GroupDescription, GroupStatistics, Quire } from "../../client/index.js";
import { protocolGrowthNotes } from "../../installed/growth-notes.js";
import { missingBrokerTexts } from "../web/model/connections.js";
import type { GrowthOutlook } from "./messages.js";

const GROUPS_MAX = 100;
const CONNECTIONS_MAX = 1_000;
const NAMES_MAX = 5;
/** Releases before 0.4.0 have no version in their user agent. */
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
  const describe = ({ group, kafka }: GroupStatistics) => quire.groups().describe(group, { kafka: kafka === true });
  const [described, connections, queues, ...notes] = await Promise.all([
    unless("The members of groups", Promise.all(groups.filter(({ members }) => members > 0).map(describe))),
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
  const waitingQueues = queues
    .filter(({ order }) => order === "key")
    .map(({ group, waiting, running, retrying }) => ({ group, jobs: waiting + running + retrying }))
    .filter(({ jobs }) => jobs > 0)
    .map(({ group, jobs }) => `Queue group ${group}: ${plural(jobs, "unfinished job")}`);
  return {
    unordered: [
      ...unorderedClients(topic, connections, described),
      ...streams.map((name) => `Kafka Streams application ${printable(name)}: its state stays in the old partitions`),
    ],
    notes: [...notes.flat(), ...unknown],
    waiting: [...waitingGroups, ...waitingQueues],
  };
}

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

function unorderedClients(
  topic: string,
  connections: readonly ConnectionDescription[],
  groups: readonly GroupDescription[],
): string[] {
  // A member reads through other connections than the one to its coordinator. The address of a Kafka member is a host.
  const members = new Set(
    groups.flatMap(({ memberList, kafka }) =>
      memberList.map(({ clientId, address = "" }) => `${kafka ? address : hostOf(address)} ${clientId}`),
    ),
  );
  const having = (wanted: string): ConnectionDescription[] =>
    connections.filter(({ subscriptions }) => subscriptions.some((use) => use.kind === wanted && use.topic === topic));
  const readers = having("topic").filter(({ address, clientId }) => !members.has(`${hostOf(address)} ${clientId}`));
  const lines = (title: (protocol: string) => string, some: readonly ConnectionDescription[]): string[] =>
    Array.from(
      groupBy(some, ({ protocol }) => protocol),
      ([protocol, ofProtocol]) => `${title(protocol)}: ${namesOf(ofProtocol)}`,
    );
  return [
    ...lines(
      (protocol) =>
        protocol === "grpc"
          ? "Producers that name partitions, or whose client is older than 0.4.0"
          : `Producers that choose partitions themselves (${protocol})`,
      having("keyedWrites"),
    ),
    ...lines(
      () => "Kafka consumers without a group",
      readers.filter(({ protocol }) => protocol === "kafka"),
    ),
    ...lines(
      () => "Readers without a group whose client is older than 0.4.0, or is not Quire's",
      readers.filter(({ userAgent }) => userAgent !== undefined && !ORDERLY_READER.test(userAgent)),
    ),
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
