/**
 * Everything that a client can read without changing it. The generator reads it from a release with that release's own
 * client. The tests read it again from today's brokers, and compare.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { QueueDescription, Quire, TopicDescription } from "../../src/client/index.ts";
import { untilCounts } from "./kinds/helpers.ts";

/** JSON by the name of a section. Most sections have their rows by name. */
export type VisibleState = Readonly<Record<string, Rows>>;
type Rows = Readonly<Record<string, unknown>>;

interface Section {
  /** The feature level from which a cluster can be asked. */
  readonly level: number;
  read(quire: Quire, level: number): Promise<Rows>;
  /** The fields that a restore does not keep. */
  readonly notRestored?: readonly string[];
  /** Whether the name of a row is that of its topic, or begins with it and a slash. */
  readonly isByTopic?: boolean;
}

/** Longer bytes are replaced by their hash. */
const BYTES_SHOWN_MAX = 100;

async function rowsOf<Item>(
  items: readonly Item[],
  nameOf: (item: Item) => string,
  rowOf: (item: Item) => unknown = (item) => item,
): Promise<Rows> {
  return Object.fromEntries(await Promise.all(items.map(async (item) => [nameOf(item), await rowOf(item)])));
}

/** The topics with this prefix have an open transaction, at which a reader would wait. Their kinds read them. */
const UNREADABLE_PREFIX = "open-";

async function recordsOf(quire: Quire, name: string): Promise<object> {
  const topic = quire.topic(name);
  const records = [];
  for await (const record of topic.read({ from: "earliest", to: "latest" })) {
    const { partition, offset, timestampMs, keyBytes = null, valueBytes = null, headers } = record;
    records.push({ partition, offset, timestampMs, key: keyBytes, value: valueBytes, headers });
  }
  records.sort((a, b) => a.partition - b.partition || a.offset - b.offset);
  const offsets = async (at: "earliest" | "latest") => Object.fromEntries(await topic.offsets(at));
  return { earliest: await offsets("earliest"), latest: await offsets("latest"), records };
}

async function jobsOf(quire: Quire, { topic, group }: QueueDescription): Promise<object> {
  const queue = quire.topic(topic).queue(group);
  const { waiting, running, retrying, blocked, heldKeys, totals } = await untilCounts(queue);
  const listed = async (state: "delayed" | "dead") =>
    (await queue.jobs(state)).toSorted((a, b) => a.partition - b.partition || a.offset - b.offset);
  return {
    // A job changes between these states when its worker is gone.
    unfinished: waiting + running + retrying,
    blocked,
    delayed: (await listed("delayed")).map(({ offset, id, priority, timeMs }) => ({ offset, id, priority, timeMs })),
    dead: (await listed("dead")).map(({ offset, id, deadReason, holdsKey, error }) => ({
      offset,
      id,
      deadReason,
      holdsKey,
      lastError: error,
    })),
    heldKeys,
    totals: { done: totals.done, deadLettered: totals.deadLettered, cancelled: totals.cancelled },
  };
}

const nameOfQueue = ({ topic, group }: QueueDescription): string => `${topic}/${group}`;

function settingsOf(queue: QueueDescription): object {
  const { paused, order, afterDeadLetter, retries, deadLetterTopic, onExpiry, limits, strict } = queue;
  const { tenantLimits, abandonAfterMs, keepFinished, filter, amqpQueue, shareGroup } = queue;
  const fromLevel9 = { tenantLimits, abandonAfterMs, keepFinished, filter, amqpQueue, shareGroup };
  return { paused, order, afterDeadLetter, retries, deadLetterTopic, onExpiry, limits, strict, ...fromLevel9 };
}

async function offsetsOfGroups(quire: Quire, level: number): Promise<Rows> {
  const groups = await quire.groups().list(level >= 7 ? { withKafka: true } : {});
  const withOffsets = groups.filter(({ kafka }) => kafka?.protocol !== "share");
  return await rowsOf(
    withOffsets,
    ({ name }) => name,
    async ({ name, kafka }) => {
      const { partitions, filter } = await quire.groups().describe(name, kafka ? { kafka: true } : {});
      const committed = await rowsOf(
        partitions.filter((each) => each.committed !== undefined),
        ({ topic, partition }) => `${topic}/${partition}`,
        (each) => each.committed,
      );
      return { committed, filter };
    },
  );
}

const SECTIONS: Readonly<Record<string, Section>> = {
  topics: {
    level: 1,
    read: async (quire) =>
      rowsOf(
        await quire.topics(),
        ({ name }) => name,
        ({ topicId, partitions, replicas, writeQuorum, readQuorum, settings, createdMs, growths }) => ({
          topicId,
          createdMs,
          partitions,
          settings,
          growths,
          quorums: { replicas, writeQuorum, readQuorum },
        }),
      ),
    notRestored: ["topicId", "createdMs", "quorums"],
    isByTopic: true,
  },
  records: {
    level: 1,
    read: async (quire) =>
      rowsOf(
        (await quire.topics()).filter(({ name }) => !name.startsWith(UNREADABLE_PREFIX)),
        ({ name }) => name,
        ({ name }) => recordsOf(quire, name),
      ),
    isByTopic: true,
  },
  groups: { level: 1, read: offsetsOfGroups, notRestored: ["filter"] },
  queues: { level: 3, read: async (quire) => rowsOf(await quire.queues(), nameOfQueue, settingsOf), isByTopic: true },
  jobs: {
    level: 3,
    read: async (quire) => rowsOf(await quire.queues(), nameOfQueue, (queue) => jobsOf(quire, queue)),
    notRestored: ["totals", "lastError"],
    isByTopic: true,
  },
  schedules: {
    level: 3,
    read: async (quire) => rowsOf(await quire.schedules(), ({ topic, name }) => `${topic}/${name}`),
    isByTopic: true,
  },
  users: {
    level: 5,
    read: async ({ security }) => rowsOf(await security.users(), ({ name }) => name),
    notRestored: ["hasPassword", "tokens"],
  },
  rules: {
    level: 5,
    read: async ({ security }) =>
      rowsOf(await security.rules(), (rule) => [rule.principal, rule.operation, rule.resource, rule.name].join(" ")),
  },
  quotas: {
    level: 5,
    read: async ({ security }) => rowsOf(await security.quotas(), ({ user, clientId }) => `${user}/${clientId}`),
  },
  amqp: { level: 9, read: (quire) => amqpObjectsOf(quire) },
  mqttMappings: {
    level: 9,
    read: async (quire) => rowsOf((await quire.mqtt().mappings()).mappings, ({ filter }) => filter),
  },
};

