import type { Clock } from "../../base/ports.js";
import type { MeasuredLags } from "./group-lags.js";

export type Lags = Pick<MeasuredLags, "groups" | "partitions"> & {
  /** Stalled groups that `groups` lacks, because their sums are unknown. */
  readonly incomplete?: MeasuredLags["groups"];
};
/** Registers the gauge whose name ends in `suffix`. */
type AddGauge = (
  suffix: "lag_records" | "lag_seconds" | "stalled_seconds",
  read: (report: (value: number, labels: Readonly<Record<"group" | "topic" | "partition", string>>) => void) => void,
) => void;
type Lag = Pick<Lags["partitions"][number], "group" | "topic" | "lagRecords"> & {
  readonly lagMs?: number | undefined;
  readonly partition: string;
};

/** If a metric has too many series, the first ones are kept, so the largest values are reported first. */
export function addLagGauges(addGauge: AddGauge, measured: () => Lags | undefined, clock: Clock): void {
  const lags = (): readonly Lag[] => lagsOf(measured());
  addGauge("lag_records", (each) => {
    const sorted = lags().toSorted((a, b) => b.lagRecords - a.lagRecords);
    for (const { group, topic, partition, lagRecords } of sorted) each(lagRecords, { group, topic, partition });
  });
  addGauge("lag_seconds", (each) => {
    const sorted = lags().toSorted((a, b) => (b.lagMs ?? 0) - (a.lagMs ?? 0));
    for (const { group, topic, partition, lagMs } of sorted)
      if (lagMs !== undefined) each(lagMs / 1_000, { group, topic, partition });
  });
  addGauge("stalled_seconds", (each) => {
    const nowMs = clock.wallMs();
    const { groups = [], incomplete = [] } = measured() ?? {};
    const stalled = [...groups, ...incomplete].map(({ group, topic, stalledPartition, stalledSinceMs }) => ({
      ...{ group, topic },
      seconds: stalledPartition === undefined ? 0 : Math.max(0, nowMs - stalledSinceMs) / 1_000,
    }));
    for (const { group, topic, seconds } of stalled.sort((a, b) => b.seconds - a.seconds))
      each(seconds, { group, topic, partition: "" });
  });
}

/** Returns the lag in single partitions, or in topics if there are too many partitions. */
function lagsOf(lags: Lags | undefined): readonly Lag[] {
  if (lags === undefined) return [];
  const { groups, partitions } = lags;
  return partitions.length > 0
    ? partitions.map((lag) => ({ ...lag, partition: String(lag.partition) }))
    : groups.map((lag) => ({ ...lag, partition: "" }));
}
