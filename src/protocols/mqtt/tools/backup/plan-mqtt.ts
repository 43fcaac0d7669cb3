/**
 * Decides what a restore does with MQTT's mappings, retained messages and sessions. It never replaces those of the
 * cluster.
 */

import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import type { Quire } from "../../../../client/index.ts";
import { sha256 } from "../../../../tools/backup/document.ts";
import { Milestone } from "../../../../tools/backup/milestones.ts";
import type { TopicPoint } from "../../../../tools/backup/restore-point.ts";
import { MqttBackupCalls } from "../../client/mqtt-backup-calls.ts";
import { DEFAULT_MQTT_TOPIC, type Mapping, type MappingTable } from "../../model/mapping.ts";
import type { CoordinatorBackup, MqttBackup, MqttTopicBackup } from "./saved-mqtt.ts";

/** The parts of a `PlannedTopic` that matter here. */
export interface MqttTarget {
  readonly name: string;
  readonly source: TopicPoint;
  readonly origin: string;
  readonly action: "create" | "fill" | "continue";
  readonly milestones: readonly string[];
}

export interface MqttPlan {
  /** All mappings that the cluster has afterwards. Undefined if they stay as they are. */
  readonly table: MappingTable | undefined;
  /** Whether the cluster's own mappings leave each restored name in its partition. */
  readonly hasSameMappings: boolean;
  readonly hasCurrentScans: boolean;
  /** The topics that get their retained messages. */
  readonly retained: readonly (MqttTarget & MqttTopicBackup)[];
  /** The coordinators that get their sessions, by their numbers. */
  readonly coordinators: ReadonlyMap<number, CoordinatorBackup>;
  /** The restored topics to which the sessions refer. */
  readonly topics: readonly MqttTarget[];
  readonly warnings: readonly string[];
}

export const hasMqtt = ({ topics }: MqttBackup, targets: readonly MqttTarget[]): boolean =>
  targets.some(({ source }) => topics.some(({ topicId }) => topicId === source.topicId));

/**
 * Identifies the restore at the coordinators. It includes the ids of the new topics, so a restore starts over after
 * their deletion.
 */
export async function sessionOrigin(quire: Quire, topics: readonly MqttTarget[]): Promise<string> {
  const ids = new Map((await (await quire.backupCalls()).topics()).map(({ name, topicId }) => [name, topicId]));
  return sha256(Buffer.from(topics.map(({ name, origin }) => `${origin} ${ids.get(name)}`).join()));
}

export async function planMqtt(quire: Quire, saved: MqttBackup, targets: readonly MqttTarget[]): Promise<MqttPlan> {
  const { topics: sources, coordinators: uses } = await (await quire.backupCalls())
    .of(MqttBackupCalls)
    .sources({ withCoordinators: true });
  const isMapped = (name: string): boolean =>
    sources.some(({ topic }) => topic === name) || (name === DEFAULT_MQTT_TOPIC && uses.length > 0);
  const warnings = targets
    .filter(({ name, action }) => action !== "continue" && isMapped(name))
    .map(
      ({ name }) =>
        `MQTT uses the topic ${name} already, so its restored records count as newly published, ` +
        "also for present subscribers",
    );
  const retained = targets.flatMap((target) => {
    const topic = saved.topics.find(({ topicId }) => topicId === target.source.topicId);
    return topic === undefined || target.milestones.includes(Milestone.mqtt) ? [] : { ...target, ...topic };
  });
  const present = await quire.mqtt().mappings();
  const isSaved = (own: Mapping): boolean =>
    saved.mappings.some(
      ({ filter, partitions, levels }) =>
        filter === own.filter && partitions === own.partitions && levels?.join() === own.levels?.join(),
    );
  const hasSameMappings =
    present.mappings.every(isSaved) && [0, saved.defaultPartitions].includes(present.defaultPartitions);
  const hasCurrentScans = saved.hasCurrentScans === true;
  const table = retained.length === 0 ? undefined : planMappings(present, saved, targets, warnings);
  if (table === "conflict")
    return {
      table: undefined,
      hasSameMappings,
      hasCurrentScans,
      retained: [],
      coordinators: new Map(),
      topics: [],
      warnings,
    };
  const needed = new Set(saved.coordinators.flatMap(({ topicIds }) => topicIds));
  const topics = targets.filter(({ source }) => needed.has(source.topicId));
  const coordinators =
    topics.length === 0 ? new Map() : planSessions(saved, uses, await sessionOrigin(quire, topics), warnings);
  if (coordinators.size > 0 && topics.length < needed.size)
    warnings.push(
      `only ${topics.length} of the ${needed.size} topics of MQTT are restored, ` +
        "so sessions lose the messages that wait in the others",
    );
  return { table, hasSameMappings, hasCurrentScans, retained, coordinators, topics, warnings };
}

