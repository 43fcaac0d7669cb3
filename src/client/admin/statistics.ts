import type { ClusterLoad } from "../../base/load/load-source.ts";
import { checkGroupName, checkQueueGroupName, checkTopicName } from "../../base/names.ts";
import { PARTY_COUNT, type TopicTraffic } from "../../base/traffic/topic-traffic.ts";
import type { GetHistoryRequest } from "../../wire/generated/messages.ts";
import { clusterLoadFrom } from "../../wire/messages/load-messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { GroupOrderCode, QueueOrderCode, TopicOrderCode } from "../../wire/messages/statistics-messages.ts";
import { topicTrafficFrom } from "../../wire/messages/traffic-messages.ts";
import { statisticsService } from "../../wire/services.ts";
import type { CallLimits } from "../connection/calls.ts";
import type { Metadata } from "../connection/metadata.ts";
import { checkNames, checkNumber, refuse } from "../options/option-checks.ts";
import { allPages } from "../shared/all-pages.ts";
import { type ClusterStatistics, type ClusterStatisticsOptions, clusterStatistics } from "./cluster-statistics.ts";
import { type GroupStatistics, groupStatistics, type ListGroupStatisticsOptions } from "./group-statistics.ts";
import { type History, type HistorySubject, historyOf } from "./history.ts";
import { type ListQueueStatisticsOptions, type QueueStatistics, queueStatistics } from "./queue-statistics.ts";
import type { StatisticsPage } from "./statistics-page.ts";
import {
  type ListTopicStatisticsOptions,
  type PartitionStatistics,
  partitionStatistics,
  type TopicStatistics,
  topicStatistics,
} from "./topic-statistics.ts";

const PAGE_SIZE = { value: 100, min: 1, max: 1_000 };
const DURATION_MS = { value: 3_600_000, min: 60_000, max: 86_400_000 };
const PAGE_NAMES = ["contains", "pageSize", "after", "order", "timeoutMs", "signal"];

/**
 * Reports rates, sizes, lag, problems and their history. `Quire.statistics` returns this object. All answers can be up
 * to two seconds old. With 2,000 topics or more, they can be several seconds old, or a minute on a saturated broker.
 */
export class Statistics {
  readonly #metadata: Metadata;

  /** @internal */
  constructor(metadata: Metadata) {
    this.#metadata = metadata;
  }

