import type { Sliced } from "../../../base/scheduler/sliced.ts";
import type { Snapshot } from "../snapshot.ts";
import type { Backlogs } from "./backlogs.ts";
import { findProblems } from "./find-problems.ts";
import type { Findings, FindProblems } from "./findings.ts";
import type { Problem } from "./problem.ts";
import { Sightings } from "./sightings.ts";
import { isSilent } from "./slow-brokers.ts";

/** The time between the snapshots that are kept to see what grows. */
const PERIOD_MS = 60_000;

/** Derives problems from successive snapshots, because a problem can be a state that lasts or a value that grows. */
export class ProblemWatch {
  #seen: Sightings | undefined;
  #earlier: Snapshot | undefined;
  #later: Snapshot | undefined;
  readonly #backlogs: Backlogs | undefined;
  readonly #names: Findings["names"];

  constructor(backlogs?: Backlogs, names?: Findings["names"]) {
    this.#names = names;
    this.#backlogs = backlogs;
  }

  /** A call must end before the next one begins. */
  *problemsIn(now: Snapshot, ofProtocols?: readonly FindProblems[]): Sliced<readonly Problem[]> {
    this.#seen = new Sightings(now.measuredMs, this.#seen);
    if (this.#later === undefined || Math.abs(now.measuredMs - this.#later.measuredMs) >= PERIOD_MS) {
      this.#earlier = this.#later ?? now;
      this.#later = now;
    }
    this.#backlogs?.prune();
    const findings = {
      now,
      earlier: this.#earlier ?? now,
      seen: this.#seen,
      backlogs: this.#backlogs,
      names: this.#names,
    };
    const problems = yield* findProblems(findings, ofProtocols);
    // Without this, a single missed request would end the conditions that only this broker reports, and they would
    // lose their start times.
    if (now.brokers.some((broker) => broker.silentSinceMs !== undefined && !isSilent(broker, now)))
      this.#seen.keepOthers();
    return problems;
  }
}
