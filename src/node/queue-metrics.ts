import type { Metrics } from "../base/ports.js";
import { JOB_STATES } from "../base/queues/job-states.js";
import type { Finish } from "../core/broker/queues/state/group-state.js";
import type { MeasuredQueue } from "../server/statistics/queue-meter.js";

const OUTCOMES: Readonly<Record<Finish, string>> = {
  done: "done",
  deadLettered: "dead_letter",
  expired: "expired",
  cancelled: "cancelled",
  duplicate: "duplicate",
  discarded: "discarded",
  skipped: "skipped",
};

const GAUGES = [
  ["quire_queue_oldest_waiting_seconds", ({ report }: MeasuredQueue) => report.oldestWaitingMs / 1_000],
  ["quire_queue_paused", ({ info }: MeasuredQueue) => Number(info.settings.paused)],
  ["quire_queue_held_keys", ({ report }: MeasuredQueue) => report.heldKeys],
  ["quire_queue_full_partitions", ({ report }: MeasuredQueue) => report.fullPartitions],
] as const;

const labelsOf = ({ info }: MeasuredQueue) => ({ group: info.name, topic: info.topic });
const hasHadFilter = ({ info }: MeasuredQueue): boolean =>
  info.settings.filter !== undefined || info.filterVersion !== undefined;

/**
 * Registers the metrics of queue groups. If a metric has too many series, the first ones are kept. Gauges therefore
 * begin with the values that matter most, and counters keep their order, so that the same ones are reported every time.
 */
export function addQueueMetrics(metrics: Metrics, measured: () => readonly MeasuredQueue[]): void {
  // Without a partition, a broker knows nothing about the jobs. Its counters stay, because it may lead again.
  const led = (): MeasuredQueue[] => measured().filter(({ report }) => report.partitions > 0);
  metrics.gauge("quire_queue_jobs", (each) => {
    const series = led().flatMap((queue) => JOB_STATES.map((state) => ({ queue, state, jobs: queue.report[state] })));
    for (const { queue, state, jobs } of series.sort((a, b) => b.jobs - a.jobs))
      each(jobs, { ...labelsOf(queue), state });
  });
  for (const [name, read] of GAUGES) {
    metrics.gauge(name, (each) => {
      for (const queue of led().sort((a, b) => read(b) - read(a))) each(read(queue), labelsOf(queue));
    });
  }
  metrics.gauge("quire_queue_unfiltered_records", (each) => {
    for (const queue of led().filter(hasHadFilter)) each(queue.unfiltered, labelsOf(queue));
  });
  metrics.gauge("quire_queue_workers", (each) => {
    for (const queue of led().sort((a, b) => b.report.waiting - a.report.waiting))
      each(queue.report.workers, labelsOf(queue));
  });
  metrics.total("quire_queue_finished_jobs_total", (each) => {
    for (const queue of measured()) {
      for (const [finish, outcome] of Object.entries(OUTCOMES)) {
        if (finish !== "skipped" || hasHadFilter(queue))
          each(queue.totals[finish as Finish], { ...labelsOf(queue), outcome });
      }
    }
  });
  metrics.total("quire_queue_failed_attempts_total", (each) => {
    for (const queue of measured()) each(queue.totals.failedAttempts, labelsOf(queue));
  });
  metrics.total("quire_queue_lost_leases_total", (each) => {
    for (const queue of measured()) each(queue.totals.lostLeases, labelsOf(queue));
  });
}
