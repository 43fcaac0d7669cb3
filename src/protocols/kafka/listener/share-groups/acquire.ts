import { countdown } from "../../../../base/call-context.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import type { Clock } from "../../../../base/ports.ts";
import type { LocalQueue } from "../../../../core/broker/queues/local-queue.ts";
import type { LeaseDelivery } from "../../../../core/broker/queues/queues-port.ts";
import { takeJobs } from "../../../../core/broker/queues/take-jobs.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import type { KafkaCall } from "../server/api.ts";

/** The pause while a group has jobs that the member cannot get, for example in a partition outside its session. */
const PAUSE_MS = 20;

/** The partitions of one topic from which a fetch may take. */
export interface Source {
  readonly topicId: string;
  readonly queue: LocalQueue;
  readonly partitions: number[];
}

interface AcquireTerms {
  readonly worker: string;
  readonly countMax: number;
  readonly leaseMs: number;
  readonly waitMs: number;
}

/**
 * Leases jobs from the first source that has any, and waits if none has. One source is enough, because each takes a
 * replication round.
 */
export async function acquire(
  { clock, random }: Routing,
  sources: readonly Source[],
  { worker, countMax, leaseMs, waitMs }: AcquireTerms,
  { signal, interrupt }: KafkaCall,
): Promise<{ readonly source: Source; readonly leases: readonly LeaseDelivery[] } | undefined> {
  const leftMs = countdown(clock, waitMs);
  while (!signal.aborted) {
    for (const source of sources) {
      const { queue, partitions } = source;
      const leases = await takeJobs(
        queue,
        { countMax, leaseMs, partitions, receipts: { worker, filterVersion: queue.info.filterVersion ?? 0 } },
        random,
      );
      if (leases.length > 0) return { source, leases };
    }
    if (leftMs() === 0 || interrupt.aborted || signal.aborted) break;
    const empty = sources.map(({ queue }) => queue).filter(({ priorities }) => priorities === 0);
    await untilAvailable(
      clock,
      empty,
      Math.ceil(empty.length < sources.length ? Math.min(PAUSE_MS, leftMs()) : leftMs()),
      [signal, interrupt],
    );
  }
  return undefined;
}

function untilAvailable(
  clock: Clock,
  queues: readonly LocalQueue[],
  waitMs: number,
  signals: readonly AbortSignal[],
): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel();
      for (const cancel of watches) cancel();
      resolve();
    };
    const timer = clock.after(waitMs, end);
    const watches = [
      ...queues.map((queue) => queue.whenAvailable(end)),
      ...signals.map((signal) => onAbort(signal, end)),
    ];
  });
}