async function amqpObjectsOf(quire: Quire): Promise<Rows> {
  const rows: Record<string, unknown> = {};
  const definitions = await quire.amqp().exportDefinitions();
  for (const kind of ["vhosts", "policies", "exchanges", "queues", "bindings"])
    for (const row of definitions[kind] as Record<string, string>[]) {
      const name = row["name"] ?? `${row["source"]} ${row["routing_key"]} ${row["destination"]}`;
      rows[`${kind} ${row["vhost"] ?? ""} ${name}`] = row;
    }
  return rows;
}

function asJson<Value>(value: Value): Value {
  const text = JSON.stringify(value, function (this: Record<string, unknown>, key, converted) {
    const original = this[key];
    if (!(original instanceof Uint8Array)) return converted;
    if (original.length <= BYTES_SHOWN_MAX) return Buffer.from(original).toString("latin1");
    return `sha256 ${createHash("sha256").update(original).digest("hex")}`;
  });
  return JSON.parse(text);
}

export async function readVisibleState(quire: Quire, level: number): Promise<VisibleState> {
  const sections = Object.entries(SECTIONS).filter(([, section]) => section.level <= level);
  const state: Record<string, Rows> = {};
  for (const [name, { read }] of sections) state[name] = asJson(await read(quire, level));
  return state;
}

const isObject = (value: unknown): value is Rows => typeof value === "object" && value !== null;

/** Removes the fields that `model` lacks, because later releases describe more. Lists keep all their items. */
function withFieldsOf(model: unknown, value: unknown): unknown {
  if (!isObject(model) || !isObject(value)) return value;
  if (Array.isArray(value)) return value.map((item, at) => withFieldsOf(model[at], item));
  return Object.fromEntries(Object.keys(model).map((name) => [name, withFieldsOf(model[name], value[name])]));
}

/** Asserts that the cluster shows the same rows as the release did, and no others. */
export async function checkVisibleState(
  quire: Quire,
  expected: VisibleState,
  isCompared: (section: string, row: string) => boolean = () => true,
): Promise<void> {
  // The topic of an AMQP queue is trimmed at any time after its messages are done. The kind `amqp` reads the others.
  const ofAmqp = (await quire.topics()).filter(({ amqpQueue }) => amqpQueue !== undefined).map(({ name }) => name);
  const isSteady = (section: string, row: string): boolean => section !== "records" || !ofAmqp.includes(row);
  for (const [name, expectedRows] of Object.entries(expected)) {
    const { read } = SECTIONS[name] ?? assert.fail(`there is no section ${name}`);
    const comparable = (rows: Rows): Rows => {
      const compared = Object.entries(rows).filter(([key]) => isSteady(name, key) && isCompared(name, key));
      return Object.fromEntries(compared.map(([key, row]) => [key, withFieldsOf(expectedRows[key], row)]));
    };
    const found = asJson(await read(quire, Number.POSITIVE_INFINITY));
    assert.deepEqual({ [name]: comparable(found) }, { [name]: comparable(expectedRows) });
  }
}

/** Like `checkVisibleState`, for the part that a restore keeps. `topics` are those of a backup that has only some. */
export function checkRestoredState(quire: Quire, expected: VisibleState, topics?: readonly string[]): Promise<void> {
  const restored: Record<string, Rows> = {};
  for (const [name, rows] of Object.entries(expected)) {
    const { notRestored = [], isByTopic = false } = SECTIONS[name] ?? {};
    if (topics !== undefined && !isByTopic) continue;
    const selected = Object.entries(rows).filter(([key]) => topics?.includes(key.split("/")[0] ?? "") ?? true);
    const text = JSON.stringify(Object.fromEntries(selected), (key, value) =>
      notRestored.includes(key) ? undefined : value,
    );
    restored[name] = JSON.parse(text);
  }
  // An incremental backup also has records that compaction has removed since. The kinds check such topics.
  const isCompacted = (topic: string): boolean =>
    (expected["topics"]?.[topic] as TopicDescription | undefined)?.settings.cleanup === "compact";
  // A backup has the offsets of groups, and not the groups themselves.
  const lacksOffsets = (group: string): boolean => isDeepStrictEqual(restored["groups"]?.[group], { committed: {} });
  const isLeftOut = (section: string, row: string): boolean =>
    (section === "records" && isCompacted(row)) || (section === "groups" && lacksOffsets(row));
  return checkVisibleState(quire, restored, (section, row) => !isLeftOut(section, row));
}
