import { QuireError, toQuireError } from "../../../../base/errors.ts";
import type { Timer } from "../../../../base/ports.ts";
import { NO_JOB_OPTIONS } from "../../../../base/queues/job-options.ts";
import { nextOrObstacle } from "../../../../base/queues/recurrence.ts";
import { AUTHORS_DENIED, describeHolder } from "../../../../base/queues/schedule-rules.ts";
import { plainHeader } from "../../../../base/records/record-batch.ts";
import { usesAppendTime } from "../../../../base/topics/topic-settings.ts";
import type { ScheduleInfo } from "../../../cluster/queue-info.ts";
import { EntryKind } from "../../../replica/replica-ports.ts";
import type { HeldSchedule } from "../queues-port.ts";
import type { PassScheduleStep } from "../state/scheduled-jobs.ts";
import type { JobIntake } from "./job-intake.ts";
import { askLastOccurrence, type LastOccurrence, type UnfinishedJob, unfinishedJobOf } from "./last-occurrence.ts";
import type { LedQueuePartition } from "./led-partition.ts";
import { newestOccurrences, OccurrenceBacklog } from "./missed-occurrences.ts";

/**
 * By default, occurrences that were missed within this time are all appended late. Of older ones only the first is, to
 * avoid a flood.
 */
const CATCH_UP_MS = 600_000;
/** With `missed: "skip"`, an occurrence may be this late, so that a failover drops no daily job. */
const LATE_MS_MAX = 60_000;
/**
 * The longest pause before the time is read again, because it may be corrected or be unknown. Also the pause after a
 * refusal.
 */
const PAUSE_MS_MAX = 1_000;

const bytesOf = (base64: string | undefined): Buffer | undefined =>
  base64 === undefined ? undefined : Buffer.from(base64, "base64");

/**
 * Appends the occurrences of one schedule to the partition that owns it. The record index names the occurrence, so the
 * entry that appends a record also notes that it was appended and which ones are skipped, and the next leader continues
 * exactly after these. A decision to append nothing is a step. It precedes the end of the job that has caused it, so
 * the next leader cannot mistake the occurrence for a missed one. A schedule that has followed its key to this
 * partition continues after the last occurrence in its former partitions.
 */
export class ScheduleRunner {
  readonly #partition: LedQueuePartition;
  readonly #intake: JobIntake;
  #schedule: ScheduleInfo;
  #timer: Timer | undefined;
  /** Whether an entry or a request is in progress, whose outcome leads to the next check. */
  #isProposed = false;
  #isStopped = false;
  /** The next occurrence, and the time from which it was computed. */
  #next: { readonly afterMs: number; readonly timeMs: number } | undefined;
  #held: HeldSchedule | undefined;
  #backlog: OccurrenceBacklog | undefined;
  /** Set while an occurrence waits for the last job. */
  #unwatch: (() => void) | undefined;
  #inherited: LastOccurrence | undefined;

  constructor(partition: LedQueuePartition, intake: JobIntake, schedule: ScheduleInfo) {
    this.#partition = partition;
    this.#intake = intake;
    this.#schedule = schedule;
    this.#wait(0);
  }

  /**
   * Set while this broker cannot interpret the schedule, while its authors are denied, or while the last job holds it
   * back.
   */
  get held(): HeldSchedule | undefined {
    const { topic, partition } = this.#partition;
    const sinceMs = this.#heldSinceMs;
    const job = sinceMs === undefined ? undefined : this.#unfinishedJob;
    if (this.#held !== undefined || sinceMs === undefined || job === undefined) return this.#held;
    const heldBy = { ...job, sinceMs };
    return { topic, partition, name: this.#schedule.name, why: describeHolder(heldBy), heldBy };
  }

  /** Whether the last occurrence or the last job may be in a former partition. */
  get #inherits(): boolean {
    const { id, formerPartitions, overlap } = this.#schedule;
    const { occurrences, scheduledJobs } = this.#partition.state;
    if (formerPartitions === undefined) return false;
    return overlap === undefined ? !occurrences.get(id) : scheduledJobs.get(id)?.offset === undefined;
  }

  /** A job in a former partition is watched while it holds the schedule back, so that `held` ends with it. */
  get #mustAsk(): boolean {
    return this.#inherits && (this.#inherited === undefined || (this.#wouldOverlap && this.#heldSinceMs !== undefined));
  }

