import { QuireError } from "../../../../base/errors.ts";
import { topicNotFound } from "../../../../base/refusals.ts";
import { type Applied, type ApplyContext, NO_CHANGE } from "../../../../core/cluster/metadata/metadata-section.ts";
import type { MetadataSections } from "../../../../core/cluster/metadata/metadata-sections.ts";
import type { ProtocolSection } from "../../../../core/cluster/metadata/protocol-sections.ts";
import type { ClusterView, TopicInfo } from "../../../../core/cluster/view.ts";
import {
  DEFAULT_MQTT_TOPIC,
  invalidMappings,
  type Mapping,
  type MappingTable,
  mappingLimits,
  WHOLE_NAME,
} from "../../model/mapping.ts";
import {
  type DropDenied,
  type ForgetMappings,
  MQTT_UNUSED,
  type MqttInfo,
  type SetMappings,
  type SourceTopic,
  type StartMqtt,
} from "./mqtt-info.ts";

export const mqttOf = (view: Pick<ClusterView, "section">): MqttInfo => view.section(MqttMappings).info;

/** The mappings of MQTT topics. The topic of each present mapping exists, and is a source. */
export class MqttMappings implements ProtocolSection {
  static readonly field = "mqtt";
  #info = MQTT_UNUSED;

  readonly commands = {
    "start-mqtt": ({ added }: StartMqtt, { sections }: ApplyContext): Applied<MappingTable> =>
      this.#store(started(this.#info, added, sections)),
    "drop-denied-mqtt": (_: DropDenied): Applied<MappingTable> => this.#store({ ...this.#info, dropsDenied: true }),
    "set-mqtt-mappings": (command: SetMappings, context: ApplyContext): Applied<MappingTable> =>
      this.#store(changed(this.#info, command, context)),
    "forget-mqtt-mappings": ({ throughVersion }: ForgetMappings): Applied<MappingTable> =>
      this.#store(withoutFormer(this.#info, throughVersion)),
  };

  get info(): MqttInfo {
    return this.#info;
  }

  get version(): number {
    return this.#info.version;
  }

