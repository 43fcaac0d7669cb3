/** `quire cluster status --wait`, which scripts run before they stop the next broker. */

import { QuireError, type Reason, toQuireError } from "../../base/errors.ts";
import { holdProcess, systemClock } from "../../base/system-ports.ts";
import { formatBytes, formatDuration } from "../../base/text/format.ts";
import { delay } from "../../base/waiting.ts";
import type { ClusterStatus, Quire } from "../../client/index.ts";
import { TIMEOUT_MS_MAX } from "../options/connection.ts";
import { plural, printMessage } from "../output/print.ts";
import { showProgressBar } from "../output/progress-bar.ts";
import { allowsRestart, restartObstacles } from "./critical-problems.ts";
import { isComplete, missingInCluster } from "./incomplete-replicas.ts";
import { pollCluster } from "./until-complete.ts";

/** The reasons for which a connection fails while the brokers have not started yet. */
const NOT_STARTED: ReadonlySet<Reason> = new Set(["BROKER_UNREACHABLE", "NOT_READY", "SHUTTING_DOWN", "DEADLINE"]);
const RECONNECT_MS = 100;
/** Without a terminal, a wait that lasts is explained at this interval. An ordinary restart takes less time. */
const EXPLAIN_MS = 30_000;

export interface ClusterWait {
  /** Connects a client within the command's usual time, or within `connectMs`, and runs `wait` with it. */
  readonly withClient: (wait: (quire: Quire) => Promise<ClusterStatus>, connectMs?: number) => Promise<ClusterStatus>;
  /** Includes the time to connect. Undefined for no limit. */
  readonly timeoutMs: number | undefined;
  readonly signal: AbortSignal;
}

/**
 * Resolves when a broker may be stopped. Also waits for a cluster that does not answer yet.
 *
 * @throws QuireError NOT_READY or the error of the connection after `timeoutMs`; CANCELLED after Ctrl-C
 */
export async function waitForCluster({ withClient, timeoutMs, signal }: ClusterWait): Promise<ClusterStatus> {
  const sinceMs = systemClock.monotonicMs();
  const progress = new Progress();
  const wait = (quire: Quire): Promise<ClusterStatus> =>
    pollCluster({
      ...(timeoutMs !== undefined && { timeoutMs }),
      sinceMs,
      signal,
      ask: (limits) => quire.status(limits),
      obstacleIn(status) {
        if (allowsRestart(status)) return undefined;
        const reasons = [...missingInCluster(status), ...restartObstacles(status)];
        progress.show(status, reasons);
        return reasons.join("\n");
      },
    });
  // Between two clients, nothing else keeps the process alive.
  const release = holdProcess();
  try {
    for (let connectMs: number | undefined; ;) {
      const outcome = await withClient(wait, connectMs).catch(toQuireError);
      if (!(outcome instanceof QuireError)) return outcome;
      const leftMs = Math.floor(sinceMs + (timeoutMs ?? Number.POSITIVE_INFINITY) - systemClock.monotonicMs());
      if (signal.aborted) throw new QuireError("CANCELLED", "interrupted");
      if (!NOT_STARTED.has(outcome.reason) || leftMs < 2 * RECONNECT_MS) throw outcome;
      progress.explain([outcome.message]);
      await delay(systemClock, RECONNECT_MS);
      if (leftMs < TIMEOUT_MS_MAX) connectMs = leftMs - RECONNECT_MS;
    }
  } finally {
    release();
    progress.stop();
  }
}

/** Shows what the command waits for: in a bar on a terminal, and otherwise in rare lines. */
class Progress {
  readonly #bar = showProgressBar("Waiting");
  #missingBytesMax = 0;
  #explainedMs = systemClock.monotonicMs();

  show(status: ClusterStatus, reasons: readonly string[]): void {
    const missingBytes = status.brokers.reduce((sum, broker) => sum + (broker.missingBytes ?? 0), 0);
    this.#missingBytesMax = Math.max(this.#missingBytesMax, missingBytes);
    const share = this.#missingBytesMax === 0 ? 0 : 1 - missingBytes / this.#missingBytesMax;
    this.#bar.update(share, () => waitingText(status, missingBytes));
    if (process.stderr.isTTY !== true) this.#printRarely(reasons);
  }

  /** Shows why there is no status. */
  explain(reasons: readonly string[]): void {
    this.#bar.update(undefined, () => reasons.join("; "));
    if (process.stderr.isTTY !== true) this.#printRarely(reasons);
  }

  stop(): void {
    this.#bar.stop();
  }

  #printRarely(reasons: readonly string[]): void {
    if (systemClock.monotonicMs() - this.#explainedMs < EXPLAIN_MS) return;
    this.#explainedMs = systemClock.monotonicMs();
    for (const reason of reasons) printMessage(`Still waiting. ${reason}`);
  }
}

function waitingText(status: ClusterStatus, missingBytes: number): string {
  const [obstacle] = restartObstacles(status);
  if (obstacle !== undefined && (isComplete(status) || status.brokenLinks.length > 0)) return obstacle;
  const { brokers, incompleteReplicas } = status;
  const incomplete = brokers.filter((broker) => broker.incompleteReplicas > 0);
  const remainingMs = Math.max(0, ...incomplete.map((broker) => broker.remainingMs ?? Number.POSITIVE_INFINITY));
  const left = remainingMs > 0 && Number.isFinite(remainingMs) ? `, about ${formatDuration(remainingMs)} left` : "";
  return (
    `${plural(incompleteReplicas, "replica")} ` +
    `incomplete${missingBytes > 0 ? `, ${formatBytes(missingBytes)} missing` : ""}${left}`
  );
}
