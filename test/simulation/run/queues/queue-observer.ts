import type { ReplicaSetId } from "../../../../src/base/ids.ts";
import type { JobVerdict } from "../../../../src/client/index.ts";
import { decodeJobIndex } from "../../../../src/core/broker/formats/job-index.ts";
import { jobIndexOf } from "../../../../src/core/broker/formats/merged-index.ts";
import type { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import { AGREEMENT_MS } from "../../../../src/core/cluster/cluster-time.ts";
import type { MetadataMachine } from "../../../../src/core/cluster/metadata/metadata-machine.ts";
import type { QueueGroupInfo, ScheduleInfo } from "../../../../src/core/cluster/queue-info.ts";
import type { Proposal } from "../../../../src/core/replica/replica-ports.ts";
import { EPOCH_MS } from "../../../../src/testing/kernel/machine.ts";
import type { SentJob } from "../../checkers/queues/appended-jobs.ts";
import { GroupLimits } from "../../checkers/queues/group-limits.ts";
import type { HandlerCall } from "../../checkers/queues/handler-calls.ts";
import type { LedgerJob } from "../../checkers/queues/job-ledger.ts";
import { isInFuture, type TrueTime } from "../../checkers/queues/job-record.ts";
import { type Problem, Violation } from "../../checkers/violation.ts";
import type { World } from "../../kernel/world.ts";
import { digestOf, type HistoryRecorder } from "../history-recorder.ts";
import { isOfWorkload } from "../mix/feature.ts";
import type { PartitionNames } from "../partition-names.ts";
import { isTimeCertain, type Plan } from "../plan.ts";
import type { Tally } from "../tally.ts";
import { PartitionObserver } from "./partition-observer.ts";
import type { QueueFacts } from "./queue-facts.ts";
import { SCHEDULE } from "./queue-plan.ts";

export interface QueueObserverOptions {
  readonly world: World;
  readonly plan: Plan;
  readonly names: PartitionNames;
  readonly recorder: HistoryRecorder;
  readonly onViolation: (violation: Violation) => void;
}

export interface JobPlace {
  readonly group: number;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/** Correct clocks differ from the true time by up to 50 ms. */
const AHEAD_MS_MAX = 60;

/**
 * Reports to the checkers of queue groups what replicas apply, what clients ask for, and which jobs their handlers get.
 */
export class QueueObserver implements QueueFacts {
  readonly time: TrueTime;
  readonly groups = new Map<number, { readonly info: QueueGroupInfo; readonly limits: GroupLimits }>();
  readonly schedules = new Map<number, ScheduleInfo>();
  readonly sent = new Map<string, SentJob>();
  readonly requests = new Set<string>();
  readonly deadLetters = new Set<string>();
  readonly #options: QueueObserverOptions;
  readonly #partitions = new Map<ReplicaSetId, PartitionObserver>();
  readonly #machines = new WeakSet<MetadataMachine>();
  /** The newest metadata that any broker has applied. */
  #metadata = {
    index: 0,
    groups: [] as readonly QueueGroupInfo[],
    schedules: 0,
    partitions: new Map<string, number>(),
  };
  readonly #occurrences = new Set<string>();
  /** The last event of each partition comes last. */
  readonly #events = new Map<string, string[]>();

  constructor(options: QueueObserverOptions) {
    this.#options = options;
    const [aheadMsMax, behindMsMax] = isTimeCertain(options.plan)
      ? [AHEAD_MS_MAX, AGREEMENT_MS]
      : [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
    this.time = { nowMs: () => Math.floor(EPOCH_MS + options.world.nowMs), aheadMsMax, behindMsMax };
  }

  /** All metadata replicas that a broker opens share one state machine. */
  observeMetadata(machine: MetadataMachine): void {
    if (this.#machines.has(machine)) return;
    this.#machines.add(machine);
    const apply = machine.apply.bind(machine);
    machine.apply = (frame) => {
      apply(frame);
      if (frame.index <= this.#metadata.index) return;
      const { queues, topics } = machine.state.sections;
      const own = [...topics.all.keys()].filter((topic) => isOfWorkload(this.#options.plan, "queues", topic));
      const schedules = own.flatMap((topic) => queues.schedulesOf(topic));
      const partitions = new Map([...topics.all].map(([name, topic]) => [name, topic.partitions]));
      this.#metadata = { index: frame.index, groups: queues.groups(), schedules: schedules.length, partitions };
      for (const info of queues.groups())
        if (!this.groups.has(info.id)) this.groups.set(info.id, { info, limits: new GroupLimits(info.settings) });
      for (const schedule of schedules) if (!this.schedules.has(schedule.id)) this.#scheduled(schedule);
    };
  }

  observePartition(id: ReplicaSetId, machine: PartitionState): void {
    const partition = this.#partitionOf(id);
    partition.observe(machine);
    const apply = machine.apply.bind(machine);
    machine.apply = (frame) => {
      apply(frame);
      const jobIndex = jobIndexOf(frame);
      const occurrence = jobIndex && decodeJobIndex(jobIndex).occurrence;
      if (occurrence !== undefined) this.#recordSend(partition, occurrence.timeMs);
    };
  }

  /** A leader proposes an entry. The returned function must be called if the replica refuses it. */
  proposed(id: ReplicaSetId, term: number, { body }: Proposal): () => void {
    return this.#partitionOf(id).proposed(term, body);
  }

  /** A handler is called. The returned function takes the verdict about its result. */
  began(place: JobPlace, call: HandlerCall, worker: string): (verdict: JobVerdict) => void {
    const partition = `${place.topic}/${place.partition}`;
    const group = this.#find(partition)?.groups.get(place.group);
    const job = group?.ledger.jobs.get(place.offset);
    const subject = `group ${this.groups.get(place.group)?.info.name}`;
    this.note(
      partition,
      () =>
        `${worker} begins job ${place.offset} of group ${place.group} with lease ${call.lease}, attempt ${call.attempt}`,
    );
    if (group === undefined || job === undefined) {
      this.report(partition, subject, {
        invariant: "a handler gets only committed jobs of its group",
        expected: "one of them",
        actual: `offset ${place.offset}`,
      });
      return () => {};
    }
    this.report(partition, subject, group.calls.began(job, call));
    return (verdict) => {
      this.note(
        partition,
        () =>
          `${worker}: job ${place.offset} with lease ${call.lease} has ${call.result}, and the verdict is ${verdict}`,
      );
      this.report(partition, subject, group.calls.judged(job, call, verdict));
    };
  }

  /** Returns the jobs of a group that are not finished, according to the committed entries. */
  openJobs(name: string): { readonly partition: number; readonly job: LedgerJob }[] {
    const id = this.#metadata.groups.find((group) => group.name === name)?.id ?? 0;
    return [...this.#partitions.values()].flatMap((observer) =>
      [...(observer.groups.get(id)?.ledger.open ?? [])].map((job) => ({ partition: observer.number, job })),
    );
  }

  /** Returns why the groups with these names have not finished all jobs that are due; undefined if they have. */
  whyUnsettled(names: readonly string[]): { readonly why: string; readonly events: readonly string[] } | undefined {
    const { groups, schedules, partitions } = this.#metadata;
    if (schedules > 0) return { why: "a schedule still exists", events: [] };
    // If several clocks are wrong, any due time may lie far ahead.
    const mayWait = ({ stage, dueMs }: LedgerJob): boolean =>
      stage === "waiting" && dueMs > 0 && (isInFuture(dueMs, this.time) || !isTimeCertain(this.#options.plan));
    for (const name of names) {
      const info = groups.find((group) => group.name === name);
      if (info === undefined) return { why: `group ${name} does not exist`, events: [] };
      for (let number = 0; number < (partitions.get(info.topic) ?? 0); number++) {
        const partition = `${info.topic}/${number}`;
        const ledger = this.#find(partition)?.groups.get(info.id)?.ledger;
        const open = [...(ledger?.open ?? [])];
        const isBehindRetry = ({ record }: LedgerJob): boolean =>
          open.some((other) => other.holdsKey && other.record.key === record.key && mayWait(other));
        const job = open.find(
          (each) => !mayWait(each) && !(info.settings.orderByKey && each.stage === "waiting" && isBehindRetry(each)),
        );
        if (ledger !== undefined && job === undefined) continue;
        const what =
          job === undefined
            ? "has not begun"
            : `has job ${job.record.offset}, which is ${job.stage} after lease ${job.lease}`;
        return { why: `group ${name} ${what} in ${partition}`, events: this.#events.get(partition) ?? [] };
      }
    }
    return undefined;
  }

  /** Runs the checks that need all commits. A halted partition has lost its leader without beginning another term. */
  checkAtEnd({ mayBeHalted } = { mayBeHalted: false }): void {
    for (const { name, groups, term: lastTerm } of this.#partitions.values()) {
      const term = mayBeHalted ? Number.POSITIVE_INFINITY : lastTerm;
      for (const { info, calls, hasEnded } of groups.values())
        if (!hasEnded) this.report(name, `group ${info.name}`, calls.finalProblem(term));
    }
    for (const { info, limits } of this.groups.values())
      this.report(info.topic, `group ${info.name}`, limits.rateProblem());
  }

  addTo(tally: Tally): void {
    for (const { groups, carriedEntries } of this.#partitions.values()) {
      tally.carried += carriedEntries;
      for (const { calls, ledger } of groups.values()) {
        tally.jobCalls += calls.counts.calls;
        tally.repeatedCalls += calls.counts.repeats;
        tally.lostLeases += ledger.totals.lostLeases;
        tally.deadLetters += ledger.totals.deadLettered;
      }
    }
  }

  requestedTrim(partition: string): number {
    return this.#options.recorder.requestedTrim(partition);
  }

  /** Only a run that keeps the lines of its trace keeps events. */
  note(partition: string, text: () => string): void {
    const { world } = this.#options;
    if (!world.trace.isReadable) return;
    world.log(partition, text);
    this.#events.set(partition, [
      ...(this.#events.get(partition) ?? []).slice(-40),
      `${world.nowMs.toFixed(1)} ${text()}`,
    ]);
  }

  report(partition: string, subject: string, problem: Problem | undefined): void {
    if (problem === undefined) return;
    this.#options.onViolation(
      new Violation({ ...problem, subject: `${partition}, ${subject}`, evidence: this.#events.get(partition) ?? [] }),
    );
  }

  /** Readers get the occurrences of schedules too, so each one is a send in the history. */
  #recordSend({ name, number }: PartitionObserver, timeMs: number): void {
    const { plan, recorder } = this.#options;
    const value = `${name}@${timeMs}`;
    if (this.#occurrences.has(value)) return;
    this.#occurrences.add(value);
    // The final reads leave out added partitions.
    if (!plan.topics.some((topic) => name.startsWith(`${topic.name}/`) && number < topic.partitions))
      recorder.deleted(name);
    const digest = digestOf("", Buffer.from(SCHEDULE));
    recorder.send({ client: "schedules", partition: name, value, digest, acks: "quorum", mayRepeat: false })({
      kind: "unknown",
    });
  }

  #scheduled(schedule: ScheduleInfo): void {
    const { id, topic, name, sinceMs } = schedule;
    this.schedules.set(id, schedule);
    // The command may be committed long after its time was read, but within the run.
    if (!isInFuture(sinceMs, this.time) && sinceMs >= EPOCH_MS - this.time.behindMsMax) return;
    const invariant = "no single wrong clock moves a schedule";
    this.report(topic, `schedule ${name}`, {
      invariant,
      expected: `it begins at about ${this.time.nowMs()}`,
      actual: `it begins at ${sinceMs}`,
    });
  }

  #find(name: string): PartitionObserver | undefined {
    return this.#partitions.values().find((partition) => partition.name === name);
  }

  #partitionOf(id: ReplicaSetId): PartitionObserver {
    return this.#partitions.getOrInsertComputed(
      id,
      () => new PartitionObserver(() => this.#options.names.get(id) ?? `replica set ${id}`, this),
    );
  }
}
