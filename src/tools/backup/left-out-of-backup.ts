import { EXACT_COPIES_LEVEL } from "../../base/feature-level.js";
import { namedThings } from "../../base/text/named-things.js";
import { SCHEMAS_TOPIC } from "../../base/topics/schemas-topic.js";
import { hiddenAuthors } from "../../client/backup/authored-routes.js";
import type { ShareGroupConfigs } from "../../client/backup/backup-calls.js";
import { accessOf, findLeftOut, hiddenFromUser, ofCounters, ofNamedProducers, ofRetryingJobs } from "../../client/backup/left-out.js";
import type { Quire } from "../../client/index.js";
import type { Manifest } from "./manifest.js";

interface Selection {
  /** Empty for the whole cluster. */
  readonly patterns: readonly string[];
  readonly configured: readonly ShareGroupConfigs[];
}

/** Names the state that every backup of a busy cluster lacks. */
export async function usuallyLeftOut(quire: Quire, { topics }: Manifest): Promise<string[]> {
  const saved = new Set(topics.map(({ name }) => name));
  const hasQueues = topics.some(({ queues }) => queues.length > 0);
  return await findLeftOut({
    "totals and progress": async () => (hasQueues ? ofCounters((await quire.queues()).filter(({ topic }) => saved.has(topic))) : []),
    "named producers": () => ofNamedProducers(quire, (name) => saved.has(name)),
  });
}

/** Names the other state that the cluster has and its backup lacks, apart from the topics that were not chosen. */
export async function leftOutOfBackup(quire: Quire, manifest: Manifest, { patterns, configured }: Selection): Promise<string[]> {
  const { topics, access, mqtt, shareGroups = [] } = manifest;
  const { featureLevel } = await quire.backupCalls();
  const saved = new Set(topics.map(({ name }) => name));
  const savedShares = new Set(shareGroups.map(({ group }) => group));
  const otherShares = configured.flatMap(({ group }) => (savedShares.has(group) ? [] : group));
  const withSecrets = access?.users.flatMap(({ name, hasPassword, tokens }) => (hasPassword || tokens > 0 ? name : [])) ?? [];
  const withOpen = topics.flatMap(({ name, partitions }) => (partitions.some(({ open }) => open.length > 0) ? name : []));
  const kafkaGroups = topics.flatMap(({ partitions }) => partitions.flatMap((partition) => partition.kafkaGroups ?? [])).map(({ group }) => group);
  const searched = await findLeftOut({
    "hidden topics and groups": () => hiddenFromUser(quire, patterns.length === 0 ? ["*"] : patterns),
    "users, rules and quotas": async () => (access === undefined ? await accessOf(quire) : []),
    async schemas() {
      const exists = (await quire.topics({ prefix: SCHEMAS_TOPIC })).some(({ name }) => name === SCHEMAS_TOPIC);
      return exists && !saved.has(SCHEMAS_TOPIC) ? [`the schemas in the topic ${SCHEMAS_TOPIC}`] : [];
    },
    "authors of routes": async () =>
      manifest.amqp !== undefined || topics.some(({ queues, schedules }) => queues.length + schedules.length > 0) ? await hiddenAuthors(quire) : [],
    async "errors of retrying jobs"() {
      if (topics.every(({ queues }) => queues.length === 0)) return [];
      const queues = (await quire.queues()).filter(({ topic }) => saved.has(topic));
      return ofRetryingJobs(queues, featureLevel);
    },
  });
  return [
    ...searched,
    ...namedThings(withSecrets, "user", "the passwords and tokens of"),
    ...namedThings(otherShares, "share group", "the configurations of"),
    ...namedThings(withOpen, "topic", "open transactions in"),
    ...namedThings(featureLevel < EXACT_COPIES_LEVEL ? kafkaGroups : [], "Kafka group", `below feature level ${EXACT_COPIES_LEVEL}, any offset metadata of`),
    ...(mqtt === undefined ? [] : ["any wills of MQTT clients"]),
  ];
}
