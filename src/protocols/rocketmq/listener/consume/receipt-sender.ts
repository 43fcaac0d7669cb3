import { countdown, ownCall } from "../../../../base/call-context.js";
import { QuireError, toQuireError } from "../../../../base/errors.js";
import type { NodeId } from "../../../../base/ids.js";
import { queueLimits } from "../../../../base/limits.js";
import type { PartitionRequest } from "../../../../core/broker/queues/queues-port.js";
import { askPartitions } from "../../../../server/routing/queues/ask-partitions.js";
import type { RocketmqRouting } from "../../service/rocketmq-routing.js";
import { consumeLimits } from "./consume-limits.js";

export type AddressedReceipt = Omit<PartitionRequest<"receipt">, "kind">;

/** The offsets of a lease that its consumer no longer has. They can include those of other receipts. */
export type ReceiptOutcome = readonly number[] | QuireError;

interface Pending {
  readonly request: PartitionRequest<"receipt"> & { readonly offsets: number[] };
  readonly waiters: ((outcome: ReceiptOutcome) => void)[];
}

/**
 * Clients settle each message with a call of its own. The receipts of one turn of the event loop share one request to
 * each leader, and one step for each lease.
 */
export class ReceiptSender {
  readonly #routing: RocketmqRouting;
  #byLeader = new Map<NodeId | undefined, Map<string, Pending>>();

  constructor(routing: RocketmqRouting) {
    this.#routing = routing;
  }

  /** Never rejects. */
  send(receipt: AddressedReceipt): Promise<ReceiptOutcome> {
    const { view, clock } = this.#routing;
    const { group, partition, leaseId, outcome, delayMs, error, offsets } = receipt;
    const replicaSetId = view.partition(receipt)?.replicaSetId;
    const leader = replicaSetId === undefined ? undefined : view.leader(replicaSetId)?.nodeId;
    if (this.#byLeader.size === 0) clock.soon(() => this.#flush());
    const byKey = this.#byLeader.get(leader) ?? new Map<string, Pending>();
    const key = `${group} ${partition} ${leaseId} ${outcome} ${delayMs} ${error}`;
    const pending: Pending = byKey.get(key) ?? { request: { ...receipt, kind: "receipt", offsets: [] }, waiters: [] };
    this.#byLeader.set(leader, byKey.set(key, pending));
    pending.request.offsets.push(...offsets);
    const answered = new Promise<ReceiptOutcome>((resolve) => pending.waiters.push(resolve));
    if (pending.request.offsets.length >= queueLimits.jobsAtOnce) this.#flush();
    return answered;
  }

  #flush(): void {
    const byLeader = this.#byLeader;
    this.#byLeader = new Map();
    for (const byKey of byLeader.values()) void this.#ask([...byKey.values()]);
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
