import { isDeepStrictEqual } from "node:util";
import { namedThings } from "../../base/text/named-things.js";
import { findLeftOut, namedQueues } from "../../client/backup/left-out.js";
import type { Quire } from "../../client/index.js";
import { keyOfName } from "../../protocols/amqp/model/descriptions.js";
import { hasMqtt } from "../../protocols/mqtt/tools/backup/plan-mqtt.js";
import { type AccessBackup, halfFilesOf } from "./manifest.js";
import type { RestoreChoices, RestorePlan } from "./restore-plan.js";
import type { TopicPoint } from "./restore-point.js";

const KEPT = ", because the cluster keeps its own";

/** Names the state of a backup that a plan does not restore, apart from the topics that were not chosen and the work of an earlier run. */
export async function leftOutOfRestore(quire: Quire, plan: RestorePlan, choices: RestoreChoices): Promise<string[]> {
  const { point, topics } = plan;
  const names = new Map(topics.map(({ name, source }) => [source.name, name]));
  const saved = point.topics.filter(({ name }) => names.has(name));
  const isWhole = choices.topics.length === 0;
  const used = new Set(saved.flatMap(({ queues }) => queues.map(({ group }) => group)));
  const shares = (point.shareGroups ?? []).flatMap(({ group }) => (choices.groups && (isWhole || used.has(group)) ? [] : group));
  const ordinary = saved.flatMap(({ name, amqpQueues = [] }) => (choices.groups && names.get(name) === name ? [] : amqpQueues.map((queue) => queue.name)));
  const prepared = topics.flatMap(({ name, action }) => (action === "fill" ? name : []));
  const present = await findLeftOut({
    "share configurations that the cluster has already": () => keptShareConfigs(quire, plan),
    "schedules that the cluster has already": () => keptSchedules(quire, plan),
    "users and quotas that the cluster has already": async () => (plan.access === undefined ? [] : await keptAccess(quire, plan.access)),
  });
  return [
    ...(choices.groups ? [] : groupsOf(saved)),
    ...(!choices.groups && point.mqtt !== undefined && hasMqtt(point.mqtt, topics) ? ["MQTT's mappings, retained messages and sessions"] : []),
    ...(point.access !== undefined && !(choices.access && isWhole) && Object.values(point.access).flat().length > 0 ? ["users, rules and quotas"] : []),
    ...namedThings(shares, "share group", "the configurations of"),
    ...namedThings(ordinary, "AMQP queue", "the arguments and bindings of"),
    ...amqpObjectsOf(plan).map((text) => (choices.groups && isWhole ? text + KEPT : text)),
    ...namedThings(prepared, "topic", "the settings of").map((text) => text + KEPT),
    ...(plan.authors?.leftOut ?? []),
    ...present,
  ];
}

function groupsOf(topics: readonly TopicPoint[]): string[] {
  const consumers = topics.flatMap(({ partitions }) =>
    partitions.flatMap(({ groups, kafkaGroups = [] }) => [...groups, ...kafkaGroups].map(({ group }) => group)),
  );
  const queues = topics.flatMap((topic) => topic.queues.map(({ group }) => ({ topic: topic.name, group })));
  const schedules = topics.flatMap((topic) => topic.schedules.map(({ name }) => `${name} of ${topic.name}`));
  const withHalves = topics.flatMap((topic) => (halfFilesOf(topic).length > 0 ? topic.name : []));
  return [
    ...namedThings(consumers, "consumer group"),
    ...namedQueues(queues, ""),
    ...namedThings(schedules, "schedule"),
    ...namedThings(withHalves, "topic", "the half messages of"),
  ];
}

function amqpObjectsOf({ point, topics, amqp }: RestorePlan): string[] {
  if (topics.some(({ action }) => action === "continue")) return [];
  const skipped = (list: "exchanges" | "policies", kind: string): string[] => {
    const planned = new Set(amqp?.[list].map(keyOfName));
    return (point.amqp?.[list] ?? []).flatMap((object) => (planned.has(keyOfName(object)) ? [] : `${kind} ${object.name} in ${object.vhost}`));
  };
  return namedThings([...skipped("exchanges", "exchange"), ...skipped("policies", "policy")], "AMQP object");
}

async function keptShareConfigs(quire: Quire, { shareGroups = [] }: RestorePlan): Promise<string[]> {
  if (shareGroups.length === 0) return [];
  const own = new Map((await (await quire.backupCalls()).shareConfigs()).map(({ group, configs }) => [group, configs]));
  const kept = shareGroups.flatMap(({ group, configs }) => (isDeepStrictEqual(own.get(group) ?? configs, configs) ? [] : group));
  return namedThings(kept, "share group", "the configurations of").map((text) => text + KEPT);
}

async function keptSchedules(quire: Quire, { topics }: RestorePlan): Promise<string[]> {
  const wanted = topics.flatMap(({ name: topic, action, source }) => (action === "fill" ? source.schedules.map(({ name }) => `${name} of ${topic}`) : []));
  const own = new Set(wanted.length === 0 ? [] : (await quire.schedules()).map(({ name, topic }) => `${name} of ${topic}`));
  const kept = wanted.filter((name) => own.has(name));
  return namedThings(kept, "schedule").map((text) => text + KEPT);
}

async function keptAccess({ security }: Quire, { users, quotas }: AccessBackup): Promise<string[]> {
  const nameOf = ({ user, clientId }: AccessBackup["quotas"][number]): string => `${user} ${clientId}`;
  const ownRoles = new Map((await security.users()).map(({ name, roles }) => [name, roles]));
  const ownQuotas = new Map((await security.quotas()).map((quota) => [nameOf(quota), quota]));
  const keptRoles = users.flatMap(({ name, roles }) => (isDeepStrictEqual(new Set(ownRoles.get(name) ?? roles), new Set(roles)) ? [] : name));
  const keptQuotas = quotas.flatMap((quota) => (isDeepStrictEqual(ownQuotas.get(nameOf(quota)) ?? quota, quota) ? [] : nameOf(quota).trim()));
  return [...namedThings(keptRoles, "user", "the roles of"), ...namedThings(keptQuotas, "quota")].map((text) => text + KEPT);
}
