import { queueLimits } from "../../base/limits.ts";
import { checkScheduleName } from "../../base/names.ts";
import {
  MISSED_OCCURRENCES,
  type MissedOccurrences,
  SCHEDULE_OVERLAPS,
  type ScheduleHolder,
  type ScheduleOverlap,
} from "../../base/queues/schedule-rules.ts";
import { abortable } from "../../base/waiting.ts";
import type { ScheduleMessage } from "../../wire/generated/messages.ts";
import { queueService } from "../../wire/services.ts";
import type { CallLimits } from "../connection/calls.ts";
import type { Metadata } from "../connection/metadata.ts";
import { checkNames, checkNumber, refuse } from "../options/option-checks.ts";
import { type Headers, type Key, writeRequest } from "../produce/send-options.ts";
import { allPages } from "../shared/all-pages.ts";
import type { Serializer } from "../shared/serializers.ts";
import { deleteOnce } from "./queue.ts";

/** Either `cron` or `everyMs` must be set. */
export interface ScheduleOptions extends CallLimits {
  /** A cron expression such as `30 8 * * mon-fri`. With six fields, the first are seconds. */
  readonly cron?: string;
  /** The IANA name of the time zone of `cron`, such as `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string;
  /** An interval in milliseconds, from 100 to 366 days. It counts from the time at which it was set. */
  readonly everyMs?: number;
  /**
   * What happens to an occurrence while some queue group has not finished the previous one's job, or the topic has no
   * queue group yet.
   * - `allow` (default): it is appended.
   * - `skip`: it is dropped.
   * - `wait`: the newest such occurrence is appended when the job is finished. With `missed: "all"`, each of them is,
   *   one job at a time.
   */
  readonly overlap?: ScheduleOverlap;
  /**
   * The occurrences that are appended late after an outage of the cluster.
   * - `recent` (default): those of the last ten minutes, and the first of the older ones.
   * - `skip`: none, except the newest if it is at most a minute late.
   * - `last`: the newest.
   * - `all`: the newest 1,000, in their order.
   */
  readonly missed?: MissedOccurrences;
  readonly key?: Key;
  readonly headers?: Headers;
  readonly priority?: number;
  readonly tenant?: string;
}

export interface ScheduleDescription {
  readonly topic: string;
  readonly name: string;
  readonly cron: string | undefined;
  readonly timeZone: string | undefined;
  readonly everyMs: number | undefined;
  readonly overlap: ScheduleOverlap;
  readonly missed: MissedOccurrences;
  readonly priority: number;
  readonly keyBytes: Uint8Array | undefined;
  readonly valueBytes: Uint8Array | undefined;
  /** Absent if there are none. */
  readonly headers?: readonly { readonly key: string; readonly value: Uint8Array }[];
  readonly tenant?: string;
  /**
   * The time of the next occurrence, in milliseconds since 1970. Undefined if there is none, or if there is a
   * `problem`.
   */
  readonly nextMs: number | undefined;
  /**
   * Present if a broker cannot interpret the schedule, for example because its Node lacks the time zone. Says which
   * broker and why.
   */
  readonly problem?: string;
  /** Present in `Quire.schedules` while `overlap` holds the schedule back. It can be a few seconds old. */
  readonly heldBy?: ScheduleHolder;
}

const SCHEDULE_NAMES = [
  "cron",
  "timeZone",
  "everyMs",
  "overlap",
  "missed",
  "key",
  "headers",
  "priority",
  "tenant",
  "timeoutMs",
  "signal",
];
const INTERVAL = { value: 0, min: queueLimits.scheduleIntervalMsMin, max: queueLimits.delayMs };

const bytesOf = (content: Uint8Array | string): Uint8Array =>
  typeof content === "string" ? Buffer.from(content) : content;

