import type { BrokerReport } from "../../../core/links/broker-report.ts";
import type { DisplayNames } from "../display-names.ts";
import type { Snapshot } from "../snapshot.ts";
import type { Backlogs } from "./backlogs.ts";
import type { Problem } from "./problem.ts";
import type { Sightings } from "./sightings.ts";

/** What problems are derived from. */
export interface Findings {
  readonly now: Snapshot;
  /** The snapshot of a minute or two ago. In the first minute, the first one. */
  readonly earlier: Snapshot;
  readonly seen: Sightings;
  readonly backlogs?: Pick<Backlogs, "of" | "predatesGrowth"> | undefined;
  readonly names?: Pick<DisplayNames, "of" | "ofQueue"> | undefined;
}

/** A long search yields undefined between its steps, so that other work can run. */
export type FindProblems = (findings: Findings) => Iterable<Problem | undefined>;

/**
 * Whether a broker has started within this time. A start in the future means that a clock was set back, or that the
 * clocks of two brokers differ.
 */
export const hasJustStarted = ({ startedMs }: BrokerReport, { measuredMs }: Snapshot, withinMs: number): boolean =>
  Math.abs(measuredMs - startedMs) < withinMs;
