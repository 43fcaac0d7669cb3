/** The RPCs about schedules. */

import { implied } from "../../base/access/access.ts";
import { type CallContext, maySee } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import { KIB, limits, queueLimits } from "../../base/limits.ts";
import { checkScheduleName } from "../../base/names.ts";
import { checkJobOptions, NO_JOB_OPTIONS, PROTOCOL_NAMES } from "../../base/queues/job-options.ts";
import { checkRecurrence, nextOrObstacle } from "../../base/queues/recurrence.ts";
import {
  AUTHORS_DENIED,
  MISSED_OCCURRENCES,
  SCHEDULE_OVERLAPS,
  type ScheduleHolder,
} from "../../base/queues/schedule-rules.ts";
import { metadataBehind } from "../../base/refusals.ts";
import { queueTime, timeUnknown } from "../../core/broker/queues/queue-services.ts";
import type { HeldSchedule } from "../../core/broker/queues/queues-port.ts";
import type { ScheduleInfo, ScheduleSpec } from "../../core/cluster/queue-info.ts";
import { onTopic } from "../../server/routing/needs.ts";
import { changeQueues } from "../../server/routing/queues/queue-groups.ts";
import { checkReady } from "../../server/routing/topics.ts";
import type * as messages from "../../wire/generated/messages.ts";
import type { Empty, Init } from "../../wire/messages/messages.ts";
import type { Edge } from "../edge.ts";
import { ListPage } from "../list-page.ts";
import { authorsBytes, authorshipField, parseAuthors, showsAuthors } from "../security/authorship.ts";
import { count, refuseField, required, topicName } from "../validate.ts";

export async function setSchedule(
  edge: Edge,
  request: messages.SetScheduleRequest,
  context: CallContext,
): Promise<Init<messages.SetScheduleResponse>> {
  const schedule = parseSchedule(required(request.schedule, "schedule"), edge.time.now().latestMs);
  const nowMs = queueTime(edge);
  if (nowMs === 0) throw timeUnknown();
  checkReady(edge.view);
  const refusal = edge.dataPlane.parts.subscribers?.orderRefusal(
    { topic: schedule.topic, key: request.schedule?.key, nowMs },
    { ...NO_JOB_OPTIONS, priority: request.schedule?.priority ?? 0 },
  );
  if (refusal !== undefined) throw refusal;
  const restored = request.authorship && { authors: parseAuthors(edge, request.authorship, context) };
  const { id } = await changeQueues(edge, { kind: "set-schedule", schedule, nowMs, ...restored }, context);
  const stored = edge.queues.view.schedulesOf(schedule.topic).find((other) => other.id === id);
  if (stored === undefined) throw metadataBehind(edge.view.self, schedule.topic);
  return { schedule: scheduleMessage(edge, stored) };
}

export async function listSchedules(
  edge: Edge,
  request: messages.ListSchedulesRequest,
  context: CallContext,
): Promise<Init<messages.ListSchedulesResponse>> {
  const page = new ListPage(request, request.topic);
  checkReady(edge.view);
  const topics =
    request.topic === "" ? edge.view.topics().map(({ name }) => name) : [topicName(request.topic, "topic")];
  const sorted = topics
    .filter((topic) => edge.queues.view.schedulesOf(topic).length > 0 && maySee(context, "topic", topic))
    .flatMap((topic) => [...edge.queues.view.schedulesOf(topic)].sort((a, b) => (a.name < b.name ? -1 : 1)));
  const { items, nextPageToken } = page.ofNames(
    sorted,
    fullName,
    (schedule) => KIB + JSON.stringify(schedule.record).length + authorsBytes(edge, schedule),
  );
  const held = items.some(({ cron, overlap, authors }) => cron !== "" || authors !== undefined || overlap !== undefined)
    ? await heldByLeaders(edge, context)
    : undefined;
  const hasAuthors = showsAuthors(request, context);
  const schedules = items.map((schedule) => ({
    ...scheduleMessage(edge, visiblePart(schedule, context), held?.get(fullName(schedule))),
    ...(hasAuthors && authorshipField(edge, schedule, [onTopic("write", schedule.topic)])),
  }));
  return { schedules, nextPageToken };
}

const fullName = ({ topic, name }: Pick<ScheduleInfo, "topic" | "name">): string => `${topic} ${name}`;

const heldText = (broker: number, why: string): string =>
  why === AUTHORS_DENIED ? `held, because ${why}` : `held while broker ${broker} leads its partition, because ${why}`;

interface Hold {
  readonly problem?: string;
  readonly heldBy?: ScheduleHolder;
}

