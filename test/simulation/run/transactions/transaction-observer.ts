import type { ReplicaSetId } from "../../../../src/base/ids.ts";
import { EntryKind } from "../../../../src/base/records/entry-kind.ts";
import type { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import type { Proposal } from "../../../../src/core/replica/replica-ports.ts";
import type { SimProcess } from "../../../../src/testing/kernel/sim-process.ts";
import { checkTransactions } from "../../checkers/transactions/check-transactions.ts";
import type { GroupProgress } from "../../checkers/transactions/transaction-history.ts";
import { Violation } from "../../checkers/violation.ts";
import type { World } from "../../kernel/world.ts";
import type { HistoryRecorder } from "../history-recorder.ts";
import type { PartitionNames } from "../partition-names.ts";
import type { Tally } from "../tally.ts";
import { ObservedPartition, type PartitionEvents, type ProtocolStep } from "./observed-partition.ts";
import { MEMBERS_GROUP, QUEUE_GROUP, RAW_GROUP, SOURCE, type TransactionsPlan } from "./transaction-plan.ts";
import { TransactionRecorder } from "./transaction-recorder.ts";

export interface TransactionObserverOptions {
  readonly world: World;
  readonly plan: TransactionsPlan;
  readonly names: PartitionNames;
  readonly recorder: HistoryRecorder;
  readonly onViolation: (violation: Violation) => void;
}

/** Collects the history of a run with transactions, from its clients and from the entries that its brokers apply. */
export class TransactionObserver {
  readonly recorder: TransactionRecorder;
  /** Called when a broker is the first to apply a step, which usually makes it the leader. */
  onStep: (step: ProtocolStep, process: SimProcess) => void = () => {};
  readonly #options: TransactionObserverOptions;
  readonly #partitions = new Map<ReplicaSetId, ObservedPartition>();
  /** The groups that must process every record after the faults. */
  readonly #finishingGroups: readonly string[];

  constructor(options: TransactionObserverOptions) {
    const { world, recorder, plan } = options;
    this.#options = options;
    this.recorder = new TransactionRecorder(world, recorder);
    this.#finishingGroups = [
      ...(plan.members.length > 0 ? [MEMBERS_GROUP] : []),
      ...(plan.workers.length > 0 ? [QUEUE_GROUP] : []),
    ];
  }

  proposed(id: ReplicaSetId, { kind, body }: Proposal): void {
    if (kind === EntryKind.records) this.#partitionOf(id).proposed(body);
  }

  observePartition(id: ReplicaSetId, machine: PartitionState, process: SimProcess): void {
    const { world, names, recorder, onViolation } = this.#options;
    const partition = this.#partitionOf(id);
    const events: PartitionEvents = {
      now: () => world.nowMs,
      requestedTrim: () => recorder.requestedTrim(names.get(id) ?? ""),
      onStep: (step, text) => {
        world.log(process.name, () => `${names.describe(id)} applies ${text()}`);
        this.onStep(step, process);
      },
      onProblem: (problem) =>
        problem &&
        onViolation(new Violation({ ...problem, subject: `${names.describe(id)} on ${process.name}`, evidence: [] })),
    };
    const apply = machine.apply.bind(machine);
    machine.apply = (frame) => {
      apply(frame);
      partition.applied(frame, machine, events);
    };
  }

  /** Returns why transactions or groups have not come to an end; undefined if they have. */
  whyUnsettled(): string | undefined {
    for (const [name, { pending, ledger, processedBefore }] of this.#named()) {
      if (pending.length > 0) return `transaction ${pending[0]} has not ended in ${name}`;
      const last = ledger.records.findLastIndex(({ fate }) => fate === "committed");
      for (const group of name.startsWith(`${SOURCE}/`) ? this.#finishingGroups : []) {
        const next = Math.max(
          processedBefore.get(group) ?? 0,
          group === QUEUE_GROUP && processedBefore.has(group) ? 0 : ledger.logStart,
        );
        if (next <= last)
          return `group ${group} is at offset ${next} of ${name}, whose last committed record is at ${last}`;
      }
    }
    return undefined;
  }

  /** Checks the whole history. If the cluster has not settled, markers may be missing. @throws Violation */
  check(): void {
    const partitions = this.#named();
    const progress = partitions
      .filter(([name]) => name.startsWith(`${SOURCE}/`))
      .flatMap(([partition, { processedBefore, excused }]) =>
        [RAW_GROUP, ...this.#finishingGroups].map(
          (group): GroupProgress => ({
            group,
            partition,
            processedBefore: processedBefore.get(group) ?? 0,
            excused: excused.get(group) ?? new Set(),
          }),
        ),
      );
    const { transactions, reads, instances } = this.recorder;
    const logs = new Map(partitions.map(([name, { ledger }]) => [name, ledger.records]));
    const commits = new Map(partitions.flatMap(([, partition]) => [...partition.commits]));
    const violation = checkTransactions({
      logs,
      commits,
      transactions,
      reads,
      instances,
      progress: this.whyUnsettled() === undefined ? progress : undefined,
    });
    if (violation !== undefined) throw violation;
  }

  addTo(tally: Tally): void {
    const records = [...this.#partitions.values()].flatMap(({ ledger }) =>
      ledger.records.filter(({ transaction }) => transaction !== undefined),
    );
    tally.transactions = this.recorder.transactions.length;
    tally.committedRecords = records.filter(({ fate }) => fate === "committed").length;
    tally.abortedRecords = records.filter(({ fate }) => fate === "aborted").length;
  }

  #named(): [name: string, partition: ObservedPartition][] {
    return [...this.#partitions].map(([id, partition]) => [
      this.#options.names.get(id) ?? `replica set ${id}`,
      partition,
    ]);
  }

  #partitionOf(id: ReplicaSetId): ObservedPartition {
    return this.#partitions.getOrInsertComputed(id, () => new ObservedPartition());
  }
}
