/** Decides what a restore does, and finds what would stop it, without changing anything. */

import { sumOf } from "../../base/algorithms/sum-of.ts";
import { QuireError } from "../../base/errors.ts";
import { checkTopicName } from "../../base/names.ts";
import { settingsForCopy } from "../../base/queues/copy-settings.ts";
import { RESTORE_ORIGIN_PREFIX } from "../../base/records/copied-batch.ts";
import { isCompanion } from "../../base/topics/companion-topic.ts";
import { isTieringRefused, withActiveTiering, withoutTiering } from "../../base/topics/tiering.ts";
import type { CreateTopicOptions, Quire, TopicDescription } from "../../client/index.ts";
import type { WithStateKinds } from "../state-kinds/state-kind.ts";
import { missingParts, type PartField, type PlannedPart, partsOf } from "./backup-part.ts";
import type { Destination } from "./destination.ts";
import { sha256 } from "./document.ts";
import { cutFlowWarnings } from "./flow-links.ts";
import { forEachLimited } from "./for-each-limited.ts";
import { kafkaGroupsOf, kafkaGroupText } from "./kafka-offsets.ts";
import { type AccessBackup, chainName, chunkKey, detailsFilesOf, detailsKey, type SavedFile } from "./manifest.ts";
import { Milestone } from "./milestones.ts";
import { namePatterns } from "./name-patterns.ts";
import { type AttachedPlan, planAttached, refuseAttached, unattachedWarnings } from "./plan-attached.ts";
import { type AuthorsPlan, planAuthors, savedRoutes } from "./plan-authors.ts";
import type { PartitionPoint, PointChunk, RestorePoint, TopicPoint } from "./restore-point.ts";
import { checkPrepared, fenceWarnings, restoreSteps } from "./restore-steps.ts";
import { foundTitle, savedGroupTitle, savedTitle } from "./saved-title.ts";
import { shareGroupsOf } from "./share-groups-of.ts";
import { withCompanions } from "./with-companions.ts";
import { withoutGroups } from "./without-groups.ts";

export interface RestoreChoices extends WithStateKinds {
  /** Names in the backup, in which `*` matches any text. Empty for all topics. */
  readonly topics: readonly string[];
  /** New names, by the names in the backup. */
  readonly renames: ReadonlyMap<string, string>;
  readonly replicasMax: number | undefined;
  /** Whether to restore consumer groups, including Kafka's, queue groups, schedules, and the parts of protocols. */
  readonly groups: boolean;
  /** Whether to restore users, rules and quotas, which a restore of chosen topics never does. */
  readonly access: boolean;
}

export interface PlannedTopic {
  readonly name: string;
  readonly source: TopicPoint;
  /**
   * `fill`: the topic exists, and is empty or has only attached records. `continue`: an earlier run of the same restore
   * has begun it.
   */
  readonly action: "create" | "fill" | "continue";
  readonly options: CreateTopicOptions & { readonly replicas: number };
  /** The partitions store this text, by which brokers refuse to mix this restore with any other data. */
  readonly origin: string;
  /** The size of the chunks that must still be read. */
  readonly bytes: number;
  /** The parts that an earlier run has completed. `source` then lacks them. */
  readonly milestones: readonly string[];
  readonly attached?: AttachedPlan | undefined;
}

export interface RestorePlan extends Pick<RestorePoint, "shareGroups"> {
  readonly point: RestorePoint;
  readonly topics: readonly PlannedTopic[];
  /** Whether groups and schedules were chosen. */
  readonly groups: boolean;
  readonly access: AccessBackup | undefined;
  readonly parts: readonly (PlannedPart & { readonly field: PartField })[];
  readonly authors?: AuthorsPlan;
  readonly warnings?: readonly string[];
  /** The result of `leftOutOfRestore`, for the output. */
  readonly leftOut?: readonly string[];
}

interface Inspected extends Pick<PlannedTopic, "action" | "milestones"> {
  /** The ends of the partitions. */
  readonly ends: readonly number[];
}

const MISSING: Inspected = { action: "create", ends: [], milestones: [] };
const CALLS_AT_ONCE = 16;

/** Returns the chunks that a partition needs if it already ends at `offset`. */
export const chunksFrom = ({ carried, chunks, endOffset }: PartitionPoint, offset: number): PointChunk[] =>
  offset >= endOffset ? [] : [...carried, ...chunks].filter(({ from, to }) => to > offset && from < endOffset);

