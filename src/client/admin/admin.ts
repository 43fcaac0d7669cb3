import { QuireError } from "../../base/errors.ts";
import { checkTopicName } from "../../base/names.ts";
import { eitherOf, isNumeric, snakeCase } from "../../base/settings/setting-row.ts";
import { shown } from "../../base/shown.ts";
import { TOPIC_SETTING_NAMES, topicSettingRows } from "../../base/topics/topic-settings.ts";
import type { TopicMessage } from "../../wire/generated/messages.ts";
import { settingPaths, settingsMessage } from "../../wire/messages/topic-settings-message.ts";
import { adminService, clusterService } from "../../wire/services.ts";
import { type CallLimits, LIMIT_NAMES } from "../connection/calls.ts";
import type { Metadata } from "../connection/metadata.ts";
import { checkNames, refuse } from "../options/option-checks.ts";
import { allPages } from "../shared/all-pages.ts";
import { type ClusterDescription, clusterDescription } from "./cluster-description.ts";
import {
  type CreateTopicOptions,
  type DescribeTopicOptions,
  type ListTopicsOptions,
  type TopicDescription,
  topicDescription,
  type UpdateTopicOptions,
} from "./topic-description.ts";

const COUNT_NAMES = ["partitions", "replicas", "writeQuorum", "readQuorum"] as const;
const UPDATE_NAMES = ["partitions", "replicas", "writeQuorum", "readQuorum", "settings"] as const;
const CREATE_NAMES = [...UPDATE_NAMES, "validateOnly", "ifNotExists", ...LIMIT_NAMES];
const PAGE_SIZE = 1_000;

/** Administers topics and the cluster. `Topic` and `Quire` document the methods. @internal */
export class Admin {
  readonly #metadata: Metadata;
  readonly #adminTimeoutMs: number;

  constructor(metadata: Metadata, adminTimeoutMs: number) {
    this.#metadata = metadata;
    this.#adminTimeoutMs = adminTimeoutMs;
  }

  async createTopic(name: string, options: CreateTopicOptions): Promise<TopicDescription> {
    checkTopicName(name);
    checkNames("create", options, CREATE_NAMES);
    checkNames("settings", options.settings ?? {}, TOPIC_SETTING_NAMES);
    checkNumbers(options);
    const { partitions, replicas, writeQuorum, readQuorum, settings } = options;
    const topic = { name, partitions, replicas, writeQuorum, readQuorum, settings: settingsMessage(settings ?? {}) };
    let mayBeCreated = false;
    try {
      const request = { topic, validateOnly: options.validateOnly === true };
      const response = await this.#metadata.calls.call(adminService.CreateTopic, request, this.#limits(options), () => {
        mayBeCreated = options.validateOnly !== true;
      });
      const created = current(response.topic, "created topic");
      if (options.validateOnly !== true) this.#learn(created);
      return topicDescription(created);
    } catch (error) {
      if (!(error instanceof QuireError)) throw error;
      if (error.reason === "PERMISSION_DENIED" && options.ifNotExists === true)
        return await this.#existingTopic(name, options, error);
      if (error.reason !== "TOPIC_ALREADY_EXISTS") throw error;
      // An earlier attempt without an answer may have created the topic, unless the existing topic differs from the
      // request.
      const isCreated = mayBeCreated && error.details["asRequested"] !== "false";
      if (options.ifNotExists !== true && !isCreated) throw error;
      return await this.getTopic(name, options);
    }
  }

  /**
   * Returns a topic to a user who may not create it. A missing topic and a hidden one give the same refusal. Looking
   * before the attempt to create would avoid the refusal, but a lagging broker could then show a deleted topic to a
   * user who wants to create it again.
   */
  async #existingTopic(name: string, limits: CallLimits, refusal: QuireError): Promise<TopicDescription> {
    try {
      return await this.getTopic(name, limits);
    } catch (error) {
      throw error instanceof QuireError && (error.reason === "TOPIC_NOT_FOUND" || error.reason === "PERMISSION_DENIED")
        ? refusal
        : error;
    }
  }

  /** @param confirmed whether to wait for a broker that is sure to know all partitions */
  async getTopic(
    name: string,
    { replicaStates = false, ...limits }: DescribeTopicOptions,
    confirmed = false,
  ): Promise<TopicDescription> {
    const { topic } = await this.#metadata.calls.call(
      adminService.GetTopic,
      { name, replicaStates, confirmed },
      pickLimits(limits),
    );
    return topicDescription(current(topic, "topic"));
  }

  async listTopics(options: ListTopicsOptions): Promise<readonly TopicDescription[]> {
    const { prefix = "", quorumsInEffect = false, ...limits } = options;
    const request = { pageSize: PAGE_SIZE, namePrefix: prefix, quorumsInEffect };
    const pages = await allPages((pageToken) =>
      this.#metadata.calls.call(adminService.ListTopics, { ...request, pageToken }, pickLimits(limits)),
    );
    return pages.flatMap(({ topics }) => topics.map(topicDescription));
  }

  async updateTopic(name: string, change: UpdateTopicOptions): Promise<TopicDescription> {
    checkNames("update", change, [...UPDATE_NAMES, "keepOrder", "fences", ...LIMIT_NAMES]);
    checkNames("settings", change.settings ?? {}, TOPIC_SETTING_NAMES);
    checkNumbers(change);
    checkGrowthOptions(change);
    const { partitions, replicas, writeQuorum, readQuorum, settings = {}, keepOrder = false, fences = [] } = change;
    const topicPaths = UPDATE_NAMES.filter((field) => field !== "settings" && change[field] !== undefined).map(
      snakeCase,
    );
    const topic = { name, partitions, replicas, writeQuorum, readQuorum, settings: settingsMessage(settings) };
    const paths = [...topicPaths, ...settingPaths(settings), ...(keepOrder ? ["keep_order"] : [])];
    const request = { topic, updateMask: { paths }, keepOrder, fences };
    const response = await this.#metadata.calls.call(adminService.UpdateTopic, request, this.#limits(change));
    const updated = current(response.topic, "updated topic");
    this.#learn(updated);
    return topicDescription(updated);
  }

  async deleteTopic(name: string, limits: CallLimits): Promise<void> {
    let mayBeDeleted = false;
    try {
      await this.#metadata.calls.call(adminService.DeleteTopic, { name }, this.#limits(limits), () => {
        mayBeDeleted = true;
      });
    } catch (error) {
      if (!(mayBeDeleted && error instanceof QuireError && error.reason === "TOPIC_NOT_FOUND")) throw error;
    }
    this.#metadata.cache.forgetTopic(name);
  }

  async transferLeader(topic: string, partition: number, nodeId: number, limits: CallLimits): Promise<void> {
    checkWholeNumber("partition", partition, 0);
    checkWholeNumber("nodeId", nodeId, 1);
    await this.#metadata.calls.call(adminService.TransferLeader, { topic, partition, nodeId }, this.#limits(limits));
  }

  async trim(topic: string, partition: number, beforeOffset: number, limits: CallLimits): Promise<number> {
    checkWholeNumber("partition", partition, 0);
    checkWholeNumber("beforeOffset", beforeOffset, 0);
    const { logStartOffset } = await this.#metadata.calls.call(
      adminService.TrimRecords,
      { topic, partition, beforeOffset },
      this.#limits(limits),
    );
    return logStartOffset;
  }

  async describeCluster(limits: CallLimits): Promise<ClusterDescription> {
    return clusterDescription(await this.#metadata.calls.call(clusterService.DescribeCluster, {}, pickLimits(limits)));
  }

  async raiseFeatureLevel(limits: CallLimits): Promise<number> {
    return (await this.#metadata.calls.call(adminService.RaiseFeatureLevel, {}, this.#limits(limits))).featureLevel;
  }

  #limits(limits: CallLimits): CallLimits {
    return { timeoutMs: this.#adminTimeoutMs, ...pickLimits(limits) };
  }

  /**
   * Updates the topic in the metadata cache immediately, because the broker that sends metadata changes to this client
   * may not know the new state yet.
   */
  #learn(topic: TopicMessage): void {
    const partitions = topic.partitionStates.map((state) => ({ ...state }));
    const { batchBytesMax = 0, recordBytesMax } = topic.settings ?? {};
    this.#metadata.learn({
      name: topic.name,
      topicId: topic.topicId,
      partitions,
      growths: topic.growths,
      batchBytesMax,
      ...(recordBytesMax !== undefined && { recordBytesMax }),
    });
  }
}

