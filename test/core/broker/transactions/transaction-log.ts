import assert from "node:assert/strict";
import { EntryKind } from "../../../../src/base/records/entry-kind.ts";
import { plainHeader } from "../../../../src/base/records/record-batch.ts";
import { encodeSteps } from "../../../../src/core/broker/formats/steps-codec.ts";
import { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import {
  CoordinatorState,
  type CoordinatorStep,
  type Decision,
} from "../../../../src/core/broker/transactions/coordinator/coordinator-state.ts";
import { OpenTransactions } from "../../../../src/core/broker/transactions/participant/open-transactions.ts";
import type {
  ParticipantResult,
  ParticipantStep,
} from "../../../../src/core/broker/transactions/participant/participant-steps.ts";
import { installedModules } from "../../../../src/installed/state.ts";
import { Partition } from "../queues/state/partition.ts";

/**
 * A partition with transactions. It passes through a snapshot after each of their entries, so every test also shows
 * that snapshots lose nothing.
 */
export class TransactionLog extends Partition {
  get open(): OpenTransactions {
    return this.machine.stateOf(OpenTransactions);
  }

  get coordinator(): CoordinatorState {
    return this.machine.stateOf(CoordinatorState);
  }

  write(producerId: number, records: number): void {
    const body = Buffer.alloc(1);
    this.apply(EntryKind.records, body, {
      offsetSpan: records,
      isTransactional: true,
      batch: { ...plainHeader(body), producerId, recordCount: records },
    });
    this.#reload();
  }

  participate(step: ParticipantStep): ParticipantResult {
    this.apply(EntryKind.transaction, encodeSteps([JSON.stringify(step)]));
    const [result] = this.open.results;
    this.#reload();
    return result as ParticipantResult;
  }

  mark(producerId: number, commit: boolean): void {
    this.participate({ kind: "marker", producerId, epoch: 0, commit });
  }

  decide(step: CoordinatorStep, acceptedTimeMs = 1_000): Decision {
    this.apply(EntryKind.coordinatorSteps, encodeSteps([JSON.stringify(step)]), { acceptedTimeMs });
    const [result] = this.coordinator.results;
    this.#reload();
    return result as Decision;
  }

  #reload(): void {
    const snapshot = Buffer.from(this.machine.snapshot());
    const fresh = new PartitionState(installedModules);
    fresh.restore(snapshot);
    assert.deepEqual(fresh.snapshot(), snapshot);
    this.machine.restore(snapshot);
  }
}
