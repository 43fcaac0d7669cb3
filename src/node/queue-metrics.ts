import { reportLargestFirst } from "../base/metrics/report-largest-first.ts";
import type { Metrics } from "../base/ports.ts";
import { JOB_STATES } from "../base/queues/job-states.ts";
import { filterSliced, scan } from "../base/scheduler/sliced.ts";
import type { Finish } from "../core/broker/queues/state/group-state.ts";
import type { MeasuredQueue } from "../server/statistics/queue-meter.ts";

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
  const led = () => filterSliced(measured(), ({ report }) => report.partitions > 0);
  metrics.gauge("quire_queue_jobs", function* (each) {
    const series: { queue: MeasuredQueue; state: string; jobs: number }[] = [];
    yield* scan(yield* led(), (queue) => {
      for (const state of JOB_STATES) series.push({ queue, state, jobs: queue.report[state] });
    });
    yield* reportLargestFirst(
      series,
      ({ jobs }) => jobs,
      ({ queue: { info }, state, jobs }) => each(jobs, { group: info.name, topic: info.topic, state }),
    );
  });
  for (const [name, read] of GAUGES) {
    metrics.gauge(name, function* (each) {
      yield* reportLargestFirst(yield* led(), read, (queue) => each(read(queue), labelsOf(queue)));
    });
  }
  metrics.gauge("quire_queue_unfiltered_records", function* (each) {
    yield* scan(yield* led(), (queue) => hasHadFilter(queue) && each(queue.unfiltered, labelsOf(queue)));
  });
  metrics.gauge("quire_queue_workers", function* (each) {
    yield* reportLargestFirst(
      yield* led(),
      ({ report }) => report.waiting,
      (queue) => each(queue.report.workers, labelsOf(queue)),
    );
  });
  const outcomes = Object.entries(OUTCOMES);
  metrics.total("quire_queue_finished_jobs_total", (each) =>
    scan(measured(), (queue) => {
      const { name: group, topic } = queue.info;
      for (const [finish, outcome] of outcomes)
        if (finish !== "skipped" || hasHadFilter(queue))
          each(queue.totals[finish as Finish], { group, topic, outcome });
    }),
  );
  metrics.total("quire_queue_failed_attempts_total", (each) =>
    scan(measured(), (queue) => each(queue.totals.failedAttempts, labelsOf(queue))),
  );
  metrics.total("quire_queue_lost_leases_total", (each) =>
    scan(measured(), (queue) => each(queue.totals.lostLeases, labelsOf(queue))),
  );
}