  /** Returns the state of the cluster and its brokers, and the problems that need attention. */
  async cluster({ problems = {}, ...limits }: ClusterStatisticsOptions = {}): Promise<ClusterStatistics> {
    checkNames("problems", problems, ["kind", "topic", "group"]);
    const request = { problemKind: problems.kind, problemTopic: problems.topic, problemGroup: problems.group };
    return clusterStatistics(await this.#metadata.calls.call(statisticsService.GetClusterStatistics, request, limits));
  }

  /**
   * Returns who causes the load: the busiest users, connections and kinds of background work. The first call takes a
   * second, because brokers measure only while somebody asks.
   */
  async load(limits: CallLimits = {}): Promise<ClusterLoad> {
    return clusterLoadFrom(await this.#metadata.calls.call(statisticsService.GetLoad, {}, limits));
  }

  /**
   * Returns who writes and who reads a topic, in all protocols. `partiesMax` is the number of writers, and of readers,
   * that are named: 1 to 50, by default 6. The others are summed by protocol, unless one is alone.
   *
   * @throws QuireError TOPIC_NOT_FOUND, INVALID_NAME, INVALID_SETTING
   */
  async traffic(topic: string, options: CallLimits & { readonly partiesMax?: number } = {}): Promise<TopicTraffic> {
    checkTopicName(topic);
    checkNames("traffic", options, ["partiesMax", "timeoutMs", "signal"]);
    const { partiesMax = PARTY_COUNT.value, ...limits } = options;
    const request = { topic, maxParties: checkNumber("partiesMax", partiesMax, PARTY_COUNT) };
    return topicTrafficFrom(await this.#metadata.calls.call(statisticsService.GetTopicTraffic, request, limits));
  }

  /**
   * Returns a page of topics with their rates and sizes. `derived` counts those that `withoutDerived` has left out.
   *
   * @throws QuireError INVALID_SETTING, INVALID_NAME
   */
  async topics(
    options: ListTopicStatisticsOptions = {},
  ): Promise<StatisticsPage<TopicStatistics> & { readonly derived?: number }> {
    checkNames("topics", options, [...PAGE_NAMES, "withoutDerived", "ownerTopic", "byDisplayName"]);
    const { withoutDerived, ownerTopic, byDisplayName, ...page } = options;
    if (ownerTopic !== undefined) checkTopicName(ownerTopic);
    const { order = "name", contains = "", pageSize = PAGE_SIZE.value, after = "", ...limits } = page;
    const request = {
      contains,
      withoutDerived,
      ownerTopic,
      byDisplayName,
      pageSize: checkNumber("pageSize", pageSize, PAGE_SIZE),
      pageToken: after,
      order: codeOf(TopicOrderCode, order),
    };
    const { topics, total, nextPageToken, derived } = await this.#metadata.calls.call(
      statisticsService.ListTopicStatistics,
      request,
      limits,
    );
    const next = nextPageToken === "" ? undefined : nextPageToken;
    return { items: topics.map(topicStatistics), total, next, ...(derived !== undefined && { derived }) };
  }

  /**
   * Returns all partitions of a topic with their rates, sizes and offsets.
   *
   * @throws QuireError TOPIC_NOT_FOUND, INVALID_NAME
   */
  async partitions(topic: string, limits: CallLimits = {}): Promise<readonly PartitionStatistics[]> {
    checkTopicName(topic);
    const request = { topic, pageSize: PAGE_SIZE.max };
    const pages = await allPages((pageToken) =>
      this.#metadata.calls.call(statisticsService.ListPartitionStatistics, { ...request, pageToken }, limits),
    );
    return pages.flatMap(({ partitions }) => partitions.map(partitionStatistics));
  }

  /** Returns a page of consumer groups with their lag. @throws QuireError INVALID_SETTING, INVALID_NAME */
  async groups(options: ListGroupStatisticsOptions = {}): Promise<StatisticsPage<GroupStatistics>> {
    checkNames("groups", options, [...PAGE_NAMES, "topic", "withKafka"]);
    const {
      order = "name",
      contains = "",
      topic = "",
      withKafka = false,
      pageSize = PAGE_SIZE.value,
      after = "",
      ...limits
    } = options;
    if (topic !== "") checkTopicName(topic);
    const request = {
      contains,
      topic,
      withKafka,
      pageSize: checkNumber("pageSize", pageSize, PAGE_SIZE),
      pageToken: after,
      order: codeOf(GroupOrderCode, order),
    };
    const { groups, total, nextPageToken } = await this.#metadata.calls.call(
      statisticsService.ListGroupStatistics,
      request,
      limits,
    );
    return { items: groups.map(groupStatistics), total, next: nextPageToken === "" ? undefined : nextPageToken };
  }

  /** Returns a page of queue groups with their jobs and rates. @throws QuireError INVALID_SETTING, INVALID_NAME */
  async queues(options: ListQueueStatisticsOptions = {}): Promise<StatisticsPage<QueueStatistics>> {
    checkNames("queues", options, [...PAGE_NAMES, "topic", "byDisplayName"]);
    const { byDisplayName, ...page } = options;
    const { order = "name", contains = "", topic = "", pageSize = PAGE_SIZE.value, after = "", ...limits } = page;
    if (topic !== "") checkTopicName(topic);
    const request = {
      byDisplayName,
      contains,
      topic,
      pageSize: checkNumber("pageSize", pageSize, PAGE_SIZE),
      pageToken: after,
      order: codeOf(QueueOrderCode, order),
    };
    const { queues, total, nextPageToken } = await this.#metadata.calls.call(
      statisticsService.ListQueueStatistics,
      request,
      limits,
    );
    return { items: queues.map(queueStatistics), total, next: nextPageToken === "" ? undefined : nextPageToken };
  }

  /**
   * Returns how the statistics of a subject have changed. `durationMs` is the length of the history in milliseconds,
   * one minute to 24 hours. Default: one hour.
   *
   * @throws QuireError INVALID_SETTING, INVALID_NAME
   */
  async history(
    subject: HistorySubject,
    { durationMs = DURATION_MS.value, ...limits }: CallLimits & { readonly durationMs?: number } = {},
  ): Promise<History> {
    const request = { ...subjectOf(subject), durationMs: checkNumber("durationMs", durationMs, DURATION_MS) };
    return historyOf(await this.#metadata.calls.call(statisticsService.GetHistory, request, limits));
  }
}

function subjectOf(subject: HistorySubject): Init<GetHistoryRequest> {
  if (subject === "cluster") return { subject: "cluster", cluster: true };
  if ("nodeId" in subject) return { subject: "nodeId", nodeId: subject.nodeId };
  if ("kafkaGroup" in subject) return { subject: "kafkaGroup", kafkaGroup: subject.kafkaGroup };
  if ("queue" in subject) {
    checkTopicName(subject.topic);
    checkQueueGroupName(subject.queue);
    return { subject: "queue", queue: { topic: subject.topic, group: subject.queue } };
  }
  if ("topic" in subject) {
    checkTopicName(subject.topic);
    return { subject: "topic", topic: subject.topic };
  }
  checkGroupName(subject.group);
  return { subject: "group", group: subject.group };
}

function codeOf(codes: Readonly<Record<string, number>>, order: string): number {
  const names = Object.keys(codes).filter((name) => name !== "unspecified");
  const code = names.includes(order) ? codes[order] : undefined;
  return code ?? refuse("order", `order is ${JSON.stringify(order)}; use ${names.join(", ")}`);
}
