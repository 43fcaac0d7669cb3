import { type Filter, normalFilter } from "../../../base/filters/filter.ts";
import { checkQueueGroupName, checkTopicName } from "../../../base/names.ts";
import { asOptions, QUEUE_NUMBERS as bounds } from "../../../base/queues/queue-setting-rows.ts";
import { checkQueueSettings, defaultQueueSettings } from "../../../base/queues/queue-settings.ts";
import { isCompanionGroup } from "../../../base/topics/companion-topic.ts";
import type { QueueOptions, QueueSummary, Quire } from "../../../client/index.ts";
import { rethrowWithOptionName, settingsOf } from "../../../client/queue/work-options.ts";
import { choice, flag, record, type Shape, type ShapesOf, settingShape, text, type ValueOf } from "../format/shapes.ts";
import { queueLosses } from "../risks/queue-losses.ts";
import { may, refuseSetting, type Section } from "./section.ts";
import { topicLabel, topics } from "./topics.ts";

type Settings = Omit<QueueOptions, "filter">;

const isShape = (value: object): value is Shape<unknown> => "schema" in value;
const settingShapes = Object.fromEntries(
  Object.entries(asOptions(settingShape)).map(([name, shapes]) => [
    name,
    isShape(shapes) ? shapes : record({}, shapes),
  ]),
) as ShapesOf<Settings>;
/** A summary omits these options while they are off. */
const OFF: Settings = asOptions(({ isOptional, value }) => (isOptional && value === 0 ? 0 : undefined));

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

const shape = record(
  { name: text("The name of the group."), topic: text("The topic of its jobs.") },
  {
    from: choice("The first job of a new group. An existing group keeps its position.", ["earliest", "latest"]),
    shareGroup: flag(
      "Whether a new group is a Kafka share group, which Kafka clients can delete. An existing group keeps its kind.",
    ),
    ...settingShapes,
    filter,
  },
);
type Entry = ValueOf<typeof shape>;
type Found = Entry & { readonly summary: QueueSummary; readonly isInternal: boolean };

const consumerGroups = async (quire: Quire): Promise<Set<string>> =>
  new Set((await quire.groups().list()).map(({ name }) => name));

export const queueGroups: Section<Entry, Found> = {
  key: "queueGroups",
  description: "Queue groups and their settings.",
  shape,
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
      ...OFF,
      filter: {},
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
    checkChange(wanted, found);
    const queue = planning.quire.topic(topic).queue(name);
    const options = optionsOf(wanted);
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

function checkChange(wanted: Entry, found: Found | undefined): void {
  const { name, topic, order = found?.order } = wanted;
  if (found !== undefined && order !== found.order)
    refuseSetting("order", `is ${found.order} in the cluster, and cannot change; use a new group`);
  const change = settingsOf(optionsOf(wanted));
  try {
    checkQueueSettings(
      { ...defaultQueueSettings(topic, name), ...(found && settingsOf(optionsOf(found))), ...change },
      topic,
    );
  } catch (thrown) {
    rethrowWithOptionName(thrown);
  }
}
