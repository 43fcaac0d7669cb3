import { crc32 } from "node:zlib";
import { DEAD_LETTER_HEADER } from "../../../../src/base/queues/dead-letter-headers.ts";
import { EntryKind } from "../../../../src/base/records/entry-kind.ts";
import type { Frame } from "../../../../src/base/records/frame.ts";
import { decodeJobIndex } from "../../../../src/core/broker/formats/job-index.ts";
import { jobIndexOf } from "../../../../src/core/broker/formats/merged-index.ts";
import type { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import { queuesModule } from "../../../../src/core/broker/queues/queues-module.ts";
import { decodeCarriedRange } from "../../../../src/core/broker/queues/state/carried-entry.ts";
import { QueueState } from "../../../../src/core/broker/queues/state/queue-state.ts";
import { decodeSteps, type QueueStep } from "../../../../src/core/broker/queues/state/queue-steps.ts";
import { RecordsCursor } from "../../../../src/wire/codecs/records-codec.ts";
import { AppendedJobs } from "../../checkers/queues/appended-jobs.ts";
import type { JobRecord } from "../../checkers/queues/job-record.ts";
import type { RuleContext } from "../../checkers/queues/job-rules.ts";
import { SameQueueState } from "../../checkers/queues/same-queue-state.ts";
import { retentionProblem, stateProblem } from "../../checkers/queues/state-problems.ts";
import type { Problem } from "../../checkers/violation.ts";
import { ObservedGroup } from "./observed-group.ts";
import { deadLetterOf, type QueueFacts, requestOf, valueIn } from "./queue-facts.ts";

const NO_OPTIONS = { priority: 0, dueMs: 0, expiresMs: 0, jobId: "", uniqueUntilMs: 0, isDuplicate: false };

/** `stateOf` would create the state, and so change what the broker does. */
const queueStateOf = (machine: PartitionState): QueueState | undefined =>
  machine.hasStateOf(queuesModule) ? machine.stateOf(QueueState) : undefined;

/**
 * Reports the entries of one partition to the checkers of queue groups. The first replica to apply an entry shows that
 * it is committed.
 */
export class PartitionObserver {
  /** By id, also those that have ended. */
  readonly groups = new Map<number, ObservedGroup>();
  /** The term of the last committed entry. */
  term = 0;
  carriedEntries = 0;
  readonly #name: () => string;
  readonly #facts: QueueFacts;
  readonly #appended: AppendedJobs;
  readonly #sameState = new SameQueueState();
  /** By term and checksum. A replica that catches up applies batches without their bodies. */
  readonly #proposed = new Map<string, { readonly body: Buffer; readonly atMs: number }[]>();
  /** The offsets in each entry with carried records, by its log index. */
  readonly #carried = new Map<number, readonly number[]>();
  #index = 0;

  /** `name` returns `topic/partition`. */
  constructor(name: () => string, facts: QueueFacts) {
    this.#name = name;
    this.#facts = facts;
    this.#appended = new AppendedJobs(facts.time);
  }

  get name(): string {
    return this.#name();
  }

  get number(): number {
    return Number(this.name.split("/")[1]);
  }

  /** A leader has proposed an entry. The returned function must be called if the replica refuses it. */
  proposed(term: number, body: Buffer): () => void {
    const key = `${term} ${crc32(body)}`;
    const proposal = { body, atMs: this.#facts.time.nowMs() };
    this.#proposed.set(key, [...(this.#proposed.get(key) ?? []), proposal]);
    return () => this.#proposed.set(key, this.#proposed.get(key)?.filter((other) => other !== proposal) ?? []);
  }

  observe(machine: PartitionState): void {
    const [apply, restore] = [machine.apply.bind(machine), machine.restore.bind(machine)];
    let isRestored = false;
    machine.restore = (state) => {
      restore(state);
      isRestored = true;
    };
    machine.apply = (frame) => {
      const { index, kind } = frame;
      if (isRestored) this.#report(`at index ${index}`, this.#sameState.problemAt(index - 1, queueStateOf(machine)));
      isRestored = false;
      apply(frame);
      const state = queueStateOf(machine);
      const isChange = kind !== EntryKind.records || jobIndexOf(frame) !== undefined;
      if (state !== undefined && isChange) this.#report(`at index ${index}`, this.#sameState.applied(index, state));
      if (index > this.#index) this.#committed(frame, machine, state);
    };
  }

  #committed(frame: Frame, machine: PartitionState, state: QueueState | undefined): void {
    const { index, term, kind, batch } = frame;
    this.#index = index;
    this.term = term;
    const { body, atMs } = this.#proposed.get(`${term} ${batch.crc32}`)?.shift() ?? {
      body: frame.body,
      atMs: this.#facts.time.nowMs(),
    };
    if (kind === EntryKind.records) this.#addRecords(frame, body, atMs);
    if (state === undefined) return;
    if (kind === EntryKind.carriedRecords) {
      this.#carried.set(index, decodeCarriedRange(body).offsets);
      this.carriedEntries += 1;
    }
    const logStart = machine.logStartOffset();
    if (kind === EntryKind.trim || kind === EntryKind.carriedRecords)
      this.#note(() => `entry ${index}: the log starts at ${logStart}, ${JSON.stringify(state.pieces)}`);
    for (const step of kind === EntryKind.queueSteps ? decodeSteps(body) : []) {
      this.#note(() => `entry ${index}/${term}: ${JSON.stringify(step)}`);
      if (step.kind === "begin") this.#begin(step, state, logStart);
      else this.#applyStep(step, term, atMs);
    }
    if (kind !== EntryKind.records) this.#compare(state, machine);
  }

  #compare(state: QueueState, machine: PartitionState): void {
    const isCarried = (offset: number): boolean =>
      this.#carried.get(state.pieceOf(offset)?.index ?? 0)?.includes(offset) === true;
    for (const { info, ledger } of this.#liveGroups()) {
      const group = state.groups.get(info.id);
      const missing = {
        invariant: "a group lasts until it is deleted",
        expected: "its state",
        actual: "the partition has none",
      };
      const problem = group === undefined ? missing : stateProblem(ledger, group, machine.nextOffset);
      this.#report(
        `group ${info.name} at index ${this.#index}`,
        problem ?? retentionProblem(ledger, machine.logStartOffset(), isCarried),
      );
    }
  }

  #addRecords({ baseOffset, recordIndex }: Frame, body: Buffer, proposedMs: number): void {
    const { sent, schedules, deadLetters } = this.#facts;
    const jobIndex = jobIndexOf({ recordIndex });
    const { jobs = [], occurrence } = jobIndex === undefined ? {} : decodeJobIndex(jobIndex);
    const schedule = schedules.get(occurrence?.scheduleId ?? 0);
    if (occurrence !== undefined && schedule !== undefined)
      this.#report(`offset ${baseOffset}`, this.#appended.occurred(occurrence, schedule));
    const cursor = new RecordsCursor(body);
    for (let position = 0; cursor.next(); position++) {
      const value = valueIn(cursor.value);
      const origin = Object.fromEntries(
        cursor.headers().map((header) => [header.key.replace(DEAD_LETTER_HEADER, ""), header.value.toString()]),
      );
      const { group, partition, offset, attempts, reason, lot } = origin;
      if (group !== undefined) {
        deadLetters.add(deadLetterOf({ group, partition, offset, attempts, reason, value }));
        continue;
      }
      const options = jobs.find((job) => job.position === position) ?? NO_OPTIONS;
      const record: JobRecord = {
        ...options,
        offset: baseOffset + position,
        value,
        key: cursor.key?.toString(),
        ...(lot && { lot: Number(lot) }),
      };
      this.#report(`offset ${record.offset}`, this.#appended.add(record, sent.get(value), proposedMs));
      for (const { ledger } of this.#liveGroups()) ledger.add(record);
    }
  }

  #begin({ group: id, from }: Extract<QueueStep, { kind: "begin" }>, state: QueueState, logStart: number): void {
    const known = this.#facts.groups.get(id);
    const group = state.groups.get(id);
    if (known === undefined || group === undefined || this.groups.has(id)) return;
    const { name } = known.info;
    const observed = new ObservedGroup(known.info, this.#contextOf(name), (problem) =>
      this.#report(`group ${name} at index ${this.#index}`, problem),
    );
    this.groups.set(id, observed);
    known.limits.addPartition(this.number, () => observed.ledger.running);
    // The carried records that a new group gets depend on when the leader has swept their marks.
    for (const record of from === "latest" ? [] : this.#appended.records) {
      if (record.offset >= logStart || group.isUnfinished(record.offset)) observed.ledger.add(record);
    }
  }

  #applyStep(step: Exclude<QueueStep, { kind: "begin" }>, term: number, proposedMs: number): void {
    if (step.kind === "keep-finished" || step.kind === "sweep-finished" || step.kind === "import-finished") return;
    if (
      step.kind === "sweep" ||
      step.kind === "sweep-ids" ||
      step.kind === "end-schedule" ||
      step.kind === "pass-schedule" ||
      step.kind === "omit"
    )
      return;
    // The topic of these checkers never grows.
    if (step.kind === "replace" || step.kind === "replaced-inherited") return;
    // No simulated group has `abandonAfterMs`, and no simulated topic is attached.
    if (step.kind === "unused" || step.kind === "abandon" || step.kind === "index-attached") return;
    if (step.kind === "pause-tenants" || step.kind === "sweep-tenants") return;
    if (step.kind === "share-keys" || step.kind === "pass-ancestors") return;
    if (step.kind === "flow-ends" || step.kind === "flow-forget" || step.kind === "import-flows") return;
    if (
      step.kind === "flow-backlog" ||
      step.kind === "flow-mark" ||
      step.kind === "flow-load" ||
      step.kind === "name-group"
    )
      return;
    // The steps about AMQP consumers change no job.
    if (
      step.kind === "serve-amqp" ||
      step.kind === "join" ||
      step.kind === "leave" ||
      step.kind === "horizon" ||
      step.kind === "close"
    )
      return;
    for (const group of this.#liveGroups()) {
      const { info, ledger } = group;
      if (step.kind !== "purge" && step.group !== info.id) continue;
      const { running } = ledger;
      if (step.kind === "end") group.hasEnded = true;
      else ledger.apply(step, term);
      const limits = this.#facts.groups.get(info.id)?.limits;
      if (step.kind === "grant")
        this.#report(`group ${info.name}`, limits?.granted(this.number, ledger.running - running, proposedMs));
      if (step.kind === "settle" && step.ending === "released") limits?.returned(running - ledger.running, proposedMs);
    }
  }

  #contextOf(group: string): Omit<RuleContext, "settings" | "open"> {
    const { time, requests, deadLetters } = this.#facts;
    const partition = this.number;
    return {
      time,
      wasRequested: (kind, { offset, jobId }) =>
        kind === "purge"
          ? offset < this.#facts.requestedTrim(this.name)
          : ["all", jobId, `${partition}/${offset}`].some((target) => requests.has(requestOf(kind, group, target))),
      isInDeadLetterTopic: ({ record: { offset, value }, attempts, deadReason: reason }) =>
        deadLetters.has(deadLetterOf({ group, partition, offset, attempts, reason, value })),
    };
  }

  #liveGroups(): ObservedGroup[] {
    return [...this.groups.values()].filter(({ hasEnded }) => !hasEnded);
  }

  #note(text: () => string): void {
    this.#facts.note(this.name, text);
  }

  #report(subject: string, problem: Problem | undefined): void {
    if (problem !== undefined) this.#facts.report(this.name, subject, problem);
  }
}
