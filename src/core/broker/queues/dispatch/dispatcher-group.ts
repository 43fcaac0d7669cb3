import type { QueueGroupInfo } from "../../../cluster/queue-info.ts";
import type { JobWatcher, Taker } from "../queues-port.ts";
import type { Renewals } from "./lease-watch.ts";
import type { RetryPolicy } from "./retry-rules.ts";

/** A queue group across the partitions that this broker leads, as the dispatcher of one partition sees it. */
export interface DispatcherGroup {
  readonly info: QueueGroupInfo;
  readonly retries: RetryPolicy;
  readonly renewals: Renewals;
  readonly watchers: ReadonlySet<JobWatcher>;
  readonly takers: readonly Taker[];
  readonly takerCount: number;
  takerOf(workerId: string): Taker | undefined;
}

/** A partition's share of the limits of its group. */
export interface Allowance {
  running: number;
  starts: number;
  /**
   * The starts of jobs that have not begun after all. They go back to the allocator, whose bound keeps many returned
   * jobs from becoming a burst.
   */
  returnedStarts: number;
}
