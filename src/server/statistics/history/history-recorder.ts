import type { NodeId } from "../../../base/ids.ts";
import type { Clock, Timer } from "../../../base/ports.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import { runSliced } from "../../../base/scheduler/sliced.ts";
import { delay } from "../../../base/waiting.ts";
import type { ClusterView } from "../../../core/cluster/view.ts";
import type { HistoryQuery, SubjectValues } from "../../../core/links/broker-report.ts";
import type { Snapshot } from "../snapshot.ts";
import type { History } from "./history.ts";
import { COARSE, FINE, stepsUntil } from "./subject-history.ts";

export interface HistoryRecorderOptions {
  readonly history: History;
  readonly view: Pick<ClusterView, "ready" | "controller" | "self">;
  readonly snapshot: () => Promise<Snapshot>;
  /** Requests a page of another broker's history. Fails if the broker does not answer. */
  readonly ask: (broker: NodeId, query: HistoryQuery) => Promise<readonly SubjectValues[]>;
  /** Called with the state of each recorded step. */
  readonly onRecorded?: (snapshot: Snapshot) => void;
  readonly clock: Clock;
  readonly lane: Lane;
}

/** The time between the end of a step and its recording. Timers may fire a little early. */
const DELAY_MS = 100;
/**
 * Brokers record in turns, because a quorum hides the pause of one broker but not that of all. The last turn still gets
 * the reports that were made for the first.
 */
const TURNS = 4;
const TURN_MS = 120;
/** A timer that fires later than this belongs to a process that was paused, which has an old view of the cluster. */
const LATE_MS_MAX = 2_000;
/**
 * The time after which an incomplete state is requested again. By then, a broker that has just started or was busy has
 * usually reported.
 */
const REPEAT_MS = 1_100;
/** The time after which a started broker copies the history. By then, it is usually connected to the others. */
const FIRST_COPY_MS = 1_000;

/**
 * Records the state of the cluster at the end of each step. All brokers do this at about the same time, so each of them
 * makes one report for all. A broker copies the steps that it has missed, for example while it was down, from the
 * broker that has run for the longest time.
 */
export class HistoryRecorder {
  readonly #options: HistoryRecorderOptions;
  #timer: Timer;
  #dueMs = 0;
  /** The first step that this broker has neither recorded nor missed. */
  #next: number;
  /** The time since which steps are missing. */
  #missingSinceMs: number | undefined = 0;
  #isRecording = false;
  #isCopying = false;

  constructor(options: HistoryRecorderOptions) {
    this.#options = options;
    options.history.isBehind = true;
    this.#next = this.#presentStep();
    this.#timer = options.clock.after(FIRST_COPY_MS, () => void this.#start());
  }

  stop(): void {
    this.#timer.cancel();
  }

  async #start(): Promise<void> {
    this.#schedule();
    if (this.#options.view.ready) await this.#copyMissing(await this.#options.snapshot());
  }

  #schedule(): void {
    const { clock, view } = this.#options;
    const delayMs = FINE.stepMs - (clock.wallMs() % FINE.stepMs) + DELAY_MS + ((view.self - 1) % TURNS) * TURN_MS;
    this.#dueMs = clock.monotonicMs() + delayMs;
    this.#timer = clock.after(delayMs, () => void this.#record());
  }

  async #record(): Promise<void> {
    const { view, clock } = this.#options;
    const isLate = clock.monotonicMs() - this.#dueMs > LATE_MS_MAX;
    this.#schedule();
    const step = this.#presentStep() - 1;
    // A broker that is cut off from the others sees only its own traffic. It copies these steps later.
    if (isLate || !view.ready || view.controller === undefined) return;
    // Steps that waited for the same slow snapshot would each record it, and so delay the next snapshot even more.
    if (this.#isRecording) return;
    this.#isRecording = true;
    const state = await this.#recordStep(step).finally(() => {
      this.#isRecording = false;
    });
    await this.#copyMissing(state);
  }

  async #recordStep(step: number): Promise<Snapshot> {
    const { history, snapshot, clock, lane } = this.#options;
    let state = await snapshot();
    if (state.traffic === undefined) {
      await delay(clock, REPEAT_MS);
      state = await snapshot();
    }
    await runSliced(lane, history.record(step, state));
    this.#options.onRecorded?.(state);
    // `History.record` has discarded everything if the clock was set back by more than an hour.
    if (this.#next - step > FINE.steps) this.#missingSinceMs = 0;
    else if (step !== this.#next) this.#missingSinceMs ??= Math.min(step, this.#next) * FINE.stepMs;
    this.#next = step + 1;
    return state;
  }

  #presentStep(): number {
    return Math.floor(this.#options.clock.wallMs() / FINE.stepMs);
  }

  /** Copies the missing steps. If no broker has them, the next recording tries again. */
  async #copyMissing({ brokers }: Snapshot): Promise<void> {
    const sinceMs = this.#missingSinceMs;
    if (sinceMs === undefined || this.#isCopying) return;
    const others = brokers.flatMap(({ info, report }) =>
      report === undefined || info.nodeId === this.#options.view.self ? [] : { ...info, ...report },
    );
    others.sort((a, b) => a.startedMs - b.startedMs);
    this.#isCopying = true;
    for (const { nodeId } of others) {
      if (!(await this.#copy(nodeId, sinceMs))) continue;
      this.#missingSinceMs = undefined;
      break;
    }
    this.#isCopying = false;
    this.#options.history.isBehind = false;
  }

  /** Copies the steps since a time from another broker. Returns whether this was successful. */
  async #copy(from: NodeId, sinceMs: number): Promise<boolean> {
    const { history, ask, clock } = this.#options;
    try {
      for (const resolution of [FINE, COARSE]) {
        const { stepMs, steps } = resolution;
        const end = stepsUntil(clock.wallMs(), resolution);
        const first = Math.max(end - steps, Math.floor(sinceMs / stepMs));
        const query = { stepMs, first, count: end - first };
        for (let skip = 0; ;) {
          const page = await ask(from, { ...query, skip });
          if (page.length === 0) break;
          history.fill({ ...query, skip }, page);
          skip += page.length;
        }
      }
      return true;
    } catch {
      return false;
    }
  }
}