/** Returns the number of a choice in the protocol. */
function numberOf(option: string, given: string | undefined, choices: readonly string[]): number {
  const number = given === undefined ? 0 : choices.indexOf(given);
  return number >= 0
    ? number
    : refuse(option, `${option} is ${JSON.stringify(given)}; use one of ${choices.join(", ")}`);
}

/** Sets, lists and deletes schedules. `Topic` and `Quire` document the methods. @internal */
export class Schedules {
  readonly #metadata: Metadata;
  readonly #timeoutMs: number;

  constructor(metadata: Metadata, adminTimeoutMs: number) {
    this.#metadata = metadata;
    this.#timeoutMs = adminTimeoutMs;
  }

  async set<Value>(
    topic: string,
    name: string,
    value: Value,
    serializer: Serializer<Value>,
    options: ScheduleOptions,
  ): Promise<ScheduleDescription> {
    checkScheduleName(String(name));
    checkNames("schedule", options, SCHEDULE_NAMES);
    const { cron = "", timeZone = "", everyMs } = options;
    if (typeof cron !== "string" || typeof timeZone !== "string") refuse("cron", "cron and timeZone must be strings");
    if (everyMs !== undefined) checkNumber("everyMs", everyMs, INTERVAL);
    const overlap = numberOf("overlap", options.overlap, SCHEDULE_OVERLAPS);
    const missed = numberOf("missed", options.missed, MISSED_OCCURRENCES);
    const record = writeRequest(value, serializer, 0, options, options);
    const { validation } = record;
    const invalid =
      validation instanceof Promise
        ? await (options.signal === undefined ? validation : abortable(validation, options.signal))
        : validation;
    if (invalid !== undefined) throw invalid;
    const schedule = {
      topic,
      name,
      cron,
      timeZone,
      everyMs,
      overlap,
      missed,
      key: record.key,
      value: record.value === undefined ? undefined : bytesOf(record.value),
      headers: record.headers.map((header) => ({ key: header.key, value: bytesOf(header.value) })),
      priority: record.job?.priority,
      tenant: record.job?.tenant,
    };
    const response = await this.#metadata.calls.call(
      queueService.SetSchedule,
      { schedule },
      { timeoutMs: this.#timeoutMs, ...options },
    );
    return scheduleDescription(response.schedule as ScheduleMessage);
  }

  async list(topic: string, limits: CallLimits): Promise<ScheduleDescription[]> {
    const pages = await allPages((pageToken) =>
      this.#metadata.calls.call(queueService.ListSchedules, { topic, pageToken }, limits),
    );
    return pages.flatMap(({ schedules }) => schedules.map(scheduleDescription));
  }

  delete(topic: string, name: string, limits: CallLimits): Promise<void> {
    const { calls } = this.#metadata;
    return deleteOnce((onOutcomeUnknown) =>
      calls.call(
        queueService.DeleteSchedule,
        { topic, name },
        { timeoutMs: this.#timeoutMs, ...limits },
        onOutcomeUnknown,
      ),
    );
  }
}

const scheduleDescription = ({
  topic,
  name,
  cron,
  timeZone,
  everyMs,
  priority,
  key,
  value,
  headers,
  tenant,
  nextMs,
  problem,
  heldBy,
  ...rules
}: ScheduleMessage): ScheduleDescription => ({
  topic,
  name,
  cron: cron || undefined,
  timeZone: timeZone || undefined,
  everyMs: everyMs || undefined,
  overlap: SCHEDULE_OVERLAPS[rules.overlap] ?? "allow",
  missed: MISSED_OCCURRENCES[rules.missed] ?? "recent",
  priority,
  keyBytes: key,
  valueBytes: value,
  ...(headers.length > 0 && { headers: headers.map((header) => ({ key: header.key, value: header.value })) }),
  ...(tenant !== "" && { tenant }),
  nextMs: nextMs || undefined,
  ...(problem !== "" && { problem }),
  ...(heldBy && { heldBy: { ...heldBy } }),
});
