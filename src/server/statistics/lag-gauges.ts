import type { Clock, Metrics } from "../../base/ports.js";
import type { MeasuredLags } from "./group-lags.js";

export type Lags = Pick<MeasuredLags, "groups" | "partitions"> & {
  /** Stalled groups that `groups` lacks, because their sums are unknown. */
  readonly incomplete?: MeasuredLags["groups"];
};
type Lag = Pick<Lags["partitions"][number], "group" | "topic" | "lagRecords"> & {
  readonly lagMs?: number | undefined;
  readonly partition: string;
};

/** If a metric has too many series, the first ones are kept, so the largest values are reported first. */
export function addLagGauges(metrics: Metrics, prefix: "quire_group" | "quire_kafka_group", measured: () => Lags | undefined, clock: Clock): void {
  const lags = (): readonly Lag[] => lagsOf(measured());
  metrics.gauge(`${prefix}_lag_records`, (each) => {
    const sorted = lags().toSorted((a, b) => b.lagRecords - a.lagRecords);
    for (const { group, topic, partition, lagRecords } of sorted) each(lagRecords, { group, topic, partition });
  });
  metrics.gauge(`${prefix}_lag_seconds`, (each) => {
    const sorted = lags().toSorted((a, b) => (b.lagMs ?? 0) - (a.lagMs ?? 0));
    for (const { group, topic, partition, lagMs } of sorted) if (lagMs !== undefined) each(lagMs / 1_000, { group, topic, partition });
  });
  metrics.gauge(`${prefix}_stalled_seconds`, (each) => {
    const nowMs = clock.wallMs();
    const { groups = [], incomplete = [] } = measured() ?? {};
    const stalled = [...groups, ...incomplete].map(({ group, topic, stalledPartition, stalledSinceMs }) => ({
      ...{ group, topic },
      seconds: stalledPartition === undefined ? 0 : Math.max(0, nowMs - stalledSinceMs) / 1_000,
    }));
    for (const { group, topic, seconds } of stalled.sort((a, b) => b.seconds - a.seconds)) each(seconds, { group, topic });
  });
}

/** Returns the lag in single partitions, or in topics if there are too many partitions. */
function lagsOf(lags: Lags | undefined): readonly Lag[] {
  if (lags === undefined) return [];
  const { groups, partitions } = lags;
  return partitions.length > 0 ? partitions.map((lag) => ({ ...lag, partition: String(lag.partition) })) : groups.map((lag) => ({ ...lag, partition: "" }));
}