/**
 * Returns the holds of schedules by their `fullName`. A leader may fail to interpret a schedule that this broker
 * understands.
 */
async function heldByLeaders({ statistics }: Edge, context: CallContext): Promise<ReadonlyMap<string, Hold>> {
  const { brokers } = (await statistics.cluster()).snapshot;
  const holdOf = (broker: number, { why, heldBy }: HeldSchedule): Hold =>
    heldBy
      ? { heldBy: { ...heldBy, group: maySee(context, "group", heldBy.group) ? heldBy.group : "" } }
      : { problem: heldText(broker, why) };
  return new Map(
    brokers.flatMap(({ info, report }) =>
      (report?.heldSchedules ?? []).map((held) => [fullName(held), holdOf(info.nodeId, held)] as const),
    ),
  );
}

/** The record of a schedule is only for users who may read the topic, or set its schedules. */
function visiblePart(schedule: ScheduleInfo, { permissions }: CallContext): ScheduleInfo {
  const toRead = onTopic("read", schedule.topic);
  const showsRecord =
    permissions?.allows(permissions.allows(onTopic("write", schedule.topic)) ? implied(toRead) : toRead) ?? true;
  return showsRecord ? schedule : { ...schedule, record: { key: undefined, value: undefined, headers: [] } };
}

export async function deleteSchedule(
  edge: Edge,
  { topic, name }: messages.DeleteScheduleRequest,
  context: CallContext,
): Promise<Empty> {
  checkScheduleName(name);
  await changeQueues(edge, { kind: "delete-schedule", topic: topicName(topic, "topic"), name }, context);
  return {};
}

function parseSchedule(message: messages.ScheduleMessage, nowMs: number): ScheduleSpec {
  const { name, cron, timeZone, everyMs, key, value, headers, priority, tenant } = message;
  const topic = topicName(message.topic, "schedule.topic");
  checkScheduleName(name);
  checkRecurrence({ cron, timeZone, everyMs }, nowMs);
  checkJobOptions({ ...NO_JOB_OPTIONS, priority, tenant }, nowMs, PROTOCOL_NAMES);
  count(headers, "schedule.headers", 0, limits.headersPerRecord - 1);
  const bytes = headers.reduce(
    (sum, header) => sum + Buffer.byteLength(header.key) + header.value.length,
    (key?.length ?? 0) + (value?.length ?? 0),
  );
  const limit = queueLimits.scheduleRecordBytes;
  if (bytes > limit) {
    const message =
      `the record of schedule ${name} has ${bytes} bytes; ` +
      `the limit is ${limit}: store large data elsewhere and send its location`;
    throw new QuireError("RECORD_TOO_LARGE", message, { details: { bytes, limit } });
  }
  const record = {
    key: key?.toString("base64"),
    value: value?.toString("base64"),
    headers: headers.map((header) => ({ key: header.key, value: header.value.toString("base64") })),
  };
  const overlap = choiceOf(SCHEDULE_OVERLAPS, message.overlap, "schedule.overlap");
  const missed = choiceOf(MISSED_OCCURRENCES, message.missed, "schedule.missed");
  return {
    topic,
    name,
    cron,
    timeZone,
    everyMs,
    record,
    priority,
    tenant,
    ...(overlap !== "allow" && { overlap }),
    ...(missed !== "recent" && { missed }),
  };
}

const choiceOf = <Name>(names: readonly Name[], value: number, field: string): Name =>
  names[value] ?? refuseField(field, `is ${value}`, `use a value from 0 to ${names.length - 1}`);

function scheduleMessage(
  edge: Edge,
  schedule: ScheduleInfo,
  { problem: leaderProblem, heldBy }: Hold = {},
): Init<messages.ScheduleMessage> {
  const next = nextOrObstacle(schedule, Math.max(queueTime(edge), schedule.sinceMs));
  const problem = leaderProblem ?? (typeof next === "string" ? heldText(edge.view.self, next) : undefined);
  const { key, value, headers } = schedule.record;
  return {
    ...schedule,
    key: key === undefined ? undefined : Buffer.from(key, "base64"),
    value: value === undefined ? undefined : Buffer.from(value, "base64"),
    headers: headers.map((header) => ({ key: header.key, value: Buffer.from(header.value, "base64") })),
    nextMs: typeof next === "number" && problem === undefined ? next : 0,
    problem,
    overlap: SCHEDULE_OVERLAPS.indexOf(schedule.overlap ?? "allow"),
    missed: MISSED_OCCURRENCES.indexOf(schedule.missed ?? "recent"),
    heldBy,
  };
}
