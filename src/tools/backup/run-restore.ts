/**
 * Carries out the plan of a restore. Every step can be repeated, so the same command continues after an interruption.
 * README.md explains the order.
 */

import { sumOf } from "../../base/algorithms/sum-of.ts";
import { QuireError } from "../../base/errors.ts";
import type { RenameTopic } from "../../base/queues/flow-link.ts";
import { QUEUE_NUMBERS } from "../../base/queues/queue-setting-rows.ts";
import type { GrowthStep } from "../../base/topics/growth-steps.ts";
import type { BackupCalls, RawQueue, RawSchedule } from "../../client/backup/backup-calls.ts";
import type { CopyWriter } from "../../client/copy/copy-writer.ts";
import type { Quire, TopicDescription } from "../../client/index.ts";
import type { RestoreStage } from "./backup-part.ts";
import type { Destination } from "./destination.ts";
import { linkNames } from "./flow-links.ts";
import { forEachLimited } from "./for-each-limited.ts";
import { restoreKafkaOffsets } from "./kafka-offsets.ts";
import { chainName, detailsKey, type QueueBackup } from "./manifest.ts";
import { addMilestone, Milestone } from "./milestones.ts";
import { keptAuthors } from "./plan-authors.ts";
import { restorableJobs } from "./restorable-jobs.ts";
import { restoreAccess, restoreAccessOfAuthors } from "./restore-access.ts";
import { type RestoreRun, restorePartition } from "./restore-partition.ts";
import { consumerGroupsOf, type PlannedTopic, type RestorePlan } from "./restore-plan.ts";
import { restoreSteps } from "./restore-steps.ts";

export interface RestoreOptions {
  readonly signal: AbortSignal;
  /** `topics` counts those that are set up, which takes most of the time if there are many small ones. */
  readonly onProgress?: (share: number, bytes: number, topics: number) => void;
  readonly onWarning?: (warning: string) => void;
}

const PARTITIONS_AT_ONCE = 4;
const CALLS_AT_ONCE = 16;
const NO_JOBS = { finished: [], deadLetters: [] };

/**
 * @returns the users who need a new password or token
 * @throws QuireError NOT_A_COPY if something else writes to a topic meanwhile; the reason of the signal
 */
export async function runRestore(
  quire: Quire,
  destination: Destination,
  plan: RestorePlan,
  options: RestoreOptions,
): Promise<string[]> {
  const { signal, onProgress, onWarning } = options;
  const calls = await quire.backupCalls();
  const totalBytes = sumOf(plan.topics, ({ bytes }) => bytes);
  let doneBytes = 0;
  let begunTopics = 0;
  const advance = (bytes: number): void => {
    doneBytes += bytes;
    onProgress?.(doneBytes / (totalBytes || 1), doneBytes, begunTopics);
  };
  const names = new Map(plan.topics.map(({ source, name }) => [source.name, name]));
  const topics = plan.topics.map(
    (topic) => new TopicRestore(quire, calls, { ...plan, rename: linkNames(names, topic.source.name) }, topic),
  );
  // Before the topics, because a waiting share consumer chooses its start as soon as its topic exists.
  await forEachLimited(plan.shareGroups ?? [], CALLS_AT_ONCE, (group) => calls.restoreShareConfigs(group, signal));
  for (const stage of deadLetterTopicsFirst(topics)) {
    await forEachLimited(stage, PARTITIONS_AT_ONCE, (topic) => topic.chooseJobs({ destination, signal }));
    await forEachLimited(stage, CALLS_AT_ONCE, async (topic) => {
      await topic.begin(signal);
      begunTopics += 1;
      advance(0);
    });
    for (let rest = stage; rest.length > 0;) {
      const partitions = rest.flatMap((topic) => topic.added.map((at) => [topic, at] as const));
      await forEachLimited(partitions, PARTITIONS_AT_ONCE, ([topic, at]) =>
        topic.fill({ destination, point: plan.point, signal, advance }, at),
      );
      rest = rest.filter(({ mustGrow }) => mustGrow);
      await forEachLimited(rest, CALLS_AT_ONCE, (topic) => topic.grow(signal));
    }
  }
  await forEachLimited(topics, PARTITIONS_AT_ONCE, (topic) => topic.addDetails({ destination, signal }));
  for (const topic of topics) await topic.setOffsets(signal);
  await restoreKafkaOffsets(calls, plan.topics, signal);
  const restoreParts = async (stage: RestoreStage): Promise<void> => {
    for (const { restore } of plan.parts)
      if (restore?.stage === stage)
        for (const warning of (await restore.run(signal, plan.authors)) ?? []) onWarning?.(warning);
  };
  await restoreParts("progress");
  if (plan.access !== undefined && plan.authors !== undefined)
    await restoreAccessOfAuthors(quire.security, plan.access, plan.authors.kept);
  await restoreParts("routes");
  await restoreParts("writes");
  const schedules = plan.topics.some(({ source }) => source.schedules.length > 0) ? await calls.schedules() : [];
  for (const topic of topics) {
    await topic.addSchedules(schedules, signal);
    await topic.startJobs(signal);
  }
  if (plan.groups) await addMilestone(quire, plan.topics, Milestone.groups, signal);
  if (plan.access === undefined) return [];
  const usersWithoutSecrets = await restoreAccess(quire.security, plan.access);
  await addMilestone(quire, plan.topics, Milestone.access, signal);
  return usersWithoutSecrets;
}

