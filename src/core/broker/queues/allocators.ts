import type { Clock } from "../../../base/ports.ts";
import { tenantLimitsOf } from "../../../base/queues/tenant-limits.ts";
import type { QueueGroupInfo } from "../../cluster/queue-info.ts";
import type { ClusterView } from "../../cluster/view.ts";
import { LimitAllocator } from "./limit-allocator.ts";
import type { Allocation, Demand } from "./queues-port.ts";
import { signatureOf, type TenantAnswer, type TenantReport } from "./tenants/permit-messages.ts";
import { TenantAllocator } from "./tenants/tenant-allocator.ts";

interface Services {
  readonly view: Pick<ClusterView, "topic">;
  readonly clock: Clock;
}

/** Divides the limits of all queue groups among their partitions, during one term of the controller. */
export class Allocators {
  /** Both by the id of the group. */
  readonly ofGroups = new Map<number, LimitAllocator>();
  readonly ofTenants = new Map<number, TenantAllocator>();
  readonly #term: number;
  readonly #services: Services;

  constructor(term: number, services: Services) {
    this.#term = term;
    this.#services = services;
  }

  allocate({ id, topic, settings }: QueueGroupInfo, demands: readonly Demand[]): Allocation[] {
    const { view, clock } = this.#services;
    const allocator = this.ofGroups.getOrInsertComputed(id, () => new LimitAllocator(clock.monotonicMs()));
    const { calendar } = clock;
    const allocations = allocator.allocate(
      settings,
      view.topic(topic)?.partitions ?? 0,
      demands,
      clock.monotonicMs(),
      calendar && clock.wallMs(),
    );
    // The clock of a test cluster must stop for each start, because a leap saves only a few of them.
    if (calendar !== undefined && settings.rateMax > 0 && demands.some(({ wanted }) => wanted > 0)) {
      calendar.wakeAt(clock.wallMs() + allocator.pauseMs(settings), allocator.stopClock);
    }
    return allocations;
  }

  /** Like `allocate`, for the limits of the group's tenants. */
  allocatePermits({ id, topic, settings }: QueueGroupInfo, reports: readonly TenantReport[]): TenantAnswer[] {
    const { view, clock } = this.#services;
    const limits = tenantLimitsOf(settings);
    const known = this.ofTenants.get(id);
    const allocator = known?.signature === signatureOf(limits) ? known : new TenantAllocator(this.#term, limits, clock);
    this.ofTenants.set(id, allocator);
    return allocator.allocate(view.topic(topic)?.partitions ?? 0, reports);
  }
}
