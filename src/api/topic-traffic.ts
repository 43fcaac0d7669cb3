/** Answers `GetTopicTraffic`. The README of server/routing/traffic has the design. */
import type { Permission } from "../base/access/access.ts";
import { ruleNameOf, ruleNameOfVhost } from "../base/access/scoped-rule-names.ts";
import { type CallContext, maySee } from "../base/call-context.ts";
import { filterSliced, runSliced } from "../base/scheduler/sliced.ts";
import { PARTY_COUNT, type PartyName, partyName, type TopicTraffic } from "../base/traffic/topic-traffic.ts";
import type { ScheduleInfo } from "../core/cluster/queue-info.ts";
import { onCluster } from "../server/routing/needs.ts";
import { findTopic } from "../server/routing/topics.ts";
import type { TrafficReport } from "../server/routing/traffic/broker-traffic.ts";
import { MergedSide, TrafficReports } from "../server/routing/traffic/cluster-traffic.ts";
import type { PartyRow } from "../server/routing/traffic/party-rows.ts";
import { groupSubject } from "../server/routing/traffic/traffic-book.ts";
import type { GroupProgress } from "../server/statistics/group-progress.ts";
import type { QueueProgress } from "../server/statistics/queue-progress.ts";
import type { GetTopicTrafficRequest } from "../wire/generated/messages.ts";
import type { Edge } from "./edge.ts";
import { integerOr, topicName } from "./validate.ts";

/** The members of further groups are listed as readers too. This keeps the request between brokers small. */
const ASKED_GROUPS_MAX = 5_000;

export async function getTopicTraffic(
  edge: Edge,
  request: GetTopicTrafficRequest,
  context: CallContext,
): Promise<TopicTraffic> {
  const topic = topicName(request.topic, "topic");
  const count = integerOr(request.maxParties, "max_parties", PARTY_COUNT.min, PARTY_COUNT.max, PARTY_COUNT.value);
  const { assignments } = await findTopic(edge, topic, context);
  const [{ snapshot, sorted }, partitions] = await Promise.all([
    edge.statistics.cluster(),
    edge.statistics.partitions({ topic, first: 0, count: assignments.length }),
  ]);
  const groups = sorted.groupsOf(topic, "name");
  const queues = await runSliced(
    context.lane ?? edge.scheduler.background("statistics"),
    filterSliced(snapshot.queues, ({ info }) => info.topic === topic || info.settings.deadLetterTopic === topic),
  );
  const silent = snapshot.brokers.filter(({ isAlive, silentSinceMs }) => !isAlive || silentSinceMs !== undefined);
  const brokers = new TrafficReports(
    edge,
    silent.map(({ info }) => info.nodeId),
    context,
  );
  const subjects = groups
    .slice(0, ASKED_GROUPS_MAX)
    .map(({ group: { info } }) => groupSubject(info.name, info.kafka !== undefined));
  const query = {
    topic,
    ends: assignments.map(({ partition }) => partitions.get(partition)?.highWatermark ?? null),
    groups: subjects,
    members: await brokers.members(subjects),
  };
  const ownWriters = [
    ...edge.queues.view.schedulesOf(topic).map(scheduleRow),
    ...queues.filter(({ info }) => info.settings.deadLetterTopic === topic && !info.amqp).map(deadLettersRow),
  ];
  const merge = async (wanted: readonly string[]) => {
    const reports = await brokers.reports({ ...query, wanted });
    const workers = reports.flatMap((report) => report.workers);
    const ofTopic = queues.filter(({ info }) => info.topic === topic).map((queue) => queueRow(queue, workers));
    return {
      writers: new MergedSide({
        reports: reports.map((report) => report.writers),
        known: ownWriters,
        visible: (party) => visiblePart(party, "exchange", context),
      }),
      readers: new MergedSide({
        reports: reports.map((report) => report.readers),
        known: [...groups.map(groupRow), ...ofTopic],
        visible: (party) => visiblePart(party, "queue", context),
      }),
    };
  };
  let { writers, readers } = await merge([]);
  if (brokers.isComplete && !readers.isCut) readers.dropUnlisted();
  const writerKeys = writers.largest(count);
  const readerKeys = readers.largest(count);
  if (writers.isCut || readers.isCut) ({ writers, readers } = await merge([...writerKeys, ...readerKeys]));
  return {
    writers: writers.parties(writerKeys, "writers"),
    readers: readers.parties(readerKeys, "readers"),
    hidesClients: !allows(context, onCluster("describe")),
    unreportedBrokers: brokers.unreported.toSorted((a, b) => a - b),
  };
}

