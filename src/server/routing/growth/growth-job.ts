import { Slots, withSlot } from "../../../base/algorithms/slots.ts";
import { countdown, ownCall } from "../../../base/call-context.ts";
import { toRefusal } from "../../../base/errors.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import type { Clock, Logger, Timer } from "../../../base/ports.ts";
import type { Growth } from "../../../base/topics/growth.ts";
import type { FenceAnswer, FenceRequest } from "../../../core/broker/growth/fence-writer.ts";
import type { GrowthAdmin } from "../../../core/cluster/controller/topics-admin.ts";
import type { RecordedFence } from "../../../core/cluster/metadata/growths.ts";
import type { ClusterView, PartitionInfo, TopicInfo, ViewChange } from "../../../core/cluster/view.ts";
import type { AskFence } from "./ask-fence.ts";

export interface GrowthJobOptions {
  readonly view: ClusterView;
  readonly admin: GrowthAdmin;
  readonly askFence: Pick<AskFence, "at">;
  readonly clock: Clock;
  readonly logger: Logger;
}

const REQUESTS_AT_A_TIME = 256;
const REQUEST_MS_MAX = 3_000;
const RETRY_MS = 100;

/** What the job knows about one grown topic. */
interface Progress {
  /** By parent, the leader's term and the request that it has answered or is answering. */
  readonly asked: Map<number, string>;
  /** The answers that wait for the command before them. */
  unrecorded: RecordedFence[];
  isRecording: boolean;
}

/**
 * Completes growths: it asks the leader of each parent for its fence, and records the offset. It also asks each new
 * leader of a parent whether its log still reaches the recorded fences, and lowers them otherwise. Exists on every
 * broker, but works only on the controller. Every step can be repeated, so the next controller begins from the
 * metadata.
 */
export class GrowthJob {
  readonly #options: GrowthJobOptions;
  readonly #unwatch: () => void;
  readonly #slots = new Slots(REQUESTS_AT_A_TIME);
  /** By the name of a topic. Undefined unless this broker is the controller. */
  #topics: Map<string, Progress & { readonly topicId: string }> | undefined;
  #retry: Timer | undefined;

  constructor(options: GrowthJobOptions) {
    this.#options = options;
    this.#unwatch = options.view.watch((change) => this.#viewChanged(change));
    this.#viewChanged({ all: true, topics: new Set(), leaders: new Set() });
  }

  stop(): void {
    this.#unwatch();
    this.#retry?.cancel();
    this.#topics = undefined;
  }

  #viewChanged({ all, topics, leaders }: ViewChange): void {
    const { view } = this.#options;
    if (view.controller !== view.self) {
      this.#topics = undefined;
      return;
    }
    const names = new Set(topics);
    if (all || this.#topics === undefined) {
      this.#topics = new Map();
      for (const { name, growths } of view.topics()) if (growths !== undefined) names.add(name);
    }
    if (this.#topics.size > 0) for (const id of leaders) names.add(view.partitionOf(id)?.topic.name ?? "");
    for (const name of names) this.#examine(name);
  }

  #examine(name: string): void {
    const { view } = this.#options;
    const topic = view.topic(name);
    const last = topic?.growths?.at(-1);
    if (this.#topics?.get(name)?.topicId !== topic?.topicId) this.#topics?.delete(name);
    if (this.#topics === undefined || topic === undefined || last === undefined) return;
    const { topicId, assignments } = topic;
    const progress = this.#topics.getOrInsertComputed(name, () => ({
      topicId,
      asked: new Map(),
      unrecorded: [],
      isRecording: false,
    }));
    for (const { partition, replicaSetId } of assignments.slice(0, last.from)) {
      // The producers of a parent pause from its fence until its children accept records.
      const mayWrite = last.fences[partition] === null && this.#haveLeaders(assignments, last, partition);
      if (!view.isServed(replicaSetId)) continue;
      const question = `${view.leader(replicaSetId)?.term} ${last.to} ${mayWrite}`;
      if (progress.asked.get(partition) === question) continue;
      progress.asked.set(partition, question);
      const expectedEnd = Math.max(...(topic.growths ?? []).map(({ fences }) => fences[partition] ?? 0));
      const request = { topic: name, topicId, partition, partitions: last.to, mayWrite, expectedEnd };
      void this.#ask(topic, progress, replicaSetId, request);
    }
  }

  /** Whether a parent and its children have serving leaders. Missing elections come early. */
  #haveLeaders(assignments: readonly PartitionInfo[], { from, to }: Growth, parent: number): boolean {
    const { view } = this.#options;
    let haveLeaders = true;
    for (let partition = parent; partition < to; partition += from) {
      const { replicaSetId } = assignments[partition] as PartitionInfo;
      if (view.seekLeader(replicaSetId) === undefined || !view.isServed(replicaSetId)) haveLeaders = false;
    }
    return haveLeaders;
  }

  async #ask(topic: TopicInfo, progress: Progress, id: ReplicaSetId, request: FenceRequest): Promise<void> {
    const { view, askFence, clock } = this.#options;
    try {
      const answer = await withSlot(this.#slots, () =>
        askFence.at(view.leader(id)?.nodeId ?? view.self, request, ownCall(countdown(clock, REQUEST_MS_MAX))),
      );
      progress.unrecorded.push(...fencesToRecord(topic, request.partition, answer));
    } catch (thrown) {
      this.#failed(topic, progress, [request.partition], thrown);
    }
    if (!progress.isRecording) await this.#record(topic, progress);
  }

  async #record(topic: TopicInfo, progress: Progress): Promise<void> {
    const { admin, logger } = this.#options;
    progress.isRecording = true;
    while (progress.unrecorded.length > 0) {
      const fences = progress.unrecorded.splice(0);
      try {
        await admin.recordFences(topic.topicId, fences);
        logger.info({ topic: topic.name, count: fences.length }, "fences recorded");
      } catch (thrown) {
        this.#failed(
          topic,
          progress,
          fences.map(({ parent }) => parent),
          thrown,
        );
      }
    }
    progress.isRecording = false;
  }

  #failed({ name }: TopicInfo, progress: Progress, parents: readonly number[], thrown: unknown): void {
    const { clock, logger } = this.#options;
    logger.debug({ topic: name, why: toRefusal(thrown).message }, "could not check a fence yet; trying again");
    for (const parent of parents) progress.asked.delete(parent);
    if (this.#topics === undefined) return;
    this.#retry ??= clock.after(RETRY_MS, () => {
      this.#retry = undefined;
      for (const each of [...(this.#topics?.keys() ?? [])]) this.#examine(each);
    });
  }
}

/** Returns the new fence of a parent, and the recorded ones that lie beyond its end. */
const fencesToRecord = ({ growths = [] }: TopicInfo, parent: number, { fence, end }: FenceAnswer): RecordedFence[] =>
  growths.flatMap(({ to, fences }) => {
    const recorded = fences[parent];
    if (recorded === null) return fence === null ? [] : { to, parent, offset: fence };
    return recorded !== undefined && recorded > end ? { to, parent, offset: end } : [];
  });
