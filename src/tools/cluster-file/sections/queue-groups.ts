import { features, supports } from "../../../base/feature-level.js";
import { type Filter, normalFilter } from "../../../base/filters/filter.js";
import { checkQueueGroupName, checkQueueGroupNameAtLevel, checkTopicName } from "../../../base/names.js";
import {
  QUEUE_NUMBERS as bounds,
  changesKeeping,
  checkQueueSettings,
  defaultQueueSettings,
  hasTenantLimits,
} from "../../../base/queues/queue-settings.js";
import { featureRefusal } from "../../../base/refusals.js";
import { isCompanionGroup } from "../../../base/topics/companion-topic.js";
import type { QueueOptions, QueueSummary, Quire } from "../../../client/index.js";
import { rethrowWithOptionName, settingsOf } from "../../../client/queue/work-options.js";
import { choice, count, duration, flag, record, type Shape, size, text, type ValueOf } from "../format/shapes.js";
import { queueLosses } from "../risks/queue-losses.js";
import { may, refuseSetting, type Section } from "./section.js";
import { topicLabel, topics } from "./topics.js";

const limitsOf = (whom: string) =>
  record(
    {},
    {
      concurrency: count(`The maximum number of running jobs of ${whom}. 0: no limit.`, bounds.concurrencyMax),
      rate: count(`The maximum number of jobs of ${whom} that begin in a period. 0: no limit.`, bounds.rateMax),
      ratePeriodMs: duration("The period of rate.", bounds.ratePeriodMs),
    },
  );

const filterFields = {
  key: text("A pattern of keys, such as orders.*.eu."),
  separator: text("The character between the levels of key."),
  where: text("A condition on headers in SQL."),
};
/** A filter is replaced as a whole, and `{}` removes it. */
const filter: Shape<Filter> = {
  ...record({}, filterFields),
  fields: undefined,
  write: (value) => normalFilter(value) ?? {},
};

const shape = record({ name: text("The name of the group."), topic: text("The topic of its jobs.") }, {
  from: choice("The first job of a new group. An existing group keeps its position.", ["earliest", "latest"]),
  shareGroup: flag(
    "Whether a new group is a Kafka share group, which Kafka clients can delete. An existing group keeps its kind.",
  ),
  order: choice("Whether the jobs of a key run one after another. It cannot change.", ["none", "key"]),
  afterDeadLetter: choice("Whether the later jobs of a key pass a dead letter, or wait.", ["pass", "hold"]),
  retries: record(
    {},
    {
      attempts: count("The failures after which a job is a dead letter.", bounds.failuresMax),
      delayMsMin: duration("The pause after the first failure.", bounds.retryDelayMsMin),
      delayMsMax: duration("The longest pause after a failure.", bounds.retryDelayMsMax),
      lostLeases: count("The workers that may die with a job before it is a dead letter.", bounds.lostLeasesMax),
    },
  ),
  deadLetterTopic: text("The topic to which dead letters are written."),
  onExpiry: choice("What happens to a job that expires.", ["deadLetter", "discard"]),
  limits: limitsOf("the group"),
  tenantLimits: limitsOf("each tenant"),
  strict: flag("Whether a job is sent only after its lease is committed."),
  abandonAfterMs: duration(
    "How long jobs may wait without a worker before retention discards them. 0: forever.",
    bounds.abandonAfterMs,
  ),
  keepFinished: record(
    {},
    {
      ms: duration("How long finished jobs and their results are kept.", bounds.keepFinishedMs),
      bytes: size("Their maximum size in each partition.", bounds.keepFinishedBytes),
    },
  ),
  filter,
} satisfies Record<keyof QueueOptions | "from" | "shareGroup", Shape<unknown>>);
type Entry = ValueOf<typeof shape>;
type Found = Entry & { readonly summary: QueueSummary; readonly isInternal: boolean };

const consumerGroups = async (quire: Quire): Promise<Set<string>> =>
  new Set((await quire.groups().list()).map(({ name }) => name));