export const consumerGroupsOf = ({ partitions }: TopicPoint): string[] => [
  ...new Set(partitions.flatMap(({ groups }) => groups.map(({ group }) => group))),
];

/**
 * @throws QuireError TOPIC_NOT_FOUND, TOPIC_ALREADY_EXISTS, NOT_ENOUGH_BROKERS, GROUP_NOT_EMPTY, BACKUP_DAMAGED,
 *   INVALID_FIELD, INVALID_NAME
 */
export async function planRestore(
  quire: Quire,
  destination: Destination,
  point: RestorePoint,
  given: RestoreChoices,
): Promise<RestorePlan> {
  const choices = { ...given, renames: withCompanions(given.renames, point) };
  const sources = chooseTopics(point, choices);
  const checkFile = await fileCheck(destination);
  checkChunks(checkFile, sources);
  const existing = new Map((await quire.topics()).map((topic) => [topic.name, topic]));
  const lacksAmqp = missingParts(point, choices.stateKinds).some(({ field }) => field === "amqp");
  const topics: PlannedTopic[] = [];
  await forEachLimited(sources.entries(), CALLS_AT_ONCE, async ([at, chosen]) => {
    const name = choices.renames.get(chosen.name) ?? chosen.name;
    const origin =
      RESTORE_ORIGIN_PREFIX +
      sha256(Buffer.from(`${chosen.topicId} ${point.backup} ${point.laterBackup} ${point.timeMs}`)).slice(0, 32);
    const isOrdinary = !choices.groups || name !== chosen.name || lacksAmqp;
    const amqpQueue = isOrdinary ? chosen.amqpQueues?.find(({ ownsTopic }) => ownsTopic) : undefined;
    const wanted = topicOptions(
      { ...chosen, settings: withActiveTiering(settingsForCopy({ ...chosen, amqpQueue })) },
      choices.replicasMax,
    );
    const found = existing.get(name);
    const options = found === undefined ? await checkCreation(quire, name, chosen, wanted) : wanted;
    const attached =
      found && (await planAttached(quire, found, choices.groups ? chosen : withoutGroups(chosen), point));
    const whole = attached?.source ?? chosen;
    const { action, ends, milestones } =
      found === undefined ? MISSING : await inspect(quire, found, whole, origin, attached);
    // Without its group, a companion would deliver its finished jobs again.
    const hasGroups = choices.groups || isCompanion(name);
    const source = hasGroups && !milestones.includes(Milestone.groups) ? whole : withoutGroups(whole);
    if (ends.some((end, n) => end > (attached?.partitions[n]?.endOffset ?? 0)))
      await checkQueues(quire, name, source, attached);
    if (attached !== undefined && action === "fill") await checkNoQueues(quire, name, source);
    const bytes = sumOf(
      source.partitions.flatMap((partition, n) => chunksFrom(partition, ends[n] ?? 0)),
      (chunk) => chunk.bytes,
    );
    topics[at] = {
      name,
      source,
      action,
      options: { ...options, replicas: found?.replicas ?? options.replicas },
      origin,
      bytes,
      milestones,
      attached,
    };
  });
  await checkGroups(quire, topics);
  await checkKafkaGroups(quire, topics);
  for (const file of topics.flatMap(({ source }) => detailsFilesOf(source))) checkFile(detailsKey(file), file);
  const copied = topics.flatMap(({ name, source, action, attached }) =>
    attached || action === "continue" || name !== source.name ? [] : source,
  );
  const ofStore = [
    ...topics.flatMap(({ action, attached }) => (action === "fill" && attached?.warnings) || []),
    ...(await unattachedWarnings(quire, copied)),
  ];
  const warnings = [
    ...ofStore,
    ...cutFlowWarnings(sources),
    ...topics.flatMap(({ name, source }) => fenceWarnings(existing.get(name), source)),
    ...untieredWarnings(topics),
  ];
  const needsAccess =
    choices.access &&
    choices.topics.length === 0 &&
    !topics.some(({ milestones }) => milestones.includes(Milestone.access));
  const target = { quire, destination, point, choices, topics, checkFile };
  const parts = [];
  for (const part of partsOf(choices.stateKinds)) parts.push({ field: part.field, ...(await part.plan(target)) });
  const shareGroups = choices.groups ? shareGroupsToRestore(point, topics, choices) : [];
  const access = needsAccess ? point.access : undefined;
  const restored = topics.map(({ name, source }) => ({ ...source, name }));
  const authors = await planAuthors(
    quire,
    [...savedRoutes(restored), ...parts.flatMap(({ routes = [] }) => routes)],
    access !== undefined,
  );
  return {
    point,
    topics,
    shareGroups,
    groups: choices.groups,
    access,
    parts,
    ...(authors && { authors }),
    warnings: [...warnings, ...(authors?.warnings ?? [])],
  };
}