/**
 * Mappings are added only if all present ones are among the saved, in the same order. Any other merge could send
 * present names elsewhere.
 */
function planMappings(
  present: MappingTable,
  saved: MqttBackup,
  targets: readonly MqttTarget[],
  warnings: string[],
): MappingTable | undefined | "conflict" {
  const targetOf = (topic: string): MqttTarget | undefined => targets.find(({ source }) => source.name === topic);
  const ownOf = ({ filter }: Mapping): Mapping | undefined => present.mappings.find((own) => own.filter === filter);
  const mappings = saved.mappings.flatMap((mapping): Mapping[] => {
    const { filter, topic, partitions } = mapping;
    const own = ownOf(mapping);
    const target = targetOf(mapping.topic);
    if (own !== undefined) return [own];
    if (target !== undefined)
      return [{ ...mapping, topic: target.name, partitions: Math.min(partitions, target.source.partitions.length) }];
    warnings.push(
      `the MQTT mapping of ${JSON.stringify(filter)} is left out with its topic ${topic}, ` +
        "so its MQTT topics go to another Quire topic",
    );
    return [];
  });
  const usual = targetOf(DEFAULT_MQTT_TOPIC);
  if (usual !== undefined && usual.name !== DEFAULT_MQTT_TOPIC)
    warnings.push(
      `MQTT topics without a mapping stay in the Quire topic ${DEFAULT_MQTT_TOPIC}, ` +
        `so ${usual.name} gets no retained messages, and only serves backlogs`,
    );
  const defaultPartitions =
    usual?.name === DEFAULT_MQTT_TOPIC ? Math.min(saved.defaultPartitions, usual.source.partitions.length) : 0;
  if (JSON.stringify(mappings.filter(ownOf)) === JSON.stringify(present.mappings))
    return { version: present.version, mappings, defaultPartitions };
  const missing = mappings
    .filter((mapping) => ownOf(mapping) === undefined)
    .map(({ filter, topic }) => `${JSON.stringify(filter)} to ${topic}`);
  if (missing.length === 0) return undefined;
  warnings.push(
    "the cluster keeps its own MQTT mappings, so retained messages and sessions are left out; " +
      `to get them, use quire mqtt map for ${missing.join(", ")}, and restore again`,
  );
  return "conflict";
}

/** A restore that has begun goes on with the coordinators that are still free. */
function planSessions(
  saved: MqttBackup,
  uses: readonly { lasting: number; origin: string }[],
  origin: string,
  warnings: string[],
): MqttPlan["coordinators"] {
  const own = sumOf(uses, (use) => (use.origin === origin ? 0 : use.lasting));
  const isBegun = uses.some((use) => use.origin === origin);
  const wanted = [...saved.coordinators.entries()].filter(
    ([at, { files }]) => files.length > 0 && uses[at]?.origin !== origin,
  );
  const free = new Map(wanted.filter(([at]) => (isBegun ? uses[at]?.lasting : own) === 0));
  if (free.size < wanted.length) {
    const left = sumOf(wanted, ([at, { sessions }]) => (free.has(at) ? 0 : sessions));
    warnings.push(
      `the cluster keeps its own MQTT sessions and shared groups (${own}), ` +
        `so the saved sessions (${left}) are left out; ` +
        "to get them, delete the cluster's sessions, and restore again",
    );
  }
  return free;
}
