import { type CallContext, countdown, ownCall } from "../../../../base/call-context.ts";
import { QuireError, toQuireError } from "../../../../base/errors.ts";
import type { NodeId } from "../../../../base/ids.ts";
import type { Timer } from "../../../../base/ports.ts";
import type { Routing } from "../../routing.ts";
import { consumeLimits } from "./consume-limits.ts";
import type { ConsumedPartition } from "./consumed-partition.ts";

export interface LeaderRequest<Answer> {
  isNeeded(partition: ConsumedPartition): boolean;
  /** Returns one outcome for each partition. It must be harmless to repeat. */
  send(partitions: readonly ConsumedPartition[], context: CallContext): Promise<(Answer | QuireError)[]>;
  answered(partition: ConsumedPartition, answer: Answer): void;
  /** Called for a refusal that no retry can change. */
  refused(partition: ConsumedPartition, error: QuireError): void;
}

/**
 * Repeats one kind of request for a member's partitions while they need it. A partition has one request at a time. Each
 * leader gets its own call, so that a stalled one holds up no other.
 */
export class LeaderRequests<Answer> {
  /** The latest failure in any partition. */
  lastError: QuireError | undefined;
  readonly #routing: Routing;
  readonly #request: LeaderRequest<Answer>;
  readonly #due = new Set<ConsumedPartition>();
  readonly #underWay = new Set<ConsumedPartition>();
  readonly #closed = new AbortController();
  #pause: Timer | undefined;
  #isScheduled = false;

  constructor(routing: Routing, request: LeaderRequest<Answer>) {
    this.#routing = routing;
    this.#request = request;
  }

  /** Sends the request in the next round. An urgent one does not wait for the pause between two rounds. */
  add(partition: ConsumedPartition, { isUrgent }: { readonly isUrgent: boolean }): void {
    if (this.#closed.signal.aborted || this.#underWay.has(partition) || !this.#request.isNeeded(partition)) return;
    this.#due.add(partition);
    if (this.#isScheduled || (this.#pause !== undefined && !isUrgent)) return;
    this.#isScheduled = true;
    this.#routing.clock.soon(() => {
      this.#isScheduled = false;
      this.#sendDue();
    });
  }

  close(): void {
    this.#closed.abort();
    this.#due.clear();
    this.#pause?.cancel();
  }

  #sendDue(): void {
    const { view, clock } = this.#routing;
    this.#pause?.cancel();
    this.#pause = undefined;
    if (this.#due.size === 0) return;
    this.#pause = clock.after(consumeLimits.commitIntervalMs, () => this.#sendDue());
    const byLeader = new Map<NodeId | undefined, ConsumedPartition[]>();
    for (const partition of this.#due) {
      if (!this.#request.isNeeded(partition)) continue;
      const found = view.partition(partition.owned);
      const leader = found && view.leader(found.replicaSetId)?.nodeId;
      byLeader.getOrInsert(leader, []).push(partition);
      this.#underWay.add(partition);
    }
    this.#due.clear();
    for (const partitions of byLeader.values()) void this.#send(partitions);
  }

  async #send(partitions: readonly ConsumedPartition[]): Promise<void> {
    const { signal } = this.#closed;
    // The call is the broker's own, because the last commit outlives the client's stream.
    const context = ownCall(countdown(this.#routing.clock, consumeLimits.attemptMs), signal);
    const outcomes = await this.#request.send(partitions, context).catch((thrown: unknown) => {
      if (!(thrown instanceof QuireError) && !signal.aborted) throw thrown;
      return partitions.map(() => toQuireError(thrown));
    });
    for (const [at, partition] of partitions.entries()) {
      if (signal.aborted) return;
      const outcome = outcomes[at] as Answer | QuireError;
      this.#underWay.delete(partition);
      if (partition.phase === "ended") continue;
      this.lastError = outcome instanceof QuireError ? outcome : this.lastError;
      if (!(outcome instanceof QuireError)) this.#request.answered(partition, outcome);
      else if (outcome.retry === "never") this.#request.refused(partition, outcome);
      this.add(partition, { isUrgent: !(outcome instanceof QuireError) && partition.phase === "committing" });
    }
  }
}