  get #unfinishedJob(): UnfinishedJob | undefined {
    if (this.#schedule.overlap === undefined) return undefined;
    return this.#inherits ? this.#inherited?.unfinished : unfinishedJobOf(this.#partition, this.#schedule.id);
  }

  get #wouldOverlap(): boolean {
    return this.#unfinishedJob !== undefined;
  }

  get #heldSinceMs(): number | undefined {
    const inheritedMs = this.#inherits ? this.#inherited?.heldSinceMs : undefined;
    return inheritedMs ?? this.#partition.state.scheduledJobs.get(this.#schedule.id)?.heldSinceMs;
  }

  update(schedule: ScheduleInfo): void {
    if (schedule === this.#schedule) return;
    this.#schedule = schedule;
    this.#next = undefined;
    this.#held = undefined;
    this.#backlog = undefined;
    if (!this.#isProposed) this.#wait(0);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#unwatch?.();
  }

  #wait(delayMs: number): void {
    this.#timer?.cancel();
    this.#unwatch?.();
    this.#unwatch = undefined;
    if (!this.#isStopped) this.#timer = this.#partition.services.clock.after(delayMs, () => this.#check());
  }

  #waitUntilDue(delayMs: number): void {
    const { calendar } = this.#partition.services.clock;
    if (calendar === undefined) this.#wait(Math.min(delayMs, PAUSE_MS_MAX));
    else this.#timer = calendar.after(delayMs, () => this.#check());
  }

  /** @param hasAsked whether the former partitions have just answered */
  #check(hasAsked = false): void {
    const { state, services, isLed } = this.#partition;
    if (!isLed) return;
    if (!hasAsked && this.#mustAsk) return this.#inherit();
    const nowMs = services.nowMs();
    const lastMs = state.occurrences.get(this.#schedule.id) ?? 0;
    const afterMs = Math.max(lastMs, this.#inherited?.throughMs ?? 0, this.#schedule.sinceMs);
    const timeMs = this.#next?.afterMs === afterMs ? this.#next.timeMs : nextOrObstacle(this.#schedule, afterMs);
    if (typeof timeMs === "string") return this.#hold(timeMs);
    this.#next = { afterMs, timeMs };
    if (timeMs > nowMs) this.#waitUntilDue(timeMs - nowMs);
    else if (this.#checkAuthors() === "denied") this.#wait(PAUSE_MS_MAX);
    else if (this.#schedule.overlap !== undefined && !state.scheduledJobs.has(this.#schedule.id))
      this.#pass({ throughMs: 0 });
    else if (!this.#wouldOverlap) this.#appendDue(timeMs, nowMs);
    else if (this.#inherits && !hasAsked) this.#inherit();
    else this.#holdBack(nowMs);
  }

  #inherit(): void {
    const { services, topic } = this.#partition;
    this.#isProposed = true;
    askLastOccurrence(this.#partition, this.#schedule, this.#inherited === undefined).then(
      (inherited) => {
        this.#isProposed = false;
        this.#inherited = inherited;
        if (!this.#isStopped) this.#check(true);
      },
      (thrown: unknown) => {
        const why = toQuireError(thrown).message;
        services.logger.debug(
          { topic, schedule: this.#schedule.name, why },
          "a schedule waits for its former partition",
        );
        this.#isProposed = false;
        this.#wait(PAUSE_MS_MAX);
      },
    );
  }

  /** The occurrences of a denied schedule count as missed, like those of an outage. */
  #checkAuthors(): "allowed" | "denied" {
    const { topic, partition, services } = this.#partition;
    const refusal = this.#schedule.authors && services.queueCluster().scheduleRefusal(this.#schedule);
    this.#held = refusal && { topic, partition, name: this.#schedule.name, why: AUTHORS_DENIED };
    return refusal === undefined ? "allowed" : "denied";
  }

  get #hasWaited(): boolean {
    return this.#schedule.overlap === "wait" && this.#heldSinceMs !== undefined;
  }

  #holdBack(nowMs: number): void {
    if (this.#hasWaited && this.#inherits) this.#wait(PAUSE_MS_MAX);
    else if (this.#hasWaited) this.#unwatch = this.#partition.replica.watch(() => this.#wouldOverlap || this.#wait(0));
    else this.#pass({ throughMs: this.#schedule.overlap === "skip" ? nowMs : 0, heldMs: nowMs });
  }

  /**
   * Chooses among the occurrences from `timeMs` through `nowMs`. Those that have waited for the last job are not
   * missed.
   */
  #appendDue(timeMs: number, nowMs: number): void {
    const { missed } = this.#schedule;
    if (missed === "all") {
      this.#backlog ??= new OccurrenceBacklog(this.#schedule);
      const oldestMs = this.#backlog.next(timeMs, nowMs);
      return oldestMs === undefined ? this.#wait(0) : this.#append(oldestMs, oldestMs);
    }
    if (missed === undefined && !this.#hasWaited) return this.#append(timeMs, Math.max(timeMs, nowMs - CATCH_UP_MS));
    const [newestMs = timeMs] = newestOccurrences(this.#schedule, timeMs, nowMs);
    if (missed === "skip" && !this.#hasWaited && nowMs - newestMs > LATE_MS_MAX) this.#pass({ throughMs: newestMs });
    else this.#append(newestMs, newestMs);
  }

  #pass(times: Pick<PassScheduleStep, "throughMs" | "heldMs">): void {
    this.#isProposed = true;
    this.#partition.writer.add({ kind: "pass-schedule", schedule: this.#schedule.id, ...times }, (outcome) => {
      this.#isProposed = false;
      this.#wait(outcome instanceof Error ? PAUSE_MS_MAX : 0);
    });
  }

  /** Waits for a change, or for another leader, which treats the pause like an outage. */
  #hold(why: string): void {
    const { topic, partition, services } = this.#partition;
    const { name } = this.#schedule;
    this.#held = { topic, partition, name, why };
    services.logger.warn(
      { topic, partition, schedule: name, why },
      "a schedule is held; run a newer Node on this broker, or change the schedule",
    );
  }

  /** Appends the occurrence at `timeMs`, and skips the later ones through `throughMs`. */
  #append(timeMs: number, throughMs: number): void {
    const { replica, services, topic } = this.#partition;
    const { id, name, record, priority, tenant, routedBy = 0 } = this.#schedule;
    const headers = [
      ...record.headers.map(({ key, value }) => ({ key, value: Buffer.from(value, "base64") })),
      { key: "quire-schedule", value: Buffer.from(name) },
    ];
    const body = services.records.encode({
      key: bytesOf(record.key),
      value: bytesOf(record.value),
      headers,
      timestampDeltaMs: 0,
    });
    try {
      services.checkRoom(this.#partition, body.length, replica);
      if (record.key !== undefined) services.checkFence(this.#partition, routedBy);
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      services.logger.debug({ topic, schedule: name, why: thrown.message }, "an occurrence waits for its partition");
      this.#wait(PAUSE_MS_MAX);
      return;
    }
    services.proposeWaiting(replica);
    const timestampMs = usesAppendTime(services.view.topic(topic)?.settings)
      ? Math.floor(services.time.now().latestMs)
      : timeMs;
    const batch = plainHeader(body, { recordCount: 1, baseTimestampMs: timestampMs, maxTimestampMs: timestampMs });
    const job = { position: 0, options: { ...NO_JOB_OPTIONS, priority, tenant } };
    const { recordIndex } = this.#intake.index({ ...batch, body }, [job], { scheduleId: id, timeMs: throughMs });
    this.#isProposed = true;
    replica.propose({ kind: EntryKind.records, batch, recordIndex, body }, (outcome) => {
      this.#isProposed = false;
      if (outcome instanceof Error)
        services.logger.debug(
          { topic, schedule: name, why: toQuireError(outcome).message },
          "an occurrence was not confirmed",
        );
      this.#wait(outcome instanceof Error ? PAUSE_MS_MAX : 0);
    });
  }
}
