import { QuireError } from "../../../base/errors.ts";
import { backupLimits } from "../../../base/limits.ts";
import { COORDINATOR_TOPIC } from "../../../base/topics/coordinator-topic.ts";
import type { GroupsView } from "../../cluster/group-info.ts";
import type { ClusterView } from "../../cluster/view.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import { ChunkDirectory } from "../compaction/chunk-directory.ts";
import { copiedPartition } from "../copies/copied-partition.ts";
import type { CopyTarget } from "../copies/copies-port.ts";
import type { RestOptions } from "../copies/read-copy.ts";
import { GroupOffsetTable } from "../group-offsets/group-offset-table.ts";
import { isDeletedGroup } from "../group-offsets/group-owners.ts";
import { type ConfirmOptions, confirm } from "../partition/confirm-read.ts";
import type { LeaderParts } from "../partition/leader-parts.ts";
import { findState } from "../partition/partition-state.ts";
import { ProducerTable } from "../producers/producer-table.ts";
import { FlowState } from "../queues/flows/flow-state.ts";
import type { LocalQueues } from "../queues/local-queues.ts";
import { QueueState } from "../queues/state/queue-state.ts";
import type { FinishedJobs } from "../queues/state/queue-steps.ts";
import type { CursorOptions } from "../read/cursor.ts";
import { earliestOffset } from "../readable-range.ts";
import { TierState } from "../tiers/state/tier-state.ts";
import { OpenTransactions } from "../transactions/participant/open-transactions.ts";
import type {
  Backup,
  CapturedJobs,
  CapturedPartition,
  DetailsRead,
  DetailsWrite,
  Exported,
  ExportedDetails,
  ExportRange,
  Indexed,
} from "./backup-port.ts";
import { exportDetails, hasJobDetails } from "./details/export-details.ts";
import { importDetails } from "./details/import-details.ts";
import { exportCarried, exportLog } from "./export-batches.ts";
import { finishedJobs } from "./finished-jobs.ts";
import { indexAttached, takesAttachedJobs } from "./index-attached.ts";

export interface BackupOptions extends ConfirmOptions, CursorOptions, RestOptions {
  readonly view: ClusterView;
  readonly groups: GroupsView;
  readonly queues: Pick<LocalQueues, "dispatcher" | "led" | "view">;
  readonly parts: Pick<LeaderParts, "captureHalfMessages">;
}

/** Answers backups and restores for the partitions that this broker leads. */
export class LocalBackup implements Backup {
  readonly #options: BackupOptions;

  constructor(options: BackupOptions) {
    this.#options = options;
  }

  async capture(at: CopyTarget, { withHalfMessages = false } = {}): Promise<CapturedPartition> {
    const replica = await this.#confirmed(at);
    const transactions = findState(replica, OpenTransactions);
    const startOffset = earliestOffset(replica);
    const isNeeded = ({ from, to }: { from: number; to: number }): boolean =>
      (findState(replica, QueueState)?.nextNeeded(from) ?? to) < to;
    const hasJobs = (findState(replica, QueueState) ?? findState(replica, FlowState)) !== undefined;
    const ranges = [...(transactions?.all.values() ?? [])].flatMap((transaction) => transaction.ranges);
    const halfCapture = withHalfMessages ? this.#options.parts.captureHalfMessages(replica) : 0;
    const attached = findState(replica, TierState)?.attached;
    const producers = [...(findState(replica, ProducerTable)?.entries() ?? [])];
    return {
      ...(producers.some(([id]) => this.#options.view.producerName(id) !== undefined) && { hasNamedProducers: true }),
      ...(attached && { attached: { ...attached, readOnly: this.#options.view.topic(at.topic)?.isReadOnly === true } }),
      ...(halfCapture > 0 && { halfCapture }),
      startOffset,
      endOffset: replica.highWatermark,
      open: ranges.map(([from, to]) => ({ from, to })).sort((a, b) => a.from - b.from),
      groups: [...(findState(replica, GroupOffsetTable)?.entries() ?? [])].flatMap(([group, { offset, generation }]) =>
        offset === undefined || isDeletedGroup(this.#options.groups, group, generation) ? [] : { group, offset },
      ),
      hasTransactions: transactions !== undefined || this.#options.view.topic(COORDINATOR_TOPIC) !== undefined,
      hasCarriedRecords: isNeeded({ from: 0, to: startOffset }),
      hasHiddenJobs:
        findState(replica, ChunkDirectory)?.chunks.some((chunk) => chunk.hiddenBytes > 0 && isNeeded(chunk)) === true,
      hasJobDetails: hasJobs && hasJobDetails(this.#options.queues.led(at)),
    };
  }

  /**
   * The leadership is confirmed for each request, because a replaced leader may lack the marker that has aborted a
   * batch.
   */
  async export(
    at: CopyTarget,
    range: ExportRange & { readonly carried: boolean },
    signal: AbortSignal,
  ): Promise<Exported> {
    const replica = await this.#confirmed(at);
    return await (range.carried
      ? exportCarried(this.#options, replica, range)
      : exportLog(this.#options, at, range, signal));
  }

  async captureJobs(
    group: number,
    partition: number,
    from: number,
    choice: { readonly withoutDeadLetters?: boolean } = {},
  ): Promise<CapturedJobs> {
    const { queues } = this.#options;
    const led = queues.dispatcher(group, partition).partition;
    await confirm(this.#options, led, led.replica);
    return finishedJobs(queues.dispatcher(group, partition).state, from, led.replica.highWatermark, choice);
  }

  async restoreJobs(group: number, partition: number, jobs: FinishedJobs): Promise<void> {
    const { replica, writer } = this.#options.queues.dispatcher(group, partition).partition;
    const { refused } = await writer.write({
      kind: "restore",
      group,
      ...jobs,
      ...(takesAttachedJobs(replica) && { from: earliestOffset(replica) }),
    });
    if (refused.length === 0) return;
    const limit = backupLimits.unfinishedMax;
    throw new QuireError(
      "INVALID_FIELD",
      `finished leaves more than ${limit} jobs before offset ${refused[0]} unfinished; send the ranges in rising order`,
      {
        details: { field: "finished", limit },
      },
    );
  }

  async indexAttached(at: CopyTarget, offset: number, signal: AbortSignal): Promise<Indexed> {
    await this.#confirmed(at);
    return await indexAttached(this.#options, this.#options.queues.led(at), offset, signal);
  }

  async exportDetails(at: CopyTarget, request: DetailsRead): Promise<ExportedDetails> {
    await this.#confirmed(at);
    return exportDetails(this.#options.queues.led(at), request);
  }

  async importDetails(at: CopyTarget, request: DetailsWrite): Promise<void> {
    const { queues } = this.#options;
    await this.#confirmed(at);
    const ids = new Map(queues.view.groupsOf(at.topic).map(({ name, id }) => [name, id]));
    const dispatchers = request.groups.map((group) => {
      const id = ids.get(group);
      if (id !== undefined) return queues.dispatcher(id, at.partition);
      const message = `this broker knows no queue group ${group} of ${at.topic}; create it, or try again in a moment`;
      throw new QuireError("NOT_READY", message, { details: { group }, retryAfterMs: 100 });
    });
    await importDetails(queues.led(at), dispatchers, request);
  }

  async #confirmed(at: CopyTarget): Promise<Replica> {
    const replica = copiedPartition(this.#options, at);
    await confirm(this.#options, at, replica);
    return replica;
  }
}
