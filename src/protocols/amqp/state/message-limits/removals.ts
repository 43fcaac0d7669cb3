import { queueLimits } from "../../../../base/limits.ts";
import { metricsOf } from "../../../../base/metrics/metrics-of.ts";
import { OffsetSet } from "../../../../core/broker/formats/offset-set.ts";
import type { DispatcherGroup } from "../../../../core/broker/queues/dispatch/dispatcher-group.ts";
import type { LedQueuePartition } from "../../../../core/broker/queues/leader/led-partition.ts";
import type { GroupState } from "../../../../core/broker/queues/state/group-state.ts";
import type { GroupStep } from "../../../../core/broker/queues/state/queue-steps.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { amqpMetrics } from "../../model/amqp-metrics.ts";

const REASONS = ["maxlen", "expired"] as const;
type Reason = (typeof REASONS)[number];

/**
 * The messages that have expired or were dropped, until a step has removed them. The decision takes effect at once, and
 * the steps follow at the pace of the dead letters, so that a million expired messages do not fill the replicated
 * state.
 */
export class Removals {
  readonly offsets = new OffsetSet();
  readonly #unproposed: Record<Reason, OffsetSet> = { maxlen: new OffsetSet(), expired: new OffsetSet() };
  readonly #partition: LedQueuePartition;
  readonly #group: DispatcherGroup;
  readonly #applied: () => void;
  #proposed = 0;

  constructor(partition: LedQueuePartition, group: DispatcherGroup, applied: () => void) {
    this.#partition = partition;
    this.#group = group;
    this.#applied = applied;
  }

  get hasUnproposed(): boolean {
    return REASONS.some((reason) => this.#unproposed[reason].size > 0);
  }

  add(offset: number, reason: Reason): void {
    this.offsets.add(offset);
    this.#unproposed[reason].add(offset);
  }

  /** Forgets the messages that were finished in another way, for example by a purge. */
  dropFinished(state: GroupState): void {
    for (let from = state.nextFinished(this.offsets.next(0)); from < Number.POSITIVE_INFINITY;) {
      const to = state.nextUnfinished(from);
      for (const set of [this.offsets, ...Object.values(this.#unproposed)]) set.delete(from, to);
      from = state.nextFinished(this.offsets.next(to));
    }
  }

  /** @param dying the number of dead letters that wait for their targets */
  propose(dying: number): void {
    for (const reason of REASONS) {
      const unproposed = this.#unproposed[reason];
      while (unproposed.size > 0 && this.#proposed + dying < amqpLimits.dyingMessages) {
        const offsets = unproposed.list(
          0,
          Math.min(queueLimits.jobsAtOnce, amqpLimits.dyingMessages - this.#proposed - dying),
        );
        unproposed.delete(0, (offsets.at(-1) as number) + 1);
        this.#write(offsets, reason);
      }
    }
  }

  #write(offsets: readonly number[], reason: Reason): void {
    const { id: group, amqp } = this.#group.info;
    const { writer, services } = this.#partition;
    const step: GroupStep =
      amqp?.rules.deadLetterExchange === undefined
        ? { kind: "skip", group, offsets, why: reason === "expired" ? "expired" : "discarded" }
        : { kind: "condemn", group, offsets, reason, error: "" };
    this.#proposed += offsets.length;
    writer.add(step, (outcome) => {
      if (outcome instanceof Error) return;
      if (step.kind === "skip")
        metricsOf(services.metrics, amqpMetrics)
          .counter("quire_amqp_dead_letters_total", { reason, outcome: "discarded" })
          .add(outcome.count);
      this.#proposed -= offsets.length;
      for (const offset of offsets) this.offsets.delete(offset);
      this.#applied();
    });
  }
}
