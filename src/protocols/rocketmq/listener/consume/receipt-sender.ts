import { countdown, ownCall } from "../../../../base/call-context.ts";
import { QuireError, toQuireError } from "../../../../base/errors.ts";
import type { NodeId } from "../../../../base/ids.ts";
import { queueLimits } from "../../../../base/limits.ts";
import type { PartitionRequest } from "../../../../core/broker/queues/queues-port.ts";
import { askPartitions } from "../../../../server/routing/queues/ask-partitions.ts";
import { TopicRounds } from "../../../../server/routing/streams/write/topic-rounds.ts";
import type { RocketmqRouting } from "../../service/rocketmq-routing.ts";
import { consumeLimits } from "./consume-limits.ts";

export type AddressedReceipt = Omit<PartitionRequest<"receipt">, "kind">;

/** The offsets of a lease that its consumer no longer has. They can include those of other receipts. */
export type ReceiptOutcome = readonly number[] | QuireError;

interface Pending {
  readonly request: PartitionRequest<"receipt"> & { readonly offsets: number[] };
  readonly waiters: ((outcome: ReceiptOutcome) => void)[];
}

/** The unsent receipts of one group. */
interface Unsent {
  readonly group: number;
  readonly byKey: Map<string, Pending>;
  /** Whether all of them may wait for a round. */
  sharesRounds: boolean;
}

/**
 * Clients settle each message with a call of its own. The receipts of one turn of the event loop share one request to
 * each leader, and one step for each lease. Each group has its own rounds, so a busy group delays no other.
 */
export class ReceiptSender {
  readonly #routing: RocketmqRouting;
  readonly #rounds: TopicRounds<Unsent>;
  readonly #byGroup = new Map<number, Unsent>();
  #due = new Set<Unsent>();

  constructor(routing: RocketmqRouting) {
    this.#routing = routing;
    this.#rounds = new TopicRounds(routing.clock, (unsent) => this.#schedule(unsent));
  }

  /**
   * Never rejects.
   *
   * @param sharesRounds whether the receipt waits briefly while many of its group are in flight, and is then sent with
   *   all that have arrived meanwhile
   */
  send(receipt: AddressedReceipt, { sharesRounds = false } = {}): Promise<ReceiptOutcome> {
    const { group, partition, leaseId, outcome, delayMs, error, offsets } = receipt;
    const unsent: Unsent = this.#byGroup.getOrInsertComputed(group, () => ({ group, byKey: new Map(), sharesRounds }));
    unsent.sharesRounds &&= sharesRounds;
    const key = `${partition} ${leaseId} ${outcome} ${delayMs} ${error}`;
    const pending: Pending = unsent.byKey.getOrInsertComputed(key, () => ({
      request: { kind: "receipt", ...receipt, offsets: [] },
      waiters: [],
    }));
    pending.request.offsets.push(...offsets);
    const answered = new Promise<ReceiptOutcome>((resolve) => pending.waiters.push(resolve));
    if (pending.request.offsets.length >= queueLimits.jobsAtOnce) this.#flush([unsent]);
    else this.#schedule(unsent);
    return answered;
  }

  #schedule(unsent: Unsent): void {
    if (this.#due.size === 0) this.#routing.clock.soon(() => this.#flushDue());
    this.#due.add(unsent);
  }

  #flushDue(): void {
    const due = [...this.#due].filter((unsent) => this.#byGroup.get(unsent.group) === unsent);
    this.#due = new Set();
    this.#flush(due.filter((unsent) => !(unsent.sharesRounds && this.#rounds.holds(String(unsent.group), unsent))));
  }

  #flush(groups: readonly Unsent[]): void {
    const { view } = this.#routing;
    const byLeader = new Map<NodeId | undefined, Pending[]>();
    for (const unsent of groups) {
      this.#byGroup.delete(unsent.group);
      let receipts = 0;
      const answers: Promise<unknown>[] = [];
      for (const pending of unsent.byKey.values()) {
        const replicaSetId = view.partition(pending.request)?.replicaSetId;
        const leader = replicaSetId === undefined ? undefined : view.leader(replicaSetId)?.nodeId;
        const all = byLeader.getOrInsert(leader, []);
        all.push(pending);
        if (!unsent.sharesRounds) continue;
        receipts += pending.waiters.length;
        answers.push(new Promise((resolve) => pending.waiters.push(resolve)));
      }
      if (receipts > 0) void Promise.all(answers).then(this.#rounds.begin(String(unsent.group), receipts));
    }
    for (const all of byLeader.values()) void this.#ask(all);
  }

  async #ask(all: readonly Pending[]): Promise<void> {
    const requests = all.map(({ request }) => ({
      ...request,
      offsets: [...new Set(request.offsets)].sort((a, b) => a - b),
    }));
    const outcomes = await askPartitions(
      this.#routing,
      requests,
      ownCall(countdown(this.#routing.clock, consumeLimits.peerMs)),
    ).catch(toQuireError);
    all.forEach(({ waiters }, at) => {
      for (const resolve of waiters)
        resolve(outcomes instanceof QuireError ? outcomes : (outcomes[at] as ReceiptOutcome));
    });
  }
}
