import { ifGiven } from "../../../base/if-given.ts";
import { queueLimits } from "../../../base/limits.ts";
import { checkScheduleName, checkTopicName } from "../../../base/names.ts";
import { checkRecurrence } from "../../../base/queues/recurrence.ts";
import { MISSED_OCCURRENCES, SCHEDULE_OVERLAPS } from "../../../base/queues/schedule-rules.ts";
import { systemClock } from "../../../base/system-ports.ts";
import type { ScheduleDescription } from "../../../client/index.ts";
import { writeRequest } from "../../../client/produce/send-options.ts";
import { unconverted } from "../../../client/request/reply-topic.ts";
import { choice, content, count, differencesOf, duration, list, record, text, type ValueOf } from "../format/shapes.ts";
import { may, refuseSetting, type Section } from "./section.ts";
import { topicLabel, topics } from "./topics.ts";

const shape = record(
  { name: text("The name of the schedule."), topic: text("The topic that gets its records.") },
  {
    cron: text("A cron expression, such as 30 8 * * mon-fri."),
    timeZone: text("The time zone of cron, such as Europe/Berlin. Default: UTC."),
    everyMs: duration("An interval in place of cron.", {
      min: queueLimits.scheduleIntervalMsMin,
      max: queueLimits.delayMs,
    }),
    overlap: choice("What happens to an occurrence while the previous job is unfinished.", SCHEDULE_OVERLAPS),
    missed: choice("The occurrences that are appended after an outage.", MISSED_OCCURRENCES),
    priority: count("The priority of the jobs.", { min: 0, max: 9 }),
    tenant: text("The tenant of the jobs."),
    key: content("The key of the records."),
    value: content("The value of the records. JSON needs quotes around it."),
    headers: list(
      "The headers of the records.",
      record({ key: text("The name of the header."), value: content("Its value.") }, {}),
    ),
  },
);
type Entry = ValueOf<typeof shape>;

export const schedules: Section<Entry> = {
  key: "schedules",
  description: "Repeating jobs.",
  shape,
  toSeeAll: [...topics.toSeeAll, may("read", "topic", "*")],
  refersTo: [topics],
  label: ({ name, topic }) => `schedule ${name} of ${topic}`,
  check(entry) {
    checkScheduleName(entry.name);
    checkTopicName(entry.topic);
    if (entry.cron !== undefined || entry.everyMs !== undefined) checkWhole(entry);
  },
  async list(cluster) {
    // Other callers get a schedule without its record.
    const showsRecord = ({ topic }: ScheduleDescription): boolean =>
      cluster.may(may("read", "topic", topic)) || cluster.may(may("write", "topic", topic));
    return (await cluster.quire.schedules()).filter(showsRecord).map(entryOf);
  },
  uses: ({ topic }) => [topicLabel(topic)],
  compare: ({ wanted, found }) =>
    differencesOf(shape, { wanted, found: { headers: [], timeZone: "", cron: "", tenant: "", ...found } }),
  set({ wanted, found }, { quire }) {
    const whole = merged(wanted, found);
    checkWhole(whole);
    const { name, topic, value, ...options } = whole;
    return {
      needs: [may("write", "topic", topic)],
      run: () => quire.topic(topic, { serializer: unconverted }).schedule(name, value, options),
    };
  },
  remove: ({ name, topic }, { quire }) => ({
    needs: [may("write", "topic", topic)],
    run: () => quire.topic(topic).unschedule(name),
  }),
};

const entryOf = ({ name, topic, overlap, missed, priority, ...others }: ScheduleDescription): Entry => ({
  name,
  topic,
  overlap,
  missed,
  priority,
  ...ifGiven("cron", others.cron),
  ...ifGiven("timeZone", others.timeZone),
  ...ifGiven("everyMs", others.everyMs),
  ...ifGiven("tenant", others.tenant),
  ...ifGiven("key", others.keyBytes),
  ...ifGiven("value", others.valueBytes),
  ...ifGiven("headers", others.headers),
});

/**
 * Returns the existing schedule with the wanted changes. A request replaces the whole schedule. An interval and a cron
 * expression replace each other.
 */
function merged(wanted: Entry, found: Entry | undefined): Entry {
  const { cron: _cron, timeZone: _timeZone, everyMs, ...others } = found ?? wanted;
  const changesKind = (everyMs === undefined ? wanted.everyMs : wanted.cron) !== undefined;
  return { ...(changesKind ? others : found), ...wanted };
}

function checkWhole(entry: Entry): void {
  const { cron = "", timeZone = "", everyMs = 0, key, value, headers = [] } = entry;
  checkRecurrence({ cron, timeZone, everyMs }, systemClock.wallMs());
  writeRequest(value, unconverted, 0, entry, entry);
  const bytes = headers.reduce(
    (sum, header) => sum + Buffer.byteLength(header.key) + header.value.length,
    (key?.length ?? 0) + (value?.length ?? 0),
  );
  if (bytes > queueLimits.scheduleRecordBytes)
    refuseSetting("value", `has ${bytes} bytes with key and headers; the limit is ${queueLimits.scheduleRecordBytes}`);
}
