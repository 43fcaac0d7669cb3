import { logIndex, offset, term } from "../../../../../src/base/ids.js";
import { EntryKind, type EntryKindCode } from "../../../../../src/base/records/entry-kind.js";
import type { Frame } from "../../../../../src/base/records/frame.js";
import { plainHeader } from "../../../../../src/base/records/record-batch.js";
import { encodeJobIndex, type IndexedJob } from "../../../../../src/core/broker/formats/job-index.js";
import { encodeTrimEntry } from "../../../../../src/core/broker/formats/trim-entry.js";
import { PartitionState } from "../../../../../src/core/broker/partition/partition-state.js";
import { encodeCarried } from "../../../../../src/core/broker/queues/state/carried-entry.js";
import type { GroupState } from "../../../../../src/core/broker/queues/state/group-state.js";
import type { StepResult } from "../../../../../src/core/broker/queues/state/group-steps.js";
import { QueueState } from "../../../../../src/core/broker/queues/state/queue-state.js";
import { encodeSteps, type QueueStep } from "../../../../../src/core/broker/queues/state/queue-steps.js";
import { installedModules } from "../../../../../src/installed/state.js";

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