/**
 * A group that is resumed, or whose topic gets a new record, writes expired jobs to its dead-letter topic. That topic
 * must be complete by then.
 */
function* deadLetterTopicsFirst(topics: readonly TopicRestore[]): Generator<readonly TopicRestore[]> {
  for (let rest = topics; rest.length > 0;) {
    const waiting = new Set(rest.map(({ planned }) => planned.source.name));
    const ready = rest.filter(
      ({ planned: { source } }) => !source.queues.some(({ settings }) => waiting.has(settings.deadLetterTopic ?? "")),
    );
    const stage = new Set(ready.length > 0 ? ready : rest);
    yield [...stage];
    rest = rest.filter((topic) => !stage.has(topic));
  }
}

interface TopicPlan extends RestorePlan {
  readonly rename: RenameTopic;
}

class TopicRestore {
  readonly planned: PlannedTopic;
  /** The partitions of the latest step, which are to be filled before the next one. */
  added: readonly number[] = [];
  readonly #steps: GrowthStep[];
  #created: Pick<TopicDescription, "topicId" | "partitions"> = { topicId: "", partitions: 0 };
  readonly #quire: Quire;
  readonly #calls: BackupCalls;
  readonly #plan: TopicPlan;
  /** Undefined for a partition that is complete, and has got further records since. */
  readonly #writers: (CopyWriter | undefined)[] = [];
  readonly #queues: QueueBackup[] = [];

  constructor(quire: Quire, calls: BackupCalls, plan: TopicPlan, planned: PlannedTopic) {
    this.planned = planned;
    this.#quire = quire;
    this.#calls = calls;
    this.#plan = plan;
    const { attached, source } = planned;
    this.#steps = attached === undefined ? restoreSteps(source) : [{ partitions: source.partitions.length }];
  }

  get mustGrow(): boolean {
    return this.#steps.length > 0;
  }

  /** Reads chunks, so it runs for fewer topics at once than `begin`. */
  async chooseJobs(run: Pick<RestoreRun, "destination" | "signal">): Promise<void> {
    const { topicId, partitions, queues } = this.planned.source;
    for (const queue of queues) {
      const jobs = [];
      for (const [at, partition] of partitions.entries())
        jobs.push(await restorableJobs(run, chainName(topicId, at), partition, queue.jobs[at] ?? []));
      this.#queues.push({ ...queue, jobs });
    }
  }