  topicCreated({ name, topicId, partitions }: TopicInfo): void {
    if (name !== DEFAULT_MQTT_TOPIC || this.#info === MQTT_UNUSED) return;
    this.#info = {
      ...this.#info,
      defaultPartitions: partitions,
      topics: [...this.#info.topics, { topic: name, topicId, firstOffsets: [] }],
    };
  }

  /** A mapped topic must stay. Its names would otherwise move to a topic with other readers. */
  deletionRefusal(name: string): QuireError | undefined {
    const filter = this.#info.mappings.find(({ topic }) => topic === name)?.filter;
    if (filter === undefined) return undefined;
    const message =
      `topic ${name} holds the MQTT messages of ${JSON.stringify(filter)}; ` +
      "remove that mapping first, with: quire mqtt unmap FILTER";
    return new QuireError("PRECONDITION_FAILED", message, { details: { name } });
  }

  topicDeleted(name: string): object {
    const topics = this.#info.topics.filter(({ topic }) => topic !== name);
    if (topics.length < this.#info.topics.length)
      this.#info = { ...this.#info, topics, ...(name === DEFAULT_MQTT_TOPIC && { defaultPartitions: 0 }) };
    return {};
  }

  save(): { readonly mqtt?: MqttInfo } {
    return this.#info === MQTT_UNUSED ? {} : { mqtt: this.#info };
  }

  restore({ mqtt = MQTT_UNUSED }: ReturnType<MqttMappings["save"]>): void {
    this.#info = mqtt;
  }

  #store(info: MqttInfo): Applied<MappingTable> {
    this.#info = info;
    const { version, mappings, defaultPartitions } = info;
    return { result: { version, mappings, defaultPartitions }, change: NO_CHANGE };
  }
}

function started(info: MqttInfo, added: readonly SourceTopic[], sections: MetadataSections): MqttInfo {
  const topic = sections.topics.all.get(DEFAULT_MQTT_TOPIC);
  // The copy differs from `MQTT_UNUSED`, which marks MQTT as used.
  if (topic === undefined || info.defaultPartitions > 0) return { ...info };
  return { ...info, defaultPartitions: topic.partitions, topics: withSource(info.topics, topic, added) };
}

function changed(before: MqttInfo, command: SetMappings, { sections, acceptedTimeMs = 0 }: ApplyContext): MqttInfo {
  const { version } = before;
  const info = started(before, command.added, sections);
  let { topics } = info;
  const mappings = command.mappings.map(({ filter, topic: name, partitions, levels: given = [] }): Mapping => {
    const topic = mappableTopic(name, partitions, sections);
    topics = withSource(topics, topic, command.added);
    const existing = info.mappings.find((each) => each.filter === filter && each.topic === name);
    const levels = given.length === 0 ? (existing?.levels ?? []) : given.filter((level) => level !== WHOLE_NAME);
    return {
      filter,
      topic: name,
      partitions: partitions || (existing ?? topic).partitions,
      ...(levels.length > 0 && { levels }),
    };
  });
  const defaultPartitions = command.defaultPartitions || info.defaultPartitions;
  if (defaultPartitions !== info.defaultPartitions) mappableTopic(DEFAULT_MQTT_TOPIC, defaultPartitions, sections);
  else if (JSON.stringify(mappings) === JSON.stringify(info.mappings)) return info;
  if (command.expectedVersion !== version) {
    const message =
      `the MQTT mappings have version ${version}, not ${command.expectedVersion}; ` +
      "list them again, then repeat the change";
    // Not CONFLICT, because clients repeat a request after that.
    throw new QuireError("PRECONDITION_FAILED", message);
  }
  const limit = mappingLimits.formerTables;
  if (info.former.length >= limit) {
    const message =
      `the MQTT mappings were changed ${limit} times recently, which is the limit; ` +
      "wait for an hour, and change several mappings in one request";
    throw new QuireError("QUOTA_EXCEEDED", message, { details: { limit } });
  }
  const former = [...info.former, { version, mappings: info.mappings, replacedMs: acceptedTimeMs }];
  return { ...info, version: version + 1, mappings, defaultPartitions, former, topics };
}

function mappableTopic(name: string, partitions: number, { topics, protocols }: MetadataSections): TopicInfo {
  const topic = topics.all.get(name);
  if (topic === undefined) throw topicNotFound(name);
  if (partitions < 0 || partitions > topic.partitions)
    throw invalidMappings(
      `a mapping cannot use ${partitions} partitions of topic ${name}, which has ${topic.partitions}; ` +
        `use 1 to ${topic.partitions}, or add partitions first`,
    );
  if (protocols.queuesOfTopic(name).some(({ ownsTopic, group }) => ownsTopic && group !== undefined)) {
    throw invalidMappings(
      `topic ${name} belongs to an AMQP queue, which deletes consumed messages; ` +
        "map to a stream or to an ordinary topic",
    );
  }
  return topic;
}

function withSource(
  topics: readonly SourceTopic[],
  { name, topicId }: TopicInfo,
  added: readonly SourceTopic[],
): readonly SourceTopic[] {
  if (topics.some(({ topic }) => topic === name)) return topics;
  const source = added.find((each) => each.topicId === topicId);
  if (source === undefined)
    throw new QuireError("CONFLICT", `topic ${name} was changed at the same time; try again`, { retryAfterMs: 100 });
  return [...topics, source];
}

function withoutFormer(info: MqttInfo, throughVersion: number): MqttInfo {
  const former = info.former.filter(({ version }) => version > throughVersion);
  if (former.length === info.former.length) return info;
  const needed = new Set([info, ...former].flatMap(({ mappings }) => mappings.map(({ topic }) => topic))).add(
    DEFAULT_MQTT_TOPIC,
  );
  return { ...info, former, topics: info.topics.filter(({ topic }) => needed.has(topic)) };
}
