import { QuireError } from "../../../base/errors.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import type { ClusterView, TopicPartition } from "../../cluster/view.ts";
import type { Leadership } from "../../replica/replica-ports.ts";
import type { BatchMerger, BatchMergers } from "../merge/batch-merger.ts";
import { type ConfirmOptions, confirm } from "../partition/confirm-read.ts";
import type { ModuleLeaderships } from "../partition/module-leaderships.ts";
import type { LedPartition, ModuleLeadership, ModuleServices } from "../partition/partition-module.ts";
import { findState } from "../partition/partition-state.ts";
import { encodeFence, FenceState } from "./fence-state.ts";

/** What the controller asks the leader of a parent. It can be repeated. */
export interface FenceRequest extends TopicPartition {
  readonly topicId: string;
  /** The number of partitions after the growth. */
  readonly partitions: number;
  /** Whether to write the fence if the log lacks it. */
  readonly mayWrite: boolean;
  /** An offset that the log must reach: the highest recorded or given fence. */
  readonly expectedEnd: number;
}

export interface FenceAnswer {
  /** The offset of the growth's fence; null if the log has none. */
  readonly fence: number | null;
  /** `expectedEnd`, or the end of the log if that is lower. */
  readonly end: number;
}

export interface FenceOptions extends ConfirmOptions {
  readonly view: Pick<ClusterView, "clusterId">;
  readonly leaderships: ModuleLeaderships;
  readonly mergers: BatchMergers;
}

/** Proposes the fences of one partition during one term. */
export class FenceWriter implements ModuleLeadership {
  declare readonly tick?: never;
  /** The fence that is proposed and not applied yet. */
  proposed: { readonly partitions: number; readonly outcome: Promise<unknown> } | undefined;
  readonly #leadership: Leadership;
  readonly #clusterId: string;

  constructor({ leadership }: LedPartition, { view }: ModuleServices) {
    this.#leadership = leadership;
    this.#clusterId = view.clusterId;
  }

  propose(partitions: number, merger: BatchMerger): void {
    const { promise, resolve } = Promise.withResolvers();
    // Set first, because a callback of the flush may offer further batches.
    this.proposed = { partitions, outcome: promise };
    // Admitted batches may have moved keys, and must precede the fence.
    merger.flush();
    const body = encodeFence({ partitions, clusterId: this.#clusterId });
    this.#leadership.propose({ kind: EntryKind.fence, body }, (outcome) => {
      this.proposed = undefined;
      resolve(outcome);
    });
  }
}

/** @throws QuireError NOT_READY for another topic id, and as `serving`, `confirm` and `Replica.propose` */
export async function answerFence(options: FenceOptions, request: FenceRequest): Promise<FenceAnswer> {
  const { partitions, leaderships, mergers, deadlines, confirmMsMax } = options;
  const { topic, replica } = partitions.serving(request);
  if (topic.topicId !== request.topicId) throw notYet(request, "belongs to another topic of that name on this broker");
  const writer = leaderships.of(replica, FenceWriter);
  const ownFence = (): FenceState | undefined => {
    const state = findState(replica, FenceState);
    return state?.clusterId === options.view.clusterId ? state : undefined;
  };
  const isMissing = (ownFence()?.partitions ?? 0) < request.partitions;
  if (isMissing && request.mayWrite && writer.proposed === undefined)
    writer.propose(request.partitions, mergers.of(replica));
  const { proposed } = writer;
  if (proposed !== undefined) {
    const late = (): QuireError => notYet(request, `has not committed its fence within ${confirmMsMax} ms`);
    const outcome = await deadlines.within(confirmMsMax, late, (resolve) => void proposed.outcome.then(resolve));
    if (outcome instanceof Error) throw partitions.explain(request, outcome);
  }
  // A leader that was replaced without noticing would name an old end.
  if (replica.highWatermark < request.expectedEnd) await confirm(options, request, replica);
  const state = ownFence();
  const fence = state?.partitions === request.partitions ? state.offset : null;
  if (fence === null && request.mayWrite) throw notYet(request, "could not write its fence");
  return { fence, end: Math.min(request.expectedEnd, replica.highWatermark) };
}

const notYet = ({ topic, partition }: TopicPartition, why: string): QuireError =>
  new QuireError("NOT_READY", `${topic}/${partition} ${why}; try again in a moment`, {
    details: { topic, partition },
    retryAfterMs: 20,
  });