const allows = ({ permissions }: CallContext, permission: Permission): boolean =>
  permissions?.allows(permission) ?? true;

/** Each party needs the permissions of the list that shows it otherwise. @param via the resource that `via` names */
function visiblePart(party: PartyName, via: "exchange" | "queue", context: CallContext): PartyName | undefined {
  const { kind, name, topic, group, vhost } = party;
  const mayDescribe = (resource: "exchange" | "queue", object: string): boolean =>
    allows(context, { operation: "describe", resource: "vhost", name: ruleNameOfVhost(vhost) }) &&
    allows(context, { operation: "describe", resource, name: ruleNameOf({ vhost, name: object }) });
  if (kind === "schedule") return party;
  if (kind === "group") return maySee(context, "group", name) ? party : undefined;
  if (kind === "queue" || kind === "deadLetters") {
    if (group !== "" && maySee(context, "topic", topic) && maySee(context, "group", group)) return party;
    return vhost !== "" && mayDescribe("queue", name) ? { ...party, topic: "", group: "" } : undefined;
  }
  if (!allows(context, onCluster("describe"))) return undefined;
  return party.via === "" || mayDescribe(via, party.via) ? party : { ...party, via: "", vhost: "" };
}

const scheduleRow = ({ name, everyMs }: ScheduleInfo): PartyRow => ({
  party: partyName({ kind: "schedule", name }),
  rate: everyMs > 0 ? 1_000 / everyMs : null,
  lag: 0,
  count: 1,
});

/** The leaders of the group count its rate. */
const deadLettersRow = ({ info: { topic, name } }: QueueProgress): PartyRow => ({
  party: partyName({ kind: "deadLetters", name, topic, group: name }),
  rate: 0,
  lag: 0,
  count: 1,
});

const groupRow = ({ group: { info }, recordsPerSecond, lagRecords, lagMs }: GroupProgress): PartyRow => ({
  party: partyName({ kind: "group", protocol: info.kafka ? "kafka" : (info.protocol ?? "grpc"), name: info.name }),
  rate: recordsPerSecond,
  lag: lagRecords ?? null,
  lagMs,
  members: info.members.size,
  isFiltered: info.filter !== undefined,
  count: 1,
});

/** A plain queue group serves clients of several protocols, so it has the protocol of most of its present workers. */
function queueRow(queue: QueueProgress, allWorkers: TrafficReport["workers"]): PartyRow {
  const { topic, name, amqp, isShare, settings } = queue.info;
  const [workers] = allWorkers.filter(({ group }) => group === name).sort((a, b) => b.count - a.count);
  const protocol = amqp ? "amqp" : isShare ? "kafka" : (workers?.protocol ?? "");
  const isKnown = queue.unreportedPartitions === 0;
  return {
    party: partyName({
      kind: "queue",
      protocol,
      name: amqp?.name ?? name,
      vhost: amqp?.vhost ?? "",
      topic,
      group: name,
    }),
    rate: queue.donePerSecond ?? null,
    lag: isKnown ? queue.waiting : null,
    lagMs: isKnown ? queue.oldestWaitingMs : undefined,
    // The leaders do not know a worker that polls while it holds no job.
    members: Math.max(queue.workers, workers?.count ?? 0),
    isPaused: settings.paused,
    count: 1,
  };
}
