import { MIB } from "../../base/limits.ts";
import { MISSED_OCCURRENCES, SCHEDULE_OVERLAPS } from "../../base/queues/schedule-rules.ts";
import type { Quire, ScheduleDescription } from "../../client/index.ts";
import { HttpError } from "./api-error.ts";
import { dataOf, LIST_PREVIEW_BYTES, WHOLE_PREVIEW_BYTES } from "./data.ts";
import { Fields, given } from "./fields.ts";
import type { ListedSchedule, SchedulesAnswer, WholeSchedule } from "./messages.ts";
import { newRecordOf, RECORD_FIELDS, unchanged } from "./new-record.ts";
import { type ApiRequest, changeRoute, type Route } from "./routes.ts";

const SCHEDULES_SHOWN_MAX = 100;
const PATH = "/topics/:topic/schedules";

/** The requests that show and change the schedules of a topic. */
export const scheduleRoutes: readonly Route[] = [
  {
    kind: "read",
    path: PATH,
    async run(quire, { topic, query }): Promise<SchedulesAnswer> {
      const contains = Fields.ofQuery(query, ["contains"]).text("contains") ?? "";
      const schedules = (await quire.schedules({ topic })).filter(({ name }) => name.includes(contains));
      return {
        schedules: schedules
          .slice(0, SCHEDULES_SHOWN_MAX)
          .map((schedule) => shownSchedule(schedule, LIST_PREVIEW_BYTES)),
        total: schedules.length,
      };
    },
  },
  {
    kind: "read",
    path: `${PATH}/:schedule`,
    memoryBytes: MIB,
    async run(quire, { topic, schedule: name, query }): Promise<WholeSchedule> {
      Fields.ofQuery(query, []);
      const schedule = await find(quire, { topic, name });
      if (schedule === undefined) throw missing(name);
      const headers = (schedule.headers ?? []).map(({ key, value }) => ({
        name: key,
        value: dataOf(Buffer.from(value), WHOLE_PREVIEW_BYTES),
      }));
      return { ...shownSchedule(schedule, WHOLE_PREVIEW_BYTES), headers };
    },
  },
  { kind: "change", path: PATH, run: setSchedule },
  changeRoute(`${PATH}/:schedule/delete`, [], (quire, _, { topic, schedule }) =>
    quire.topic(topic).unschedule(schedule),
  ),
];

const find = async (
  quire: Quire,
  { topic, name }: Pick<ScheduleDescription, "topic" | "name">,
): Promise<ScheduleDescription | undefined> =>
  (await quire.schedules({ topic })).find((schedule) => schedule.name === name);

const missing = (name: string): HttpError =>
  new HttpError(404, `the topic has no schedule ${name}; it may have been deleted`);

/**
 * The cluster has one call to create and to replace. The check of `isNew` therefore catches mistakes, but not a
 * simultaneous change.
 */
async function setSchedule(quire: Quire, { topic, body }: ApiRequest): Promise<void> {
  const fields = Fields.ofBody(body, [
    "name",
    "isNew",
    "cron",
    "timeZone",
    "everyMs",
    "overlap",
    "missed",
    ...RECORD_FIELDS,
  ]);
  const name = fields.required("name", fields.text("name"));
  const isNew = fields.required("isNew", fields.flag("isNew"));
  const { value, ...record } = newRecordOf(fields);
  const times = given({
    cron: fields.text("cron"),
    timeZone: fields.text("timeZone"),
    everyMs: fields.wholeNumber("everyMs"),
    overlap: fields.oneOf("overlap", SCHEDULE_OVERLAPS),
    missed: fields.oneOf("missed", MISSED_OCCURRENCES),
  });
  const exists = (await find(quire, { topic, name })) !== undefined;
  if (isNew && exists)
    throw new HttpError(409, `the schedule ${name} exists already; change it, or choose another name`);
  if (!isNew && !exists) throw missing(name);
  await quire.topic(topic, { serializer: unchanged }).schedule(name, value, { ...times, ...record });
}

const shownSchedule = (
  { keyBytes, valueBytes, headers: _, ...schedule }: ScheduleDescription,
  previewBytes: number,
): ListedSchedule => ({
  ...schedule,
  key: dataOf(keyBytes && Buffer.from(keyBytes), previewBytes),
  value: dataOf(valueBytes && Buffer.from(valueBytes), previewBytes),
});
