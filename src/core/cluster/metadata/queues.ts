import { type Author, authorsIn, joinAuthors } from "../../../base/access/authors.ts";
import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { describeFilter, type Filter, isSameFilter, normalFilter } from "../../../base/filters/filter.ts";
import { queueLimits } from "../../../base/limits.ts";
import { type Abandoning, abandoningIn } from "../../../base/queues/abandonment-rules.ts";
import {
  checkQueueSettings,
  defaultQueueSettings,
  hasTenantLimits,
  type QueueSettings,
} from "../../../base/queues/queue-settings.ts";
import type { ServedQueue } from "../../../base/queues/served-queue.ts";
import { servedQueueCommand } from "../../../base/queues/served-queue-guards.ts";
import { SHARE_DEFAULTS, type ShareSettings } from "../../../base/queues/share-settings.ts";
import { queueNotFound, topicNotFound } from "../../../base/refusals.ts";
import { finish, type Sliced, visitEach } from "../../../base/scheduler/sliced.ts";
import type { GrownTopic } from "../../../base/topics/growth.ts";
import type {
  ConfigureQueue,
  ConfigureShareGroup,
  DeadLetterRoute,
  DeleteQueue,
  DeleteSchedule,
  QueueChange,
  QueueGroupInfo,
  QueuesView,
  ScheduleInfo,
  SetSchedule,
} from "../queue-info.ts";
import { ByTopic } from "./by-topic.ts";
import { type Applied, type ApplyContext, type MetadataSection, NO_CHANGE } from "./metadata-section.ts";
import type { MetadataSections } from "./metadata-sections.ts";
import { wasAppendedWith } from "./replayed-level.ts";
import { SavedRows, type Saving } from "./saved-rows.ts";
import { afterFences, placeOf } from "./schedule-place.ts";

interface SavedQueues {
  readonly shareSettings?: [string, Partial<ShareSettings>][];
  readonly queues?: {
    readonly nextId: number;
    readonly version: number;
    readonly groups: QueueGroupInfo[];
    readonly schedules: ScheduleInfo[];
  };
}

/** The number of recent changes that `changedSince` knows at least. */
const RECENT_CHANGES = 1_000;

/** Queue groups and schedules. Each belongs to one topic, and is deleted with it. */
export class Queues implements MetadataSection, QueuesView {
  readonly #groups = new ByTopic(filterBytesOf);
  readonly #schedules = new ByTopic(recordBytesOf);
  /** The ids of the groups that serve AMQP queues. They have a limit of their own. */
  readonly #ofAmqp = new Set<number>();
  readonly #shareSettings = new Map<string, Partial<ShareSettings>>();
  #nextId = 1;
  #version = 0;
  #sorted: readonly QueueGroupInfo[] | undefined;
  /** Has all changes after the version `since`. */
  #recent = { since: 0, changes: [] as { readonly version: number; readonly id: number; readonly topic: string }[] };

  readonly commands = {
    "configure-queue": (command: ConfigureQueue, { sections }: ApplyContext): Applied<QueueChange> => {
      const known = this.#groups.find(command.topic, command.name);
      const group = this.configured(command, sections);
      if (known !== undefined && known.id !== group.id)
        this.#remove(this.#groups, known.topic, known.name, queueNotFound);
      return this.#store(this.#groups, group);
    },
    "configure-share-group": (command: ConfigureShareGroup): Applied<QueueChange> => this.#configureShareGroup(command),
    "delete-queue": ({ topic, name }: DeleteQueue, { sections }: ApplyContext): Applied<QueueChange> => {
      const group = this.#groups.find(topic, name);
      const ofAmqp = group?.amqp && sections.protocols.deletingGroup(group);
      return {
        result: this.#remove(this.#groups, topic, name, queueNotFound).result,
        change: { ...NO_CHANGE, ...ofAmqp },
      };
    },
    "set-schedule": (command: SetSchedule, { sections }: ApplyContext): Applied<QueueChange> =>
      this.#store(this.#schedules, this.scheduled(command, sections)),
    "delete-schedule": ({ topic, name }: DeleteSchedule): Applied<QueueChange> =>
      this.#remove(this.#schedules, topic, name, scheduleNotFound),
  };

  get version(): number {
    return this.#version;
  }

