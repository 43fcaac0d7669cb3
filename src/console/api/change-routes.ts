import { TOPIC_SETTING_NAMES, topicSettingRows } from "../../base/topics/topic-settings.ts";
import type {
  CreateTopicOptions,
  Quire,
  ResetGroupOptions,
  ResetPartition,
  TopicSettings,
  UpdateTopicOptions,
} from "../../client/index.ts";
import { Fields, given } from "./fields.ts";
import type { ResetAnswer } from "./messages.ts";
import { kafkaGroupOf } from "./read-routes.ts";
import { changeRoute, type Route } from "./routes.ts";

const UPDATE_FIELDS = ["partitions", "replicas", "writeQuorum", "readQuorum", "settings"] as const;
const CREATE_FIELDS = [...UPDATE_FIELDS, "name", "validateOnly", "ifNotExists"] as const;
const TOPICS_PER_RESET = 1_000;

/** The requests that change topics and groups. */
export const changeRoutes: readonly Route[] = [
  changeRoute("/topics", CREATE_FIELDS, createTopic),
  changeRoute("/topics/:topic/update", [...UPDATE_FIELDS, "keepOrder"], (quire, fields, { topic }) =>
    quire.topic(topic).update({ ...updateOptions(fields), ...given({ keepOrder: fields.flag("keepOrder") }) }),
  ),
  changeRoute("/topics/:topic/delete", [], (quire, _, { topic }) => quire.topic(topic).delete()),
  changeRoute("/topics/:topic/trim", ["partition", "beforeOffset"], async (quire, fields, { topic }) => {
    const partition = fields.wholeNumber("partition");
    const beforeOffset = fields.wholeNumber("beforeOffset");
    await quire
      .topic(topic)
      .trim(fields.required("partition", partition), fields.required("beforeOffset", beforeOffset));
  }),
  changeRoute("/topics/:topic/trim-all", [], async (quire, _, request) => {
    const topic = quire.topic(request.topic);
    await Promise.all([...(await topic.offsets("latest"))].map(([partition, offset]) => topic.trim(partition, offset)));
  }),
  changeRoute("/topics/:topic/move-leader", ["partition", "nodeId"], (quire, fields, { topic }) => {
    const partition = fields.wholeNumber("partition");
    const nodeId = fields.wholeNumber("nodeId", { min: 1 });
    return quire
      .topic(topic)
      .transferLeader(fields.required("partition", partition), fields.required("nodeId", nodeId));
  }),
  {
    kind: "change",
    path: "/groups/:group/reset",
    run: (quire, { group, body }) => resetGroup(quire, { group, kafka: false }, body),
  },
  {
    kind: "change",
    path: "/kafka-group/reset",
    run: (quire, { query, body }) => resetGroup(quire, { group: kafkaGroupOf(query), kafka: true }, body),
  },
  changeRoute("/kafka-group/delete", [], (quire, _, { query }) =>
    quire.groups().delete(kafkaGroupOf(query), { kafka: true }),
  ),
  changeRoute("/groups/:group/delete", [], (quire, _, { group }) => quire.groups().delete(group)),
];

function createTopic(quire: Quire, fields: Fields) {
  const validateOnly = fields.flag("validateOnly");
  const ifNotExists = fields.flag("ifNotExists");
  const options: CreateTopicOptions = { ...updateOptions(fields), ...given({ validateOnly, ifNotExists }) };
  return quire.topic(fields.required("name", fields.text("name"))).create(options);
}

function updateOptions(fields: Fields): UpdateTopicOptions {
  const partitions = fields.wholeNumber("partitions");
  const writeQuorum = fields.wholeNumber("writeQuorum");
  const readQuorum = fields.wholeNumber("readQuorum");
  return given({
    partitions,
    replicas: fields.wholeNumber("replicas"),
    writeQuorum,
    readQuorum,
    settings: settingsOf(fields.object("settings", TOPIC_SETTING_NAMES)),
  });
}

function settingsOf(fields: Fields | undefined): TopicSettings | undefined {
  if (fields === undefined) return undefined;
  const valueFor = (row: (typeof topicSettingRows)[number]): unknown => {
    if (row.kind === "choice") return fields.oneOf(row.name, row.choices);
    return row.kind === "boolean" ? fields.flag(row.name) : fields.wholeNumber(row.name);
  };
  return given(Object.fromEntries(topicSettingRows.map((row) => [row.name, valueFor(row)])));
}

async function resetGroup(
  quire: Quire,
  { group, kafka }: { readonly group: string; readonly kafka: boolean },
  body: unknown,
): Promise<ResetAnswer> {
  const fields = Fields.ofBody(body, ["topics", "partition", "to", "preview"]);
  const names = fields.required("topics", fields.list("topics", TOPICS_PER_RESET));
  const [first] = names;
  if (typeof first !== "string" || !names.every((name) => typeof name === "string"))
    return fields.refuse("topics", "use a list of topic names");
  const partition = fields.wholeNumber("partition");
  if (partition !== undefined && names.length > 1) return fields.refuse("partition", "name a single topic with it");
  const topics = partition === undefined ? names : { [first]: [partition] };
  const isPreview = fields.required("preview", fields.flag("preview"));
  const to = resetPosition(fields);
  const preview = await quire.groups().reset(group, { topics, to, kafka, validateOnly: true });
  const starts = await startOffsets(quire, preview);
  const partitions = isPreview ? preview : await quire.groups().reset(group, { topics, to, kafka });
  let again = 0;
  let skipped = 0;
  for (const { topic, partition, before, offset } of partitions) {
    if (offset === undefined) continue;
    // Without a committed offset, all records of the partition count as unprocessed, as in the lag of a group.
    const from = Math.max(before ?? 0, starts.get(`${topic}/${partition}`) ?? 0);
    if (offset > from) skipped += offset - from;
    else again += from - offset;
  }
  return {
    partitions: partitions.map(({ topic, partition, before, offset, error }) => ({
      topic,
      partition,
      before,
      after: offset,
      error: error?.message,
    })),
    again,
    skipped,
  };
}

function resetPosition(fields: Fields): ResetGroupOptions["to"] {
  const name = fields.isText("to") ? fields.oneOf("to", ["earliest", "latest"]) : undefined;
  if (name !== undefined) return name;
  const to = fields.required("to", fields.object("to", ["timestampMs", "offset"]));
  const timestampMs = to.wholeNumber("timestampMs");
  const offset = to.wholeNumber("offset");
  if (timestampMs !== undefined && offset === undefined) return { timestampMs };
  if (offset !== undefined && timestampMs === undefined) return { offset };
  return fields.refuse("to", 'use "earliest", "latest", { timestampMs } or { offset }');
}

/**
 * Returns the offset of the first record in each partition, because deleted records are neither processed again nor
 * skipped.
 */
async function startOffsets(quire: Quire, partitions: readonly ResetPartition[]): Promise<ReadonlyMap<string, number>> {
  const starts = new Map<string, number>();
  for (const topic of new Set(partitions.map((partition) => partition.topic))) {
    const reset = partitions.filter((partition) => partition.topic === topic && partition.error === undefined);
    if (reset.length === 0) continue;
    const offsets = await quire
      .topic(topic)
      .offsets("earliest", { partitions: reset.map(({ partition }) => partition) });
    for (const [partition, offset] of offsets) starts.set(`${topic}/${partition}`, offset);
  }
  return starts;
}