function shareGroupsToRestore(
  { shareGroups = [] }: RestorePoint,
  topics: readonly PlannedTopic[],
  choices: RestoreChoices,
) {
  const isWhole =
    choices.topics.length === 0 &&
    (topics.length === 0 || topics.some(({ milestones }) => !milestones.includes(Milestone.groups)));
  const sources = topics.map(({ source }) => source);
  return isWhole ? shareGroups : shareGroupsOf(shareGroups, sources);
}

function chooseTopics({ topics }: RestorePoint, { topics: wanted, renames }: RestoreChoices): TopicPoint[] {
  const patterns = namePatterns(wanted);
  patterns.checkAllMatch(
    topics.map(({ name }) => name),
    "the backup",
  );
  const chosen = topics.filter(({ name }) => patterns.matches(name));
  const names = chosen.map(({ name }) => renames.get(name) ?? name);
  for (const [from, to] of renames) {
    checkTopicName(to);
    if (!chosen.some(({ name }) => name === from))
      throw new QuireError("INVALID_FIELD", `--rename ${from}=${to}: ${from} is not among the restored topics`);
    if (names.indexOf(to) !== names.lastIndexOf(to))
      throw new QuireError("INVALID_FIELD", `--rename ${from}=${to}: two topics would have the name ${to}`);
  }
  return chosen;
}

/** Returns the options with which a topic is created. With fewer replicas, the quorums become majorities. */
function topicOptions(
  { partitions, replicas, writeQuorum, readQuorum, settings }: TopicPoint,
  replicasMax = replicas,
): PlannedTopic["options"] {
  return {
    partitions: partitions.length,
    settings,
    ...(replicasMax < replicas ? { replicas: replicasMax } : { replicas, writeQuorum, readQuorum }),
  };
}

type CheckFile = (key: string, file: SavedFile) => void;

async function fileCheck(destination: Destination): Promise<CheckFile> {
  const sizes = await destination.chunkSizes();
  return (key, { bytes }) => {
    if (sizes.get(key) !== bytes) throw destination.damaged(key, sizes.has(key) ? "has the wrong size" : "is missing");
  };
}

function checkChunks(checkFile: CheckFile, topics: readonly TopicPoint[]): void {
  for (const { topicId, partitions } of topics) {
    for (const [at, partition] of partitions.entries()) {
      for (const chunk of chunksFrom(partition, 0)) checkFile(chunkKey(chainName(topicId, at), chunk), chunk);
    }
  }
}

const untieredWarnings = (topics: readonly PlannedTopic[]): string[] =>
  topics
    .filter(({ source, options }) => source.settings.tiered === true && options.settings?.tiered !== true)
    .map(
      ({ name, source }) =>
        `${savedTitle(source, name)} was tiered, but this cluster has no object store, ` +
        "so its disks must hold the whole history",
    );

/** Returns the options that the cluster accepts. */
async function checkCreation(
  quire: Quire,
  name: string,
  source: TopicPoint,
  options: PlannedTopic["options"],
): Promise<PlannedTopic["options"]> {
  try {
    await quire.topic(name).create({ ...options, validateOnly: true });
    return options;
  } catch (thrown) {
    if (isTieringRefused(options.settings, thrown))
      return await checkCreation(quire, name, source, { ...options, settings: withoutTiering(options.settings ?? {}) });
    if (!(thrown instanceof QuireError && thrown.reason === "NOT_ENOUGH_BROKERS")) throw thrown;
    const { details } = thrown;
    const message =
      `${savedTitle(source, name)} has ${options.replicas} replicas, and the cluster has room for ` +
      `${details["brokers"]}; add brokers, or use --replicas ${details["brokers"]}`;
    throw new QuireError(thrown.reason, message, { details });
  }
}

