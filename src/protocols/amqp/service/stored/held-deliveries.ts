import type { LeaseDelivery, LeasedOffsets } from "../../../../core/broker/queues/queues-port.ts";
import { longField, withField } from "../../model/field-table.ts";
import type { AmqpMessage } from "../../model/message.ts";
import { MessageReader } from "../../model/message-reader.ts";
import type { ServedQueue } from "../../model/topology.ts";
import type { Delivery } from "../amqp-queue.ts";
import { BriefDelivery } from "../brief-delivery.ts";

/** The unsettled offsets of one lease. */
export interface HeldLease {
  readonly partition: number;
  readonly leaseId: number;
  readonly offsets: Set<number>;
  /** The offsets that were given to a transaction, which finishes them itself. */
  transacted?: Set<number>;
}

class StoredDelivery extends BriefDelivery {
  readonly lease: HeldLease;
  readonly offset: number;

  constructor(message: AmqpMessage, redelivered: boolean, lease: HeldLease, offset: number) {
    super(message, redelivered);
    this.lease = lease;
    this.offset = offset;
  }
}

const keyOf = ({ partition, leaseId }: Omit<LeasedOffsets, "offsets">): string => `${partition} ${leaseId}`;

export const jobsOf = ({ partition, leaseId }: HeldLease, offsets: Iterable<number>): LeasedOffsets => ({
  partition,
  leaseId,
  offsets: [...offsets].sort((a, b) => a - b),
});

/** Adds the offsets of deliveries to those of their leases. */
export function byLease(
  deliveries: readonly Delivery[],
  grouped = new Map<HeldLease, number[]>(),
): Map<HeldLease, number[]> {
  for (const { lease, offset } of deliveries as readonly StoredDelivery[]) {
    grouped.getOrInsert(lease, []).push(offset);
  }
  return grouped;
}

/** Turns leases into deliveries, and knows which of them have no result yet. */
export class HeldDeliveries {
  readonly #leases = new Map<string, HeldLease>();

  get all(): HeldLease[] {
    return [...this.#leases.values()];
  }

  get isEmpty(): boolean {
    return this.#leases.size === 0;
  }

  add(
    { partition, leaseId, offsets, records, earlierAttempts }: LeaseDelivery,
    { name, rules }: ServedQueue,
  ): Delivery[] {
    const lease: HeldLease = { partition, leaseId, offsets: new Set(offsets) };
    this.#leases.set(keyOf(lease), lease);
    const reader = new MessageReader(records, name);
    return offsets.map((offset, at) => {
      const message = reader.next();
      const count = earlierAttempts[at] ?? 0;
      return new StoredDelivery(
        count > 0 && rules.type === "quorum" ? withDeliveryCount(message, count) : message,
        count > 0,
        lease,
        offset,
      );
    });
  }

  find(jobs: LeasedOffsets): HeldLease | undefined {
    return this.#leases.get(keyOf(jobs));
  }

  /** Returns the offsets that were held. */
  remove(lease: HeldLease, offsets: readonly number[]): number[] {
    const removed = offsets.filter((offset) => lease.offsets.delete(offset));
    if (lease.offsets.size === 0) this.#leases.delete(keyOf(lease));
    return removed;
  }
}

const withDeliveryCount = (message: AmqpMessage, count: number): AmqpMessage => ({
  ...message,
  properties: {
    ...message.properties,
    headers: withField(message.properties.headers, "x-delivery-count", longField(count)),
  },
});
