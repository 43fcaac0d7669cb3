/** The rows of the matrix for work queues. `main.ts` runs each once, and prints its figures by their names. */
import type { FigureRow } from "../rows.js";

export interface QueueRow {
  readonly name: string;
  readonly title: string;
  readonly figures: Readonly<Record<string, Omit<FigureRow, "of">>>;
}

/** What one run of a row has measured, by the names of its figures. A peer that is not installed has none. */
export type Figures = Readonly<Record<string, number | undefined>>;

const recovery = (name: string, what: string): QueueRow["figures"] => ({
  [`${name}Memory`]: { label: `${what}: memory of a broker for them, MB`, goal: { atMost: 20 }, digits: 1 },
  [`${name}Failover`]: { label: `${what}: jobs run in all partitions after a kill, ms`, goal: { atMost: 500 } },
  [`${name}Restart`]: { label: `${what}: serves after SIGKILL, s`, goal: { atMost: 3 }, digits: 2 },
});

const LATENESS: QueueRow["figures"] = {
  p50: { label: "late by, p50, ms" },
  p99: { label: "late by, p99, ms", goal: { atMost: 50 } },
  onTime: { label: "share that is late by at most 50 ms", digits: 2 },
};

export const queueRows: readonly QueueRow[] = [
  {
    name: "jobs",
    title: "100 B jobs, 6 partitions, N=3 W=2, fsync, one sender, one worker, each job settled on its own, after 40 s of warm-up",
    figures: {
      rate: { label: "jobs/s", goal: { atLeast: 100_000 } },
      bullmq: { label: "BullMQ on one Redis without fsync (`queues/peers.ts`), jobs/s" },
      timesBullmq: { label: "times BullMQ", goal: { atLeast: 10 }, digits: 1 },
      rabbitmq: { label: "RabbitMQ, 6 quorum queues on three nodes (`queues/peers.ts`), jobs/s" },
      timesRabbitmq: { label: "times RabbitMQ", goal: { atLeast: 1 }, digits: 1 },
    },
  },
  {
    name: "jobs-one-at-a-time",
    title: "one job at a time, from send to handler",
    figures: {
      p50: { label: "p50, ms", digits: 2 },
      timesP50: { label: "times the p50 of a record from send to reader", goal: { atMost: 1.5 }, digits: 2 },
      p99: { label: "p99, ms", digits: 2 },
      timesP99: { label: "times the p99 of a record from send to reader", goal: { atMost: 1.5 }, digits: 2 },
    },
  },
  {
    name: "jobs-half-rate",
    title: "jobs at a fixed rate, half of the peak (both in six turns of 4 s), from the time at which each was due to its handler",
    figures: {
      p50: { label: "p50, ms", digits: 1 },
      p99: { label: "p99, ms", goal: { atMost: 30 }, digits: 1 },
      plainP99: { label: "p99 of plain records at this rate, to a reader, ms", digits: 1 },
      timesP99: { label: "times that p99", digits: 2 },
      rate: { label: "jobs/s" },
    },
  },
  {
    name: "jobs-million",
    title: "a million unfinished jobs; memory is heap and buffers after a garbage collection",
    figures: {
      noneFailover: { label: "none: jobs run in all partitions after a kill, ms" },
      noneRestart: { label: "none: serves after SIGKILL, s", digits: 2 },
      ...recovery("delayed", "delayed by up to a day"),
      ...recovery("running", "running, each second one of two million"),
    },
  },
  {
    name: "jobs-delayed",
    title: "2,000 jobs/s that are delayed by 1 to 3 s",
    figures: {
      p99: { label: "late by, p99, ms", goal: { atMost: 50 }, digits: 1 },
      failoverMax: { label: "when a broker is killed: late by, at most, ms" },
      failoverRepeats: { label: "when a broker is killed: jobs that ran twice" },
    },
  },
  {
    name: "jobs-ordered",
    title: "10,000 keys, 1,000 workers with 10 slots each in one process",
    figures: {
      rate: { label: "with order by key, jobs/s" },
      unordered: { label: "without order, jobs/s" },
      share: { label: "share", goal: { atLeast: 0.7 }, digits: 2 },
    },
  },
  {
    name: "jobs-delayed-million",
    title: "a million 100 B jobs are sent at once, and are due in random order, 2,000 a second; the first 50 s",
    figures: LATENESS,
  },
  { name: "jobs-delayed-backlog", title: "a million 100 B jobs are sent at once, and are due in random order within 50 s", figures: LATENESS },
  {
    name: "jobs-ordered-backlog",
    title: "order by key with a backlog of 300 MB: 3,000 keys with 100 jobs of 1 KiB each",
    figures: {
      rate: { label: "each key was sent in one run, jobs/s" },
      inTurns: { label: "the keys were sent in turns, jobs/s" },
      share: { label: "share", digits: 2 },
    },
  },
  {
    name: "jobs-worker-killed",
    title: "a worker with 50 jobs and a lease of 2 s is killed",
    figures: { beyondLease: { label: "all jobs run elsewhere after the lease and, ms", goal: { atMost: 500 } } },
  },
];