  groups(): readonly QueueGroupInfo[] {
    this.#sorted ??= [...this.#groups.byId.values()].sort((a, b) =>
      (a.topic === b.topic ? a.name < b.name : a.topic < b.topic) ? -1 : 1,
    );
    return this.#sorted;
  }

  group(id: number): QueueGroupInfo | undefined {
    return this.#groups.byId.get(id);
  }

  groupsOf(topic: string): readonly QueueGroupInfo[] {
    return this.#groups.of(topic);
  }

  schedulesOf(topic: string): readonly ScheduleInfo[] {
    return this.#schedules.of(topic);
  }

  shareSettings(name: string): Partial<ShareSettings> {
    return this.#shareSettings.get(name) ?? {};
  }

  configuredShareGroups(): readonly string[] {
    return [...this.#shareSettings.keys()];
  }

  isDeleted(id: number): boolean {
    return id < this.#nextId && !this.#groups.byId.has(id) && !this.#schedules.byId.has(id);
  }

  changedSince(version: number): readonly { readonly id: number; readonly topic: string }[] | undefined {
    const { since, changes } = this.#recent;
    return version < since
      ? undefined
      : changes.slice(changes.findLastIndex((change) => change.version <= version) + 1);
  }

  /**
   * Creates the group of an AMQP queue, and returns its id. A consumer group may have the same name, because it must
   * not be able to block declarations.
   * @throws QuireError QUOTA_EXCEEDED if the topic has too many groups
   */
  createForAmqp(
    { topic, name, amqp }: Required<Pick<QueueGroupInfo, "topic" | "name" | "amqp">>,
    abandoning: Abandoning = {},
  ): number {
    checkCount(`topic ${topic}`, "queue groups", this.#groups.of(topic).length, queueLimits.groupsPerTopic);
    const settings = { ...defaultQueueSettings(topic, name), ...abandoningIn(abandoning) };
    this.#ofAmqp.add(this.#nextId);
    return this.#store(this.#groups, { id: this.#nextId, topic, name, latestPartitions: 0, settings, amqp }).result.id;
  }

  setAmqp(id: number, amqp: ServedQueue): void {
    this.#ofAmqp.add(id);
    this.#store(this.#groups, { ...this.#existing(id), amqp });
  }

  deleteForAmqp(id: number): void {
    const { topic, name } = this.#existing(id);
    this.#remove(this.#groups, topic, name, queueNotFound);
  }

  #configureShareGroup({ name, change, onlyAdds }: ConfigureShareGroup): Applied<QueueChange> {
    if (onlyAdds && this.#shareSettings.has(name))
      return { result: { id: 0, version: this.#version }, change: NO_CHANGE };
    // The removal of a limit that was never set must not replace that of a queue group.
    const keepsLimit =
      change.deliveriesMax === undefined ||
      (change.deliveriesMax === null && this.shareSettings(name).deliveriesMax === undefined);
    const chosen = Object.entries({ ...this.shareSettings(name), ...change }).filter(([, value]) => value !== null);
    const isNew = chosen.length > 0 && !this.#shareSettings.has(name);
    if (isNew)
      checkCount("the cluster", "configurations of share groups", this.#shareSettings.size, queueLimits.groups);
    if (chosen.length === 0) this.#shareSettings.delete(name);
    else this.#shareSettings.set(name, Object.fromEntries(chosen));
    const failuresMax = change.deliveriesMax ?? SHARE_DEFAULTS.deliveriesMax;
    const groups =
      keepsLimit || onlyAdds
        ? []
        : [...this.#groups.byId.values()].filter((group) => group.name === name && group.amqp === undefined);
    for (const group of groups) this.#groups.set({ ...group, settings: { ...group.settings, failuresMax } });
    this.#nextVersion(groups);
    return { result: { id: 0, version: this.#version }, change: NO_CHANGE };
  }

  #existing(id: number): QueueGroupInfo {
    const group = this.group(id);
    assert(group !== undefined, "the group of an AMQP queue exists");
    return group;
  }

  /** @throws QuireError GROUP_KIND_MISMATCH if a queue group has the name */
  checkFreeForConsumers(name: string): void {
    if (!this.#groups.hasName(name)) return;
    const group = [...this.#groups.byId.values()].find((other) => other.name === name && other.amqp === undefined);
    if (group !== undefined)
      throw kindMismatch(
        name,
        `is a queue group of topic ${group.topic}, whose workers share records`,
        "quire queue delete",
      );
  }

  /**
   * Returns the group as the command would leave it: the present object if nothing changes.
   *
   * @throws QuireError the refusal of the command
   */
  configured(command: ConfigureQueue, sections: MetadataSections): QueueGroupInfo {
    const group = this.#withSettings(command, sections);
    const deadLetterRoute = deadLetterRouteAfter(command, this.#groups.find(command.topic, command.name));
    return deadLetterRoute === group.deadLetterRoute ? group : { ...group, deadLetterRoute };
  }

  #withSettings(
    { topic, name, create, settings: given, defaults, startOffsets, restarts, isShare }: ConfigureQueue,
    sections: MetadataSections,
  ): QueueGroupInfo {
    const { partitions } = topicOf(topic, sections);
    const known = this.#groups.find(topic, name);
    if (known === undefined && create === undefined) throw queueNotFound(topic, name);
    const { filter: named, ...others }: QueueSettings = {
      ...(known?.settings ?? { ...defaultQueueSettings(topic, name), ...defaults }),
      ...given,
    };
    const filter = normalFilter(named);
    const settings = { ...others, ...(filter && { filter }) };
    const hasNewFilter = !isSameFilter(filter, known?.settings.filter);
    if (hasNewFilter && known !== undefined && create !== undefined) throw otherFilter(known, filter);
    if (hasNewFilter && filter !== undefined) this.#checkRoomForFilter(known);
    if (known !== undefined && settings.orderByKey !== known.settings.orderByKey) {
      const order = known.settings.orderByKey ? "ordered by key" : "not ordered by key";
      throw new QuireError(
        "INCONSISTENT_GROUP",
        `queue group ${name} is ${order}, which cannot change; leave the order out, or use a new group`,
        {
          details: { group: name },
        },
      );
    }
    if (known?.amqp !== undefined && hasTenantLimits(settings)) {
      const message =
        `the queue group serves an AMQP queue, whose order allows no limits for each tenant; ` +
        "limit the whole group instead";
      throw new QuireError("INVALID_SETTING", message, { details: { group: name } });
    }
    checkQueueSettings(settings, topic);
    if (/[A-Z]/.test(settings.deadLetterTopic) && !wasAppendedWith(sections, "topicCapitals"))
      throw new QuireError("FEATURE_LEVEL_UNSUPPORTED", `the name ${settings.deadLetterTopic} has capitals`);
    const begun = {
      id: this.#nextId,
      topic,
      name,
      latestPartitions: create === "latest" ? partitions : 0,
      settings,
      ...(startOffsets && { startOffsets }),
    };
    if (known !== undefined && restarts === true) return restarted(known, begun);
    if (known !== undefined && hasNewFilter)
      return { ...known, settings, filterVersion: (known.filterVersion ?? 0) + 1 };
    // The place of the filter among the fields must not count as a change.
    if (known !== undefined) return unlessEqual({ ...known, settings: { ...known.settings, ...settings } }, known);
    if (sections.groups.all.has(name))
      throw kindMismatch(name, "is a consumer group, whose members share partitions", "quire group delete");
    checkCount("the cluster", "queue groups", this.#groups.byId.size - this.#ofAmqp.size, queueLimits.groups);
    checkCount(`topic ${topic}`, "queue groups", this.#groups.of(topic).length, queueLimits.groupsPerTopic);
    return { ...begun, ...(isShare && { isShare }) };
  }

  *authors(): Iterable<Author> {
    for (const { deadLetterRoute } of this.#groups.byId.values()) yield* deadLetterRoute?.authors ?? [];
    for (const { authors = [] } of this.#schedules.byId.values()) yield* authors;
  }

  /** Like `configured`, for a schedule. */
  scheduled({ schedule: spec, nowMs, authors }: SetSchedule, sections: MetadataSections): ScheduleInfo {
    const place = placeOf(spec, topicOf(spec.topic, sections));
    const known = this.#schedules.find(spec.topic, spec.name);
    // Only its partition knows the last occurrence, so a schedule that moves with a new key is a new one.
    if (known === undefined || (spec.record.key !== known.record.key && place.partition !== known.partition)) {
      this.#checkRoomBeside(known);
      return { ...spec, id: this.#nextId, ...place, sinceMs: nowMs, ...authorsIn({ authors }) };
    }
    const hasSameTimes = spec.cron === known.cron && spec.timeZone === known.timeZone && spec.everyMs === known.everyMs;
    // A command leaves the defaults out, and must still replace other rules.
    const rules = (known.overlap ?? known.missed) && { overlap: spec.overlap, missed: spec.missed };
    const changed = unlessEqual({ ...known, ...spec, ...rules, sinceMs: hasSameTimes ? known.sinceMs : nowMs }, known);
    // Services set their schedules at every start, which must also work while the limit is exceeded.
    if (changed !== known) this.#checkRoomBeside(known);
    const joined = changed === known ? joinAuthors(known.authors, authors) : authors;
    return joined === changed.authors ? changed : { ...changed, authors: joined };
  }

  #checkRoomForFilter(known: QueueGroupInfo | undefined): void {
    const bytes = this.#groups.bytesBeside(known);
    checkCount("the cluster", "bytes in the filters of queue groups", bytes, queueLimits.filtersBytes);
  }

  #checkRoomBeside(known: ScheduleInfo | undefined): void {
    const count = this.#schedules.byId.size - (known ? 1 : 0);
    const bytes = this.#schedules.bytesBeside(known);
    checkCount("the cluster", "schedules", count, queueLimits.schedules);
    checkCount("the cluster", "bytes in the records of schedules", bytes, queueLimits.schedulesBytes);
  }

  /** Must be called when a topic has got fences. */
  topicGrew(topic: GrownTopic & { readonly name: string }): void {
    const changed = this.#schedules.of(topic.name).flatMap((schedule) => afterFences(schedule, topic) ?? []);
    for (const schedule of changed) this.#schedules.set(schedule);
    if (changed.length > 0) this.#nextVersion(changed);
  }

  topicDeleted(topic: string): void {
    const deleted = [...this.#groups.take(topic), ...this.#schedules.take(topic)];
    for (const { id } of deleted) this.#ofAmqp.delete(id);
    if (deleted.length > 0) this.#nextVersion(deleted);
  }

  save(): Omit<SavedQueues, "queues"> & { readonly queues?: Saving<Required<SavedQueues>["queues"]> } {
    if (this.#version === 0) return {};
    return {
      queues: {
        nextId: this.#nextId,
        version: this.#version,
        groups: SavedRows.of(this.#groups.byId.values(), (group) => group),
        schedules: SavedRows.of(this.#schedules.byId.values(), (schedule) => schedule),
      },
      ...(this.#shareSettings.size > 0 && { shareSettings: [...this.#shareSettings] }),
    };
  }

  restore(saved: SavedQueues): void {
    finish(this.restoreInSlices(saved));
  }

  *restoreInSlices({ queues, shareSettings = [] }: SavedQueues): Sliced<void> {
    if (queues === undefined) return;
    this.#nextId = queues.nextId;
    this.#version = queues.version;
    this.#recent.since = queues.version;
    yield* visitEach(queues.groups, (group) => this.#groups.set(group));
    for (const { id, amqp } of queues.groups) if (amqp !== undefined) this.#ofAmqp.add(id);
    for (const [name, settings] of shareSettings) this.#shareSettings.set(name, settings);
    for (const schedule of queues.schedules) this.#schedules.set(schedule);
  }

  #store<Item extends QueueGroupInfo | ScheduleInfo>(items: ByTopic<Item>, item: Item): Applied<QueueChange> {
    const replaced = items.find(item.topic, item.name);
    if (replaced !== undefined && replaced.id !== item.id) items.delete(replaced);
    items.set(item);
    this.#nextId = Math.max(this.#nextId, item.id + 1);
    return this.#changed(item);
  }

  #remove<Item extends QueueGroupInfo | ScheduleInfo>(
    items: ByTopic<Item>,
    topic: string,
    name: string,
    notFound: typeof queueNotFound,
  ): Applied<QueueChange> {
    const item = items.find(topic, name);
    if (item === undefined) throw notFound(topic, name);
    items.delete(item);
    this.#ofAmqp.delete(item.id);
    return this.#changed(item);
  }

  #changed(item: QueueGroupInfo | ScheduleInfo): Applied<QueueChange> {
    this.#nextVersion([item]);
    return { result: { id: item.id, version: this.#version }, change: NO_CHANGE };
  }

  #nextVersion(changed: readonly (QueueGroupInfo | ScheduleInfo)[]): void {
    this.#version += 1;
    this.#sorted = undefined;
    const { changes } = this.#recent;
    for (const { id, topic } of changed) changes.push({ version: this.#version, id, topic });
    const forgotten =
      changes.length > 2 * RECENT_CHANGES ? changes.splice(0, changes.length - RECENT_CHANGES).at(-1) : undefined;
    if (forgotten !== undefined) this.#recent.since = forgotten.version;
  }
}

const filterBytesOf = ({ settings: { filter } }: QueueGroupInfo): number =>
  Buffer.byteLength((filter?.key ?? "") + (filter?.where ?? ""));

const recordBytesOf = ({ record }: ScheduleInfo): number =>
  (record.value?.length ?? 0) + (record.key?.length ?? 0) + JSON.stringify(record.headers).length;

const unlessEqual = <Item>(changed: Item, known: Item): Item =>
  JSON.stringify(changed) === JSON.stringify(known) ? known : changed;

/** Returns the present object if nothing changes. */
function deadLetterRouteAfter(
  { topic, name, settings, by }: ConfigureQueue,
  known: QueueGroupInfo | undefined,
): DeadLetterRoute | undefined {
  const route = known?.deadLetterRoute;
  const named = settings.deadLetterTopic;
  if (by === undefined || (known !== undefined && named === undefined)) return route;
  if (known === undefined || named !== known.settings.deadLetterTopic) {
    return (
      by.authors && {
        authors: by.authors,
        isChosen: by.isChosen ?? (named !== undefined && named !== defaultQueueSettings(topic, name).deadLetterTopic),
      }
    );
  }
  const authors = joinAuthors(route?.authors, by.authors);
  return route === undefined || authors === route.authors ? route : authors && { ...route, authors };
}

function restarted(known: QueueGroupInfo, begun: QueueGroupInfo): QueueGroupInfo {
  if (known.amqp !== undefined)
    throw kindMismatch(known.name, "serves an AMQP queue", servedQueueCommand("delete", known.amqp));
  return { ...begun, ...(known.isShare && { isShare: true }) };
}

function topicOf(name: string, sections: MetadataSections): GrownTopic {
  const topic = sections.topics.all.get(name);
  if (topic === undefined) throw topicNotFound(name);
  return topic;
}

function checkCount(owner: string, what: string, count: number, limit: number): void {
  if (count < limit) return;
  throw new QuireError(
    "QUOTA_EXCEEDED",
    `${owner} has ${count} ${what}; the limit is ${limit}: delete those that are not needed`,
    { details: { limit } },
  );
}

/**
 * Returns the error for a worker whose filter differs from that of its group. Skipped records never return. If a worker
 * could change the filter, two versions of a program would lose each other's jobs.
 */
function otherFilter({ name, settings }: QueueGroupInfo, named: Filter | undefined): QuireError {
  const quoted = (filter: Filter | undefined): string =>
    filter === undefined ? "no filter" : `the filter "${describeFilter(filter)}"`;
  const problem = `queue group ${name} has ${quoted(settings.filter)}, and the request names ${quoted(named)}`;
  return new QuireError(
    "INCONSISTENT_GROUP",
    `${problem}; leave the filter out, change it first with "quire queue update", or use a new group`,
    {
      details: { group: name },
    },
  );
}

const kindMismatch = (group: string, what: string, command: string): QuireError =>
  new QuireError(
    "GROUP_KIND_MISMATCH",
    `${group} ${what}; choose another name, or delete that group with "${command}"`,
    { details: { group } },
  );

const scheduleNotFound = (topic: string, schedule: string): QuireError =>
  new QuireError(
    "SCHEDULE_NOT_FOUND",
    `topic ${topic} has no schedule ${schedule}; "quire schedule list" shows the existing ones`,
    {
      details: { topic, schedule },
    },
  );