export const queueGroups: Section<Entry, Found> = {
  key: "queueGroups",
  description: "Queue groups and their settings.",
  shape,
  featureLevel: features.queues.level,
  toSeeAll: [...topics.toSeeAll, may("describe", "group", "*")],
  refersTo: [topics],
  label: ({ name, topic }) => `queue group ${name} of ${topic}`,
  check(entry) {
    checkQueueGroupName(entry.name);
    checkTopicName(entry.topic);
    settingsOf(optionsOf(entry));
  },
  async list(cluster) {
    const groups = await cluster.quire.queues();
    // An AMQP queue creates its group, unless it is attached to an existing one.
    const serving = groups.some(({ amqpQueue }) => amqpQueue) ? cluster.sections : [];
    const attached = new Set(
      (await Promise.all(serving.map((section) => section.attachedGroups?.(cluster) ?? []))).flat(),
    );
    return groups.map((summary) => ({
      ...{ tenantLimits: { concurrency: 0, rate: 0 }, abandonAfterMs: 0, keepFinished: { ms: 0 }, filter: {} },
      ...summary,
      // A group from an older release may have a lower number than a request may set.
      retries: { ...summary.retries, lostLeases: Math.max(summary.retries.lostLeases, bounds.lostLeasesMax.min) },
      name: summary.group,
      summary,
      isInternal:
        summary.amqpQueue !== undefined &&
        !attached.has(queueGroups.label({ name: summary.group, topic: summary.topic })),
    }));
  },
  isInternal: (group) => group.isInternal || isCompanionGroup(group),
  uses: ({ topic }) => [topicLabel(topic)],
  keeps: ({ topic, name, deadLetterTopic = defaultQueueSettings(topic, name).deadLetterTopic }) => [
    topicLabel(deadLetterTopic),
  ],
  // The cluster does not report `from`, or the details of a feature that is off.
  compare: ({ differences }) =>
    differences.filter(({ before, setting }) => before !== undefined && setting !== "shareGroup"),
  async set({ wanted, found }, planning) {
    const { name, topic, from = "earliest", deadLetterTopic } = wanted;
    checkChange(wanted, found, planning.featureLevel);
    const [queue, options] = [planning.quire.topic(topic).queue(name), optionsOf(wanted)];
    const needs = [
      may("describe", "topic", topic),
      may("describe", "group", name),
      may(found ? "alter" : "read", "group", name),
    ];
    if (
      deadLetterTopic !== undefined &&
      deadLetterTopic !== (found ?? defaultQueueSettings(topic, name)).deadLetterTopic
    ) {
      needs.push(may("read", "topic", topic), may("write", "topic", deadLetterTopic));
    }
    if (found !== undefined)
      return { needs, losses: queueLosses(found.summary, options), run: () => queue.update(options) };
    if ((await planning.once(consumerGroups)).has(name))
      refuseSetting("name", "belongs to a consumer group; choose another name, or delete that group");
    // Any other topic comes with an AMQP queue.
    const isLate = ![planning.wanted(topics), planning.found(topics)].some((known) => known.has(topicLabel(topic)));
    const created = {
      topic,
      group: name,
      settings: settingsOf(options),
      fromLatest: from === "latest",
      ...(wanted.shareGroup && { shareGroup: wanted.shareGroup }),
    };
    const run = async () => (await planning.quire.backupCalls()).configureQueue(created).catch(rethrowWithOptionName);
    return { needs: [...needs, may("read", "topic", topic)], isLate, run };
  },
  remove: ({ name, topic }, { quire }) => ({
    needs: [may("delete", "group", name)],
    run: () => quire.topic(topic).queue(name).delete(),
  }),
};

const optionsOf = ({ name: _name, topic: _topic, from: _from, shareGroup: _kind, ...options }: Entry): QueueOptions =>
  options.filter !== undefined && Object.keys(options.filter).length === 0 ? { ...options, filter: null } : options;

function checkChange(wanted: Entry, found: Found | undefined, featureLevel: number): void {
  const { name, topic, order = found?.order } = wanted;
  if (found !== undefined && order !== found.order)
    refuseSetting("order", `is ${found.order} in the cluster, and cannot change; use a new group`);
  checkQueueGroupNameAtLevel(name, featureLevel);
  const change = settingsOf(optionsOf(wanted));
  if (
    !supports(featureLevel, features.jobFeatures) &&
    (changesKeeping(change) || hasTenantLimits(change) || normalFilter(change.filter) || change.abandonAfterMs)
  ) {
    throw featureRefusal(
      features.jobFeatures,
      featureLevel,
      "keepFinished, tenantLimits, abandonAfterMs and filter need",
    );
  }
  try {
    checkQueueSettings(
      { ...defaultQueueSettings(topic, name), ...(found && settingsOf(optionsOf(found))), ...change },
      topic,
    );
  } catch (thrown) {
    rethrowWithOptionName(thrown);
  }
}
