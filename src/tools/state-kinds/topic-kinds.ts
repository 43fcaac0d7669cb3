/** The kinds of state around topics and their records. */
import { namedThings } from "../../base/text/named-things.ts";
import { SCHEMAS_TOPIC } from "../../base/topics/schemas-topic.ts";
import type { Quire } from "../../client/index.ts";
import { placesOf } from "../backup/capture.ts";
import { topics as topicsSection } from "../cluster-file/sections/topics.ts";
import type { StateKind } from "./state-kind.ts";

export const NO_DEFINITION = {
  omitted: "",
  notNamedBecause: "nobody expects records, jobs, totals or producer state in a file of definitions",
};

export const topics: StateKind = {
  name: "settings of topics",
  title: "topics",
  storedIn: { modules: ["fence"], fields: ["topics"] },
  backup: {
    copied: "with their settings, fences and Kafka configurations",
    kept: ({ plan }) =>
      namedThings(
        plan.topics.flatMap(({ name, action }) => (action === "fill" ? name : [])),
        "topic",
        "the settings of",
      ),
  },
  mirror: {
    copied: "including added partitions, fences, changed settings and Kafka configurations, but not deletions",
  },
  definition: {
    copied: "except those that AMQP queues and outboxes create",
    file: { position: 10, sections: [topicsSection] },
  },
};

export const records: StateKind = {
  name: "records",
  storedIn: { modules: ["compaction-chunks", "compaction-pass", "tiers", "aborted-offsets"] },
  backup: { copied: "with offsets, keys, headers and timestamps, from both tiers" },
  mirror: { copied: "like a backup, but not trims" },
  definition: NO_DEFINITION,
};

export const consumerGroups: StateKind = {
  name: "consumer groups",
  title: "offsets of consumer groups",
  storedIn: { modules: ["group-offsets"], fields: ["groups"] },
  backup: {
    copied: "",
    notChosen({ choices, saved }) {
      const offsets = saved.flatMap(({ partitions }) =>
        partitions.flatMap(({ groups, kafkaGroups = [] }) => [...groups, ...kafkaGroups]),
      );
      return namedThings(choices.groups ? [] : offsets.map(({ group }) => group), "consumer group");
    },
  },
  mirror: { copied: "never beyond the copied records, and only while the group has no members in the target" },
  definition: {
    omitted: "",
    async find({ quire }) {
      const names = (await quire.groups().list({ withKafka: true })).map(({ name }) => name);
      return namedThings(names, "consumer group");
    },
  },
};

const hasSchemas = async (quire: Quire): Promise<boolean> =>
  (await quire.topics({ prefix: SCHEMAS_TOPIC })).some(({ name }) => name === SCHEMAS_TOPIC);
const SCHEMAS = `the schemas in the topic ${SCHEMAS_TOPIC}`;
const WITH_THEIR_TOPIC = `if the topic \`${SCHEMAS_TOPIC}\` is chosen`;

export const schemas: StateKind = {
  name: "schemas",
  storedIn: {},
  backup: {
    copied: WITH_THEIR_TOPIC,
    find: async ({ quire, manifest }) =>
      !manifest.topics.some(({ name }) => name === SCHEMAS_TOPIC) && (await hasSchemas(quire)) ? [SCHEMAS] : [],
  },
  mirror: {
    copied: WITH_THEIR_TOPIC,
    find: async ({ source, hasTopic }) => (!hasTopic(SCHEMAS_TOPIC) && (await hasSchemas(source)) ? [SCHEMAS] : []),
  },
  definition: { omitted: "", find: async ({ quire }) => ((await hasSchemas(quire)) ? ["schemas"] : []) },
};

/** Producers without a name lose nothing, because they must register again in another cluster anyway. */
async function namedProducersIn(quire: Quire, hasTopic: (name: string) => boolean): Promise<string[]> {
  const calls = await quire.backupCalls();
  const places = (await calls.topics()).filter(({ name }) => hasTopic(name)).flatMap(placesOf);
  const { partitions } = await calls.capture(places);
  const names = places.flatMap(({ topic }, at) => (partitions[at]?.hasNamedProducers ? topic : []));
  return namedThings(names, "topic", "the state of named producers in");
}

export const producers: StateKind = {
  name: "named producers",
  title: "producer state",
  storedIn: { modules: ["producers", "transactional-ids"], fields: ["producers"] },
  isUsual: true,
  backup: {
    omitted: "restart your producers",
    find({ quire, manifest }) {
      const saved = new Set(manifest.topics.map(({ name }) => name));
      return namedProducersIn(quire, (name) => saved.has(name));
    },
  },
  mirror: { omitted: "", find: ({ source, hasTopic }) => namedProducersIn(source, hasTopic) },
  definition: NO_DEFINITION,
};

export const transactions: StateKind = {
  name: "open transactions",
  storedIn: { modules: ["open-transactions", "transaction-coordinator"] },
  backup: {
    omitted: "",
    find({ manifest }) {
      const names = manifest.topics.flatMap(({ name, partitions }) =>
        partitions.some(({ open }) => open.length > 0) ? name : [],
      );
      return namedThings(names, "topic", "open transactions in");
    },
  },
  mirror: { copied: "after their commit" },
  definition: NO_DEFINITION,
};

const OF_THIS_CLUSTER = { omitted: "", notNamedBecause: "every cluster has its own" };

export const cluster: StateKind = {
  name: "brokers",
  title:
    "brokers with their settings and certificates, the feature level, the placement and moves of replicas, " +
    "and the claim on the object store",
  storedIn: {
    fields: [
      ...["version", "clusterId", "featureLevel", "compatibility", "nextReplicaId", "nextReplicaSetId"],
      ...["brokers", "retired", "voters", "removed", "formerFounders"],
      ...["moveBytesPerSecond", "balance", "rebuilds", "store"],
    ],
  },
  backup: OF_THIS_CLUSTER,
  mirror: OF_THIS_CLUSTER,
  definition: OF_THIS_CLUSTER,
};

const OF_THIS_COPY = { omitted: "", notNamedBecause: "they only let an interrupted mirror or restore continue" };

export const origins: StateKind = {
  name: "origins of copies",
  title: "the origins of mirrored and restored topics",
  storedIn: { modules: ["copies"] },
  backup: OF_THIS_COPY,
  mirror: { copied: "to detect loops" },
  definition: OF_THIS_COPY,
};
