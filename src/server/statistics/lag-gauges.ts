import { reportLargestFirst } from "../../base/metrics/report-largest-first.ts";
import type { Clock, ReadSeries } from "../../base/ports.ts";
import type { MeasuredLags } from "./group-lags.ts";

export type Lags = Pick<MeasuredLags, "groups" | "partitions"> & {
  /** Stalled groups that `groups` lacks, because their sums are unknown. */
  readonly incomplete?: MeasuredLags["groups"];
};
/** Registers the gauge whose name ends in `suffix`. */
type AddGauge = (
  suffix: "lag_records" | "lag_seconds" | "stalled_seconds",
  read: ReadSeries<Readonly<Record<"group" | "topic" | "partition", string>>>,
) => void;
type Lag = Pick<Lags["partitions"][number], "group" | "topic" | "lagRecords"> & {
  readonly lagMs?: number | undefined;
  readonly partition?: number;
};

/** If a metric has too many series, the first ones are kept, so the largest values are reported first. */
export function addLagGauges(addGauge: AddGauge, measured: () => Lags | undefined, clock: Clock): void {
  addGauge("lag_records", function* (each) {
    yield* reportLargestFirst(
      lagsOf(measured()),
      ({ lagRecords }) => lagRecords,
      (lag) => each(lag.lagRecords, labelsOf(lag)),
    );
  });
  addGauge("lag_seconds", function* (each) {
    yield* reportLargestFirst(
      lagsOf(measured()),
      ({ lagMs = 0 }) => lagMs,
      (lag) => lag.lagMs !== undefined && each(lag.lagMs / 1_000, labelsOf(lag)),
    );
  });
  addGauge("stalled_seconds", function* (each) {
    const { groups = [], incomplete = [] } = measured() ?? {};
    const nowMs = clock.wallMs();
    const secondsOf = ({ stalledPartition, stalledSinceMs }: Lags["groups"][number]): number =>
      stalledPartition === undefined ? 0 : Math.max(0, nowMs - stalledSinceMs) / 1_000;
    yield* reportLargestFirst(groups.concat(incomplete), secondsOf, (lag) => each(secondsOf(lag), labelsOf(lag)));
  });
}

/** Returns the lag in single partitions, or in topics if there are too many partitions. */
const lagsOf = (lags: Lags | undefined): readonly Lag[] =>
  lags === undefined ? [] : lags.partitions.length > 0 ? lags.partitions : lags.groups;

const labelsOf = ({ group, topic, partition }: Lag) => ({ group, topic, partition: String(partition ?? "") });
