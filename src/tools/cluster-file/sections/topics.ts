import { QuireError } from "../../../base/errors.ts";
import { ifGiven } from "../../../base/if-given.ts";
import { limits } from "../../../base/limits.ts";
import { checkTopicName } from "../../../base/names.ts";
import { checkOwnedTopicChange } from "../../../base/queues/served-queue-guards.ts";
import { tombstoneRetentionOf } from "../../../base/topics/cleanup.ts";
import { isCompanion } from "../../../base/topics/companion-topic.ts";
import { kafkaConfigsAfter } from "../../../base/topics/kafka-configs.ts";
import { checkQuorum, majority } from "../../../base/topics/quorum-settings.ts";
import { checkSchemasChange, SCHEMAS_TOPIC } from "../../../base/topics/schemas-topic.ts";
import { turnsTieringOn } from "../../../base/topics/tiering.ts";
import { topicSettingRows } from "../../../base/topics/topic-settings.ts";
import type { TopicDescription, TopicSettings, UpdateTopicOptions } from "../../../client/index.ts";
import { forEachLimited } from "../../backup/for-each-limited.ts";
import {
  count,
  differencesOf,
  flag,
  record,
  type ShapesOf,
  settingShape,
  table,
  text,
  type ValueOf,
} from "../format/shapes.ts";
import { checkHigherQuorums } from "../risks/check-higher-quorums.ts";
import { newRemovals } from "../risks/new-removals.ts";
import { type Action, type Cluster, type Comparison, may, refuseSetting, type Section } from "./section.ts";

const CALLS_AT_ONCE = 16;
/** The topic with which an outbox prevents duplicates. Its name ends at random, so a file cannot foresee it. */
const OUTBOX_TOPIC = /^outbox\..+\.[0-9a-f]{12}$/;
const REPLICAS = { min: 1, max: limits.replicasPerPartition };

const settingShapes = Object.fromEntries(
  topicSettingRows.map((row) => [row.name, settingShape(row)]),
) as ShapesOf<TopicSettings>;
/** An export shows these values for a topic that lacks the settings. */
const SHOWN_IF_UNSET: TopicSettings = Object.fromEntries(
  topicSettingRows.flatMap(({ name, unset }) => (unset === undefined ? [] : [[name, unset]])),
);

const shape = record(
  { name: text("The name of the topic.") },
  {
    partitions: count("The number of partitions, which can only grow.", { min: 1, max: limits.partitionsPerTopic }),
    keepOrder: flag(
      "Whether added partitions keep the order of each key. Their number must then grow by a whole factor.",
    ),
    replicas: count("N: the copies of each partition.", REPLICAS),
    writeQuorum: count("W: the replicas that have a record on disk before it is acknowledged.", REPLICAS),
    readQuorum: count("R: the replicas that take part in an election.", REPLICAS),
    ...settingShapes,
    kafkaConfigs: table(
      "The configurations that Kafka tools read back. They have no effect.",
      text("The value as it was set."),
    ),
  },
);
type Entry = ValueOf<typeof shape>;
type Found = Entry & TopicDescription;

/** The meaning of the settings that an export omits while they have no effect. */
const UNSET: TopicSettings = {
  compactionLagMs: 0,
  tombstoneRetentionMs: tombstoneRetentionOf({}),
  localRetentionMs: 0,
  localRetentionBytes: 0,
};

export const topicLabel = (name: string): string => `topic ${name}`;

export const topics: Section<Entry, Found> = {
  key: "topics",
  description: "Topics and their settings.",
  shape,
  toSeeAll: [may("describe", "topic", "*")],
  label: ({ name }) => topicLabel(name),
  check: ({ name }) => checkTopicName(name),
  list: listTopics,
  isInternal: ({ name, amqpQueue }) =>
    name === SCHEMAS_TOPIC || OUTBOX_TOPIC.test(name) || isCompanion(name) || amqpQueue !== undefined,
  keeps: ({ name }) => [topicLabel(`${name}.replies`)],
  compare: ({ wanted, found }) =>
    differencesOf(shape, { wanted: withImplied(wanted, found), found: { ...UNSET, kafkaConfigs: {}, ...found } })
      // It says how to add partitions, and is no state of the topic.
      .filter(({ setting }) => setting !== "keepOrder"),
  set(comparison, cluster) {
    const { name, kafkaConfigs = {} } = comparison.wanted;
    const action = setTopic(comparison, cluster);
    if (Object.keys(kafkaConfigs).length === 0) return action;
    kafkaConfigsAfter(comparison.found?.kafkaConfigs, kafkaConfigs);
    const run = async (): Promise<void> => {
      await action.run();
      await (await cluster.quire.backupCalls()).setKafkaConfigs(name, kafkaConfigs);
    };
    return { ...action, needs: [...action.needs, may("alter", "topic", name)], run };
  },
  remove: ({ name }, { quire }) => ({ needs: [may("delete", "topic", name)], run: () => quire.topic(name).delete() }),
};

/**
 * Lists the topics with the calls of backups. The calls of backups ask the controller, which knows the latest changes.
 */
async function listTopics({ quire }: Cluster): Promise<Found[]> {
  const calls = await quire.backupCalls();
  const all = new Map((await calls.topics()).map((topic) => [topic.name, foundOf(topic)]));
  await forEachLimited([...all], CALLS_AT_ONCE, async ([name, topic]) => {
    try {
      const kafkaConfigs = await calls.kafkaConfigs(name);
      if (Object.keys(kafkaConfigs).length > 0) all.set(name, { ...topic, kafkaConfigs });
    } catch (thrown) {
      if (!(thrown instanceof QuireError && thrown.reason === "TOPIC_NOT_FOUND")) throw thrown;
      all.delete(name);
    }
  });
  return [...all.values()];
}

