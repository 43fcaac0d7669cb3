import { judgeLinks, type LinkHealth, type LinkReport } from "../../base/cluster/link-health.ts";
import type { NodeId } from "../../base/ids.ts";
import type { Clock, Logger, Timer } from "../../base/ports.ts";
import type { LocalView } from "./local-view.ts";

export interface LinkMonitorOptions {
  readonly view: Pick<LocalView, "self" | "brokers" | "isAlive" | "linkHealthOf" | "onLinkHealth" | "watch">;
  /** Sends this broker's report to all others, including those that connect later. */
  readonly announce: (report: LinkReport) => void;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly electionTimeoutMs: number;
}

/**
 * A link counts as broken after this many election timeouts. The brokers notice the end or the start of another broker
 * up to one timeout apart, and its links look broken in between.
 */
const BREAK_TIMEOUTS = 1.5;
/**
 * A link counts as mended after this many election timeouts. The number grows with each relapse, so that a link that
 * fails again and again does not move leaderships back and forth.
 */
const MEND_TIMEOUTS = { min: 5, factor: 4, max: 120 } as const;
const RELAPSE_TIMEOUTS = 60;
/**
 * A judgement visits every pair of brokers, and every pair causes a report when a cluster starts. So a review is
 * followed by a pause of 1 ms for this many pairs, which is none below ten brokers, and at most a share of a timeout.
 */
const PAUSE = { pairsPerMs: 100, timeoutsMax: 0.25 } as const;

/**
 * Compares this broker's links with those of the brokers that it reaches, and announces its `LinkHealth`.
 *
 * A broken link moves leaders instead of relaying calls, because every way between brokers would need the relay, and
 * followers behind the link would stay incomplete.
 */
export class LinkMonitor {
  readonly #options: LinkMonitorOptions;
  readonly #reported = new Map<NodeId, readonly number[]>();
  #connected: readonly NodeId[] = [];
  /** Whether the view had a broker that is not connected, at its last change. */
  #lacksBroker = false;
  /** The latest judgement. It becomes the health if it lasts. */
  #judged: LinkHealth = "intact";
  /** The brokers that were out of reach when the links last stopped being intact. */
  #unreached: readonly NodeId[] = [];
  #mendTimeouts: number = MEND_TIMEOUTS.min;
  #mendedMs = Number.NEGATIVE_INFINITY;
  #settling: Timer | undefined;
  #pause: Timer | undefined;
  #isReviewDue = false;
  #isAnnouncementDue = false;
  #unwatch: (() => void) | undefined;

  constructor(options: LinkMonitorOptions) {
    this.#options = options;
  }

  start(): void {
    this.#unwatch = this.#options.view.watch(() => this.#viewChanged());
    this.#viewChanged();
  }

  stop(): void {
    this.#unwatch?.();
    this.#unwatch = undefined;
    this.#settling?.cancel();
    this.#pause?.cancel();
  }

  /** Takes the report of another broker. Undefined when its stream has closed. */
  onReport(from: NodeId, report: LinkReport | undefined): void {
    if (report === undefined) this.#reported.delete(from);
    else this.#reported.set(from, report.connectedNodeIds);
    this.#options.view.onLinkHealth(from, report?.health ?? "intact");
    if (this.#unwatch !== undefined) this.#review();
  }

  #viewChanged(): void {
    const { view } = this.#options;
    const others = view.brokers().filter(({ nodeId }) => nodeId !== view.self);
    const connected = others.flatMap(({ nodeId }) => (view.isAlive(nodeId) ? nodeId : []));
    const lacksBroker = connected.length < others.length;
    const haveLinksChanged = connected.join() !== this.#connected.join();
    // The view can learn of a broker after the reports that name it, and without a link to it.
    if (!haveLinksChanged && lacksBroker === this.#lacksBroker) return;
    this.#connected = connected;
    this.#lacksBroker = lacksBroker;
    this.#isAnnouncementDue ||= haveLinksChanged;
    this.#review();
  }

  /** Announces changed links and judges them, now or at the end of the pause. */
  #review(): void {
    this.#isReviewDue = this.#pause !== undefined;
    if (this.#isReviewDue) return;
    if (this.#isAnnouncementDue) this.#announce();
    this.#judge();
    const { view, clock, electionTimeoutMs } = this.#options;
    const pauseMs = Math.floor(view.brokers().length ** 2 / PAUSE.pairsPerMs);
    if (pauseMs === 0) return;
    this.#pause = clock.after(Math.min(pauseMs, PAUSE.timeoutsMax * electionTimeoutMs), () => {
      this.#pause = undefined;
      if (this.#isReviewDue) this.#review();
    });
  }

  #judge(): void {
    const { view, clock, electionTimeoutMs } = this.#options;
    const judged = this.#judgeNow();
    if (judged === this.#judged) return;
    this.#judged = judged;
    this.#settling?.cancel();
    if (judged === view.linkHealthOf(view.self)) return;
    // If no link has returned, the other end has died, or was dead before a busy broker noticed that.
    const hasReturned = this.#unreached.some((nodeId) => view.isAlive(nodeId));
    const timeouts = judged !== "intact" ? BREAK_TIMEOUTS : hasReturned ? this.#mendTimeouts : 0;
    this.#settling = clock.after(timeouts * electionTimeoutMs, () => this.#become(judged));
  }

  #judgeNow(): LinkHealth {
    const { view } = this.#options;
    if (!this.#lacksBroker) return "intact";
    const connected = new Map<number, readonly number[]>([[view.self, this.#connected]]);
    for (const [nodeId, nodeIds] of this.#reported)
      if (this.#connected.includes(nodeId)) connected.set(nodeId, nodeIds);
    return judgeLinks(view.self, connected);
  }

  #become(health: LinkHealth): void {
    const { view, clock, logger, electionTimeoutMs } = this.#options;
    const nowMs = clock.monotonicMs();
    const isRelapse = nowMs - this.#mendedMs < RELAPSE_TIMEOUTS * electionTimeoutMs;
    const { min, factor, max } = MEND_TIMEOUTS;
    if (health === "intact") this.#mendedMs = nowMs;
    else if (view.linkHealthOf(view.self) === "intact")
      this.#mendTimeouts = isRelapse ? Math.min(factor * this.#mendTimeouts, max) : min;
    view.onLinkHealth(view.self, health);
    this.#announce();
    const unreached = view.brokers().flatMap(({ nodeId }) => (view.isAlive(nodeId) ? [] : nodeId));
    this.#unreached = unreached;
    if (health === "intact") logger.info({}, "the links of this broker are intact again, and it may lead");
    else
      logger.warn(
        { health, unreached },
        "a link to a running broker is broken: this broker hands its leaderships to brokers that reach all others",
      );
  }

  #announce(): void {
    const { view, announce } = this.#options;
    this.#isAnnouncementDue = false;
    announce({ connectedNodeIds: this.#connected, health: view.linkHealthOf(view.self) });
  }
}
