import { logIndex, offset, term } from "../../../../../src/base/ids.ts";
import { EntryKind, type EntryKindCode } from "../../../../../src/base/records/entry-kind.ts";
import type { Frame } from "../../../../../src/base/records/frame.ts";
import { plainHeader } from "../../../../../src/base/records/record-batch.ts";
import { encodeJobIndex, type IndexedJob } from "../../../../../src/core/broker/formats/job-index.ts";
import { encodeTrimEntry } from "../../../../../src/core/broker/formats/trim-entry.ts";
import { PartitionState } from "../../../../../src/core/broker/partition/partition-state.ts";
import { encodeCarried } from "../../../../../src/core/broker/queues/state/carried-entry.ts";
import type { GroupState } from "../../../../../src/core/broker/queues/state/group-state.ts";
import type { StepResult } from "../../../../../src/core/broker/queues/state/group-steps.ts";
import { QueueState } from "../../../../../src/core/broker/queues/state/queue-state.ts";
import { encodeSteps, type QueueStep } from "../../../../../src/core/broker/queues/state/queue-steps.ts";
import { installedModules } from "../../../../../src/installed/state.ts";

export const PLAIN: IndexedJob = {
  position: 0,
  priority: 0,
  dueMs: 0,
  expiresMs: 0,
  key: 0,
  tenant: 0,
  jobId: "",
  uniqueUntilMs: 0,
  isDuplicate: false,
};

/** The state machine of a partition, to which a test applies entries. */
export class Partition {
  readonly machine = new PartitionState(installedModules);
  term = 1;
  #index = 0;

  get state(): QueueState {
    return this.machine.stateOf(QueueState);
  }

  group(id = 1): GroupState {
    return this.state.groups.get(id) as GroupState;
  }

  append(records: number, jobs: readonly Partial<IndexedJob>[] = []): void {
    const bytes = encodeJobIndex({ occurrence: undefined, jobs: jobs.map((job) => ({ ...PLAIN, ...job })) });
    this.apply(EntryKind.records, Buffer.alloc(1), {
      offsetSpan: records,
      recordIndex: jobs.length === 0 ? undefined : { bytes, crc32: 0 },
    });
  }

  step(step: QueueStep): StepResult {
    this.apply(EntryKind.queueSteps, encodeSteps([step]));
    return this.state.results[0] as StepResult;
  }

  /** Returns the log index of the entry. */
  carry(from: number, to: number, offsets: readonly number[]): number {
    const records = offsets.map((each) => ({
      offset: each,
      baseTimestampMs: 0,
      acceptedMs: 0,
      job: undefined,
      bytes: Buffer.alloc(1),
    }));
    this.apply(EntryKind.carriedRecords, encodeCarried({ from, to }, records));
    return this.#index;
  }

  /** Returns the new log start offset. */
  trim(before: number): number {
    this.apply(EntryKind.trim, encodeTrimEntry(offset(before)));
    return this.machine.logStartOffset();
  }

  apply(kind: EntryKindCode, body: Buffer, more: Partial<Frame> = {}): void {
    const place = {
      index: logIndex(++this.#index),
      term: term(this.term),
      baseOffset: this.machine.nextOffset,
      offsetSpan: 0,
      acceptedTimeMs: 1_000,
    };
    this.machine.apply({
      version: 2,
      kind,
      ...place,
      bodyFormat: 0,
      isTransactional: false,
      batch: plainHeader(body),
      recordIndex: undefined,
      body,
      ...more,
    });
  }
}
