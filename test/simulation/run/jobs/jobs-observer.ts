import { crc32 } from "node:zlib";
import type { ReplicaSetId } from "../../../../src/base/ids.ts";
import { EntryKind } from "../../../../src/base/records/entry-kind.ts";
import type { Frame } from "../../../../src/base/records/frame.ts";
import type { JobPlace } from "../../../../src/client/index.ts";
import type { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import { QueueState } from "../../../../src/core/broker/queues/state/queue-state.ts";
import { decodeSteps } from "../../../../src/core/broker/queues/state/queue-steps.ts";
import { AbortedOffsets } from "../../../../src/core/broker/transactions/participant/aborted-offsets.ts";
import type { MetadataMachine } from "../../../../src/core/cluster/metadata/metadata-machine.ts";
import type { Proposal } from "../../../../src/core/replica/replica-ports.ts";
import { RecordsCursor } from "../../../../src/wire/codecs/records-codec.ts";
import { JobPromises } from "../../checkers/jobs/job-promises.ts";
import type { IntendedJob, JobStory } from "../../checkers/jobs/job-story.ts";
import { TenantLimits } from "../../checkers/jobs/tenant-limits.ts";
import { SameQueueState } from "../../checkers/queues/same-queue-state.ts";
import { type Problem, Violation } from "../../checkers/violation.ts";
import type { QueueObserverOptions } from "../queues/queue-observer.ts";
import { SCHEDULE } from "../queues/queue-plan.ts";
import { GroupStories } from "./group-stories.ts";

interface ObservedPartition {
  /** The last entry that any replica has applied. */
  index: number;
  readonly sameState: SameQueueState;
  /** By the id of the group. */
  readonly groups: Map<number, GroupStories>;
  /** By term and checksum. A replica that catches up applies batches without their bodies. */
  readonly proposed: Map<string, { readonly body: Buffer; readonly atMs: number }>;
}

/** Replicas are compared after one entry in this many, because the state keeps all results and flows of a run. */
const COMPARED_ONCE_IN = 16;

/**
 * Reports the entries of all partitions to the checkers of jobs. The first replica to apply an entry shows that it is
 * committed.
 */
export class JobsObserver {
  readonly promises = new JobPromises((subject, problem) => this.#report(subject, problem));
  readonly tenants: TenantLimits;
  /** By name. */
  readonly intended = new Map<string, IntendedJob>();
  /** What the run has exercised. */
  readonly figures: Record<string, number> = {};
  readonly #options: Omit<QueueObserverOptions, "recorder">;
  readonly #partitions = new Map<ReplicaSetId, ObservedPartition>();
  readonly #groupNames = new Map<number, string>();
  readonly #events: string[] = [];

  constructor(options: Omit<QueueObserverOptions, "recorder">) {
    this.#options = options;
    const { groups = [] } = options.plan.jobs ?? {};
    this.tenants = new TenantLimits(groups, this.promises.stories, (subject, problem) =>
      this.#report(subject, problem),
    );
    this.intended.set(SCHEDULE, {
      name: SCHEDULE,
      topic: groups[0]?.topic ?? "",
      group: "",
      options: {},
      children: [],
    });
  }

  /** Whether every group has begun in all partitions of its topic. */
  get haveGroupsBegun(): boolean {
    const { topics, jobs } = this.#options.plan;
    const planned = jobs?.groups.reduce(
      (sum, { topic }) => sum + (topics.find(({ name }) => name === topic)?.partitions ?? 0),
      0,
    );
    return [...this.#partitions.values()].reduce((sum, { groups }) => sum + groups.size, 0) === planned;
  }

  count(what: string): void {
    this.figures[what] = (this.figures[what] ?? 0) + 1;
  }

  storyAt(group: string, { partition, offset }: JobPlace): JobStory | undefined {
    return this.promises.stories.findLast(
      (story) => story.offset === offset && story.partition === partition && story.group === group,
    );
  }

  observeMetadata(machine: MetadataMachine): void {
    machine.watch(() => {
      for (const { id, name } of machine.state.sections.queues.groups()) this.#groupNames.set(id, name);
    });
  }

  proposed(id: ReplicaSetId, term: number, { body }: Proposal): void {
    this.#partitionOf(id).proposed.set(`${term} ${crc32(body)}`, { body, atMs: this.#options.world.nowMs });
  }

  observePartition(id: ReplicaSetId, machine: PartitionState): void {
    const partition = this.#partitionOf(id);
    const [apply, restore] = [machine.apply.bind(machine), machine.restore.bind(machine)];
    machine.restore = (snapshot) => {
      restore(snapshot);
      if (machine.find(QueueState)?.flows?.isEmpty === false) this.count("restored snapshots with flows");
    };
    machine.apply = (frame) => {
      if (frame.index > partition.index) this.#applyFirst(id, machine, frame, () => apply(frame));
      else apply(frame);
      const state = machine.find(QueueState);
      const problem =
        state?.isEmpty === false &&
        frame.index % COMPARED_ONCE_IN === 0 &&
        partition.sameState.applied(frame.index, state);
      if (problem) this.#report(this.#options.names.describe(id), problem);
    };
  }

  #applyFirst(id: ReplicaSetId, machine: PartitionState, frame: Frame, apply: () => void): void {
    const { world, names } = this.#options;
    const partition = this.#partitionOf(id);
    const { groups } = partition;
    partition.index = frame.index;
    const { body, atMs: proposedMs } = partition.proposed.get(`${frame.term} ${frame.batch.crc32}`) ?? {
      body: frame.body,
      atMs: world.nowMs,
    };
    const steps = frame.kind === EntryKind.queueSteps ? decodeSteps(body) : [];
    for (const step of steps)
      world.log(names.get(id) ?? "", () => `entry ${frame.index}/${frame.term}: ${JSON.stringify(step)}`);
    if (frame.kind === EntryKind.carriedRecords) this.count("entries carried forward");
    if (frame.kind === EntryKind.records && groups.size > 0) {
      const cursor = new RecordsCursor(body);
      for (let offset: number = frame.baseOffset; cursor.next(); offset++) {
        const job = this.intended.get(String(cursor.value)) as IntendedJob;
        for (const group of groups.values())
          group.append({ job, offset, proposedMs, isTransactional: frame.isTransactional });
      }
    }
    const watches = [...groups.values()].map((group) => group.watch(machine.stateOf(QueueState), steps, proposedMs));
    apply();
    for (const end of watches) end();
    const aborted = machine.find(AbortedOffsets);
    if (aborted !== undefined) for (const group of groups.values()) group.noteCancelledAborts(aborted);
    if (frame.kind === EntryKind.trim) for (const group of groups.values()) group.trimmed(machine.logStartOffset());
    for (const step of steps) {
      if (step.kind !== "begin" || groups.has(step.group)) continue;
      const identity = {
        id: step.group,
        name: this.#groupNames.get(step.group) ?? "",
        partition: Number(names.get(id)?.split("/")[1]),
      };
      groups.set(
        step.group,
        new GroupStories({
          ...identity,
          promises: this.promises,
          tenants: this.tenants,
          world,
          note: (text) => this.#note(text),
        }),
      );
    }
  }

  #note(text: () => string): void {
    const { world } = this.#options;
    if (!world.trace.isReadable) return;
    world.log("jobs", text);
    this.#events.push(`${world.nowMs.toFixed(1)} ${text()}`);
  }

  /** The evidence is what has happened to the jobs that the problem names. */
  #report(subject: string, problem: Problem): void {
    const words = new Set(`${subject} ${problem.expected}`.split(" "));
    const evidence = this.#events.filter((event) => words.has(event.split(" ")[1] ?? ""));
    this.#options.onViolation(
      new Violation({ ...problem, subject, evidence: evidence.length > 0 ? evidence : this.#events }),
    );
  }

  #partitionOf(id: ReplicaSetId): ObservedPartition {
    return this.#partitions.getOrInsertComputed(id, () => ({
      index: 0,
      sameState: new SameQueueState(),
      groups: new Map(),
      proposed: new Map(),
    }));
  }
}
