import type { Random } from "../../../base/ports.ts";
import type { LocalQueue } from "./local-queue.ts";
import type { LeaseDelivery, ReceiptTerms, Taker } from "./queues-port.ts";

export interface TakeTerms {
  readonly countMax: number;
  readonly leaseMs: number;
  readonly receipts?: ReceiptTerms | undefined;
  /** Default: all that the broker leads. */
  readonly partitions?: readonly number[];
}

/** Leases what is available now to a worker that has no stream. The jobs of each call end independently of others. */
export function takeJobs(
  queue: LocalQueue,
  { countMax, leaseMs, receipts, partitions }: TakeTerms,
  random: Random,
): Promise<LeaseDelivery[]> {
  return new Promise((resolve) => {
    if (
      receipts !== undefined &&
      [...queue.dispatchers.values()].some(({ filter }) => filter.version !== receipts.filterVersion)
    )
      return resolve([]);
    const leases: LeaseDelivery[] = [];
    let reserved = 0;
    let isServed = false;
    const endIfDone = (): void => {
      if (isServed && reserved === 0) resolve(leases);
    };
    const taker: Taker = {
      receipts,
      partitions: partitions && new Set(partitions),
      workerId: receipts?.worker ?? `take-${random.uuid().slice(0, 18)}`,
      description: "",
      leaseMs,
      room: countMax,
      reserve: (jobs) => {
        reserved += jobs;
        // A lease is delivered right after its reservation has ended.
        // Not `queueMicrotask`, which the fake timers of Jest replace, also for a test cluster.
        void Promise.resolve().then(endIfDone);
      },
      deliver: (lease) => leases.push(lease),
      revoke() {},
      remind() {},
      waiting() {},
      end() {},
    };
    queue.serveNow(taker);
    isServed = true;
    endIfDone();
  });
}
