/** The rows of the matrix for transactions. `main.ts` measures them, and prints the figures of each round by their names. */
import type { Conditions } from "../../../src/cli/bench/conditions.js";
import type { Figures, QueueRow } from "../queues/rows.js";

/** One line of the output of `main.ts`. */
export interface MeasuredRow {
  readonly name: string;
  readonly conditions: Conditions;
  readonly rounds: readonly Figures[];
}

const besideKafka = (unit: string, atLeast: number): QueueRow["figures"] => ({
  kafka: { label: `Kafka 4.4 without fsync (\`transactions/kafka.ts\`), ${unit}` },
  timesKafka: { label: "times Kafka without fsync", goal: { atLeast }, digits: 2 },
  kafkaFsync: { label: `Kafka 4.4 with fsync, ${unit}` },
  timesKafkaFsync: { label: "times Kafka with fsync", goal: { atLeast }, digits: 2 },
});

export const transactionRows: readonly QueueRow[] = [
  {
    name: "transactions-transform",
    title: "consume, transform and produce in transactions of 100 ms, 1 KiB records, 6 partitions, N=3 W=2, fsync",
    figures: {
      rate: { label: "records/s" },
      plain: { label: "the same loop without transactions, records/s" },
      share: { label: "share of that loop", goal: { atLeast: 0.85 }, digits: 2 },
      ...besideKafka("records/s", 1),
      baseline: { label: "baseline, records/s" },
      baselineShare: { label: "share of the baseline", digits: 2 },
      baselineTimesKafka: { label: "the baseline, times Kafka without fsync", digits: 2 },
    },
  },
  {
    name: "transactions-small",
    title: "transactions of three 100 B records in 3 partitions, 64 at a time: one client of Quire, which commits them in groups, or 64 producers of Kafka",
    figures: { rate: { label: "transactions/s" }, ...besideKafka("transactions/s", 2) },
  },
  {
    name: "transactions-one-at-a-time",
    title: "one such transaction at a time",
    figures: {
      p50: { label: "p50, ms", digits: 2 },
      sendP50: { label: "p50 of one acknowledged record, ms", digits: 2 },
      timesP50: { label: "times that p50", goal: { atMost: 4 }, digits: 2 },
      p99: { label: "p99, ms", digits: 2 },
    },
  },
  {
    name: "transactions-held",
    title: "such transactions at a fixed rate, half of the peak",
    figures: {
      heldP50: { label: "readers are held up, as the brokers measure it: p50, ms", digits: 1 },
      heldP99: { label: "readers are held up: p99, ms", goal: { atMost: 20 }, digits: 1 },
      committedP50: { label: "a plain record in such a partition, from send to reader: p50, ms", digits: 1 },
      committedP99: { label: "from send to reader: p99, ms", digits: 1 },
      acknowledgedP99: { label: "from send to its acknowledgement, which waits for no transaction: p99, ms", digits: 1 },
      rate: { label: "transactions/s" },
    },
  },
  {
    name: "transactions-failover",
    title: "one such transaction at a time, and the broker of its coordinator is killed",
    figures: {
      pauseMedian: { label: "longest pause between commits, median of kills, ms", goal: { atMost: 500 } },
      pauseMax: { label: "longest pause between commits, worst, ms" },
    },
  },
];
