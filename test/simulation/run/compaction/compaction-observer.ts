import { crc32 } from "node:zlib";
import type { ReplicaSetId } from "../../../../src/base/ids.ts";
import { EntryKind } from "../../../../src/base/records/entry-kind.ts";
import type { Frame } from "../../../../src/base/records/frame.ts";
import { transactionName } from "../../../../src/base/transaction-id.ts";
import { decodeSteps } from "../../../../src/core/broker/formats/steps-codec.ts";
import type { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import { CoordinatorState } from "../../../../src/core/broker/transactions/coordinator/coordinator-state.ts";
import type { ParticipantStep } from "../../../../src/core/broker/transactions/participant/participant-steps.ts";
import type { Proposal } from "../../../../src/core/replica/replica-ports.ts";
import { RecordsCursor } from "../../../../src/wire/codecs/records-codec.ts";
import { checkCompaction } from "../../checkers/compaction/check-compaction.ts";
import {
  entryOf,
  type KeyedHistory,
  type KeyedRead,
  type KeyedRecord,
  type KeyedView,
} from "../../checkers/compaction/keyed-history.ts";
import { RecordLedger } from "../../checkers/transactions/record-ledger.ts";
import type { World } from "../../kernel/world.ts";
import type { PartitionNames } from "../partition-names.ts";
import { isTimeCertain, type Plan } from "../plan.ts";
import type { Tally } from "../tally.ts";
import { KEYED } from "./compaction-plan.ts";

interface ObservedLog {
  readonly ledger: RecordLedger;
  readonly appendedAt: number[];
  index: number;
}

/** Collects the history of the compacted topic, from its clients and from the first replica that applies each entry. */
export class CompactionObserver {
  /** The number of records that the last reader has not got, because compaction had removed them. */
  removed = 0;
  readonly #world: World;
  readonly #plan: Plan;
  readonly #names: PartitionNames;
  readonly #logs = new Map<number, ObservedLog>();
  /**
   * The proposed batches by their checksum, because replicas apply batches without their bodies. The age of a batch
   * counts from its first proposal, which may be long before its commit.
   */
  readonly #proposals = new Map<number | undefined, { readonly body: Buffer; readonly atMs: number }>();
  readonly #acknowledged: KeyedHistory["acknowledged"][number][] = [];
  /** By partition, the offset after the last acknowledged record. */
  readonly #acknowledgedEnds: number[];
  /** When the coordinators committed each transaction. */
  readonly #commits = new Map<string, number>();
  readonly #reads: KeyedRead[] = [];
  readonly #views: KeyedView[] = [];

  constructor(world: World, plan: Plan, names: PartitionNames) {
    this.#world = world;
    this.#plan = plan;
    this.#names = names;
    this.#acknowledgedEnds = Array.from({ length: plan.compaction?.topic.partitions ?? 0 }, () => 0);
  }

  /** Leaves out added partitions, because a broker may not know them yet. */
  get acknowledgedEnds(): number[] {
    return [...this.#acknowledgedEnds];
  }

  /** By partition, the offset after the last record. */
  get ends(): number[] {
    return Array.from(
      { length: Math.max(-1, ...this.#logs.keys()) + 1 },
      (_, partition) => this.#logs.get(partition)?.ledger.records.length ?? 0,
    );
  }

  get hasOpenTransaction(): boolean {
    return this.#logs.values().some(({ ledger }) => ledger.records.some(({ fate }) => fate === "open"));
  }

  get logs(): Map<number, KeyedRecord[]> {
    const recordsOf = ({ ledger, appendedAt }: ObservedLog): KeyedRecord[] =>
      ledger.records.map((record, offset) => {
        // Readers get the records of a transaction when its coordinator has decided, which is before the marker.
        const markedAt = this.#commits.get(record.transaction ?? "");
        return {
          ...record,
          appendedAt: appendedAt[offset] ?? 0,
          ...(markedAt !== undefined && record.fate !== "aborted" && { fate: "committed", markedAt }),
        };
      });
    return new Map([...this.#logs].map(([partition, log]) => [partition, recordsOf(log)]));
  }

  proposed({ kind, body }: Proposal): void {
    if (kind !== EntryKind.records) return;
    const checksum = crc32(body);
    if (!this.#proposals.has(checksum)) this.#proposals.set(checksum, { body, atMs: this.#world.nowMs });
  }

  observePartition(id: ReplicaSetId, machine: PartitionState): void {
    const apply = machine.apply.bind(machine);
    machine.apply = (frame) => {
      apply(frame);
      for (const name of machine.find(CoordinatorState)?.committing.keys() ?? [])
        if (!this.#commits.has(name)) this.#commits.set(name, this.#world.nowMs);
      const [topic, partition] = this.#names.get(id)?.split("/") ?? [];
      if (topic === KEYED) this.#applied(Number(partition), frame, machine);
    };
  }

  acknowledged(entry: string, { partition, offset }: { readonly partition: number; readonly offset: number }): void {
    this.#acknowledged.push({ entry, partition, offset });
    const end = this.#acknowledgedEnds[partition];
    if (end !== undefined) this.#acknowledgedEnds[partition] = Math.max(end, offset + 1);
  }

  read(read: Omit<KeyedRead, "at">): void {
    this.#reads.push({ ...read, at: this.#world.nowMs });
  }

  viewed(view: Omit<KeyedView, "at">): void {
    this.#views.push({ ...view, at: this.#world.nowMs });
  }

  /** @throws Violation */
  check(): void {
    const times = isTimeCertain(this.#plan) ? this.#plan.compaction : undefined;
    const violation = checkCompaction({
      logs: this.logs,
      acknowledged: this.#acknowledged,
      reads: this.#reads,
      views: this.#views,
      times,
    });
    if (violation !== undefined) throw violation;
  }

  addTo(tally: Tally): void {
    tally.keyedRecords = this.ends.reduce((sum, end) => sum + end, 0);
    tally.compactedRecords = this.removed;
    tally.views = this.#views.length;
  }

  #applied(partition: number, { index, kind, batch, body, isTransactional }: Frame, state: PartitionState): void {
    const log = this.#logs.getOrInsertComputed(partition, () => ({
      ledger: new RecordLedger(),
      appendedAt: [],
      index: 0,
    }));
    if (index <= log.index) return;
    log.index = index;
    const { ledger } = log;
    const { nowMs } = this.#world;
    if (kind === EntryKind.records) {
      const proposal = this.#proposals.get(batch.crc32) ?? { body, atMs: nowMs };
      const cursor = new RecordsCursor(proposal.body);
      const entries: string[] = [];
      while (cursor.next()) entries.push(entryOf(cursor.key?.toString(), cursor.value?.toString()));
      ledger.append(
        entries,
        isTransactional ? transactionName({ producerId: batch.producerId, epoch: batch.producerEpoch }) : undefined,
        nowMs,
      );
      log.appendedAt.push(...entries.map(() => proposal.atMs));
    }
    for (const step of kind === EntryKind.transaction ? decodeSteps<ParticipantStep>(body) : []) {
      if (step.kind === "marker") ledger.mark(transactionName(step), step.commit ? "committed" : "aborted", nowMs);
    }
    if (state.logStartOffset() > ledger.logStart) ledger.trim(state.logStartOffset(), nowMs);
  }
}