function setTopic({ wanted, found, differences }: Comparison<Entry, Found>, cluster: Cluster): Action {
  if (found !== undefined) {
    // Without the settings that the broker would otherwise derive, it could overrule the file.
    const sent = ["name", "writeQuorum", "readQuorum", "tiered", ...differences.map(({ setting }) => setting)];
    const change = Object.entries(withImplied(wanted, found)).filter(([name]) => sent.includes(name));
    const keepOrder = wanted.keepOrder === true && (wanted.partitions ?? 0) > found.partitions;
    return update(
      found,
      { ...optionsOf(Object.fromEntries(change) as Entry), ...(keepOrder && { keepOrder }) },
      cluster,
    );
  }
  const topic = cluster.quire.topic(wanted.name);
  // A topic that has the setting `recordBytesMax`, even as 0, counts as one that may hold large records.
  const { recordBytesMax, ...others } = wanted;
  const options = optionsOf(recordBytesMax === 0 ? others : wanted);
  return {
    needs: [may("create", "topic", wanted.name)],
    rehearse: () => topic.create({ ...options, validateOnly: true }),
    run: () => topic.create(options),
  };
}

/**
 * Includes the settings that were never set. An export without them would hide their drift, and get the defaults of
 * another cluster.
 */
function foundOf(topic: TopicDescription): Found {
  const localLimits = topic.settings.tiered === true && { localRetentionMs: 0, localRetentionBytes: 0 };
  return {
    ...topic,
    ...SHOWN_IF_UNSET,
    ...(topic.growths && { keepOrder: true }),
    ...localLimits,
    ...topic.settings,
  };
}

function withImplied(wanted: Entry, found: Found): Entry {
  const { replicas = found.replicas } = wanted;
  const quorums = replicas !== found.replicas && { writeQuorum: majority(replicas), readQuorum: majority(replicas) };
  return {
    ...quorums,
    ...(turnsTieringOn(wanted) && { tiered: true }),
    ...wanted,
    kafkaConfigs: { ...found.kafkaConfigs, ...wanted.kafkaConfigs },
  };
}

const optionsOf = ({
  name: _name,
  kafkaConfigs: _configs,
  keepOrder: _keepOrder,
  partitions,
  replicas,
  writeQuorum,
  readQuorum,
  ...settings
}: Entry): UpdateTopicOptions => ({
  ...ifGiven("partitions", partitions),
  ...ifGiven("replicas", replicas),
  ...ifGiven("writeQuorum", writeQuorum),
  ...ifGiven("readQuorum", readQuorum),
  settings,
});

function update(before: TopicDescription, change: UpdateTopicOptions, cluster: Cluster): Action {
  const { name, partitions, replicas, writeQuorum, readQuorum, settings } = { ...before, ...change };
  if (partitions < before.partitions)
    refuseSetting("partitions", `is ${partitions}, but partitions cannot be removed; write ${before.partitions}`);
  if (change.keepOrder && partitions % before.partitions !== 0) {
    const next = Math.ceil(partitions / before.partitions) * before.partitions;
    refuseSetting(
      "partitions",
      `is ${partitions}, but keepOrder needs a multiple of ${before.partitions}; write ${next}`,
    );
  }
  checkQuorum({ n: replicas, w: writeQuorum, r: readQuorum });
  checkOwnedTopicChange(before.amqpQueue, before, change);
  checkSchemasChange(before, change.settings);
  const losses = newRemovals(before, settings);
  if (partitions > before.partitions && !change.keepOrder)
    losses.push(
      "Keys go to other partitions, so their records may be read out of order (keepOrder: true prevents that). " +
        "Partitions cannot be removed.",
    );
  if (replicas < before.replicas) losses.push("This deletes replicas, so the topic survives fewer failures.");
  if (writeQuorum < before.writeQuorum) losses.push("Acknowledged records are on fewer disks.");
  if (unsyncedMs({ ...before.settings, ...settings }) > unsyncedMs(before.settings))
    losses.push("A power failure can lose more acknowledged records.");
  const isGradual =
    partitions !== before.partitions ||
    replicas !== before.replicas ||
    writeQuorum !== before.writeQuorum ||
    readQuorum !== before.readQuorum;
  const topic = cluster.quire.topic(name);
  return {
    needs: [may("alter", "topic", name)],
    losses,
    async rehearse() {
      if (replicas === before.replicas && cluster.may(may("describe", "cluster")))
        await checkHigherQuorums(cluster.quire, before, change);
      // An update has no dry run. A creation checks settings and replicas before it finds the existing topic.
      const n = replicas > before.replicas ? replicas : 1;
      const trial = { partitions: 1, replicas: n, writeQuorum: majority(n), readQuorum: majority(n), settings };
      if (cluster.may(may("create", "topic", name)))
        await topic.create({ ...trial, validateOnly: true, ifNotExists: true });
    },
    ...(isGradual && { changedTopic: before }),
    // A request must name a field, even if only `kafkaConfigs` differ.
    run: () => topic.update({ partitions, ...change }),
  };
}

const unsyncedMs = ({ flush, flushIntervalMs = 0 }: TopicSettings): number =>
  flush === "interval" ? flushIntervalMs : 0;