function pickLimits({ timeoutMs, signal }: CallLimits): CallLimits {
  return { ...(timeoutMs !== undefined && { timeoutMs }), ...(signal !== undefined && { signal }) };
}

function current<T>(value: T | null, what: string): T {
  if (value === null) throw new QuireError("INTERNAL", `the broker's answer lacks the ${what}`);
  return value;
}

/**
 * Refuses values that would have a different meaning in the request. For example, protobuf drops fractions, and 0
 * partitions mean the default number. The broker checks the upper limits.
 *
 * @throws QuireError INVALID_SETTING
 */
function checkNumbers(options: CreateTopicOptions): void {
  const { settings = {} } = options;
  for (const name of COUNT_NAMES) checkWholeNumber(name, options[name], 1);
  for (const row of topicSettingRows) {
    const name = `settings.${row.name}`;
    const value = settings[row.name];
    if (value === undefined) continue;
    if (isNumeric(row)) checkWholeNumber(name, value as number, 0);
    else if (row.kind === "boolean" && typeof value !== "boolean")
      refuse(name, `${name} is ${shown(value)}; use true or false`);
    else if (row.kind === "choice" && !row.choices.includes(value as string))
      refuse(name, `${name} is ${shown(value)}; use ${eitherOf(row.choices)}`);
  }
}

/** @throws QuireError INVALID_SETTING */
function checkGrowthOptions({ partitions, keepOrder = false, fences }: UpdateTopicOptions): void {
  if (typeof keepOrder !== "boolean") refuse("keepOrder", `keepOrder is ${shown(keepOrder)}; use true or false`);
  if (keepOrder && partitions === undefined) refuse("keepOrder", "keepOrder needs partitions, the new number");
  if (fences === undefined) return;
  if (!keepOrder || !Array.isArray(fences)) refuse("fences", "fences must be a list of offsets, and needs keepOrder");
  for (const fence of fences) checkWholeNumber("fences", fence ?? Number.NaN, 0);
}

function checkWholeNumber(name: string, value: number | undefined, min: number): void {
  if (value === undefined || (Number.isSafeInteger(value) && value >= min)) return;
  refuse(name, `${name} is ${shown(value)}; use a whole number of ${min} or more`);
}