/** Examines a topic that exists. @throws QuireError TOPIC_ALREADY_EXISTS unless the restore can use the topic */
async function inspect(
  quire: Quire,
  found: TopicDescription,
  source: TopicPoint,
  origin: string,
  attached?: AttachedPlan,
): Promise<Inspected> {
  const refuse = (problem: string): never => {
    if (attached !== undefined) refuseAttached(found.name, source.name, problem);
    const remedy = `delete it, restore under another name with --rename ${source.name}=NAME, or choose other topics with --topic`;
    throw new QuireError("TOPIC_ALREADY_EXISTS", `${foundTitle(found, source)} exists and ${problem}; ${remedy}`, {
      details: { topic: found.name },
    });
  };
  const ends: number[] = [];
  let isBegun = false;
  let milestones: readonly string[] = [];
  for (const [partition, latest] of await quire.topic(found.name).offsets("latest")) {
    const { origins } = await quire.copier().read({ topic: found.name, partition }, 0, { bytesMax: 0 });
    if (origins[0] !== origin && origins.length > 0) refuse("belongs to another restore or to a mirror");
    if (origins[0] !== origin && latest > (attached?.partitions[partition]?.endOffset ?? 0))
      refuse(
        attached === undefined ? "has records" : "has got new records since, or was attached below feature level 10",
      );
    isBegun ||= origins[0] === origin;
    if (partition === 0) milestones = origins.slice(1);
    ends[partition] = latest;
  }
  // Its clients would mix new messages with the restored ones, and its limits would apply to half of them.
  if (!isBegun && found.amqpQueue !== undefined) refuse("may be in use");
  const isStep = !attached && restoreSteps(source).some(({ partitions }) => partitions === found.partitions);
  if (found.partitions !== source.partitions.length && !isStep)
    refuse(`has ${found.partitions} partitions instead of ${source.partitions.length}`);
  if (!isBegun && !attached) checkPrepared(found, source);
  return { action: isBegun ? "continue" : "fill", ends, milestones };
}

/**
 * Refuses queue groups that cannot be restored any more. Finished jobs can be restored only before their records. A
 * queue group that is added afterwards would run them all again.
 */
async function checkQueues(quire: Quire, name: string, source: TopicPoint, attached?: AttachedPlan): Promise<void> {
  const { queues, name: saved } = source;
  const existing = queues.length === 0 ? [] : await quire.queues({ topic: name });
  const missing = queues.find(({ group }) => !existing.some((queue) => queue.group === group));
  if (missing === undefined) return;
  const problem =
    `has restored records but not the ${savedGroupTitle(source, missing.group)}, ` +
    "which would run its finished jobs again";
  if (attached !== undefined) refuseAttached(name, saved, problem, "use --no-groups");
  throw new QuireError(
    "TOPIC_ALREADY_EXISTS",
    `topic ${name} ${problem}; delete the topic and restore it anew, or use --no-groups`,
    { details: { topic: name } },
  );
}

/**
 * Refuses an attached topic that already has queue groups. A group that a worker has created on an attached topic is
 * already running the finished jobs.
 */
async function checkNoQueues(quire: Quire, name: string, { queues, name: saved }: TopicPoint): Promise<void> {
  const existing = queues.length === 0 ? [] : await quire.queues({ topic: name });
  const early = existing.find(({ group }) => queues.some((queue) => queue.group === group));
  if (early !== undefined)
    refuseAttached(name, saved, `has the queue group ${early.group} already`, "stop its workers and delete the group");
}

/** Offsets can be set only for a group without members. It is better to say so before the records are copied. */
async function checkGroups(quire: Quire, topics: readonly PlannedTopic[]): Promise<void> {
  const wanted = new Set(
    topics.filter(({ action }) => action !== "continue").flatMap(({ source }) => consumerGroupsOf(source)),
  );
  const busy =
    wanted.size === 0
      ? undefined
      : (await quire.groups().list()).find(({ name, members }) => members > 0 && wanted.has(name));
  if (busy === undefined) return;
  throw new QuireError(
    "GROUP_NOT_EMPTY",
    `consumer group ${busy.name} has members, so its offsets cannot be restored; ` +
      "stop its consumers, or use --no-groups",
  );
}

async function checkKafkaGroups(quire: Quire, topics: readonly PlannedTopic[]): Promise<void> {
  if (topics.every(({ source }) => kafkaGroupsOf(source).length === 0)) return;
  const calls = await quire.backupCalls();
  const wanted = new Set(
    topics.filter(({ action }) => action !== "continue").flatMap(({ source }) => kafkaGroupsOf(source)),
  );
  const busy = (await calls.kafkaGroups()).find(({ name, members }) => members > 0 && wanted.has(name));
  if (busy === undefined) return;
  throw new QuireError(
    "GROUP_NOT_EMPTY",
    `${kafkaGroupText(busy.name)} has members, so its offsets cannot be restored; ` +
      "stop its consumers, or use --no-groups",
  );
}