  /** Creates the topic, and its queue groups with their finished jobs. No worker gets a job before `startJobs`. */
  async begin(signal: AbortSignal): Promise<void> {
    const { name, source, action, options, attached, milestones } = this.planned;
    const topic = this.#quire.topic(name);
    const { partitions } = this.#steps.shift() as GrowthStep;
    this.#created = await (action === "create"
      ? topic.create({ ...options, partitions, signal })
      : topic.describe({ signal }));
    const hasRecords = await this.#open(partitions, signal);
    await this.#addKafkaConfigs();
    for (const queue of hasRecords || milestones.includes(Milestone.attachedJobs) ? [] : await this.#queuesToSetUp())
      await this.#restoreJobs(await this.#calls.configureQueue(this.#pausedQueue(queue)), queue);
    // An attached topic may get no records that would show this progress.
    if (attached !== undefined && source.queues.length > 0)
      await addMilestone(this.#quire, [this.planned], Milestone.attachedJobs, signal);
  }

  /** Adds the partitions of the next step, with their finished jobs. All earlier partitions must be filled. */
  async grow(signal: AbortSignal): Promise<void> {
    const { name } = this.planned;
    const step = this.#steps.shift() as GrowthStep;
    if (step.partitions > this.#created.partitions) await this.#quire.topic(name).update({ ...step, signal });
    if ((await this.#open(step.partitions, signal)) || this.#queues.length === 0) return;
    for (const { id, topic, group } of await this.#calls.queues()) {
      const queue = topic === name ? this.#queues.find((each) => each.group === group) : undefined;
      if (queue !== undefined) await this.#restoreJobs(id, queue);
    }
  }

  /** Adds the writers of the partitions below `count`. Returns whether an earlier run has written to one of them. */
  async #open(count: number, signal: AbortSignal): Promise<boolean> {
    const { name, source, attached } = this.planned;
    const { topicId } = this.#created;
    const added = [...source.partitions.entries()].slice(this.#writers.length, count);
    this.added = added.map(([partition]) => partition);
    await forEachLimited(added, CALLS_AT_ONCE, async ([partition, { endOffset }]) => {
      this.#writers[partition] = await this.#quire
        .copier()
        .writer({ topic: name, topicId, partition }, [this.planned.origin], { signal })
        .catch((thrown: unknown) => {
          const { reason, details } =
            thrown instanceof QuireError ? thrown : { reason: "", details: {} as QuireError["details"] };
          if (
            reason !== "NOT_A_COPY" ||
            details["origin"] !== this.planned.origin ||
            Number(details["copiedEndOffset"]) < endOffset
          )
            throw thrown;
          return undefined;
        });
    });
    return this.added.some(
      (at) => (this.#writers[at]?.endOffset ?? Number.POSITIVE_INFINITY) > (attached?.partitions[at]?.endOffset ?? 0),
    );
  }

  #restoreJobs(id: number, { jobs }: QueueBackup): Promise<void> {
    return forEachLimited(this.added, CALLS_AT_ONCE, async (partition) => {
      const pages = jobs[partition] ?? [];
      // Even an empty page waits until the group has begun in the partition. Only then does it keep the records that
      // `fill` lets expire.
      for (const page of pages.length > 0 ? pages : [NO_JOBS])
        await this.#calls.restoreJobs({ id, topic: this.planned.name }, partition, page);
    });
  }

  async fill(run: RestoreRun, at: number): Promise<void> {
    const { name, source } = this.planned;
    const partition = source.partitions[at];
    const writer = this.#writers[at];
    await this.#indexAttached(run, at);
    if (partition === undefined || writer === undefined) return;
    await restorePartition({ ...run, rename: this.#plan.rename }, chainName(source.topicId, at), partition, writer);
    const { carried, startOffset } = partition;
    // The first batch may have records that were trimmed. A trim would also discard the jobs among carried records.
    if (carried.length === 0 && writer.logStartOffset < startOffset)
      return void (await this.#quire.topic(name).trim(at, startOffset));
    // Readers must not get carried records, which could bring back a deleted key. One call for each chunk keeps the
    // calls short.
    for (const end of [...carried.map(({ to }) => Math.min(to, startOffset)), startOffset])
      await writer.expire(end, { signal: run.signal });
  }

  /** All topics must have their records, because an imported child reports to its parent at once. */
  async addDetails({ destination, signal }: Pick<RestoreRun, "destination" | "signal">): Promise<void> {
    const { name: topic, source } = this.planned;
    const groups = source.queues.map(({ group }) => group);
    await forEachLimited(
      source.partitions.entries(),
      PARTITIONS_AT_ONCE,
      async ([partition, { details: files = [] }]) => {
        for (const file of files) {
          signal.throwIfAborted();
          const details = await destination.content(detailsKey(file), file);
          await this.#calls.importDetails(
            { topic, topicId: "", partition },
            { ...file, details },
            groups,
            this.#plan.rename,
          );
        }
      },
    );
  }

  /** Leaves the offsets alone that a group has already, so that a repeated restore moves no group back. */
  async setOffsets(signal: AbortSignal): Promise<void> {
    const { name: topic, source } = this.planned;
    const groups = consumerGroupsOf(source);
    if (groups.length === 0) return;
    const { topicId } = await this.#quire.topic(topic).describe({ signal });
    const { partitions: now } = await this.#calls.capture(
      source.partitions.map((_, partition) => ({ topic, topicId, partition })),
    );
    for (const group of groups) {
      const positions = source.partitions.flatMap(({ groups: saved }, partition) => {
        const offset = saved.find((each) => each.group === group)?.offset;
        const { groups: present = [], startOffset = 0 } = now[partition] ?? {};
        return offset === undefined || present.some((each) => each.group === group)
          ? []
          : { topic, partition, offset: Math.max(offset, startOffset) };
      });
      for (const { error } of await this.#quire.copier().setGroupPositions(group, positions, { signal }))
        if (error !== undefined) throw error;
    }
  }

  /**
   * Ends the pause of `begin`. A group that has done jobs was started by an earlier run, so its present pause is that
   * of an operator.
   */
  async startJobs(signal: AbortSignal): Promise<void> {
    const { name: topic, source } = this.planned;
    signal.throwIfAborted();
    for (const { group } of source.queues.filter(({ settings }) => settings.paused !== true)) {
      if (this.#plan.parts.some(({ paused }) => paused?.some((held) => held.topic === topic && held.group === group)))
        continue;
      const queue = this.#quire.topic(topic).queue(group);
      if (this.planned.action !== "continue" || (await queue.describe({ signal })).totals.done === 0)
        await queue.resume({ signal });
    }
  }

  /** Leaves existing schedules alone, because they may have been changed since an earlier run. */
  async addSchedules(existing: readonly RawSchedule[], signal: AbortSignal): Promise<void> {
    const { name: topic, source } = this.planned;
    signal.throwIfAborted();
    const names = new Set(existing.filter((schedule) => schedule.topic === topic).map(({ name }) => name));
    for (const { key, value, headers, authorship, ...schedule } of source.schedules.filter(
      ({ name }) => !names.has(name),
    )) {
      await this.#calls.setSchedule({
        ...schedule,
        ...keptAuthors(this.#plan.authors, { authorship }),
        topic,
        ...(key !== undefined && { key: Buffer.from(key, "base64") }),
        ...(value !== undefined && { value: Buffer.from(value, "base64") }),
        headers: headers.map((header) => ({ key: header.key, value: Buffer.from(header.value, "base64") })),
      });
    }
  }

  /** Lets the leader index the attached records. */
  async #indexAttached({ signal }: RestoreRun, partition: number): Promise<void> {
    const { name: topic, attached, milestones } = this.planned;
    const planned = attached?.partitions[partition];
    if (planned === undefined || milestones.includes(Milestone.groups)) return;
    for (let offset = planned.indexFrom; offset < planned.endOffset;) {
      signal.throwIfAborted();
      const { nextOffset, committedHalfMessages } = await this.#calls.indexAttachedJobs(
        { topic, topicId: "", partition },
        offset,
      );
      for (const part of this.#plan.parts)
        await part.committedInStore?.(this.planned, partition, committedHalfMessages);
      offset = nextOffset;
    }
  }

  /**
   * Present texts stay. A text that contradicts the settings of a prepared topic is harmless, because Kafka clients
   * then get the settings.
   */
  async #addKafkaConfigs(): Promise<void> {
    const { name, source, milestones } = this.planned;
    if (source.kafkaConfigs === undefined || milestones.length > 0) return;
    await this.#calls.setKafkaConfigs(name, { ...source.kafkaConfigs, ...(await this.#calls.kafkaConfigs(name)) });
  }

  /** Partitions that are empty in the backup stay empty, so only the groups show how far an earlier run has come. */
  async #queuesToSetUp(): Promise<readonly QueueBackup[]> {
    const { name: topic, source, action } = this.planned;
    if (action !== "continue" || this.added.some((at) => source.partitions[at]?.endOffset !== 0)) return this.#queues;
    const existing = await this.#quire.queues({ topic });
    return this.#queues.filter(({ group }) => !existing.some((queue) => queue.group === group));
  }

  /** The dead letters follow a renamed topic: the restored one, or else the default for the new name. */
  #pausedQueue({ group, settings, shareGroup, authorship }: QueueBackup): Omit<RawQueue, "id"> {
    const { name: topic, source } = this.planned;
    const { deadLetterTopic: saved, ...others } = settings;
    const restored = this.#plan.topics.find((each) => each.source.name === saved)?.name;
    const deadLetterTopic = restored ?? (saved === `${source.name}.${group}.dead` ? undefined : saved);
    // A group from an older release may have a lower number than a request may set.
    const lostLeasesMax = Math.max(
      settings.lostLeasesMax ?? QUEUE_NUMBERS.lostLeasesMax.value,
      QUEUE_NUMBERS.lostLeasesMax.min,
    );
    return {
      topic,
      group,
      ...(shareGroup && { shareGroup }),
      ...keptAuthors(this.#plan.authors, { authorship }),
      settings: { ...others, lostLeasesMax, paused: true, ...(deadLetterTopic !== undefined && { deadLetterTopic }) },
    };
  }
}
